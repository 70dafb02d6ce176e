import { cpSync, mkdirSync, mkdtempSync, realpathSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { messageOf } from '@dwcp/base'
import type { FleetView } from '../../src/connection/fleet-view.ts'
import { attempt, HOSTS, type HostName, ThreeHosts } from '../machines/three-hosts.ts'
import { cleanUpLater, FaultyHost } from './faulty-host.ts'
import type { GrayTools } from './gray-tools.ts'
import { type Client, type GrayWorkload, WORKLOAD, WORKLOAD_KINDS, type WorkloadKind } from './gray-workloads.ts'

export type Verdict = 'lost' | 'wrongly green' | 'no answer' | 'long wait' | 'needless failover' | 'not verified' | 'not healed'

/** A promise that the product has broken. Any other error is one of the lab. */
export class Finding extends Error {
  readonly verdict: Verdict

  constructor(verdict: Verdict, message: string) {
    super(message)
    this.verdict = verdict
  }
}

export type Role = 'owner' | 'keeper' | 'leader'

interface Status {
  readonly askedMs: number
  /** Undefined if the node has not answered, which fails the check too. */
  readonly view: FleetView | undefined
  readonly greenSinceMs: number | undefined
  readonly wrongSinceMs: number | undefined
}

const REQUEST_PAUSE_MS = 200
const STATUS_PAUSE_MS = 400
const STATUS_TIMEOUT_MS = 10_000
/** A workload counts as silent when no client has had an answer for this long. The time is then counted from the last answer. */
const SILENT_MS = 1500
const START_MS = 120_000

/** Three nodes with one durable workload. It asks the workload and each node's status all the time, and holds the status against the facts. */
export class GrayCluster implements AsyncDisposable {
  readonly kind: WorkloadKind
  readonly nodes: ThreeHosts
  readonly hosts: Readonly<Record<HostName, FaultyHost>>
  readonly workload: GrayWorkload
  /** What the lab has done to copies. Each entry says whether it still makes the copy on its host unusable. */
  readonly damages: Set<{ readonly host: HostName; readonly lasts: () => boolean }> = new Set()
  /** What was measured since the last `takeFigures`. */
  #figures = { answers: 0, waitMs: 0, wronglyGreenMs: 0, restarts: 0 }
  greenLimitMs = 30_000
  /** Plants a wrong status: each node repeats what it has said last. */
  isStatusStuck = false
  readonly #replicas: number
  readonly #folder = realpathSync(mkdtempSync(join(tmpdir(), 'dwcp-gray-')))
  readonly #cleanUp = cleanUpLater(this.#folder)
  readonly #statuses = new Map<HostName, Status>()
  /** For each client, when its last answered request was sent, and when the answer came. */
  readonly #answered = new Map<HostName, { readonly askedMs: number; readonly atMs: number }>()
  readonly #clients: Client[] = []
  #clientError = 'none'
  #wronglyGreen: string | undefined
  #isOver = false

  constructor(tools: GrayTools, kind: WorkloadKind, replicas: number) {
    this.kind = kind
    this.#replicas = replicas
    const host = (name: HostName): FaultyHost => new FaultyHost(join(this.#folder, name), tools)
    this.hosts = { a: host('a'), b: host('b'), c: host('c') }
    const definitions = join(this.#folder, 'definitions')
    for (const folder of [definitions, join(this.#folder, 'logs')]) mkdirSync(folder)
    this.workload = WORKLOAD_KINDS[kind](definitions, tools)
    this.nodes = new ThreeHosts(this.#folder, definitions, (name) => ({
      env: this.hosts[name].env,
      options: { control: true, logFile: join(this.#folder, 'logs', `${name}.log`) },
    }))
  }

  async open(): Promise<void> {
    await Promise.all(HOSTS.map((name) => this.hosts[name].open()))
    await this.nodes.open()
    for (const name of HOSTS) void this.#watchStatus(name)
    // The group refuses a durable workload until all members have introduced themselves.
    const start = (): Promise<boolean> =>
      this.workload.start(this.nodes, this.#replicas).then(
        () => true,
        (error) => delay(300, !(this.#clientError = messageOf(error))),
      )
    if (!(await this.within(START_MS, start))) throw new Error(`the workload does not start: ${this.describe()}`)
    for (const name of HOSTS) void this.#keepAsking(name, this.workload.connect(this.nodes, name))
    await this.heal(START_MS)
    this.takeFigures()
  }

  /** The epoch of the workload, which each failover raises. */
  get epoch(): number {
    return Math.max(0, ...HOSTS.map((name) => this.#entryOn(name)?.epoch ?? 0))
  }

  /** The hosts that have a role, while all is well. */
  hostsIn(role: Role): readonly HostName[] {
    const { node, durable } = this.#entryOn('a') ?? {}
    const names = { owner: [node], keeper: durable?.keepers.filter((name) => name !== node), leader: [this.#viewOf('a')?.group?.leader] }
    return HOSTS.filter((name) => names[role]?.includes(name))
  }

  /** How many clients had an answer to a request that they sent after that time. */
  clientsAnswered(sinceMs: number): number {
    return [...this.#answered.values()].filter(({ askedMs }) => askedMs > sinceMs).length
  }

  /** Whether each node either fails the check or is right to pass it. */
  isStatusRight(sinceMs: number): boolean {
    return HOSTS.every((name) => {
      const status = this.#statuses.get(name)
      // A node whose thread hangs in a write answers nothing.
      const isSilent = performance.now() - (status?.askedMs ?? 0) > 3000
      return status?.wrongSinceMs === undefined && (isSilent || (status?.askedMs ?? 0) > sinceMs)
    })
  }

  get isRed(): boolean {
    return HOSTS.every((name) => this.#statuses.get(name)?.greenSinceMs === undefined)
  }

  /** Whether all clients are answered, and all nodes rightly pass the check and agree on who does what. */
  isWell(sinceMs: number): boolean {
    const isGreen = ({ askedMs, greenSinceMs, wrongSinceMs }: Status): boolean =>
      askedMs > sinceMs && greenSinceMs !== undefined && wrongSinceMs === undefined
    const roles = HOSTS.map(
      (name) => `${this.#entryOn(name)?.epoch} ${this.#entryOn(name)?.durable?.keepers.join()} ${this.#viewOf(name)?.group?.leader}`,
    )
    const green = [...this.#statuses.values()].filter(isGreen)
    return green.length === HOSTS.length && new Set(roles).size === 1 && this.clientsAnswered(sinceMs) === HOSTS.length
  }

  async heal(limitMs: number): Promise<void> {
    const sinceMs = performance.now()
    if (!(await this.within(limitMs, () => this.isWell(sinceMs))))
      throw new Finding('not healed', `all is not well after ${limitMs / 1000} s: ${this.describe()}`)
  }

  /** Waits for a condition, and says whether it came in time. @throws a {@link Finding} as soon as an answer or the status is wrong. */
  async within(limitMs: number, isMet: () => boolean | Promise<boolean>): Promise<boolean> {
    for (const endMs = performance.now() + limitMs; performance.now() < endMs; await delay(50)) {
      if (this.workload.contradictions.length > 0) throw new Finding('lost', this.workload.contradictions.slice(0, 3).join('; '))
      if (this.#wronglyGreen !== undefined) throw new Finding('wrongly green', this.#wronglyGreen)
      if (await isMet()) return true
    }
    return false
  }

  takeFigures(): { readonly answers: number; readonly waitMs: number; readonly wronglyGreenMs: number; readonly restarts: number } {
    const figures = { ...this.#figures, waitMs: this.waitMs }
    this.#figures = { answers: 0, waitMs: 0, wronglyGreenMs: 0, restarts: 0 }
    return figures
  }

  /** The longest time between two answers to a client, also if it still waits. */
  get waitMs(): number {
    return Math.max(this.#figures.waitMs, ...[...this.#answered.values()].map(({ atMs }) => performance.now() - atMs))
  }

  /** Starts a node again, as its service manager or its operator would. Its QEMU runs on. */
  async restart(name: HostName): Promise<void> {
    this.#figures.restarts++
    await this.nodes.kill(name, { node: true })
    await this.nodes.start(name)
  }

  async disconnectClients(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.disconnect()))
  }

  describe(): string {
    const said = (name: HostName): string =>
      this.#viewOf(name)
        ?.problems?.map(({ message }) => message)
        .join(', ') ?? 'nothing'
    return `${HOSTS.map((name) => `${name} says ${said(name) || 'that all is well'}`).join('; ')}; the last error of a client: ${this.#clientError}`
  }

  saveLogs(folder: string): void {
    cpSync(join(this.#folder, 'logs'), folder, { recursive: true })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true
    await Promise.allSettled([this.nodes[Symbol.asyncDispose](), this.disconnectClients()])
    await this.#cleanUp[Symbol.asyncDispose]()
  }

  #viewOf(name: HostName): FleetView | undefined {
    return this.#statuses.get(name)?.view
  }

  #entryOn(name: HostName, view = this.#viewOf(name)): FleetView['workloads'][number] | undefined {
    return view?.workloads.filter(({ id }) => id === WORKLOAD).toSorted((one, other) => other.epoch - one.epoch)[0]
  }

  async #keepAsking(name: HostName, client: Client): Promise<void> {
    this.#clients.push(client)
    for (; !this.#isOver; await delay(REQUEST_PAUSE_MS)) {
      const askedMs = performance.now()
      try {
        await client.ask()
        const atMs = performance.now()
        this.#figures.answers++
        this.#figures.waitMs = Math.max(this.#figures.waitMs, atMs - (this.#answered.get(name)?.atMs ?? atMs))
        this.#answered.set(name, { askedMs, atMs })
      } catch (error) {
        this.#clientError = messageOf(error)
      }
    }
  }

  /** `dwcp fleet --check` passes if this operation names no problem. */
  async #watchStatus(name: HostName): Promise<void> {
    for (; !this.#isOver; await delay(STATUS_PAUSE_MS)) {
      const askedMs = performance.now()
      const former = this.#statuses.get(name)
      const view = this.isStatusStuck
        ? former?.view
        : await this.nodes.call<FleetView>(name, 'fleet', {}, STATUS_TIMEOUT_MS).catch(() => undefined)
      const nowMs = performance.now()
      // Before its first answer, the workload is not expected to answer.
      const greenSinceMs = view?.problems?.length === 0 && this.#answered.size > 0 ? (former?.greenSinceMs ?? nowMs) : undefined
      const wrong = greenSinceMs === undefined ? undefined : this.#whatIsWrong(name, view)
      const wrongSinceMs = wrong && (former?.wrongSinceMs ?? Math.max(wrong.sinceMs, greenSinceMs ?? 0))
      this.#statuses.set(name, { askedMs, view, greenSinceMs, wrongSinceMs })
      const wrongMs = nowMs - (wrongSinceMs ?? nowMs)
      this.#figures.wronglyGreenMs = Math.max(this.#figures.wronglyGreenMs, wrongMs)
      if (wrongMs > this.greenLimitMs)
        this.#wronglyGreen ??= `${name} has passed the check for ${Math.round(wrongMs / 1000)} s, but ${wrong?.what}`
      const { exitCode, signalCode } = this.nodes.processOf(name) ?? {}
      if ((typeof exitCode === 'number' || signalCode) && !this.#isOver) await this.restart(name).catch(() => undefined)
    }
  }

  /** The node only says where the copies are. Whether they are usable, and how many there should be, is what the lab knows. */
  #whatIsWrong(name: HostName, view: FleetView | undefined): { readonly what: string; readonly sinceMs: number } | undefined {
    const nowMs = performance.now()
    const lastAnswerMs = Math.max(...[...this.#answered.values()].map(({ atMs }) => atMs))
    if (nowMs - lastAnswerMs > SILENT_MS) return { what: 'the workload does not answer', sinceMs: lastAnswerMs }
    const keepers = this.#entryOn(name, view)?.durable?.keepers ?? []
    // A file may go away while it is looked at, and is then looked for again the next time.
    const isDamaged = (keeper: string): boolean => [...this.damages].some(({ host, lasts }) => host === keeper && (attempt(lasts) ?? true))
    const usable = keepers.filter((keeper) => !isDamaged(keeper))
    if (usable.length > this.#replicas) return undefined
    return {
      what: `of the copies on [${keepers.join()}] only [${usable.join()}] are usable, and it was given ${this.#replicas + 1}`,
      sinceMs: nowMs,
    }
  }
}
