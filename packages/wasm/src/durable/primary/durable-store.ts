import { randomUUID } from 'node:crypto'
import { readdir, rm } from 'node:fs/promises'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { checkInteger, checkNumber, checkObject, checkString, KeyedSerialQueue, LinkedAbort, untilAborted, WorkQueue } from '@dwcp/base'
import { durableSettings } from '@dwcp/base/durable'
import { type CopyCheck, type CopyVerdict, type LogRecord, type StateDisk, type StoredWorkload, silentLogger } from '@dwcp/interface'
import { loadHash } from '@dwcp/native-rdma/hash'
import { endSpares } from '../../driver/spare-threads.js'
import { checkRun } from '../../driver/wasm-driver.js'
import type { WasmDriverOptions } from '../../driver/wasm-options.js'
import { invalidState, wasmError } from '../../errors.js'
import { ModuleFiles } from '../../module/module-files.js'
import { wasmLimits } from '../../worker/worker-limits.js'
import { summaryOf } from '../log/checkpoint-copies.js'
import { type CheckpointPart, decodeParts } from '../log/checkpoint-format.js'
import { DiskHealth, damaged, reasonOf } from '../log/disk-health.js'
import { DiskTarget } from '../log/disk-target.js'
import type { CheckpointSummary, DurableStore, DurableTarget, DurableWorkload } from '../log/durable-types.js'
import { Instance, type Runtime } from '../log/instance.js'
import { LocalDisk } from '../log/local-disk.js'
import { MemoryDigest } from '../log/memory-digest.js'
import { recover } from '../log/recovery.js'
import { sendFirstRequest } from '../log/revert.js'
import { Sleeper } from '../log/sleeper.js'
import { verifyStored } from '../log/stored-check.js'
import type { WorkloadLog, WriteAheadLog } from '../log/write-ahead-log.js'
import { DurableProgram } from './durable-program.js'
import { restore, restoreOwn, saved } from './restore.js'

/** Options of {@link openDurableStore}. */
export interface DurableStoreOptions extends WasmDriverOptions {
  /** A write-ahead log that nothing else uses. The store closes it. */
  readonly wal: WriteAheadLog
  /** Whether the answers of a workload wait for `replica.open()`, so that its keepers can be required after its start. @defaultValue false */
  readonly waitsForOpen?: boolean
  /** Where sleepers take turns to be loaded, among the other work of their node. @defaultValue a queue of the store's own */
  readonly wakes?: Runtime['wakes']
  /** Says whether a new class sleeps without waiting for a first call, also after an upgrade. @defaultValue none does */
  readonly sleepsAtOnce?: (workload: string) => boolean
}

const SLEEP_AFTER_MS = 60_000

interface Entry {
  readonly disk: LocalDisk
  /** Aborted while other nodes may not write to the disk. */
  lending: AbortController
  workload?: DurableProgram | undefined
}

/** Opens the durable workloads in an existing directory, and deletes the files that none of them uses. It starts no workload. */
export async function openDurableStore(directory: string, given: DurableStoreOptions): Promise<DurableStore> {
  checkObject('options', given)
  const { wal, ...options } = given
  checkObject('wal', wal, 'log', 'logs', 'close')
  try {
    checkString('directory', directory)
    const { sleepAfterMs = SLEEP_AFTER_MS } = options
    checkNumber('sleepAfterMs', sleepAfterMs, { min: 0 })
    const sleep = { sleepAfterMs, wakes: options.wakes ?? new WorkQueue(availableParallelism()) }
    const runtime = { ...options, ...sleep, hash: await loadHash(), limits: wasmLimits(options), logger: options.logger ?? silentLogger }
    const store = new FileStore(directory, wal, { ...runtime, scratchDirectory: directory, reusesThreads: true })
    await store.open()
    return store
  } catch (error) {
    await wal.close()
    throw error
  }
}

class FileStore implements DurableStore {
  readonly #directory: string
  readonly #wal: WriteAheadLog
  readonly #runtime: Runtime
  readonly #health: DiskHealth
  readonly #modules: ModuleFiles
  readonly #entries = new Map<string, Entry>()
  readonly #turns = new KeyedSerialQueue<string>()
  /** What each round of checks has found in the log, which all copies share. */
  readonly #logChecks = new WeakMap<object, string | undefined>()
  /** The damage after which not all records were written again yet. */
  #logDamage: string | undefined
  readonly #closed = new AbortController()
  #closing: Promise<void> | undefined

