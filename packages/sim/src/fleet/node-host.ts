import type { DurableOwnership, HostingDriver } from '@dwcp/interface'
import type { Product } from '../bundle/load-product.js'
import { StoredLogs } from '../rules/stored-logs.js'
import { HOME } from '../system/file-table.js'
import type { Host } from '../system/host.js'
import type { Network } from '../system/network.js'
import { type Inside, Process } from '../system/process.js'
import { type Hypervisor, machineDriver } from './machine-driver.js'
import type { Promises } from './promises.js'
import { type KeeperParts, type MessageFault, OF_KEEPERS, OF_MOVES, tapKeepers, tapMessages } from './replication-tap.js'
import type { FleetOptions } from './schedule.js'
import type { Story } from './story.js'

/** What the simulator reads of a `DwcpNode`. It cannot import that type, since core's tests depend on this package. */
export interface NodeView {
  workloads(only?: string): readonly WorkloadView[]
  run(what: object, options: object): Promise<unknown>
  migrate(workload: string, to: string, options: object): Promise<unknown>
  request(workload: string, payload: Uint8Array, options: object): Promise<{ readonly payload: Uint8Array }>
  readonly fleet: { setDraining(isDraining: boolean): void }
  readonly ownership: DurableOwnership & { allKnown(owner: string): readonly { readonly workload: string }[] }
  readonly group: {
    reconfigure(changes: { readonly addLearners: readonly string[] }): Promise<void>
    status(): {
      readonly role: string
      readonly leader?: string
      readonly feeder?: string
      readonly term: number
      readonly epoch: number
      readonly appliedIndex: number
      readonly members: { readonly incoming: readonly string[]; readonly outgoing: readonly string[]; readonly learners: readonly string[] }
      readonly newcomers: readonly string[]
    }
  }
  readonly kv: Promise<{
    put(key: string, value: string): Promise<unknown>
    get(key: string): Promise<{ readonly version: number } | undefined>
  }>
  readonly operations: { call<Result = FleetView>(name: string, args?: object, options?: object): Promise<Result> }
}

interface Migrator {
  arriving(): readonly unknown[]
}

/** The result of the operation `fleet`. */
export interface FleetView {
  readonly problems: readonly { readonly kind: string; readonly message: string; readonly node?: string }[]
  readonly down?: readonly { readonly id: string; readonly status: string }[]
}

export interface WorkloadView {
  readonly id: string
  readonly status: string
  readonly state: string
  readonly epoch: number
  readonly owner?: string
  readonly reason?: string
  readonly durable?: {
    readonly condition: string
    readonly keepers: readonly string[]
    readonly wanted: number
    readonly isAsleep?: boolean
    readonly waitsForKeeper?: boolean
  }
}

/** How a command has ended. `code` is undefined if its process was killed. */
export interface Outcome {
  readonly code: number | undefined
  readonly stdout: string
  /** Both of its streams, in their order. */
  readonly text: string
}

export interface HostParts {
  readonly network: Network
  readonly story: Story
  readonly options: FleetOptions
  readonly hasMachines: boolean
  readonly promises: Promises
  /** Called when the process of a node ends, while that can still be read. */
  readonly onEnd: (on: NodeHost) => void
}

const COPIES = /\/(durable|machines)\/(?!lock)/
const DATA = new RegExp(`^${HOME}/(\\.local|machines/)`)
const NODE_PORT = 7400
/** As in the unit that `dwcp service` writes. */
const RESTART_MS = 2000

/** A host with DWCP installed, on which an operator can type commands, and whose node is kept running as systemd would keep it. */
export class NodeHost {
  readonly host: Host
  readonly name: string
  readonly hypervisor: Hypervisor = { guests: new Map(), isBroken: false }
  product: Product
  /** The flags of its `dwcp node`. Without them it runs none. */
  flags: string | undefined
  isMember = false
  /** Set once a recovery has given it up, or its key is revoked. */
  isShutOut = false
  /** The process of its node, and once that has started the node itself. */
  process: Process | undefined
  node: NodeView | undefined
  /** Present once its node has begun to keep copies. */
  keeperParts: KeeperParts | undefined
  /** Present once its node can move workloads. */
  moverParts: (KeeperParts & { readonly migrator: Migrator }) | undefined
  readonly messageFaults: Set<MessageFault> = new Set()
  /** Whether its copies have ever gone back to an earlier state, or were erased. */
  hasGoneBack = false
  /** What its logs have acknowledged. */
  readonly logs: StoredLogs
  readonly #parts: HostParts
  #holds = 0
  #powerCuts = 0

  constructor(parts: HostParts, name: string, product: Product) {
    this.#parts = parts
    this.name = name
    this.product = product
    this.host = parts.network.addHost(name)
    this.logs = new StoredLogs(this.host)
    this.host.disk.install(`${HOME}/machines`)
  }

  get address(): string {
    return `${this.host.address}:${NODE_PORT}`
  }

  /** Whether its node has started, and is not frozen. */
  get isUp(): boolean {
    return this.node !== undefined && !this.host.isFrozen
  }

  /** Reads from its node without taking any time. Undefined if none runs. */
  peek<Result>(read: (node: NodeView) => Result): Result | undefined {
    const { node } = this
    return node && this.process?.peek(() => read(node))
  }

  /** Calls its node as an application in that process would. It rejects if none runs, or if it ends. */
  async call<Result>(task: (node: NodeView) => Promise<Result>): Promise<Result> {
    const { node, process } = this
    if (node === undefined || process === undefined) throw new Error(`no node runs on ${this.name}`)
    return process.call(() => task(node))
  }

