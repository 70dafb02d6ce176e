// Real keepers on a real group, in simulated time, over a network that loses, delays and doubles messages.
import { setImmediate as turn } from 'node:timers/promises'
import { createMemoryWal, type GroupOwnership, joinGroup, type MemoryWalDisk, ownershipOf } from '@dwcp/acp'
import { disposable, seededRandom, sleep } from '@dwcp/base'
import { createMemoryNetwork } from '@dwcp/compliance'
import { type Clock, type Grant, type MessageTransport, silentLogger } from '@dwcp/interface'
import { type DurableSettings, type DurableWorkload, Keepers } from '@dwcp/migration/durable'
import { MemoryStore, MemoryWorkload } from './memory-workload.ts'

export const NAMES = ['a', 'b', 'c'] as const
/** A machine runs on without its node, and goes on writing to its disk. */
export type Kind = 'program' | 'machine'
export type Name = (typeof NAMES)[number]
type Receiver = Parameters<MessageTransport['receive']>[1]

interface Process {
  readonly receivers: Map<string, Receiver>
  readonly objects: MessageTransport & { close(): Promise<void> }
  stoppedUntilMs: number
  isLoading?: boolean
  ownership?: GroupOwnership
  keepers?: Keepers
  workload?: MemoryWorkload | undefined
}

const REQUEST_EVERY_MS = 100
const OLD_COPY = new Error('the copy is an old one')

/** Three members with the workload "w". After every step it checks that no answer is contradicted, and that each keeper has them all. */
export class KeeperLab {
  readonly weather = { lossRatio: 0, doubleRatio: 0, delayMs: 0 }
  /** "ab" cuts all that a sends to b; "ab keepers" and "ab group" cut only the messages of one protocol. */
  readonly cuts: Set<string> = new Set()
  readonly stores: Record<Name, MemoryStore> = { a: new MemoryStore(), b: new MemoryStore(), c: new MemoryStore() }
  readonly processes: Map<Name, Process> = new Map()
  /** The nodes that the keepers take for members. */
  readonly members: Set<string> = new Set(NAMES)
  /** Why the workload waits for another keeper's copy. */
  waiting: string | undefined
  /** While this is set, no copy may be resumed, as if the group had seen a later state than each. */
  areCopiesOld = false
  /** The node that is better than any other keeper. */
  better: Name | undefined
  /** The members that the owner would try as a better keeper, when it has last asked for one. */
  worthTrying: readonly string[] = []
  pacesHealing = false
  readonly random: () => number
  answered: readonly number[] = []
  /** The group's latest record. */
  grant: Grant | undefined
  readonly #objects = createMemoryNetwork()
  readonly #logs: Record<Name, MemoryWalDisk> = { a: new Map(), b: new Map(), c: new Map() }
  readonly #timers = new Set<{ atMs: number; readonly process: Process | undefined; readonly callback: () => void }>()
  #nowMs = 0
  #grantIndex = 0
  /** The number of keepers in the last order, which may still take effect. */
  #orderedKeepers = 0
  /** The nodes whose copies went back and have not caught up since, with the number of records that they may have acknowledged. */
  readonly #wentBack = new Map<string, number>()

  /** The epoch in which each guest was last given to its keepers. */
  readonly #guestEpochs = new Map<Name, number>()

  constructor(seed: number, kind: Kind = 'program') {
    this.random = seededRandom(seed)
    for (const name of NAMES) this.stores[name].outlivesNode = kind === 'machine'
  }

  /** Starts the members, and the workload on "a". */
  async open(settings: Partial<DurableSettings> = {}): Promise<this> {
    for (const name of NAMES) this.start(name)
    this.#runLoneGuests()
    await this.until(20_000, () => NAMES.every((name) => this.processes.get(name)?.keepers))
    void this.#create({ replicas: 1, takeOverMs: 3000, whenFewer: 'go on', ...settings } as DurableSettings)
    await this.until(20_000, () => this.grant?.keepers?.length === (settings.replicas ?? 1) + 1)
    await this.answers(1000)
    return this
  }

