import { type ControlArguments, disposable } from '@dwcp/base'
import type { GroupStatus } from '@dwcp/core/consensus'
import type { Problem } from '@dwcp/core/internal'
import { isDwcpError } from '@dwcp/interface'
import type { Command } from '../../command.js'
import { answerWith, type CallOptions, type ControlCaller } from '../../connection/call.js'
import { isApi, onlyApiIn } from '../../connection/control-socket.js'
import { addDirectoryFlag, type DirectoryFlags } from '../../connection/node-flags.js'
import { askEach, closeAll, noNode, type ReachedNode, reachNode, reachNodes } from '../../connection/state-directory.js'
import { cliError } from '../../errors.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import { type Output, outputFor, printNotice } from '../../terminal/output.js'
import { formatDuration, parseDuration } from '../../terminal/units.js'
import { quorumText } from './group-text.js'

const SILENT_WAIT_MS = 3000

export interface MemberStatus extends GroupStatus {
  readonly id: string
  /** Whether the group answers this node. */
  readonly contact: 'in touch' | 'cut off'
  /** Nodes of former versions do not say these. */
  readonly hasMajority?: boolean
  readonly answering?: readonly string[]
  readonly problems?: readonly Problem[]
}

export interface ReachedMember extends ReachedNode {
  readonly status: MemberStatus
}

type Asked = Pick<ReachedMember, 'caller'> & Partial<ReachedMember>

export interface MemberFlags extends DirectoryFlags {
  readonly timeout: number
}

const DEFAULT_TIMEOUT_MS = 30_000

export function addMemberFlags(command: Command, defaultMs: number = DEFAULT_TIMEOUT_MS): Command {
  return addDirectoryFlag(command)
    .parsed('--timeout <duration>', 'how long to wait for the group', parseDuration, defaultMs, formatDuration(defaultMs))
    .jsonLines()
}

/**
 * Connects to all nodes that are in a group. The leader comes first, and members with a problem last. Close each caller afterwards. @throws
 * `ERR_CLI_NO_NODE`, `ERR_CLI_NO_GROUP`
 */
export async function reachMembers(directories: readonly string[]): Promise<readonly [ReachedMember, ...ReachedMember[]]> {
  const nodes = directories.length === 0 ? await reachNodes([]) : await reachAny(directories)
  if (nodes.length === 0) throw noNode('start one with dwcp node --group, or give its --dir')
  const { answers, failures } = await askEach(nodes, statusIn)
  const members = answers.flatMap(({ answer: status, ...node }) => (status === undefined ? [] : [{ ...node, status }]))
  closeAll(nodes, ...members)
  if (members.length === 0 && failures[0]) throw failures[0].error
  const [first, ...others] = members.sort((one, other) => rankOf(one) - rankOf(other))
  if (first === undefined) throw cliError('ERR_CLI_NO_GROUP', 'no node here is in a group: start it with dwcp node --group a,b,c')
  return [first, ...others]
}

const rankOf = ({ status: { problem, role } }: ReachedMember): number => (problem !== undefined ? 2 : role === 'leader' ? 0 : 1)

/** Connects to the named nodes. It is enough if one of them runs. */
async function reachAny(directories: readonly string[]): Promise<readonly ReachedNode[]> {
  const reached = await Promise.allSettled(directories.map(reachNode))
  const nodes = reached.flatMap((one) => (one.status === 'fulfilled' ? one.value : []))
  const refusal = reached.find((one) => one.status === 'rejected')
  if (nodes.length === 0 && refusal) throw refusal.reason
  return nodes
}

/** Makes a caller that tries the next member if one has surely not done the operation, for example because its disk is full. */
function callerWithFallback([first, ...others]: readonly [ReachedMember, ...ReachedMember[]]): ControlCaller {
  let { caller } = first
  const left = others.map((member) => member.caller)
  return {
    get input() {
      return caller.input
    },
    async call(op, args, options) {
      // The loop ends when a member has done the operation or the last one has refused.
      for (;;) {
        const current = caller
        try {
          return await current.call(op, args, options)
        } catch (error) {
          const next = caller === current ? left.shift() : caller
          if (!isDwcpError(error, 'ERR_LOG_REFUSED') || next === undefined) throw error
          caller = next
        }
      }
    },
    close: () => caller.close(),
  }
}

/** Runs `use` with the leader if it is reachable, or else with another member. */
export async function withMember<T>({ dir }: Pick<MemberFlags, 'dir'>, use: (member: ReachedMember) => Promise<T>): Promise<T> {
  const members = await reachMembers(dir)
  try {
    return await use({ ...members[0], caller: callerWithFallback(members) })
  } finally {
    closeAll(members)
  }
}

/** @throws `ERR_CLI_NO_ANSWER` after `timeout`, with the name of the leader; the reason of `signal`; the errors of the node. */
export async function ask(
  { caller, status }: Asked,
  op: string,
  args: ControlArguments,
  { signal, timeout, ...events }: CallOptions & { readonly signal: AbortSignal; readonly timeout: number },
): Promise<unknown> {
  const late = AbortSignal.timeout(timeout)
  try {
    return await caller.call(op, args, { ...events, signal: AbortSignal.any([signal, late]) })
  } catch (error) {
    if (signal.aborted) throw signal.reason
    if (!late.aborted) throw error
    const now = (await statusIn({ caller }).catch(() => undefined)) ?? status
    if (now === undefined)
      throw cliError('ERR_CLI_NO_ANSWER', `there was no answer within ${formatDuration(timeout)}. A change may still be made`, error)
    const why = now.problem ?? (now.leader === undefined ? `nobody leads; ${quorumText(now)}` : `${now.leader} leads`)
    const message = `node ${now.id} had no answer from its group within ${formatDuration(timeout)}: ${why}. A change may still be made`
    throw cliError('ERR_CLI_NO_ANSWER', message, error)
  }
}

export async function statusIn({ caller }: Pick<ReachedNode, 'caller'>): Promise<MemberStatus | undefined> {
  try {
    return answerWith<MemberStatus>(await caller.call('group.status'), 'members', 'id')
  } catch (error) {
    if (isDwcpError(error, 'ERR_CORE_NO_GROUP')) return undefined
    throw error
  }
}

/** A start waits for a majority without a limit, since the other members may still be coming up. Until it is disposed of, this says so. */
export function tellOfMissingMajority(node: Pick<ReachedNode, 'caller' | 'directory'>): Disposable {
  const tell = async (): Promise<void> => {
    // The caller of an API may have no right to ask.
    const status = isApi(node.directory) ? undefined : await statusIn(node).catch(() => undefined)
    if (status?.hasMajority === false) printNotice(`dwcp: waiting, since the group has no majority: ${quorumText(status)}`)
  }
  const timer = setTimeout(() => void tell(), SILENT_WAIT_MS)
  return disposable(() => clearTimeout(timer))
}

/** Calls an operation of a member. It fails after the timeout of the command's flags. */
export type Question = (op: string, args: object) => Promise<unknown>

/** Connects to a member and runs `use`, which can call its operations until the command is interrupted. */
export async function withQuestions(flags: MemberFlags, use: (question: Question, output: Output) => Promise<void>): Promise<void> {
  using signal = listenForInterruption()
  const output = outputFor(flags.json)
  const work = (member: Asked): Promise<void> => use((op, args) => ask(member, op, { ...args }, { signal, timeout: flags.timeout }), output)
  const url = onlyApiIn(flags.dir)
  if (url === undefined) return withMember(flags, work)
  // A tenant may not ask how the group does, and one API leaves no member to choose.
  using node = await reachNode(url)
  await work(node)
}