  /** What `dwcp fleet` would show. Undefined if that would fail. */
  survey(): Promise<FleetView | undefined> {
    return this.call(({ operations }) => operations.call('fleet')).catch(() => undefined)
  }

  /** Restarts it with nothing but its identity and the operator's files. */
  wipe(): Promise<void> {
    return this.erase()()
  }

  /** @returns the function that switches it on again. */
  erase(): () => Promise<void> {
    const switchOn = this.cutPower()
    this.hasGoneBack = true
    this.logs.distrust()
    this.host.disk.erase(DATA)
    return switchOn
  }

  /** Types a command, whose words are separated by blanks. `onStart` gets its process, to which it can send signals. */
  async dwcp(line: string, { input, onStart }: { input?: string; onStart?: (process: Process) => void } = {}): Promise<Outcome> {
    const { network, promises, story } = this.#parts
    const printed = { stdout: '', text: '' }
    story.tell(`$ dwcp ${shortened(line)}`, this.name)
    if (!this.host.isOn) return this.host.simulation.sleep().then(() => ({ code: undefined, ...printed }))
    const onOutput = (text: string, stream: string): void => {
      if (stream === 'stdout') printed.stdout += text
      printed.text += text
    }
    const process = new Process(network, this.host, { program: this.product, words: line.split(' '), input, onOutput, main: runCommand })
    onStart?.(process)
    const { code, signal } = await process.exited
    story.tell(`${shortened(printed.text)}${code === 0 ? '' : `[dwcp ${line.split(' ')[0]} ends with ${code ?? signal}]`}`, this.name)
    if (code === 0) promises.succeeds(this, line)
    return { code, ...printed }
  }

  /** Starts its node, unless that runs or something keeps it down. */
  start(): void {
    const { network, options, story, hasMachines, onEnd, promises } = this.#parts
    if (this.flags === undefined || this.process !== undefined || this.#holds > 0) return
    const { fanOut, segmentBytes = 256 << 10, sleepAfterMs, snapshotEntries } = options
    let drivers: readonly HostingDriver[] = []
    const hooks = {
      ...promises.hooksOf(this, segmentBytes),
      keeperOptions: (make: (...values: unknown[]) => KeeperParts, ...values: unknown[]) => {
        this.keeperParts = make(...values)
        tapMessages(this.keeperParts, OF_KEEPERS, this.messageFaults)
        tapKeepers(this.keeperParts, (workload, keepers) => promises.proposes(workload, keepers))
        return this.keeperParts
      },
      createMigrator: (create: (parts: KeeperParts) => Migrator, parts: KeeperParts) => {
        const migrator = create(parts)
        if (this.moverParts === undefined) tapMessages(parts, OF_MOVES, this.messageFaults)
        this.moverParts ??= { ...parts, migrator }
        return migrator
      },
      startNode: async (start: (options: object) => Promise<NodeView>, given: { readonly group?: object }) => {
        // A restore tries its backup on a second node in the same process.
        if (this.node !== undefined) return start(given)
        const group = given.group && { group: { ...given.group, ...(snapshotEntries && { snapshotEntries }), ...(fanOut && { fanOut }) } }
        const node = await start({ ...given, ...group, ...(hasMachines && { drivers }), ...(sleepAfterMs && { wasm: { sleepAfterMs } }) })
        this.node = node
        return node
      },
    }
    const process = new Process(network, this.host, {
      program: this.product,
      words: ['node', '--listen', this.address, ...this.flags.split(' ')],
      hooks,
      onOutput: (text) => (story.tell(text, this.name), promises.logs(this, text)),
      main: (inside) => {
        drivers = [machineDriver(inside, this.hypervisor)]
        return runCommand(inside)
      },
      onEnd: () => {
        onEnd(this)
        this.process = undefined
        this.node = undefined
        this.keeperParts = undefined
        this.moverParts = undefined
      },
    })
    this.process = process
    void process.exited.then(async ({ code }) => {
      if (code === undefined) return
      story.tell(`[the node ends with ${code}]`, this.name)
      await this.host.simulation.sleep(RESTART_MS)
      if (code !== 0) this.start()
    })
  }

  /** Sends its node a signal, and keeps it down. @returns the function that starts it again, when it has ended */
  stop(signal: string): () => Promise<void> {
    const { process } = this
    this.#holds++
    process?.signal(signal)
    return async () => {
      await process?.exited
      this.#holds--
      this.start()
    }
  }

  /** @returns the function that switches it on again. */
  cutPower(): () => Promise<void> {
    this.#powerCuts++
    this.host.cutPower()
    this.hypervisor.guests.clear()
    const start = this.stop('SIGKILL')
    return () => {
      this.host.isOn = --this.#powerCuts === 0
      return start()
    }
  }

  /** @returns the function that puts its copies of workloads back as they are now. Call that while it is off. */
  snapshotCopies(): () => void {
    const restore = this.host.disk.snapshot(COPIES)
    return () => {
      this.hasGoneBack = true
      this.logs.distrust('durable')
      restore()
    }
  }

  /** Gives the operator a file in the working directory. */
  put(name: string, content: string | Uint8Array): void {
    this.host.disk.install(`${HOME}/${name}`, Buffer.from(content))
  }
}

const shortened = (text: string): string => text.replace(/(\S{30})\S{60,}/g, '$1…')
const runCommand = (inside: Inside): Promise<unknown> => inside.load('dwcp')