  start(name: Name): void {
    if (this.processes.has(name)) return
    const process: Process = { receivers: new Map(), objects: this.#objects.transport(name), stoppedUntilMs: 0 }
    this.processes.set(name, process)
    void this.#boot(name, process)
  }

  kill(name: Name): void {
    this.stop(name, Number.POSITIVE_INFINITY)
    void this.processes.get(name)?.objects.close()
    this.processes.delete(name)
  }

  killHost(name: Name): void {
    this.kill(name)
    this.stores[name].isRunning = false
  }

  /** Kills a host, and puts back the copy that it had so many records ago. */
  goBack(name: Name, records: number): void {
    const store = this.stores[name]
    this.killHost(name)
    this.#wentBack.set(name, store.copy?.terms.length ?? 0)
    store.copy &&= { ...store.copy, terms: store.copy.terms.slice(0, Math.max(1, store.copy.terms.length - records)) }
  }

  /** Whether a copy may go back now, and leave a keeper that has every answer. */
  get mayGoBack(): boolean {
    return this.#wentBack.size === 0 && Math.min(this.#orderedKeepers, this.grant?.keepers?.length ?? 0) > 1
  }

  stop(name: Name, forMs: number): void {
    const process = this.processes.get(name)
    if (process) process.stoppedUntilMs = this.#nowMs + forMs
  }

  unload(name: Name, kind: 'closed' | 'failed' | 'moved'): void {
    const process = this.processes.get(name)
    process?.workload?.end.resolve({ kind })
    if (process?.workload) this.stores[name].isRunning = false
    if (process) process.workload = undefined
  }

  async pass(forMs: number, isDone: () => unknown = () => false): Promise<void> {
    const endMs = this.#nowMs + forMs
    while (this.#nowMs < endMs && !isDone()) {
      await turn()
      this.#check()
      let nextMs = endMs
      for (const timer of this.#timers) {
        timer.atMs = Math.max(timer.atMs, timer.process?.stoppedUntilMs ?? 0)
        if (timer.atMs === Number.POSITIVE_INFINITY) this.#timers.delete(timer)
        nextMs = Math.min(nextMs, timer.atMs)
      }
      this.#nowMs = nextMs
      for (const timer of [...this.#timers]) if (timer.atMs <= nextMs && this.#timers.delete(timer)) timer.callback()
    }
  }

  async until(withinMs: number, isDone: () => unknown): Promise<void> {
    await this.pass(withinMs, isDone)
    if (!isDone()) throw new Error(`not within ${withinMs} ms: ${String(isDone)}; the record is ${JSON.stringify(this.grant)}`)
  }

  /** Waits for the answer to a request that has not been made yet. */
  answers(withinMs: number): Promise<void> {
    const made = Math.max(this.answered.length + 1, this.stores[this.grant?.owner as Name].copy?.terms.length ?? 0)
    const epoch = this.grant?.epoch ?? 0
    return this.until(withinMs, () => this.answered.length > made || (this.answered.at(-1) ?? 0) > epoch)
  }

  #check(): void {
    for (const [name, { workload }] of this.processes) {
      const safe = workload?.safe ?? []
      if (safe.some((term, at) => term !== (this.answered[at] ?? term))) throw new Error(`broken: ${name} contradicts an answer`)
      if (safe.length > this.answered.length) this.answered = safe
    }
    for (const name of this.grant?.ended === undefined ? (this.grant?.keepers ?? []) : []) {
      const { copy } = this.stores[name as Name]
      const isWhole = copy?.terms[this.answered.length - 1] === this.answered.at(-1)
      if (!isWhole && !this.#wentBack.has(name)) throw new Error(`broken: the keeper ${name} lacks an answer`)
      if (isWhole && this.answered.length > (this.#wentBack.get(name) ?? 0)) this.#wentBack.delete(name)
    }
  }

  /** Lets each guest write whose node is gone, or has not taken it up again. Nobody hears it. */
  #runLoneGuests(): void {
    for (const [name, epoch] of this.#guestEpochs) {
      const store = this.stores[name]
      const isAlone = store.isRunning && this.processes.get(name)?.workload === undefined
      if (isAlone && !store.isFull) store.copy &&= { ...store.copy, terms: [...store.copy.terms, epoch] }
    }
    this.#clockOf().after(REQUEST_EVERY_MS, () => this.#runLoneGuests())
  }

  #clockOf(process?: Process): Clock {
    return {
      nowMs: () => this.#nowMs,
      monotonicMs: () => this.#nowMs,
      after: (delayMs, callback) => {
        const timer = { atMs: this.#nowMs + Math.ceil(Math.max(0, delayMs)), process, callback }
        this.#timers.add(timer)
        return disposable(() => void this.#timers.delete(timer))
      },
    }
  }

  #transportOf(self: Name, process: Process): MessageTransport {
    const { objects, receivers } = process
    const isCut = (to: string, channel: string) =>
      this.processes.get(self) !== process ||
      this.cuts.has(self + to) ||
      this.cuts.has(`${self}${to} ${channel.includes('keepers') ? 'keepers' : 'group'}`)
    const deliver = (to: Name, channel: string, payload: Uint8Array, delayMs: number): void =>
      void this.#clockOf().after(1 + this.random() * delayMs, () => {
        const peer = this.processes.get(to)
        const receive = () => peer?.receivers.get(channel)?.({ nodeId: self, roles: [], domain: 'trusted' }, payload.slice(), this.#nowMs)
        if (peer && peer.stoppedUntilMs > this.#nowMs) this.#clockOf(peer).after(0, receive)
        else receive()
      })
    return {
      self,
      maxMessageBytes: objects.maxMessageBytes,
      maxDatagramBytes: 0,
      send: (to, channel, payload) => {
        if (isCut(to, channel) || this.random() < this.weather.lossRatio) return true
        deliver(to as Name, channel, payload, this.weather.delayMs)
        if (this.random() < this.weather.doubleRatio) deliver(to as Name, channel, payload, 3000)
        return true
      },
      receive: (channel, on) => {
        receivers.set(channel, on)
        return disposable(() => void receivers.delete(channel))
      },
      sendObject: async (to, channel, object, options) => {
        await sleep(this.#clockOf(process), this.random() * this.weather.delayMs)
        if (isCut(to, channel)) throw new Error('the link is cut')
        return objects.sendObject(to, channel, object, options)
      },
      receiveObject: (channel, on) => objects.receiveObject(channel, on),
      peers: (options) => objects.peers(options),
    }
  }

  async #boot(name: Name, process: Process): Promise<void> {
    const clock = this.#clockOf(process)
    const transport = this.#transportOf(name, process)
    const store = this.stores[name]
    const storage = createMemoryWal(this.#logs[name])
    const group = await joinGroup({ members: NAMES, transport, storage, clock, electionTimeoutMs: 1000, heartbeatMs: 250 })
    const mount = group.mount.bind(group)
    group.mount = (partition, machine) => {
      const apply = machine.apply.bind(machine)
      machine.apply = (entry) => {
        const result = apply(entry)
        if (entry.index > this.#grantIndex) [this.#grantIndex, this.grant] = [entry.index, process.ownership?.known('w') ?? this.grant]
        return result
      }
      return mount(partition, machine)
    }
    const ownership = ownershipOf(group, name, { clock, timeoutMs: 3000 })
    const keep = ownership.keep.bind(ownership)
    ownership.keep = async (grant, keepers) => {
      if (this.processes.get(name) !== process) throw new Error('the process was killed')
      this.#orderedKeepers = keepers.length
      return keep(grant, keepers)
    }
    process.ownership = ownership
    while ((await ownership.endFormerRun().catch(() => -1)) < 0) await sleep(clock, 100)
    store.sync = () => sleep(clock, this.random() * (2 + this.weather.delayMs))
    const endLostGuest = (): void => {
      const { ended, owner } = ownership.known('w') ?? {}
      if (this.processes.get(name) === process && !process.workload && (owner !== name || ended !== undefined)) store.isRunning = false
    }
    ownership.watchDurable(endLostGuest)
    endLostGuest()
    process.keepers = new Keepers({
      ...{ transport, ownership, store, clock, logger: silentLogger, onChange: () => undefined },
      candidates: () => [...this.members],
      members: () => [...this.members],
      betterKeeper: (_, [from], mayTry) => {
        this.worthTrying = [...this.members].filter((node) => mayTry?.(node))
        return from && this.better && ![name, from].includes(this.better) ? { from, to: this.better } : undefined
      },
      pacesHealing: () => this.pacesHealing,
      isOldCopy: (error) => error === OLD_COPY,
      onWaiting: (_, reason) => (this.waiting = reason),
      isHere: () => process.isLoading === true || process.workload !== undefined,
      resume: (grant) => this.#resume(name, process, grant),
    })
    // A client asks every node that runs the workload, until the process is killed.
    for (;;) {
      await sleep(clock, REQUEST_EVERY_MS)
      if (!store.isAsleep) process.workload?.request()
    }
  }

  async #create(settings: DurableSettings): Promise<void> {
    const process = this.processes.get('a')
    if (!process?.ownership) return
    process.isLoading = true
    const grant = await process.ownership.create('w', { durable: true })
    this.stores.a.copy = { settings, terms: [] }
    await this.#resume('a', process, await process.ownership.activate(grant))
    process.isLoading = false
  }

  async #resume(name: Name, process: Process, grant: Grant): Promise<void> {
    await this.stores[name].sync()
    if (this.areCopiesOld) throw OLD_COPY
    const workload = new MemoryWorkload(this.stores[name], grant.epoch)
    process.workload = workload
    this.stores[name].isRunning = this.stores[name].outlivesNode
    this.#guestEpochs.set(name, grant.epoch)
    process.keepers?.lead(workload as unknown as DurableWorkload, grant)
    workload.gate.open()
    const stopWhenLost = async (): Promise<void> => {
      await process.ownership?.hold(grant)[Symbol.asyncIterator]().next()
      // Fencing must not depend on how soon a former owner stops.
      await sleep(this.#clockOf(process), 300)
      if (process.workload === workload) this.unload(name, 'closed')
    }
    void stopWhenLost()
  }
}
