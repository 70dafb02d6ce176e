// A small driver that takes the place of virtual machines. As with QEMU, its guests outlive their node but not their host, and can hang.
import { hash } from 'node:crypto'
import type * as Files from 'node:fs/promises'
import {
  type AddDiskOptions,
  type Digest,
  type DurabilitySite,
  type DurableSettings,
  DwcpError,
  type ExportControl,
  type HostedEnd,
  type HostedWorkload,
  type HostingDriver,
  type OutputGate,
  type PrimaryReplica,
  type ReplicaDisk,
  type ReplicaStats,
  type ReplicaStore,
  type StateChunk,
  type StoredWorkload,
  type WorkloadManifest,
} from '@dwcp/interface'
import type { Disk } from '../system/disk.js'
import { HOME } from '../system/file-table.js'
import type { Inside } from '../system/process.js'

export const MACHINE_KIND = 'sim-machine'

/** The whole state of a guest, which is also each record of its log and each checkpoint. */
interface State {
  readonly life: string
  readonly settings: DurableSettings
  readonly term: number
  readonly index: number
  readonly count: number
  readonly last: string
  /** The last request of each client, with its answer. */
  readonly answered: Readonly<Record<string, readonly [sequence: number, answer: string]>>
}

/** A guest in the memory of its host. */
export interface Guest {
  state: State
  isHung: boolean
  /** What its node has last held it by. */
  handle?: PrimaryReplica & { release(): Promise<void> }
}

/** What a host has of machines while it is on. */
export interface Hypervisor {
  readonly guests: Map<string, Guest>
  /** While it is set, a guest can be neither started nor ended. */
  isBroken: boolean
}

const FIRST_BYTE = 0xe1
const DIRECTORY = 'machines'
const OWN_DISK = '(own)'
const POLL_MS = 500
const HANG_MS = 10_000

const encode = (state: State): Buffer => Buffer.concat([Buffer.of(FIRST_BYTE), Buffer.from(JSON.stringify(state))])
const decode = (bytes: Uint8Array): State => JSON.parse(Buffer.from(bytes.subarray(1)).toString())
const digestOf = (bytes: Uint8Array): Digest => `sha-256:${hash('sha256', bytes)}`
const stopped = (id: string): DwcpError => new DwcpError('ERR_WORKLOAD_STOPPED', `${id} has stopped here; ask again`, { retryable: true })

/** How many entries the copy of a machine on this disk has. */
export function storedCount(disk: Disk, id: string): number {
  const { inode } = disk.place(`${HOME}/${DIRECTORY}/${id}`, 'open')
  const bytes = Buffer.alloc(inode?.sizeBytes ?? 0)
  return inode?.read(bytes, 0) ? decode(bytes).count : 0
}

async function* piecesOf(state: State): AsyncGenerator<Uint8Array> {
  yield encode(state)
}

async function readState(pieces: AsyncIterable<Uint8Array>): Promise<State> {
  const copies: Buffer[] = []
  for await (const piece of pieces) copies.push(Buffer.from(piece))
  return decode(Buffer.concat(copies))
}

/** The copies that a node has on its disk, one file for each machine. */
class Copies {
  readonly stored = new Map<string, State>()
  readonly hypervisor: Hypervisor
  readonly guests: Map<string, Guest>
  readonly pause: (ms: number) => Promise<void>
  site: DurabilitySite | undefined
  readonly #files: typeof Files
  #queue: Promise<unknown> = Promise.resolve()

  constructor({ globals }: Inside, hypervisor: Hypervisor) {
    const { setTimeout } = Object(globals.require('node:timers/promises'))
    this.hypervisor = hypervisor
    this.guests = hypervisor.guests
    this.pause = (ms) => setTimeout(ms, undefined, { ref: false })
    this.#files = Object(globals.require('node:fs/promises'))
  }

