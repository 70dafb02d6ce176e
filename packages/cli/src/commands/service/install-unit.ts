import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { stat } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { ignoring, messageOf, readFileLimited, replaceFile, unlessAborted, writeAddress } from '@dwcp/base'
import { TOKEN_VOTERS_MAX } from '@dwcp/core/internal'
import { isDwcpError } from '@dwcp/interface'
import { hasFields } from '../../connection/call.js'
import { ownCommand } from '../../connection/child.js'
import { type DryRunFlags, printDryRun } from '../../connection/dry-run.js'
import { checkNodeId, reachNode } from '../../connection/state-directory.js'
import type { NodeFlags } from '../../daemon/commands.js'
import { cliError, usageError } from '../../errors.js'
import { readText } from '../../files/text-files.js'
import { IDENTITY, OPTIONS_FILE, optionsLine, optionsText, UNIT, UNIT_FILE, USER, unitText } from '../../files/unit-files.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import { type Output, printNotice } from '../../terminal/output.js'
import { type MemberStatus, statusIn } from '../group/members.js'

export interface ServiceFlags extends DryRunFlags {
  readonly newCluster?: string
  readonly token?: string
  readonly nodeId?: string
}

interface ServiceOrder extends ServiceFlags {
  /** The options of the node, as they were typed and as they were understood. */
  readonly words: readonly string[]
  readonly node: NodeFlags
}

interface Account {
  readonly uid: number
  readonly gid: number
  readonly home: string
}

/** What `dwcp identity show` says of a member. */
interface Enrolled {
  readonly nodeId: string
  readonly certificate: { readonly cluster: string }
}

interface Step {
  /** What it does, in the form "write a file". */
  readonly what: string
  run(): Promise<unknown>
}

const HOME = `/var/lib/${USER}`
/** How long the node may take to answer, and to become a member. */
const READY_MS = 60_000
const POLL_MS = 200

/** Does those steps that are still missing, so an interrupted call can be repeated. @throws `ERR_CLI_USAGE`, `ERR_CLI_SERVICE` */
export async function installService(order: ServiceOrder, output: Output): Promise<void> {
  if (process.platform !== 'linux' || process.geteuid?.() !== 0) throw usageError('a service needs Linux with systemd: type this as root')
  using signal = listenForInterruption()
  const steps = await stepsOf(order, signal)
  if (order.dryRun) return printDryRun({ isDryRun: true, effects: steps.map(({ what }) => `this would ${what}`) }, output)
  for (const step of steps) {
    await step.run()
    output.line(`${output.palette.green('✓')} ${step.what}`)
  }
  const { nodeId = '' } = (await enrolled(signal)) ?? {}
  const { home } = await requireAccount(signal)
  // Options that stay in the file may name another directory, so then only systemd is asked.
  const isKnown = order.words.length > 0 || !/--dir\b/.test(await read(OPTIONS_FILE))
  const directory = resolve(home, order.node.dir ?? join('.local', 'state', 'dwcp', nodeId))
  const isInvited = (order.token ?? order.newCluster) !== undefined && order.node.group === undefined
  const voters = isKnown ? await untilReady(directory, isInvited, signal) : undefined
  await run(['systemctl', 'is-active', UNIT], signal)
  const text = `${nodeId} runs as the service ${UNIT}${voters?.length ? `; the group's voters are ${voters.join(', ')}` : ''}`
  output.tell(text, { nodeId, steps: steps.map(({ what }) => what), voters })
}

async function stepsOf(order: ServiceOrder, signal: AbortSignal): Promise<readonly Step[]> {
  const systemctl = (...words: string[]): Promise<string> => run(['systemctl', ...words], signal)
  const account = await findAccount(signal)
  const steps: Step[] = []
  if (account === undefined) {
    const useradd = ['useradd', '--system', '--user-group', '--home-dir', HOME, '--no-create-home', '--shell', '/bin/bash', USER]
    steps.push({ what: `make the user ${USER}`, run: () => run(useradd, signal) })
  }
  const home = account?.home ?? HOME
  // A home that root has made, for example to mount a disk there, is of no use to the node.
  if (!existsSync(home) || (home === HOME && (await stat(home)).uid !== account?.uid)) {
    const make = async (): Promise<string> => {
      const { gid, uid } = await requireAccount(signal)
      return run(['install', '--directory', '--mode=750', `--owner=${uid}`, `--group=${gid}`, '--', home], signal)
    }
    steps.push({ what: `make its home ${home}`, run: make })
  }
  steps.push(...identitySteps(order, account && existsSync(home) ? await enrolled(signal) : undefined, signal))

  const options = optionsText(await read(OPTIONS_FILE), order.words)
  const files = [
    { file: OPTIONS_FILE, text: options, shown: optionsLine(order.words), mode: 0o600 },
    { file: UNIT_FILE, text: unitText(ownCommand(), home, options), shown: 'the unit', mode: 0o644 },
  ]
  const writes: Step[] = []
  for (const { file, mode, shown, text } of files) {
    const write = (): Promise<unknown> => replaceFile(file, (handle) => handle.writeFile(text), { mode })
    if (text !== (await read(file))) writes.push({ what: `write ${shown} to ${file}`, run: write })
  }
  // The node stops before its files change. So a call that is interrupted never leaves it running with the former ones.
  const isActive = await systemctl('is-active', UNIT).then(Boolean, () => false)
  if (writes.length > 0 && isActive) steps.push({ what: 'stop the service', run: () => systemctl('stop', UNIT) })
  const start = (): Promise<string> => systemctl('daemon-reload').then(() => systemctl('enable', '--now', UNIT))
  return [...steps, ...writes, { what: 'have the service run, now and after each boot', run: start }]
}

