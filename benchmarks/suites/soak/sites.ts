import { type ChildProcess, execFile } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, mkdtempSync, openSync, readFileSync, writeFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import type { WorkloadStatus } from '@dwcp/core'
import { type Peer, startPeer } from '../../harness/process.js'
import { openWanLab, type WanLab } from '../../wanlab/lab.js'
import type { LoadReport, SiteLoad } from './load-process.js'

const DWCP = join(dirname(createRequire(import.meta.url).resolve('@dwcp/cli/package.json')), 'dist', 'main.js')
const SIDES = ['a', 'b'] as const
const PATIENCE_MS = 90_000
const PAUSE_MS = 250

const sideOf = (node: string): 'a' | 'b' => (node.startsWith('a') ? 'a' : 'b')

/** Nine processes of `dwcp node` in one group, with declared workloads, and callers on both sites that check each answer. */
export class Sites implements AsyncDisposable {
  readonly lab: WanLab
  readonly nodes: readonly string[]
  readonly #workloads: readonly string[]
  readonly #home = mkdtempSync(join(tmpdir(), 'dwcp-soak-'))
  readonly #running = new Map<string, ChildProcess>()
  readonly #loads: Peer[] = []
  #keepsHome = false

  private constructor(lab: WanLab, isSmall: boolean) {
    this.lab = lab
    this.nodes = isSmall ? ['a1', 'a2', 'a3', 'b1'] : ['a1', 'a2', 'a3', 'a4', 'a5', 'b1', 'b2', 'b3', 'b4']
    this.#workloads = Array.from({ length: isSmall ? 3 : 12 }, (_, at) => `store-${at}`)
  }