  async load(): Promise<void> {
    const names = await this.#files.readdir(DIRECTORY)
    for (const id of names.filter((name) => !name.endsWith('.new')))
      this.stored.set(id, decode(await this.#files.readFile(`${DIRECTORY}/${id}`)))
  }

  /** Replaces a copy, or without a state removes it. */
  write(id: string, state: State | undefined): Promise<void> {
    const path = `${DIRECTORY}/${id}`
    const write = async (): Promise<void> => {
      if (state) await this.#files.writeFile(`${path}.new`, encode(state), { flush: true })
      await (state ? this.#files.rename(`${path}.new`, path) : this.#files.rm(path, { force: true }))
      const directory = await this.#files.open(DIRECTORY, 'r')
      const failure: unknown = await directory.sync().catch((error: unknown) => error)
      await directory.close()
      if (failure) throw failure
      if (state) this.stored.set(id, state)
      else this.stored.delete(id)
    }
    const written = this.#queue.then(write)
    this.#queue = written.catch(() => undefined)
    return written
  }

  async find(id: string): Promise<StoredWorkload | undefined> {
    await this.#queue
    return this.list().find((one) => one.id === id)
  }

  list(): readonly StoredWorkload[] {
    return [...this.stored].map(([id, { index, life, settings, term }]) => {
      const content = { life, checkpointIndex: index, checkpointDigest: '', ends: [{ index, term }] }
      return { id, settings, content, program: undefined, outlivesNode: true, isRunning: this.guests.has(id) }
    })
  }

  async boot(id: string): Promise<Machine> {
    await this.#queue
    const state = this.stored.get(id)
    if (state === undefined) throw new DwcpError('ERR_WORKLOAD_DAMAGED', `this node has no copy of ${id}`)
    const guest = { state, isHung: false }
    this.guests.set(id, guest)
    return new Machine(id, guest, this)
  }
}

/** The directory `machines` must exist. */
export function machineDriver(inside: Inside, hypervisor: Hypervisor): HostingDriver {
  const copies = new Copies(inside, hypervisor)
  const refuse = (): never => {
    throw new DwcpError('ERR_CORE_UNSUPPORTED', 'such a machine runs only as a durable workload')
  }
  const store: ReplicaStore = {
    list: () => copies.list(),
    find: (id) => copies.find(id),
    takes: (firstByte) => firstByte === FIRST_BYTE,
    disk: (id) => ({
      async append(records) {
        for (const { data } of records.slice(-1)) await copies.write(id, decode(data))
      },
      async checkpoint(pieces, signal) {
        const state = await readState(pieces)
        signal?.throwIfAborted()
        await copies.write(id, state)
      },
    }),
    async create({ id, image }, start) {
      const { count = 0, last = '' } = image ? await readState(image.stream()) : {}
      const term = await start.claim()
      await copies.write(id, { life: `life ${term}`, settings: start.settings, term, index: 0, count, last, answered: {} })
      return copies.boot(id)
    },
    boot: (id) => copies.boot(id),
    own: async (workload, epoch) => (workload instanceof Machine ? workload.own(epoch) : undefined),
    target: async (id) => ({
      prepare: async () => undefined,
      async import(chunks) {
        let bytes = Buffer.alloc(0)
        for await (const chunk of chunks) if (chunk.kind === 'opaque') bytes = Buffer.from(chunk.bytes)
        await copies.write(id, decode(bytes))
        return digestOf(bytes)
      },
      start: () => copies.boot(id),
      discard: async () => undefined,
    }),
    retire: (id) => copies.write(id, undefined),
    copy: async (id, sink) => sink(piecesOf(copies.stored.get(id) ?? refuse())),
    [Symbol.asyncDispose]: async () => undefined,
  }
  return {
    kind: MACHINE_KIND,
    capabilities: { requests: true, durable: true, upgrade: false },
    durability: { open: async (site) => ((copies.site = site), store) },
    recover: () => copies.load().then(() => [...hypervisor.guests].map(([id, guest]) => new Machine(id, guest, copies))),
    run: refuse,
    target: refuse,
  }
}

/** A node's handle of a guest. */
class Machine implements HostedWorkload, PrimaryReplica {
  readonly id: string
  readonly replica: PrimaryReplica = this
  readonly finished: Promise<HostedEnd>
  readonly #guest: Guest
  readonly #copies: Copies
  readonly #replicas = new Map<string, ReplicaDisk>()
  #end: (end: HostedEnd) => void = () => undefined
  #onCondition: () => void = () => undefined
  /** Wakes those who send changes to the disks. */
  readonly #waiting: (() => void)[] = []
  #madeGate: OutputGate | undefined
  #isPaused = false
  #hasLeft = false
  #isDiskFull = false
  #hungMs = 0

  constructor(id: string, guest: Guest, copies: Copies) {
    this.id = id
    this.#guest = guest
    guest.handle = this
    this.#copies = copies
    this.finished = new Promise((resolve) => (this.#end = resolve))
    void this.#watch()
  }

  get settings(): DurableSettings {
    return this.#guest.state.settings
  }

  get position(): { readonly life: string; readonly index: number } {
    return { life: this.#guest.state.life, index: Math.min(this.#guest.state.index, this.#gate.safeIndex) }
  }

  get isStuck(): boolean {
    return this.#hungMs >= HANG_MS
  }

  get condition(): HostedWorkload['condition'] {
    return this.isStuck ? { name: 'unresponsive', problem: 'does not answer' } : undefined
  }

  /** A guest that has outlived its node is found before the node has opened its store. */
  get #gate(): OutputGate {
    this.#madeGate ??= this.#copies.site?.createGate()
    if (this.#madeGate === undefined) throw new Error(`${this.id} is used before the store is open`)
    return this.#madeGate
  }

  own(term: number): void {
    this.#gate.require(OWN_DISK)
    this.#change({ term })
    const write = async (state: State): Promise<void> => {
      const error: unknown = await this.#copies.write(this.id, state).catch((thrown: unknown) => thrown)
      this.#isDiskFull = Object(error).code === 'ENOSPC'
      if (error === undefined) return this.#gate.synced(OWN_DISK, state.index)
      await this.#copies.pause(POLL_MS)
      if (!this.#hasLeft) await write(this.#guest.state)
    }
    void this.#follow(undefined, () => !this.#hasLeft, write)
  }

  async request({ client, payload, sequence }: { client: string; sequence: number; payload: Uint8Array }): Promise<Uint8Array> {
    if (this.#guest.isHung) await this.probe()
    if (this.#isPaused || this.#hasLeft) throw stopped(this.id)
    const { answered, count, last } = this.#guest.state
    const [formerSequence, former] = answered[client] ?? []
    const answer = (sequence === formerSequence && former) || JSON.stringify([count + 1, last])
    if (sequence < (formerSequence ?? 0)) throw stopped(this.id)
    if (sequence !== formerSequence)
      this.#change({ count: count + 1, last: Buffer.from(payload).toString(), answered: { ...answered, [client]: [sequence, answer] } })
    await this.#gate.pass(this.#guest.state.index)
    return Buffer.from(answer)
  }

  async probe(): Promise<void> {
    while (this.#guest.isHung && !this.#hasLeft) await this.#copies.pause(POLL_MS)
  }

  async addDisk(name: string, disk: ReplicaDisk, { onError }: AddDiskOptions): Promise<void> {
    const isAdded = (): boolean => this.#replicas.get(name) === disk
    const send = async (state: State, isWhole = false): Promise<void> => {
      await (isWhole ? disk.checkpoint(piecesOf(state)) : disk.append([{ index: state.index, term: state.term, data: encode(state) }]))
      if (!isAdded()) throw new DwcpError('ERR_WORKLOAD_STATE', `the disk ${name} was removed or replaced`)
      this.#gate.synced(name, state.index)
    }
    this.#replicas.set(name, disk)
    await this.probe()
    await send(this.#guest.state, true)
    // Answers have gone out without this disk until now, so it gets the state once more.
    this.#gate.require(name)
    const { state } = this.#guest
    await send(state)
    this.#gate.checkCaughtUp(name)
    this.#follow(state, isAdded, send).catch((error: unknown) => isAdded() && onError?.(error))
  }

  removeDisk(name: string): void {
    this.#replicas.delete(name)
    this.#gate.forget(name)
  }

  async *export(control: ExportControl): AsyncGenerator<StateChunk, void, undefined> {
    while (!control.stop.aborted) {
      control.signal.throwIfAborted()
      if (this.#guest.isHung) throw new DwcpError('ERR_WORKLOAD_UNRESPONSIVE', `${this.id} does not answer`)
      yield { kind: 'round', remainingBytes: 0, dirtyBytesPerSecond: 0 }
    }
    this.#isPaused = true
    yield { kind: 'stopped' }
    const aborted = new Promise((resolve) => control.signal.addEventListener('abort', resolve))
    if (!control.signal.aborted) await Promise.race([this.#gate.pass(this.#guest.state.index), aborted])
    control.signal.throwIfAborted()
    const bytes = encode(this.#guest.state)
    yield { kind: 'opaque', bytes }
    yield { kind: 'final', digest: digestOf(bytes) }
  }

  durableStats = (): ReplicaStats => ({
    state: this.#isDiskFull ? 'disk full' : 'running',
    unsafeBytes: 0,
    isStoppedForMove: this.#isPaused,
  })
  describe = async (): Promise<WorkloadManifest> => ({
    workload: this.id,
    kind: MACHINE_KIND,
    version: 1,
    regions: [],
    requires: { durable: MACHINE_KIND },
  })
  stats = async (): Promise<{ readonly memoryBytes: number }> => ({ memoryBytes: 1 << 20 })
  onCondition = (listener: () => void): void => void (this.#onCondition = listener)
  requireDisk = (name: string): void => this.#gate.require(name)
  holdAnswers = (isHeld: boolean): void => this.#gate.hold(isHeld)
  open = (): void => this.#gate.open()
  start = async (): Promise<void> => this.#requireHypervisor('the guest does not start')
  resume = async (): Promise<void> => void (this.#isPaused = false)
  release = async (): Promise<void> => this.#leave('moved', true)
  close = async (): Promise<void> => (
    this.#leave('closed', true), this.#requireHypervisor('the hypervisor does not say whether it has ended')
  )
  detach = async (): Promise<void> => this.#leave('closed', false)

  #requireHypervisor(message: string): void {
    if (this.#copies.hypervisor.isBroken) throw new DwcpError('ERR_MACHINE_QEMU', message)
  }

  #leave(kind: 'moved' | 'closed', endsGuest: boolean): void {
    if (this.#hasLeft) return
    this.#hasLeft = true
    if (endsGuest && this.#copies.guests.get(this.id) === this.#guest) this.#copies.guests.delete(this.id)
    this.#madeGate?.close(stopped(this.id))
    this.#replicas.clear()
    this.#end({ kind })
  }

  #change(fields: Partial<State>): void {
    this.#guest.state = { ...this.#guest.state, ...fields, index: this.#guest.state.index + 1 }
    for (const wake of this.#waiting.splice(0)) wake()
  }

  /** Writes the newest state whenever it is not the one that was written last. */
  async #follow(first: State | undefined, isWanted: () => boolean, write: (state: State) => Promise<void>): Promise<void> {
    for (let written = first; isWanted();) {
      if (written === this.#guest.state) await new Promise<void>((resolve) => this.#waiting.push(resolve))
      else await write((written = this.#guest.state))
    }
  }

  async #watch(): Promise<void> {
    while (!this.#hasLeft) {
      const wasStuck = this.isStuck
      this.#hungMs = this.#guest.isHung ? this.#hungMs + POLL_MS : 0
      if (this.isStuck !== wasStuck) this.#onCondition()
      await this.#copies.pause(POLL_MS)
    }
  }
}