function identitySteps({ newCluster, node, nodeId, token }: ServiceOrder, member: Enrolled | undefined, signal: AbortSignal): Step[] {
  if (member !== undefined) {
    const { cluster } = member.certificate
    const is = `this host is ${member.nodeId} of the cluster ${cluster}`
    if ((nodeId ?? member.nodeId) !== member.nodeId || (newCluster ?? cluster) !== cluster) throw usageError(`${is}, and keeps these names`)
    if (token !== undefined)
      printNotice(`${is} already, so the token is not used; to join anew, stop the service and move ~${USER}/${IDENTITY} away`)
    return []
  }
  const naming = nodeId === undefined ? [] : ['--node-id', checkNodeId(nodeId)]
  if (newCluster !== undefined) {
    const init = ['trust', 'init', `--cluster=${newCluster}`, '--group', ...naming]
    return [{ what: `make the cluster ${newCluster}, whose authority this host holds`, run: () => dwcp(init, signal) }]
  }
  if (token === undefined)
    throw usageError('this host is in no cluster yet: give --new-cluster on the first host, and --token on the others')
  if (node.join?.[0] === undefined) throw usageError('--token needs --join with the address of the node on whose host it was made')
  const address = typeof node.join[0] === 'string' ? node.join[0] : writeAddress(node.join[0])
  const words = ['trust', 'join', '-', address, ...naming, ...(node.postQuantum ? ['--post-quantum', node.postQuantum] : [])]
  const enrol = async (): Promise<void> => {
    const joined = await dwcp(words, signal, token === '-' ? await readText('-', '--token') : token)
    if (hasFields<{ readonly warning: string }>(joined, 'warning')) printNotice(`dwcp: ${joined.warning}`)
  }
  return [{ what: `join the cluster at ${address}`, run: enrol }]
}

/** Waits until the node answers, and with `needsVote` until it votes, if it is in a group. @returns the group's voters. */
async function untilReady(directory: string, isInvited: boolean, signal: AbortSignal): Promise<readonly string[] | undefined> {
  const late = AbortSignal.timeout(READY_MS)
  let why = 'the node does not answer'
  for (; !late.aborted; await delay(POLL_MS)) {
    signal.throwIfAborted()
    try {
      const status = await statusAt(directory, AbortSignal.any([signal, late]))
      if (status === undefined) return undefined
      if (!isInvited || isAdded(status)) return status.members.incoming
      why = 'the node runs, but has no place in the group yet: the member that it has joined at adds it when it can, and logs why it cannot'
    } catch (error) {
      if (!late.aborted) why = isDwcpError(error, 'ERR_CLI_NO_NODE') ? 'the node has not started' : messageOf(error)
    }
  }
  throw cliError('ERR_CLI_SERVICE', `${why}; "journalctl -u ${UNIT}" has the log`)
}

/** Whether a node has the place that a token gives. A future voter is a learner too, until it has caught up. */
export function isAdded({
  id,
  leader,
  members: { incoming, learners, outgoing },
}: Pick<MemberStatus, 'id' | 'leader' | 'members'>): boolean {
  const hasPlace = incoming.includes(id) || (learners.includes(id) && incoming.length >= TOKEN_VOTERS_MAX)
  return leader !== undefined && hasPlace && outgoing.length === 0
}

/** This is no part of the loop, because the bundler's form of `using` throws the error of one round again in all later ones. */
async function statusAt(directory: string, signal: AbortSignal): Promise<MemberStatus | undefined> {
  using node = await reachNode(directory)
  return await unlessAborted(signal, statusIn(node))
}

async function enrolled(signal: AbortSignal): Promise<Enrolled | undefined> {
  const shown = await dwcp(['identity', 'show'], signal)
  return hasFields<Enrolled>(shown, 'nodeId', 'certificate') ? shown : undefined
}

/** Runs a command as the node's user, so that the keys belong to that user, and root writes nothing where that user can plant a link. */
async function dwcp(words: readonly string[], signal: AbortSignal, input?: string): Promise<unknown> {
  const { gid, home, uid } = await requireAccount(signal)
  const user = { uid, gid, cwd: home, env: { HOME: home, PATH: process.env['PATH'] } }
  return JSON.parse(await run(ownCommand(...words, '--identity', IDENTITY, '--json'), signal, user, input))
}

async function findAccount(signal: AbortSignal): Promise<Account | undefined> {
  const [, , uid, gid, , home] = (await run(['getent', 'passwd', USER], signal).catch(() => signal.throwIfAborted()))?.split(':') ?? []
  return home === undefined ? undefined : { uid: Number(uid), gid: Number(gid), home }
}

async function requireAccount(signal: AbortSignal): Promise<Account> {
  return (await findAccount(signal)) ?? Promise.reject(cliError('ERR_CLI_SERVICE', `the user ${USER} cannot be looked up`))
}

const read = async (file: string): Promise<string> =>
  String((await readFileLimited(file, { maxBytes: 1 << 20 }).catch(ignoring('ENOENT'))) ?? '')

function run([file = '', ...words]: readonly string[], signal: AbortSignal, user: object = {}, input = ''): Promise<string> {
  return new Promise((done, fail) => {
    const child = execFile(file, words, { ...user, signal }, (error, printed, complaint) => {
      if (error === null) return done(printed)
      const why = complaint.trim().replace(/^dwcp: /, '') || printed.trim() || messageOf(error)
      fail(signal.reason ?? cliError('ERR_CLI_SERVICE', `"${[file, ...words].join(' ')}" has failed: ${why}`, error))
    })
    // A command that has ended reads nothing, and its exit status says more than the broken pipe.
    child.stdin?.on('error', () => undefined).end(input)
  })
}