  constructor(directory: string, wal: WriteAheadLog, runtime: Runtime) {
    this.#directory = directory
    this.#wal = wal
    this.#runtime = runtime
    this.#modules = new ModuleFiles(directory)
    this.#health = new DiskHealth(directory, (error) => {
      runtime.logger.error({ code: error.code, cause: error.cause }, error.message)
      for (const { workload } of this.#entries.values()) workload?.fail(error)
    })
  }

  async open(): Promise<void> {
    const disks = this.#wal.logs().map(({ group }) => this.#entry(group).disk)
    for (const disk of disks) await disk.open()
    // A log that was never written counts as damaged if whole logs may be lost. An image may then be all that is left of a workload.
    const mayLackLogs = (await this.#log(randomUUID()).recover()).unknownFrom !== undefined
    const used = new Set(disks.flatMap(({ fileNames }): readonly (string | undefined)[] => fileNames ?? [undefined]))
    if (mayLackLogs || used.has(undefined)) return
    for (const name of await readdir(this.#directory))
      if (/\.(image|module)$/.test(name) && !used.has(name)) await rm(join(this.#directory, name))
  }

  list(only?: string): readonly StoredWorkload[] {
    const entries = only === undefined ? [...this.#entries.values()] : [this.#entries.get(only)]
    return entries.flatMap((entry) => (entry && describe(entry.disk)) ?? [])
  }

  async find(id: string): Promise<StoredWorkload | undefined> {
    const { disk, workload } = this.#entries.get(id) ?? {}
    await workload?.closing
    await disk?.logged()
    return disk && describe(disk)
  }

  findModule(sha256: string): Promise<Uint8Array | undefined> {
    return this.#modules.find(sha256)
  }

  disk(id: string): StateDisk {
    return {
      // The records are copied, because they stay in memory and may be views of a larger message.
      append: async (records) => {
        const copies = records.map((record) => ({ ...record, data: new Uint8Array(record.data) }))
        const closing = this.#entries.get(id)?.workload?.closing
        if (closing !== undefined) await closing
        await this.#borrow(id).disk.append(copies)
      },
      checkpoint: async (bytes, signal, receive) => {
        await this.#entries.get(id)?.workload?.closing
        const borrowed = this.#borrow(id)
        using linked = new LinkedAbort(signal, borrowed.signal)
        const parts = decodeParts(untilAborted(bytes, linked.signal), this.#runtime.limits, receive)
        await borrowed.disk.write(new MemoryDigest(this.#runtime.hash).verify(this.#withModules(parts)), linked.signal)
      },
    }
  }

  async create(options: Parameters<DurableStore['create']>[0]): Promise<DurableWorkload> {
    const { id, epoch } = options
    const { module, seed, maxMemoryBytes } = checkRun(options, this.#runtime)
    const { maxClients, maxRequestBytes, maxReplyBytes, maxMailboxBytes } = this.#runtime.limits
    const limits = { maxClients, maxRequestBytes, maxReplyBytes, maxMailboxBytes }
    const profile = { life: randomUUID(), settings: durableSettings(options.settings), limits }
    return this.#load(id, epoch, async (disk) => {
      const instance = new Instance(this.#runtime, { id, profile, module, maxMemoryBytes })
      try {
        await instance.load({ seed, restoring: false, memoryBytes: 0 })
        await instance.thread.call('record', { failure: null, refused: [] })
        instance.sleepsAtOnce = instance.currentWork !== undefined && this.#runtime.sleepsAtOnce?.(id) === true
        await disk.write(instance.checkpoint(epoch), this.#closed.signal)
        return [instance, []]
      } catch (error) {
        await instance.close()
        throw error
      }
    })
  }

  restore(
    checkpoint: AsyncIterable<Uint8Array>,
    { id, epoch, ...profile }: Parameters<DurableStore['restore']>[1],
  ): Promise<DurableWorkload> {
    return this.#load(id, epoch, async (disk) => {
      // A workload that is handed over keeps its life, and has lost nothing.
      const isFromBackup = profile.life === undefined
      const instance = await this.#restore(disk, checkpoint, epoch, { ...profile, isFromBackup })
      await saved(instance, disk, { term: epoch, signal: this.#closed.signal })
      // No call or timer of a backup may meet a secret that was deleted since.
      if (isFromBackup) sendFirstRequest(instance, await this.#runtime.firstRequestOf?.(id, instance.module), disk.state.index)
      return [instance, []]
    })
  }

  async rehearse(checkpoint: AsyncIterable<Uint8Array>, id: string): Promise<CheckpointSummary> {
    if (this.#entries.has(id)) throw wasmError('ERR_WORKLOAD_STATE', `"${id}" is on this disk already`)
    let instance: Instance | undefined
    try {
      instance = await this.#restore(this.#borrow(id).disk, checkpoint, 0)
      return await summaryOf(instance.checkpoint(0))
    } finally {
      await instance?.close()
      await this.remove(id)
    }
  }

  recover(id: string, epoch: number, { lacksAnswers = false } = {}): Promise<DurableWorkload> {
    return this.#load(id, epoch, async (disk) => {
      const { term } = disk.records.at(-1) ?? disk.state
      if (epoch < term) throw wasmError('ERR_WORKLOAD_STATE', `"${id}" has run under epoch ${term}, so it cannot resume under ${epoch}`)
      if (lacksAnswers) return [await restoreOwn(this.#runtime, disk, { term: epoch, signal: this.#closed.signal }), []]
      const sleeper = this.#runtime.sleepAfterMs > 0 ? Sleeper.storedOn(disk) : undefined
      return [sleeper ?? (await recover(this.#runtime, disk, disk.records)), disk.records]
    })
  }

  target({ isKeeper = false } = {}): DurableTarget {
    return new DiskTarget(this.#runtime, {
      isKeeper,
      borrow: (id) => this.#borrow(id),
      adopt: (instance, arrived, epoch) =>
        this.#load(instance.workload.id, epoch, async (disk) => {
          if (disk.endsAt(arrived)) return [instance, disk.records]
          throw wasmError('ERR_WORKLOAD_STATE', `the copy of "${disk.id}" on this disk was replaced after the workload had arrived`)
        }),
    })
  }

  async verify(id: string, check: CopyCheck): Promise<CopyVerdict> {
    const disk = this.#entries.get(id)?.disk
    if (disk === undefined) return {}
    try {
      if (!this.#logChecks.has(check.round)) this.#logChecks.set(check.round, await this.#health.guard(() => this.#mendLog(check)))
    } catch (error) {
      const fault = this.#health.failure?.message ?? this.#logDamage
      if (fault === undefined) throw error
      return { fault }
    }
    const found = await verifyStored(disk.files, this.#runtime.hash, check)
    const isMended = found.fault !== undefined && (await this.#mendModule(disk))
    const verdict = isMended ? await verifyStored(disk.files, this.#runtime.hash, check) : found
    const mended = isMended ? found.fault : this.#logChecks.get(check.round)
    return verdict.fault === undefined && mended !== undefined ? { ...verdict, fault: mended, isRepaired: true } : verdict
  }

  markDamaged(id: string, damage: string): void {
    const entry = this.#entries.get(id)
    if (entry === undefined) return
    entry.disk.damage = damaged(id, damage)
    entry.workload?.fail(entry.disk.damage, wasmError('ERR_WORKLOAD_STOPPED', `"${id}" resumes from another copy; ask again`))
  }

  remove(id: string): Promise<void> {
    return this.#turns.run(id, async () => {
      const entry = this.#entries.get(id)
      if (entry === undefined) return
      const reason = wasmError('ERR_WORKLOAD_STATE', `"${id}" was deleted from this node`)
      await entry.workload?.end({ kind: 'closed' }, reason)
      entry.lending.abort(reason)
      try {
        await entry.disk.remove()
        this.#entries.delete(id)
      } finally {
        entry.lending = new AbortController()
      }
    })
  }

  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #close(): Promise<void> {
    this.#closed.abort(wasmError('ERR_WORKLOAD_STOPPED', 'the durable workloads of this node are closed'))
    await this.#turns.idle()
    const close = async ({ disk, lending, workload }: Entry): Promise<void> => {
      lending.abort(this.#closed.signal.reason)
      await workload?.close()
      await disk.idle()
    }
    await Promise.all([...this.#entries.values()].map(close))
    await Promise.all([this.#wal.close(), endSpares()])
  }

  async *#withModules(parts: AsyncIterable<CheckpointPart>): AsyncGenerator<CheckpointPart> {
    for await (const part of parts) {
      const module = part.kind === 'module-name' ? await this.#modules.find(part.sha256) : undefined
      if (part.kind === 'module-name' && module === undefined) throw invalidState('this disk lacks the module that a checkpoint names')
      yield module === undefined ? part : { kind: 'module', module }
    }
  }

  /** Each disk has its records in memory, so a damaged log costs no copy. @returns the damage that it has mended */
  async #mendLog({ depth, pace }: CopyCheck): Promise<string | undefined> {
    const damage = (await this.#wal.leaveDamage?.(depth === 'bytes' ? pace : undefined)) ?? this.#logDamage
    if (damage === undefined) return undefined
    this.#logDamage = damage
    for (const { disk } of [...this.#entries.values()]) await disk.rewriteRecords()
    this.#logDamage = undefined
    return damage
  }

  /** All copies of a program share the file of its module, so any workload that is awake can mend it for those that sleep. So can a new file. */
  async #mendModule(disk: LocalDisk): Promise<boolean> {
    const { image, state } = disk.files.current()
    const { moduleName } = image
    const isSource = ({ workload }: Entry): boolean => workload?.program === state.program && workload.sleep === undefined
    const awake = [...this.#entries.values()].find(isSource)?.workload?.module
    const module = awake ?? (await this.#modules.find(/^sha-256:(\w+)/.exec(state.program)?.[1] ?? ''))
    return moduleName !== undefined && module !== undefined && this.#health.guard(() => this.#modules.mend(moduleName, module))
  }

  async #restore(
    disk: LocalDisk,
    bytes: AsyncIterable<Uint8Array>,
    term: number,
    {
      life = randomUUID(),
      settings,
      path,
      isFromBackup = false,
    }: Omit<Parameters<DurableStore['restore']>[1], 'epoch' | 'id'> & { readonly isFromBackup?: boolean } = {},
  ): Promise<Instance> {
    const options = { term, life, settings: durableSettings(settings), path, isFromBackup, signal: this.#closed.signal }
    return restore(this.#runtime, disk, bytes, options)
  }

  #load(
    id: string,
    epoch: number,
    load: (disk: LocalDisk) => Promise<readonly [Instance | Sleeper, readonly LogRecord[]]>,
  ): Promise<DurableWorkload> {
    return this.#turns.run(id, async () => {
      // The epoch is written into the log, where a wrong one would make the records unreadable.
      checkInteger('epoch', epoch, { min: 0 })
      await this.#entries.get(id)?.workload?.closing
      const { disk } = this.#borrow(id)
      const entry = this.#entry(id)
      const isLoaded = wasmError('ERR_WORKLOAD_STATE', `"${id}" is loaded on this node`)
      entry.lending.abort(isLoaded)
      // A stack that was never read, or a closure, would keep `load` and its module in memory while the workload sleeps.
      void isLoaded.stack
      const onClosed = unload.bind(undefined, entry)
      try {
        await this.#health.guard(() => disk.logged())
        const [instance, records] = await load(disk)
        entry.workload = new DurableProgram(instance, { runtime: this.#runtime, disk, epoch, records, onClosed })
        return entry.workload
      } catch (error) {
        onClosed()
        throw error
      }
    })
  }

  #borrow(id: string): { readonly disk: LocalDisk; readonly signal: AbortSignal } {
    this.#closed.signal.throwIfAborted()
    const { disk, lending } = this.#entry(id)
    lending.signal.throwIfAborted()
    return { disk, signal: lending.signal }
  }

  #entry(id: string): Entry {
    const known = this.#entries.get(id)
    if (known !== undefined) return known
    checkString('id', id)
    const onCheckpoint = (): void => {
      // If this fails, the next checkpoint tries again.
      for (const { disk } of this.#entries.values()) disk.moveRecords().catch(() => undefined)
    }
    const disk = new LocalDisk(id, {
      directory: this.#directory,
      log: this.#log(id),
      health: this.#health,
      modules: this.#modules,
      onCheckpoint,
    })
    const entry = { disk, lending: new AbortController() }
    this.#entries.set(id, entry)
    return entry
  }

  #log(id: string): WorkloadLog {
    return this.#wal.log({ cluster: 'durable', group: id, epoch: 0 })
  }
}

function unload(entry: Entry): void {
  entry.workload = undefined
  entry.lending = new AbortController()
}

function describe(disk: LocalDisk): StoredWorkload | undefined {
  const { id, content, damage } = disk
  if (content !== undefined) return { id, content, settings: disk.state.profile.settings, program: disk.state.program }
  return damage && { id, content, settings: undefined, program: undefined, damage: reasonOf(damage) }
}
