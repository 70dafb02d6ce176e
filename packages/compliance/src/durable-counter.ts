// The smallest durable kind of workload: a counter. Its whole state is one record, so each change and each checkpoint is a copy of it.
import { hash, randomUUID } from 'node:crypto'
import { Notifier } from '@dwcp/base'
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
  type HostingTarget,
  type OutputGate,
  type PrimaryReplica,
  type ReplicaDisk,
  type ReplicaStats,
  type ReplicaStore,
  type StateChunk,
  type StoppedBy,
  type StoredWorkload,
  type WorkloadManifest,
} from '@dwcp/interface'

/** What a disk has of one counter. */
export interface CounterCopy {
  readonly life: string
  readonly settings: DurableSettings
  readonly term: number
  readonly index: number
  readonly count: number
  readonly stoppedBy?: StoppedBy | undefined
  /** The last request of each client, with its answer. */
  readonly answered: Readonly<Record<string, { readonly sequence: number; readonly count: number }>>
}

const KIND = 'counter'
const FIRST_BYTE = 0xe0

/**
 * Returns the driver of the kind `counter`. Each request raises the count, and gets it as text.
 *
 * @param disk - Stands for the node's disk. Give it to the node's next process too.
 */
export function createCounterDriver(disk: Map<string, CounterCopy> = new Map()): HostingDriver {
  const refuse = (): never => {
    throw new DwcpError('ERR_CORE_UNSUPPORTED', 'a counter runs only as a durable workload')
  }
  return {
    kind: KIND,
    capabilities: { requests: true, durable: true, upgrade: false, stop: 'in-place' },
    durability: { open: async (site) => storeOn(disk, site) },
    run: async () => refuse(),
    target: refuse,
  }
}

function storeOn(disk: Map<string, CounterCopy>, site: DurabilitySite): ReplicaStore {
  const copyOf = (id: string): CounterCopy => {
    const copy = disk.get(id)
    if (copy === undefined) throw new DwcpError('ERR_WORKLOAD_DAMAGED', `this node has no copy of ${id}`)
    return copy
  }
  const boot = async (id: string, epoch: number): Promise<Counter> =>
    new Counter(id, epoch, { disk, copy: copyOf(id), gate: site.createGate() })
  const list = (): readonly StoredWorkload[] =>
    [...disk].map(([id, { index, life, settings, term }]) => ({
      id,
      settings,
      program: undefined,
      content: { life, checkpointIndex: index, checkpointDigest: '', ends: [{ index, term }] },
    }))
  return {
    list,
    find: async (id) => list().find((each) => each.id === id),
    takes: (firstByte) => firstByte === FIRST_BYTE,
    disk: (id) => ({
      append: async (records) => records.forEach(({ data }) => disk.set(id, decode(data))),
      async checkpoint(bytes, signal) {
        const copy = await readCopy(bytes)
        signal?.throwIfAborted()
        disk.set(id, copy)
      },
    }),
    async create({ id, image, isCheckpoint }, start) {
      const { count = 0, stoppedBy } = isCheckpoint === true && image ? await readCopy(image.stream()) : {}
      const term = await start.claim()
      disk.set(id, { life: randomUUID(), settings: start.settings, term, index: 0, count, stoppedBy, answered: {} })
      return boot(id, term)
    },
    boot,
    target: async (id) => targetOf((copy) => disk.set(id, copy), boot),
    retire: async (id) => void disk.delete(id),
    copy: (id, sink) => sink(bytesOf(copyOf(id))),
    [Symbol.asyncDispose]: () => Promise.resolve(),
  }
}

function targetOf(store: (copy: CounterCopy) => void, boot: (id: string, epoch: number) => Promise<Counter>): HostingTarget {
  return {
    prepare: () => Promise.resolve(),
    async import(chunks) {
      let state = new Uint8Array(0)
      for await (const chunk of chunks) if (chunk.kind === 'opaque') state = Uint8Array.from(chunk.bytes)
      store(decode(state))
      return digestOf(state)
    },
    start: ({ epoch, workload }) => boot(workload, epoch),
    discard: () => Promise.resolve(),
  }
}

class Counter implements HostedWorkload, PrimaryReplica {
  readonly id: string
  readonly replica: PrimaryReplica = this
  readonly settings: DurableSettings
  readonly finished: Promise<HostedEnd>
  readonly #end = Promise.withResolvers<HostedEnd>()
  readonly #disk: Map<string, CounterCopy>
  readonly #gate: OutputGate
  readonly #others = new Map<string, ReplicaDisk>()
  readonly #changed = new Notifier()
  #copy: CounterCopy
  /** Present while it may not change: during the last step of a move, and after its end. */
  #refusal: DwcpError | undefined

  constructor(id: string, term: number, parts: { disk: Map<string, CounterCopy>; copy: CounterCopy; gate: OutputGate }) {
    this.id = id
    this.settings = parts.copy.settings
    this.finished = this.#end.promise
    this.#disk = parts.disk
    this.#gate = parts.gate
    this.#copy = parts.copy
    this.#write({ term })
  }

