import { withoutUndefined } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import * as v from 'valibot'
import {
  DEPLOY,
  type Operation,
  type OperationContext,
  type Operations,
  operation,
  operationError,
} from '../../operations/entry/operation.js'
import { Amount, Base64, Count, Flag, NoResult, Text } from '../../operations/entry/schemas.js'
import { LEASE_MS, nodeOfSession } from '../exec-sessions.js'

/** A reader is answered within this time, so that its node is not taken for silent. */
const MAX_WAIT_MS = 5_000
/** The base64 of 96 KiB. */
const MAX_INPUT_LENGTH = 128 << 10
const SIGNALS = ['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGKILL', 'SIGTERM', 'SIGUSR1', 'SIGUSR2'] as const

// The messages do not repeat a value, which may be a secret.
const matching = (pattern: RegExp, what: string): v.GenericSchema<string> =>
  v.pipe(v.string(`it must be ${what}`), v.regex(pattern, `it must be ${what}`))
const Word = matching(/^[^\0]*$/, 'a string without null characters')
const Cells = v.pipe(Count, v.maxValue(65_535))
const Size = v.object({ rows: Cells, columns: Cells })
const Exec = v.object({
  workload: Text,
  user: v.optional(matching(/^[^\0\s:]+(:[^\0\s:]+)?$/, 'a name or a number, which a colon and a group may follow')),
  directory: v.optional(matching(/^\/[^\0]*$/, 'an absolute path')),
  command: v.pipe(v.array(Word, 'it must be a list of words'), v.minLength(1, 'it must name a program')),
  env: v.optional(v.record(matching(/^[^\0=]+$/, 'a name without "="'), Word, 'it must be an object of names and values')),
  terminal: v.optional(Size),
})
const Orders = v.record(
  v.string(),
  v.custom<() => Promise<unknown>>((order) => typeof order === 'function'),
)

const START: Operation = operation({
  summary: `Starts a command in the machine of an image, with a terminal if that has a size. The other operations of \`exec\` take its \`session\`, on any node. The command is hung up on when none of them was called for ${LEASE_MS / 1000} s.`,
  ...DEPLOY,
  // Every viewer reads the audit log, and any word of a command may be a secret.
  audited: ['workload', 'user', 'directory'],
  args: Exec,
  result: v.object({ session: Text }),
  forwarding: { request: async (args) => ({ ...withoutUndefined(args), workload: args.workload, kind: 'order.exec' }) },
  async handle(args, { context, node, programs, runtime: { table }, signal }) {
    const { command, workload } = args
    const options = { details: { workload } }
    if (!table.has(workload)) throw new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', `${workload} does not run on ${node.id}`, options)
    const start = table.find(workload)?.orders?.['exec']
    if (start === undefined)
      throw new DwcpError('ERR_CORE_UNSUPPORTED', `"exec" is for machines of images that are on, and ${workload} is none`, options)
    context.logger.info({ workload, program: command[0]?.slice(0, 200) }, 'starting a command in a machine')
    return { session: await programs.execs.open(workload, async () => v.parse(Orders, await start(args, signal))) }
  },
})

/** What a command can be told once it runs. The audit log has its start, and none of these. */
const OF_SESSIONS = {
  'exec.read': {
    summary:
      'Gives the next output of a command, and waits up to `waitMs` for some. Ask again `from` the `next`; asking from the same repeats the answer. `exitCode` comes after all output.',
    args: v.object({ session: Text, from: v.optional(Count, 0), waitMs: v.optional(v.pipe(Amount, v.maxValue(MAX_WAIT_MS)), 0) }),
    result: v.object({ stdout: Base64, stderr: Base64, next: Count, exitCode: v.optional(Count) }),
  },
  'exec.write': {
    summary:
      'Gives a command up to 96 KiB of input, which begin at `offset`, and ends its input with `isEnd`. If `next` is still that offset, the command has not made room: send them again.',
    args: v.object({
      session: Text,
      offset: v.optional(Count, 0),
      data: v.optional(v.pipe(v.string('it must be base64'), v.maxLength(MAX_INPUT_LENGTH), v.base64('it must be base64')), ''),
      isEnd: Flag,
    }),
    result: v.object({ next: Count }),
  },
  'exec.signal': {
    summary: 'Sends a signal to the process group of a command.',
    args: v.object({ session: Text, signal: v.picklist(SIGNALS) }),
    result: NoResult,
  },
  'exec.resize': {
    summary: 'Changes the size of the terminal of a command.',
    args: v.object({ session: Text, ...Size.entries }),
    result: NoResult,
  },
  'exec.close': {
    summary: 'Ends a session. A command that still runs gets SIGHUP, and then SIGKILL.',
    args: v.object({ session: Text }),
    result: NoResult,
  },
} as const

/** Commands in the machine of an image. They can read its secrets, so they need what `upgrade-image` needs. */
export const EXEC_OPERATIONS: Operations = { exec: START, ...sessionOperations(askItsNode) }

export const EXEC_PEER_OPERATIONS: Operations = {
  exec: START,
  ...sessionOperations((name, args, { programs, signal }) => programs.execs.tell(name, args, signal)),
}

function sessionOperations(handle: typeof askItsNode): Operations {
  return Object.fromEntries(
    Object.entries(OF_SESSIONS).map(([name, entry]) => [
      name,
      operation<{ readonly session: string }, unknown>({
        ...entry,
        ...DEPLOY,
        isChange: false,
        handle: (args, context) => handle(name, args, context),
      }),
    ]),
  )
}

async function askItsNode(name: string, args: { readonly session: string }, context: OperationContext): Promise<unknown> {
  const { fleet, node, principal, programs, signal } = context
  const holder = nodeOfSession(args.session)
  if (holder === node.id) return programs.execs.tell(name, args, signal)
  if (!fleet.view.knows(holder)) throw operationError('"session" names no node of this fleet')
  return fleet.calls.call(
    holder,
    { ...withoutUndefined({ ...args, onBehalfOf: principal }), session: args.session, kind: `order.${name}` },
    signal,
  )
}