  /** Nine nodes need most of two cores, so the short form, which runs beside other suites, has four. */
  static async open(isSmall: boolean): Promise<Sites> {
    const sites = new Sites(await openWanLab({ rttMs: 20, rateBitsPerSecond: 200e6, queueMs: 50 }), isSmall)
    await sites.#begin().catch(async (error: unknown) => {
      await sites[Symbol.asyncDispose]()
      throw error
    })
    return sites
  }

  get setting(): string {
    const load = `each site raises a counter in each of ${this.#workloads.length} durable workloads, with pauses of ${PAUSE_MS} ms`
    return `${this.nodes.length} nodes on two sites, 20 ms apart; ${load}`
  }

  async #begin(): Promise<void> {
    // A third of the workloads is bound to a site. The last one is not durable, so only the loop brings it back.
    const specs = [
      ...this.#workloads.map((name, at) => ({ name, replicas: 1, ...(at % 3 === 0 && { nodeLabels: { site: SIDES[at % 2] } }) })),
      { name: 'scratch', durable: false },
    ].map((spec) => ({ kind: 'workload', program: 'kv', demand: { cpu: 0.25, memory: '64MiB' }, ...spec }))
    await Promise.all(this.nodes.map((node) => this.start(node)))
    await this.untilWhole()
    writeFileSync(join(this.#home, 'specs.json'), JSON.stringify(specs))
    await this.dwcp('a1', 'apply', join(this.#home, 'specs.json'), '--wait')
    for (const site of SIDES) {
      const load = startPeer(new URL('./load-process.js', import.meta.url), (command) => this.lab.command(site, command))
      this.#loads.push(load)
      const nodes = this.nodes.filter((node) => sideOf(node) === site).map((node) => this.#addressOf(node))
      await load.ask({ method: 'start', argument: { site, nodes, workloads: this.#workloads, pauseMs: PAUSE_MS } satisfies SiteLoad })
    }
    await this.untilHealed(Date.now())
  }

  async start(node: string): Promise<void> {
    const joins = ['a1', 'b1'].filter((seed) => seed !== node).flatMap((seed) => ['--join', this.#addressOf(seed)])
    const place = [
      '--node-id',
      node,
      '--dir',
      join(this.#home, node),
      '--listen',
      this.#addressOf(node),
      '--labels',
      `site=${sideOf(node)}`,
    ]
    const options = ['--group', this.nodes.join(','), '--plaintext', 'trusted-network', '--capacity', 'cpu=2,memory=1GiB', '--log', 'json']
    const log = openSync(join(this.#home, `${node}.log`), 'a')
    const env = { ...process.env, XDG_STATE_HOME: this.#home, XDG_CONFIG_HOME: this.#home }
    const command = [process.execPath, DWCP, 'node', ...place, ...joins, ...options]
    this.#running.set(node, this.lab.spawn(sideOf(node), command, { stdio: ['ignore', log, log], env }))
    closeSync(log)
    await this.until(`${node} has started`, () => this.call(node, 'status').then(Boolean, () => false))
  }

  async kill(node: string): Promise<void> {
    const child = this.#running.get(node)
    this.#running.delete(node)
    if (child?.kill('SIGKILL')) await once(child, 'exit')
  }

  /** Runs the command, as the node's user would. */
  async dwcp(node: string, ...words: readonly string[]): Promise<string> {
    return (await promisify(execFile)(process.execPath, [DWCP, ...words, '--dir', join(this.#home, node)], { timeout: PATIENCE_MS })).stdout
  }

  /** Calls an operation on a node's control socket. The type of the result is not checked. */
  async call<Result>(node: string, op: string, args: object = {}): Promise<Result> {
    const socket = connect(join(this.#home, node, 'control.sock'))
    try {
      await once(socket, 'connect')
      socket.on('error', () => undefined).write(`${JSON.stringify({ id: 1, op, args })}\n`)
      for await (const line of createInterface(socket)) {
        const reply: { result?: Result; error?: { message: string } } = JSON.parse(line)
        if (reply.error !== undefined) throw new Error(`${op} on ${node}: ${reply.error.message}`)
        if (reply.result !== undefined) return reply.result
      }
      throw new Error(`${node} has not answered ${op}`)
    } finally {
      socket.destroy()
    }
  }

  /** The durable workloads that run with all their copies on running nodes, as their owners say. */
  async safeWorkloads(): Promise<readonly WorkloadStatus[]> {
    const statuses = await Promise.all([...this.#running.keys()].map((node) => this.call<{ workloads: WorkloadStatus[] }>(node, 'status')))
    const isSafe = ({ durable }: WorkloadStatus): boolean =>
      durable?.condition === 'running' && durable.keepers.every((keeper) => this.#running.has(keeper))
    return statuses.flatMap(({ workloads }) => workloads.filter(isSafe))
  }

  /** One report for each site. @throws at the first answer that was lost or doubled. */
  async reports(): Promise<readonly LoadReport[]> {
    const reports = await Promise.all(this.#loads.map((load) => load.ask<LoadReport>({ method: 'report' })))
    const faults = reports.flatMap((report) => report.faults)
    if (faults.length > 0) throw this.#failure(`${faults.length} answers are lost: ${faults.join('; ')}`)
    return reports
  }

  /** Waits until each durable workload has all its copies, and has answered both sites since that time of day. */
  untilHealed(sinceMs: number): Promise<void> {
    return this.until('all workloads answer with all their copies', async () => {
      const isAnswered = (await this.reports()).every(({ answeredSinceMs }) => answeredSinceMs >= sinceMs)
      return isAnswered && new Set((await this.safeWorkloads()).map(({ id }) => id)).size === this.#workloads.length
    })
  }

  /** Waits until a node of each site sees all nodes and no problem, and everything runs as it is declared. */
  untilWhole(): Promise<void> {
    const isWhole = async (node: string): Promise<boolean> => {
      const { nodes, problems } = await this.call<{ nodes: { state: string }[]; problems: unknown[] }>(node, 'fleet')
      if (problems.length > 0 || nodes.filter(({ state }) => state === 'alive').length < this.nodes.length) return false
      return (await this.call<{ specs: { state: string }[] }>(node, 'spec.list')).specs.every(({ state }) => state === 'running')
    }
    return this.until('the fleet is whole', async () => (await isWhole('a1')) && isWhole('b1'))
  }

  async until(what: string, holds: () => Promise<boolean>): Promise<void> {
    for (const endMs = Date.now() + PATIENCE_MS; !(await holds()); await sleep(250)) {
      const [ended] = [...this.#running].find(([, child]) => child.exitCode !== null || child.signalCode !== null) ?? []
      if (ended !== undefined) throw this.#failure(`${ended} has ended by itself`)
      if (Date.now() < endMs) continue
      const seen = await Promise.all([this.dwcp('a1', 'fleet').catch(String), this.dwcp('a1', 'get').catch(String)])
      throw this.#failure(`after ${PATIENCE_MS / 1000} s it is still not true that ${what}\n${seen.join('\n')}`)
    }
  }

  residentBytes(node: string): number {
    return 1024 * Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${this.#running.get(node)?.pid}/status`, 'utf8'))?.[1])
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const load of this.#loads) await load[Symbol.asyncDispose]()
    await this.lab.close()
    if (!this.#keepsHome) await rm(this.#home, { recursive: true, force: true })
  }

  #addressOf(node: string): string {
    return `${this.lab.address(sideOf(node))}:${7400 + this.nodes.indexOf(node)}`
  }

  #failure(message: string): Error {
    this.#keepsHome = true
    return new Error(`${message}\nThe logs and the data of the nodes stay in ${this.#home}.`)
  }
}
