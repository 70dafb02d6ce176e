import { type ChildProcess, spawn } from 'node:child_process'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { removeAtExit } from '../../harness/cleanup.js'
import type { Case, Contender, Measurement } from '../../harness/suite.js'
import { goProgram } from '../consensus/go-program.js'
import { certificatesFor } from '../transport/certificates.js'
import type { Order } from './member-process.js'

/** Each fleet has a network namespace of its own, so its ports are free, and the kernel counts its bytes alone. */
export const IN_NEW_NETWORK: readonly string[] = ['--net', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh']
const FIRST_PORT = 7000
const WAIT_MS_MAX = 120_000
/** The window covers two of memberlist's full exchanges, and a ping of each resting stream. Its first exchange comes after 30 s. */
const FULL = { count: 32, settleMs: 30_000, windowMs: 60_000, tuning: {} }
const SHORT = { count: 4, settleMs: 0, windowMs: 200, tuning: { probeIntervalMs: 300 } }

export const detectionCase: Case = {
  name: 'a dead member is noticed',
  metrics: [
    { name: 'the first knows', unit: 's', better: 'lower', exact: false },
    { name: 'all know', unit: 's', better: 'lower', exact: false },
    { name: 'traffic of a member', unit: 'B/s', better: 'lower', exact: false },
  ],
  warmups: 0,
  async open(context) {
    const size = context.short ? SHORT : FULL
    const credentials = await certificatesFor(Array.from({ length: size.count }, (_, index) => `n${index}`))
    const members = [...credentials].map(([id, tls], index) => ({ id, tls, port: FIRST_PORT + index }))
    const order = { members, seed: { id: 'n0', port: FIRST_PORT }, tuning: size.tuning }
    const folder = await mkdtemp(join(tmpdir(), 'dwcp-fleet-'))
    const commands = new Map([['dwcp, membership', script('./member-process.js')]])
    if (!context.short) {
      commands.set('dwcp, whole nodes', [...script('./node-process.js'), folder])
      const memberlist = await goProgram('memberlist', 'github.com/hashicorp/memberlist', 'membership')
      if (memberlist) commands.set('memberlist', [memberlist])
      else context.note('without memberlist: apt-get install -y golang-go golang-github-hashicorp-memberlist-dev')
    }
    context.note(
      'the member is stopped by SIGSTOP, so no socket tells of its death; traffic is all IP bytes at rest, encrypted on both sides',
    )
    context.note(
      'membership runs unsigned on the sessions that nodes keep with their neighbours; whole nodes are those of startNode, which also sign and replicate state',
    )
    // A run is mostly waiting, so the first contender of a round runs all fleets side by side.
    const round = new Map<string, Promise<Measurement>>()
    const contenders = [...commands].map(
      ([name, own]): Contender => ({
        name,
        ours: name !== 'memberlist',
        timeoutMs: 4 * WAIT_MS_MAX,
        async run() {
          if (round.size === 0) for (const [other, command] of commands) round.set(other, measure(command, order, size))
          await Promise.allSettled(round.values())
          const result = round.get(name) ?? measure(own, order, size)
          round.delete(name)
          return result
        },
      }),
    )
    return {
      data: { kind: `${size.count} members on loopback`, bytes: 0 },
      contenders,
      [Symbol.asyncDispose]: () => rm(folder, { recursive: true, maxRetries: 3 }),
    }
  },
}

const script = (path: string): readonly string[] => [process.execPath, fileURLToPath(new URL(path, import.meta.url))]

async function measure(command: readonly string[], order: Order, { count, settleMs, windowMs }: typeof FULL): Promise<Measurement> {
  using fleet = new ObservedFleet()
  const others = await fleet.start('unshare', [...IN_NEW_NETWORK, ...command], { ...order, members: order.members.slice(0, -1) })
  const victim = await fleet.start('nsenter', ['--net', `--target=${others.pid}`, ...command], {
    ...order,
    members: order.members.slice(-1),
  })
  await fleet.until('all members know each other', () => fleet.alive.size === count * (count - 1))
  // The random part keeps the death from always falling on the same moment of a round of probes.
  await sleep(settleMs * (1 + Math.random() / 10))
  fleet.deaths.length = 0
  const bytesBefore = await sentBytes(others)
  await sleep(windowMs)
  const bytes = (await sentBytes(others)) - bytesBefore
  victim.kill('SIGSTOP')
  const stoppedMs = performance.now()
  await fleet.until('all members know of the death', () => fleet.deaths.length >= count - 1)
  const mistake = fleet.deaths.find(({ id, atMs }) => id !== order.members.at(-1)?.id || atMs < stoppedMs)
  if (mistake) throw new Error(`${mistake.id} was taken for dead while it ran`)
  const seconds = fleet.deaths.map(({ atMs }) => (atMs - stoppedMs) / 1000)
  return {
    'the first knows': Math.min(...seconds),
    'all know': Math.max(...seconds),
    'traffic of a member': (1000 * bytes) / windowMs / count,
  }
}

/** The processes of one fleet, and what their members have reported. */
export class ObservedFleet implements Disposable {
  readonly alive: Set<string> = new Set()
  readonly deaths: { readonly id: string; readonly atMs: number }[] = []
  readonly #children: ChildProcess[] = []
  readonly #atExit = removeAtExit(this)
  readonly #waitMs: number

  constructor(waitMs: number = WAIT_MS_MAX) {
    this.#waitMs = waitMs
  }

  async start(program: string, args: readonly string[], order: object): Promise<ChildProcess> {
    const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] })
    this.#children.push(child)
    let isStarted = false
    createInterface({ input: child.stdout }).on('line', (line) => {
      const [event, at, id = ''] = line.split(' ')
      if (event === 'started') isStarted = true
      if (event === 'alive' && at !== id) this.alive.add(`${at} ${id}`)
      if (event === 'gone' && this.alive.delete(`${at} ${id}`)) this.deaths.push({ id, atMs: performance.now() })
    })
    child.stdin.write(`${JSON.stringify(order)}\n`)
    await this.until('the members have started', () => isStarted)
    return child
  }

  async until(what: string, isDone: () => boolean): Promise<void> {
    for (const endMs = performance.now() + this.#waitMs; !isDone(); await sleep(20))
      if (performance.now() > endMs || this.#children.some(({ exitCode }) => exitCode !== null))
        throw new Error(`gave up waiting until ${what}`)
  }

  removeNow(): void {
    for (const child of this.#children) child.kill('SIGKILL')
  }

  [Symbol.dispose](): void {
    this.removeNow()
    this.#atExit[Symbol.dispose]()
  }
}

/** Reads how many IP bytes were sent in the network namespace of a process. */
export const sentBytes = (process: Pick<ChildProcess, 'pid'>): Promise<number> => ipBytes(process, 'OutOctets')

export async function ipBytes({ pid }: Pick<ChildProcess, 'pid'>, counter: 'InOctets' | 'OutOctets'): Promise<number> {
  const lines = (await readFile(`/proc/${pid}/net/netstat`, 'utf8')).split('\n')
  const [names = [], values = []] = lines.filter((line) => line.startsWith('IpExt:')).map((line) => line.split(' '))
  return Number(values[names.indexOf(counter)])
}
