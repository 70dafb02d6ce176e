// The gray faults, and how one of them is injected, judged and lifted.
import { closeSync, openSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { IS_WHOLE, type SeededRandom } from '@dwcp/sim'
import { attempt, HOSTS, type HostName } from '../machines/three-hosts.ts'
import type { Switch } from './faulty-host.ts'
import { Finding, type GrayCluster, type Role } from './gray-cluster.ts'
import { run } from './gray-tools.ts'
import { WORKLOAD } from './gray-workloads.ts'

/** A fault that is in force. */
interface Injected {
  readonly detail?: string
  /** It lasts at least this long, also if all goes on as before. */
  readonly lastsMs?: number
  /** Set if a red status is outcome enough. Otherwise the other two hosts can serve all clients, and must. */
  readonly mayStopAnswers?: boolean
  readonly maxWaitMs?: number
  readonly forbidsFailover?: boolean
  /** Whether the node has met the fault. Two hosts, for example, may have nothing to send each other. */
  readonly hasHit?: () => boolean
  readonly lift?: () => unknown
}

interface Fault {
  readonly roles: readonly Role[]
  readonly needsMount?: boolean
  inject(cluster: GrayCluster, host: HostName, random: SeededRandom): Injected | Promise<Injected>
}

const MAIN = join(import.meta.dirname, '..', '..', 'dist', 'main.js')
const ANYONE: readonly Role[] = ['owner', 'keeper', 'leader']
const COPIES: readonly Role[] = ['owner', 'keeper']
/** As in faults.c. */
const FREEZE_SIGNAL = 40
/**
 * The longest that a client may wait after a disk has begun to hang. Only the long form has the host to itself, so only it can judge that.
 * The simulator's failed-disk.scenario.test.ts holds the same limit in virtual time.
 */
const HANG_WAIT_MS = IS_WHOLE ? 20_000 : Number.POSITIVE_INFINITY
const OUTCOME_MS = 60_000
const HEAL_MS = 90_000
/** A node whose sync has failed may refuse its disk until it is restarted, as the manual says. It gets this long to do without that. */
const RESTART_AFTER_MS = 5000
export const SLOW_SYNC_MS = 500

export const FAULTS: Readonly<Record<string, Fault>> = {
  'syncs-hang': { roles: ANYONE, inject: (cluster, host) => hang(cluster, host, ['syncsHang']) },
  'writes-hang': { roles: ANYONE, inject: (cluster, host) => hang(cluster, host, ['syncsHang', 'writesHang']) },
  'slow-disk': {
    roles: ANYONE,
    inject: (cluster, host) => ({ ...turnOn(cluster, host, ['syncMs'], SLOW_SYNC_MS), lastsMs: 4000, forbidsFailover: true }),
  },
  'sync-fails': {
    roles: ANYONE,
    inject(cluster, host) {
      const { hasHit } = turnOn(cluster, host, ['failsOnce'])
      const lift = async (): Promise<void> => {
        cluster.hosts[host].set('failsOnce', 0)
        const sinceMs = performance.now()
        if (!(await cluster.within(RESTART_AFTER_MS, () => cluster.isWell(sinceMs)))) await cluster.restart(host)
      }
      return { hasHit, lift }
    },
  },
  freeze: {
    roles: COPIES,
    inject(cluster, host) {
      if (cluster.kind === 'machine') {
        // On a keeper that is qemu-nbd.
        const frozen = cluster.hosts[host].signal('SIGSTOP', 'qemu')
        return { hasHit: () => frozen > 0, lift: () => cluster.hosts[host].signal('SIGCONT', 'qemu') }
      }
      // Only the owner of a program has a worker.
      const [owner = host] = cluster.hostsIn('owner')
      const injected = turnOn(cluster, owner, ['workersFreeze'])
      process.kill(Number(cluster.nodes.processOf(owner)?.pid), FREEZE_SIGNAL)
      return { ...injected, detail: `the worker on ${owner}` }
    },
  },
  'file-deleted': { roles: COPIES, inject: (cluster, host, random) => breakFile(cluster, host, random, (path) => rmSync(path)) },
  'file-cut': { roles: COPIES, inject: (cluster, host, random) => breakFile(cluster, host, random, truncateSync) },
  'byte-changed': { roles: COPIES, inject: changeByte },
  'one-way-link': {
    roles: ANYONE,
    inject({ nodes }, host, random) {
      const others = HOSTS.filter((name) => name !== host)
      const peers = random.pick([others, others.slice(0, 1), others.slice(1)]) ?? others
      const [senders, receivers] = random.chance(0.5) ? [[host], peers] : [peers, [host]]
      nodes.hold((from, to) => senders.includes(from) && receivers.includes(to))
      const detail = `nothing goes from ${senders.join()} to ${receivers.join()}`
      const lastsMs = 1000 + random.below(7000)
      return { detail, lastsMs, mayStopAnswers: true, hasHit: () => nodes.heldBytes > 0, lift: () => nodes.hold(undefined) }
    },
  },
  'clock-jumps': {
    roles: ANYONE,
    inject(cluster, host, random) {
      // When the fault is lifted, the clock jumps the other way.
      const seconds = (random.pick([20, 3600, 30 * 86_400]) ?? 0) * (random.chance(0.5) ? 1 : -1)
      return { ...turnOn(cluster, host, ['clockS'], seconds), detail: `by ${seconds} s`, lastsMs: 1000 + random.below(3000) }
    },
  },
  'power-cut': { roles: ANYONE, needsMount: true, inject: (cluster, host) => cutPower(cluster, [host]) },
  // While one host keeps its power, its copy hides a sync that is missing on another.
  blackout: {
    roles: ['owner'],
    needsMount: true,
    async inject(cluster) {
      const injected = await cutPower(cluster, HOSTS)
      // The clients lose their marks too. With those, a node would refuse an old state, and the loss would look like an outage.
      await cluster.disconnectClients()
      return { ...injected, mayStopAnswers: true }
    },
  },
}

/** What has happened so far. It is filled in step by step, so that a finding can say where it arose. */
export interface Course {
  target?: string
  hasHit?: boolean
}

/** Takes a cluster that is well through one fault, until it is well again. @throws a {@link Finding} */
export async function goThrough(cluster: GrayCluster, name: string, role: Role, random: SeededRandom, course: Course = {}): Promise<void> {
  const host = random.pick(cluster.hostsIn(role))
  const fault = FAULTS[name]
  if (host === undefined || fault === undefined) throw new Error(`there is no ${role}, or no fault ${name}`)
  const { epoch } = cluster
  course.target = `${host} (${ANYONE.filter((one) => cluster.hostsIn(one).includes(host)).join(', ')})`
  const { detail, lastsMs = 0, mayStopAnswers, maxWaitMs, forbidsFailover, hasHit, lift } = await fault.inject(cluster, host, random)
  if (detail !== undefined) course.target += `, ${detail}`
  const beganMs = performance.now()
  course.hasHit = await cluster.within(5000, hasHit ?? (() => true))
  const sinceMs = Math.max(performance.now(), beganMs + lastsMs)
  const isServed = (): boolean => cluster.clientsAnswered(sinceMs) >= (mayStopAnswers ? 1 : HOSTS.length)
  const isJudged = (): boolean =>
    performance.now() > sinceMs && cluster.isStatusRight(sinceMs) && (isServed() || (mayStopAnswers === true && cluster.isRed))
  if (!(await cluster.within(OUTCOME_MS, isJudged)))
    throw new Finding('no answer', `clients still wait after ${OUTCOME_MS / 1000} s: ${cluster.describe()}`)
  const { waitMs } = cluster
  await lift?.()
  await cluster.heal(HEAL_MS)
  for (const damage of cluster.damages) if (attempt(damage.lasts) === false) cluster.damages.delete(damage)
  if (waitMs > (maxWaitMs ?? Number.POSITIVE_INFINITY)) throw new Finding('long wait', `a client has waited ${Math.round(waitMs)} ms`)
  if (forbidsFailover && cluster.epoch !== epoch) throw new Finding('needless failover', `epoch ${epoch} became ${cluster.epoch}`)
}

function turnOn(cluster: GrayCluster, name: HostName, switches: readonly Switch[], value = 1): { hasHit(): boolean; lift(): void } {
  const host = cluster.hosts[name]
  const before = host.hits
  for (const one of switches) host.set(one, value)
  // The group's log is idle otherwise, and a member without a copy would not touch its disk.
  for (const member of HOSTS) cluster.nodes.call(member, 'kv.put', { key: 'gray' }, OUTCOME_MS).catch(() => undefined)
  return {
    hasHit: () => host.hits > before,
    lift() {
      for (const one of switches) host.set(one, 0)
    },
  }
}

function hang(cluster: GrayCluster, host: HostName, switches: readonly Switch[]): Injected {
  const { hasHit, lift } = turnOn(cluster, host, switches)
  let lasts = true
  cluster.damages.add({ host, lasts: () => lasts })
  return {
    hasHit,
    maxWaitMs: HANG_WAIT_MS,
    lift() {
      lift()
      lasts = false
    },
  }
}

async function cutPower({ damages, hosts, nodes }: GrayCluster, names: readonly HostName[]): Promise<Injected> {
  let lasts = true
  for (const host of names) damages.add({ host, lasts: () => lasts })
  // All stop before any dies, so that none has the time to act on the end of another.
  for (const name of names) hosts[name].signal('SIGSTOP')
  await Promise.all(names.map((name) => nodes.kill(name, { node: true })))
  for (const name of names) hosts[name].signal('SIGKILL')
  await Promise.all(names.map((name) => hosts[name].losePageCache()))
  const lift = async (): Promise<void> => {
    lasts = false
    await Promise.all(names.map((name) => nodes.start(name)))
  }
  return { lift }
}

/**
 * Spoils bytes that a copy needs. The damage lasts until they are back, or a new file has taken the place of that one. Nobody lifts it.
 *
 * @param spoil - Gets the file and the offset of one of those bytes.
 */
async function spoilFile(
  cluster: GrayCluster,
  host: HostName,
  random: SeededRandom,
  spoil: (path: string, offset: number) => void,
): Promise<{ readonly file: string; readonly lasts: () => boolean }> {
  const { directory } = cluster.hosts[host]
  const needed = random.pick(cluster.workload.files)
  if (needed === undefined) throw new Error('the workload names no file')
  const list = (): string[] => readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((file) => needed.path.test(file))
  const read = (file: string): Buffer => readFileSync(join(directory, file))
  const changedMs = (file: string): number => statSync(join(directory, file)).mtimeMs
  const isIn = (content: Buffer): boolean => content.length > 0 && content.includes(needed.constantIn(content))
  const newest = (): string | undefined => list().toSorted((one, other) => changedMs(other) - changedMs(one))[0]
  // A new copy of a machine may have the bytes only in its journal yet.
  await cluster.within(10_000, () => attempt(() => isIn(read(newest() ?? ''))) === true)
  const file = newest() ?? ''
  const older = list().filter((one) => one !== file)
  const content = read(file)
  if (!isIn(content)) throw new Error(`${file} on ${host} lacks the bytes that were to be spoiled`)
  const constant = Buffer.from(needed.constantIn(content))
  spoil(join(directory, file), content.indexOf(constant) + random.below(constant.length))
  // A machine's directory is renamed with its role, so a file of another name may be the same one.
  const isSound = (one: string): boolean => (one === file ? read(one).includes(constant) : !older.includes(one) && isIn(read(one)))
  return { file, lasts: () => !list().some(isSound) }
}

async function breakFile(...words: Parameters<typeof spoilFile>): Promise<Injected> {
  const [cluster, host] = words
  const { file, lasts } = await spoilFile(...words)
  cluster.damages.add({ host, lasts })
  return { detail: file }
}

/** Nothing is expected to notice a changed byte until the copies are verified. */
async function changeByte(cluster: GrayCluster, host: HostName, random: SeededRandom): Promise<Injected> {
  const { file, lasts } = await spoilFile(cluster, host, random, (path, offset) => {
    const descriptor = openSync(path, 'r+')
    writeSync(descriptor, Uint8Array.of(readFileSync(path).readUInt8(offset) ^ 0x10), 0, 1, offset)
    closeSync(descriptor)
  })
  const { directory } = cluster.hosts[random.pick(HOSTS) ?? host]
  const verify = run('timeout', '120', process.execPath, MAIN, 'copies', WORKLOAD, '--verify', '--dir', directory)
  const failure = await verify.then(
    () => undefined,
    ({ stdout }: { stdout: string }) => stdout,
  )
  // A check in the background may have been first.
  const isListed = COPIES.some((role) => cluster.hostsIn(role).includes(host))
  if (failure === undefined && isListed && attempt(lasts))
    throw new Finding('not verified', `--verify passes with a changed byte in ${file}`)
  cluster.damages.add({ host, lasts })
  if (!failure?.includes('nothing says which are right')) return { detail: file }
  // Both copies must be kept then. The manual has the operator take the bad file away.
  if (!attempt(lasts)) throw new Finding('lost', `${file} was overwritten although nothing has decided against it`)
  return { detail: `${file}, undecided`, lift: () => rmSync(join(cluster.hosts[host].directory, file)) }
}