  get stoppedBy(): StoppedBy | undefined {
    return this.#copy.stoppedBy
  }

  get position(): { readonly life: string; readonly index: number } {
    return { life: this.#copy.life, index: Math.min(this.#copy.index, this.#gate.safeIndex) }
  }

  async request({ client, sequence }: { readonly client: string; readonly sequence: number }): Promise<Uint8Array> {
    const { answered, count } = this.#copy
    const last = answered[client]
    const answer = last?.sequence === sequence ? last : { sequence, count: count + 1 }
    await this.#change({ count: Math.max(count, answer.count), answered: { ...answered, [client]: answer } })
    return Buffer.from(String(answer.count))
  }

  setStopped(stoppedBy: StoppedBy | undefined): Promise<void> {
    return this.#change({ stoppedBy })
  }

  durableStats(): ReplicaStats {
    return { state: 'running', unsafeBytes: 0, isStoppedForMove: this.#refusal !== undefined }
  }

  requireDisk(name: string): void {
    this.#gate.require(name)
  }

  async addDisk(name: string, disk: ReplicaDisk, { onError }: AddDiskOptions): Promise<void> {
    let sent = this.#copy
    const send = async (write: Promise<void>): Promise<void> => {
      await write
      if (this.#others.get(name) !== disk) throw new DwcpError('ERR_WORKLOAD_STATE', `the disk ${name} was removed or replaced`)
      this.#gate.synced(name, sent.index)
    }
    const sendLatest = (): Promise<void> => {
      sent = this.#copy
      return send(disk.append([{ index: sent.index, term: sent.term, data: encode(sent) }]))
    }
    const follow = async (): Promise<void> => {
      while (this.#others.get(name) === disk) await (sent === this.#copy ? this.#changed.wait() : sendLatest())
    }
    this.#others.set(name, disk)
    await send(disk.checkpoint(bytesOf(sent)))
    // Answers have gone out without this disk until now, so it gets the state once more.
    this.#gate.require(name)
    await sendLatest()
    this.#gate.checkCaughtUp(name)
    follow().catch((error: unknown) => onError?.(error))
  }

  removeDisk(name: string): void {
    this.#others.delete(name)
    this.#gate.forget(name)
    this.#changed.notify()
  }

  holdAnswers(isHeld: boolean): void {
    this.#gate.hold(isHeld)
  }

  open(): void {
    this.#gate.open()
  }

  async describe(): Promise<WorkloadManifest> {
    return { workload: this.id, kind: KIND, version: 1, regions: [], requires: { durable: KIND } }
  }

  async *export(control: ExportControl): AsyncGenerator<StateChunk, void, undefined> {
    while (!control.stop.aborted) {
      control.signal.throwIfAborted()
      yield { kind: 'round', remainingBytes: 0, dirtyBytesPerSecond: 0 }
    }
    this.#refusal = stopped(this.id)
    yield { kind: 'stopped' }
    await this.#gate.pass(this.#copy.index)
    const state = encode(this.#copy)
    yield { kind: 'opaque', bytes: state }
    yield { kind: 'final', digest: digestOf(state) }
  }

  async resume(): Promise<void> {
    this.#refusal = undefined
  }

  async start(): Promise<void> {}

  async stats(): Promise<{ readonly memoryBytes: number }> {
    return { memoryBytes: encode(this.#copy).length }
  }

  async release(): Promise<void> {
    this.#leave({ kind: 'moved' })
  }

  async close(): Promise<void> {
    this.#leave({ kind: 'closed' })
  }

  #leave(end: HostedEnd): void {
    this.#refusal = stopped(this.id)
    this.#gate.close(this.#refusal)
    this.#others.clear()
    this.#changed.notify()
    this.#end.resolve(end)
  }

  async #change(fields: Partial<CounterCopy>): Promise<void> {
    if (this.#refusal !== undefined) throw this.#refusal
    this.#write(fields)
    await this.#gate.pass(this.#copy.index)
  }

  #write(fields: Partial<CounterCopy>): void {
    this.#copy = { ...this.#copy, ...fields, index: this.#copy.index + 1 }
    this.#disk.set(this.id, this.#copy)
    this.#changed.notify()
  }
}

const stopped = (id: string): DwcpError => new DwcpError('ERR_WORKLOAD_STOPPED', `${id} has stopped here; ask again`, { retryable: true })
const digestOf = (bytes: Uint8Array): Digest => `sha-256:${hash('sha256', bytes)}`
const encode = (copy: CounterCopy): Uint8Array => Buffer.concat([Buffer.of(FIRST_BYTE), Buffer.from(JSON.stringify(copy))])
const decode = (bytes: Uint8Array): CounterCopy => JSON.parse(Buffer.from(bytes.subarray(1)).toString())

async function* bytesOf(copy: CounterCopy): AsyncGenerator<Uint8Array> {
  yield encode(copy)
}

async function readCopy(bytes: AsyncIterable<Uint8Array>): Promise<CounterCopy> {
  const pieces: Uint8Array[] = []
  for await (const piece of bytes) pieces.push(Uint8Array.from(piece))
  return decode(Buffer.concat(pieces))
}
