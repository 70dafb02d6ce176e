import { PAGE_BYTES, union } from '@dwcp/base/moves'
import type { Digest, LentMemory, UpgradeReport } from '@dwcp/interface'
import type { Hash } from '@dwcp/native-rdma/hash'
import { lendMemory, type MemoryLoan } from '@dwcp/native-rdma/memory'
import { wasmError } from '../errors.js'
import { type ExportStep, ObjectExport } from '../fields/object-export.js'
import { NODE_REQUEST_BYTE } from '../module/class-module.js'
import { checkModule, WASM_PAGE_BYTES } from '../module/module-check.js'
import { NO_ENV } from '../shard/shard.js'
import { ShardUpgrade } from '../shard/shard-upgrade.js'
import type { Answer, WorkloadRequest } from './client-requests.js'
import { CpuShare } from './cpu-share.js'
import { CurrentWork } from './current-work.js'
import { DirtyPages, differingPages } from './dirty-pages.js'
import { encodeHostState, type HostState } from './host-state.js'
import { PendingLines } from './pending-lines.js'
import { Program } from './program.js'
import { sleepRecord } from './record-format.js'
import { type CheckpointBatch, type CheckpointEnd, type Failures, Recorder, type RecorderState } from './recorder.js'
import { RunLoop } from './run-loop.js'
import type { SliceInput } from './slice-input.js'
import { stateDigest } from './state-digest.js'
import { endThread } from './trap-error.js'
import {
  LATER,
  type LeftState,
  type LoadedEngine,
  plainError,
  type WasmStats,
  type WorkerEvents,
  type WorkerSetup,
} from './worker-protocol.js'

type Pages = Pick<CheckpointBatch, 'pages' | 'bytes'>
type Declared = WorkerWorkload['handlers']
export type CommandName = keyof Declared
/** The commands of the main thread to the worker, with their arguments and results. */
export type Commands = {
  [Name in CommandName]: { takes: Parameters<Declared[Name]>[0]; gives: Exclude<ReturnType<Declared[Name]>, typeof LATER> }
}
export interface Command<Name extends CommandName> {
  readonly id: number
  readonly name: Name
  readonly value: Commands[Name]['takes']
}
export type Handlers = { [Name in CommandName]: (value: Commands[Name]['takes'], id: number) => Commands[Name]['gives'] | typeof LATER }

/** Most held requests are answered sooner than this, and nobody needs to hear of them. */
const HELD_REPORT_MS = 10
/** A larger memory goes with its thread, which frees it at once. */
const REUSED_BYTES_MAX = 16 << 20

/** One program with its run loop and its dirty pages. Its handlers carry out the commands of the main thread. */
export class WorkerWorkload {
  readonly #hash: Hash
  readonly #events: WorkerEvents
  /** The calls that wait for an answer, by client or lane. Each has one open request. */
  readonly #openCalls = new Map<string, number[]>()
  #setup: WorkerSetup | undefined
  #program: Program | undefined
  #loop: RunLoop | undefined
  #dirty: DirtyPages | undefined
  #recorder: Recorder | undefined
  #checkpoint: Iterator<Pick<CheckpointBatch, 'pages' | 'end'>, undefined> | undefined
  /** The answers of the slice in progress, if they must not leave before its input. */
  readonly #unsent: Answer[] = []
  /** The clients whose held requests the main thread has not heard of. */
  readonly #newlyHeld = new Set<string>()
  readonly #share = new CpuShare()
  readonly #lines = new PendingLines()
  readonly #upgrade = new ShardUpgrade()
  #isReplaying = false
  #hasOlderPeers = false
  readonly #export = new ObjectExport()
  /** The loan of the memory to native jobs. It lasts as long as the thread. */
  #loan: MemoryLoan | undefined

  constructor(hash: Hash, events: WorkerEvents) {
    this.#hash = hash
    this.#events = events
  }

  /** The run loop, unless answers have to wait for the message with their slice's input. */
  get directLoop(): Pick<RunLoop, 'isIdle' | 'runDue'> | undefined {
    return this.#setup?.recording ? undefined : this.#loop
  }

  /** Stops all that the program has begun. @returns false if it holds what only the end of the thread frees, as the files of a shard. */
  clear(): boolean {
    this.#loop?.stop()
    this.#recorder?.close()
    const { pages, sleepers } = this.#program ?? {}
    if (pages === undefined || sleepers !== undefined || this.#loan !== undefined || pages.lengthBytes > REUSED_BYTES_MAX) return false
    for (const reader of ['export', 'checkpoint'] as const) this.#dirty?.close(reader)
    return true
  }

  readonly handlers = {
    load: (setup: WorkerSetup): LoadedEngine | undefined => {
      this.#setup = setup
      this.#hasOlderPeers = setup.hasOlderPeers === true
      this.#program = new Program(checkModule(setup.module, setup.limits.maxMemoryBytes, { skipsCode: true }), {
        hash: this.#hash,
        limits: setup.limits,
        seed: setup.seed,
        restoring: setup.restoring,
        currentWork: setup.currentWork && new CurrentWork(setup.currentWork),
        paging: { ...setup.paging, check: { hash: this.#hash, onDamage: endThread } },
        events: {
          onAnswer: (answer) => {
            if (this.#recorder !== undefined) this.#recorder.answer(answer, this.#takeCalls(answer))
            else if (setup.recording) this.#unsent.push(answer)
            else this.#answer(answer)
          },
          onHeld: (client) => this.#noteHeld(client),
          onWork: () => this.#lines.beginWork(),
          onLog: (text) => {
            if (this.#isReplaying) return
            const { hasTimeOfDay, isClass, leadMs, nowMs } = this.#require(this.#program)
            const line = { text, timeMs: hasTimeOfDay ? Math.floor(nowMs - leadMs) : Date.now() }
            if (isClass && this.#recorder !== undefined) this.#lines.add(line)
            else this.#events.post({ kind: 'log', lines: [line] })
          },
        },
      })
      this.#program.pages.growTo(setup.memoryBytes)
      this.#dirty = new DirtyPages(this.#program.pages, setup.dirtyTracking)
      this.#loop = this.#newLoop(this.#program, 1, 0)
      const { code } = this.#program.instance
      if (code === undefined) return undefined
      const name = Buffer.from(this.#hash.xxh3_128(code.engineBytes)).toString('hex')
      return { name, compiled: setup.heldEngines?.includes(name) ? undefined : code.engine }
    },
    /** Writes pages to the memory. The result is the same buffer, which the main thread uses again. */
    write: ({ pages, bytes }: Pages): Uint8Array => {
      const { pages: memory } = this.#require(this.#program)
      memory.growTo(((pages.at(-1) ?? 0) + 1) * PAGE_BYTES)
      memory.write(pages, bytes)
      return bytes
    },
    /** Takes the hashes of the pages of a class that sleeps, which it reads from its image later. */
    expect: (hashes: Uint8Array): void => this.#require(this.#program).sleepers?.pages.expect(hashes),
    restore: (state: HostState): void => {
      const program = this.#require(this.#program)
      if (program.pages.lengthBytes > state.memoryPages * WASM_PAGE_BYTES) {
        throw wasmError(
          'ERR_MIGRATION_STATE_INVALID',
          `the manifest or the pages reach beyond the memory's ${state.memoryPages} pages of 64 KiB; export it again`,
        )
      }
      program.restore(state)
      this.#loop = this.#newLoop(program, state.budget, state.sinceMs)
    },
    run: (): void => {
      if (this.#recorder !== undefined && this.#require(this.#program).finished) this.#events.post({ kind: 'finished' })
      if (this.#recorder?.mayRun !== false) this.#require(this.#loop).start()
    },
    stop: (): Uint32Array => {
      this.#require(this.#loop).stop()
      this.#openCalls.clear()
      this.#save()
      this.#recorder?.flush()
      return this.#collect()
    },
    track: (): { readonly pages: number; readonly needsRecheck: boolean } => {
      const { pages: memory } = this.#require(this.#program)
      this.#require(this.#dirty).open('export')
      return { pages: memory.lengthBytes / PAGE_BYTES, needsRecheck: this.#dirty?.backend === 'compare' }
    },
    /** Finds the pages that do not have these hashes. */
    recheck: (hashes: Uint8Array): Uint32Array => differingPages(this.#require(this.#program).memory, this.#hash, hashes),
    collect: (): Uint32Array => this.#collect(),
    /** Copies pages into the front of `into`, which must be long enough, and returns that part. */
    copy: ({ pages, into }: { pages: Uint32Array; into: ArrayBuffer }): Uint8Array => this.#require(this.#program).pages.read(pages, into),
    /** Grows the memory to at least so many bytes, and lends it to native jobs. The result is undefined if that is not possible. */
    lend: (lengthBytes: number): LentMemory | undefined => {
      const { pages } = this.#require(this.#program)
      const { flat } = pages
      pages.growTo(lengthBytes)
      this.#loan ??= flat && lendMemory(() => flat.buffer, this.#require(this.#setup).limits.maxMemoryBytes)
      return this.#loan?.renew()
    },
    /** A worker that loads no program reads the objects of a checkpoint. */
    exportObjects: (step: ExportStep): string | undefined => this.#export.take(step),
    untrack: (): void => this.#dirty?.close('export'),
    throttle: (ratio: number): void => this.#require(this.#loop).throttle(ratio),
    /** Sets the share of a core that the program may use. */
    share: (ratio: number): void => this.#share.set(ratio),
    state: (): Uint8Array => encodeHostState(this.#hostState()),
    digest: (): Digest => stateDigest(this.#save(), this.#hash),
    stats: (): WasmStats => {
      const program = this.#require(this.#program)
      const loop = this.#require(this.#loop)
      return {
        running: loop.running,
        finished: program.finished,
        slices: program.slices,
        memoryBytes: program.pages.lengthBytes,
        budget: loop.budget,
        busyMs: loop.busyMs,
        longestSliceMs: loop.longestSliceMs,
        requestsWaiting: program.clientRequests.waiting,
        nowMs: loop.timeOfDayMs,
        ...(loop.aheadMs && { clockAheadMs: loop.aheadMs }),
        dirtyTracking: this.#dirty?.backend,
        maxMemoryBytes: this.#require(this.#setup).limits.maxMemoryBytes,
        ...(program.isHeapFull() && { isHeapFull: true }),
        ...(program.sleepers && { shard: program.sleepers.condition() }),
      }
    },
    /** Its call settles when the program gives the answer. */
    request: (request: WorkloadRequest, id: number): Uint8Array | typeof LATER => {
      const { clientRequests, finished, sleepers } = this.#require(this.#program)
      this.#recorder?.check(request)
      if (sleepers?.shard().lacksEnv && (request.payload[0] ?? NODE_REQUEST_BYTE) !== NODE_REQUEST_BYTE)
        throw wasmError('ERR_WORKLOAD_BUSY', NO_ENV)
      const known = finished ? clientRequests.known(request) : clientRequests.accept(request)
      if (known !== undefined) return known
      if (finished) throw wasmError('ERR_WORKLOAD_FINISHED', 'the program has finished and answers nothing new')
      const calls = this.#openCalls.get(request.client)
      if (calls === undefined) this.#openCalls.set(request.client, [id])
      else calls.push(id)
      if (clientRequests.holdsRequestOf(request.client)) this.#noteHeld(request.client)
      else this.#require(this.#loop).onRequest()
      return LATER
    },
    /** Makes the workload durable: from now on its slices are recorded and its written pages tracked. */
    record: (failures: Failures): void => {
      this.#recorder = new Recorder(this.#require(this.#program), {
        hash: this.#hash,
        dirty: this.#require(this.#dirty),
        failures,
        sinceMs: () => this.#require(this.#loop).sinceMs,
        isRunning: () => this.#require(this.#loop).running,
        hostState: () => this.#hostState(),
        save: () => void this.#save(),
        send: (data, replies) => {
          this.#events.sliced({ data, replies, busyMs: this.#require(this.#loop).busyMs })
          const lines = this.#lines.take()
          if (lines.length > 0) this.#events.post({ kind: 'log', lines })
        },
      })
    },
    /** Shows that the worker responds, and renews `hasOlderPeers` of its setup. */
    ping: (hasOlderPeers: boolean): void => {
      const haveLeft = this.#hasOlderPeers && !hasOlderPeers
      this.#hasOlderPeers = hasOlderPeers
      if (haveLeft) this.#loop?.review()
    },
    /** Takes for how long the program has slept, which its node has measured. */
    wake: (sinceMs: number): void => this.#replay((recorder) => recorder.replay(sleepRecord(sinceMs)), true),
    replay: (records: readonly Uint8Array[]): void =>
      this.#replay((recorder) => {
        for (const record of records) recorder.replay(record)
      }),
    /** Runs the announced slice with which the replayed records end, and gives its check. */
    replayUnconfirmed: (): Uint8Array | undefined => this.#replay((recorder) => recorder.replayUnconfirmed()),
    /** Sends the slices that wait for a record. */
    flush: (): RecorderState => this.#require(this.#recorder).state(),
    /** Begins a checkpoint: of all pages, of those changed since the last one, or also of those of the last one, which was not stored. */
    checkpoint: (which: 'whole' | 'changed' | 'again'): void => {
      this.#checkpoint = this.#require(this.#recorder).checkpoint(which)
    },
    /** Copies the next pages of the checkpoint, into this buffer if they fit. */
    nextBatch: (spare: ArrayBuffer): CheckpointBatch => {
      const startedMs = performance.now()
      const batch = this.#require(this.#checkpoint?.next().value)
      const lengthBytes = batch.pages.length * PAGE_BYTES
      const into = lengthBytes <= spare.byteLength ? spare : new ArrayBuffer(lengthBytes)
      const bytes = this.#require(this.#program).pages.read(batch.pages, into)
      return { ...batch, bytes, pauseMs: performance.now() - startedMs }
    },
    /**
     * Copies all that an export has not sent, between two slices: these pages, those written since the last `collect`, and those that do
     * not have these hashes.
     */
    copyRest: ({ pages: unsent, hashes }: { pages: Uint32Array; hashes: Uint8Array | undefined }): Pages & { end: CheckpointEnd } => {
      const { memory, pages: source } = this.#save()
      const end = this.#require(this.#recorder).checkpointEnd()
      const written = union(unsent, this.#collect())
      const pages = hashes === undefined ? written : union(written, differingPages(memory, this.#hash, hashes))
      return { pages, bytes: source.read(pages, new ArrayBuffer(pages.length * PAGE_BYTES)), end }
    },
    hold: (isHeld: boolean): void => this.#require(this.#loop).hold(isHeld),
    revive: (): void => this.#require(this.#recorder).revive(),
    /** Tells for how long the program has had no slice, and in how long it needs the next one unless a request comes. */
    idleness: (): { sinceMs: number; waitMs: number; isBusy: boolean; hasTimeOfDay: boolean } => {
      const program = this.#require(this.#program)
      const loop = this.#require(this.#loop)
      loop.review()
      const { clientRequests, hasTimeOfDay, isClass, more, wakeMs = 0 } = program
      const isIdle = loop.isIdle && !more && !clientRequests.hasArrivals && clientRequests.unreceived === 0 && !clientRequests.open
      if (isIdle) this.#recorder?.flush()
      const isBusy = isIdle && isClass && program.busy() > 0
      // A program whose clock is ahead stays awake, so that its node can report that.
      return { sinceMs: loop.sinceMs, waitMs: isIdle && !loop.aheadMs ? wakeMs - loop.nowMs : 0, isBusy, hasTimeOfDay }
    },
    /** Gives how much work the program has under way, and stops it if there is none, or if told to stop it anyway. */
    stopUnlessBusy: (anyway?: boolean): number => {
      // A program that has trapped must not be called again.
      this.#require(this.#recorder).state()
      const busy = this.#require(this.#program).busy()
      if (busy === 0 || anyway) this.#require(this.#loop).stop()
      return busy
    },
    leave: (given: Parameters<Program['leave']>): LeftState => {
      const { refused } = this.#require(this.#recorder).retire()
      return { refused, parts: this.#require(this.#program).leave(...given), host: this.#hostState() }
    },
    /** Gives up the clock and the clients, without asking the program for its state. */
    retire: (): Omit<LeftState, 'parts'> => ({ refused: this.#require(this.#recorder).retire().refused, host: this.#hostState() }),
    rewind: ({ saved, present }: { saved: HostState; present: HostState }): void => {
      const program = this.#require(this.#program)
      program.rewind(saved, present)
      this.#loop = this.#newLoop(program, 1, program.hasTimeOfDay ? 0 : present.sinceMs)
    },
    tellRewound: (hasBegun: boolean): void => {
      const program = this.#require(this.#program)
      program.tellRewound(hasBegun)
      this.#loop = this.#newLoop(program, 1, 0)
    },
    enter: ({ host, parts }: LeftState): Uint8Array | undefined => {
      const program = this.#require(this.#program)
      const reply = program.enter(host, parts)
      this.#loop = this.#newLoop(program, 1, program.hasTimeOfDay ? 0 : host.sinceMs)
      return reply
    },
    /** Tries a build on some objects of a class that sleeps, which runs on unchanged. */
    prepareUpgrade: (trial: Parameters<ShardUpgrade['prepare']>[1]): UpgradeReport => this.#upgrade.prepare(this.#save(), trial),
    /** Stops the program, and gives it that build. It must not run before its next checkpoint. @returns whether it was running. */
    commitUpgrade: (): boolean => {
      const wasRunning = this.#require(this.#loop).running
      this.#require(this.#loop).stop()
      const program = this.#save()
      this.#require(this.#recorder).flush()
      this.#upgrade.commit(program)
      return wasRunning
    },
  }

  /** Lets a class that sleeps save its objects. That is a slice, so that a replay does it at the same place. */
  #save(): Program {
    const program = this.#require(this.#program)
    try {
      if (program.isUnsaved) this.#slice(program, program.nowMs, 0)
      return program
    } catch (error) {
      this.#require(this.#loop).stop()
      this.#onTrapped(error)
      throw error
    }
  }

  readonly #onTrapped = (error: unknown): void => {
    this.#sendUnsent()
    this.#lines.undoSlice()
    this.#recorder?.fail(error)
    this.#events.post({ kind: 'trapped', error: plainError(error) })
  }

  #slice(program: Program, nowMs: number, budget: number): void {
    if (this.#recorder) this.#recorder.slice(nowMs, budget, this.#onInput)
    else this.#onInput(program.slice(nowMs, budget))
  }

  #replay<Result>(replay: (recorder: Recorder) => Result, isMeasured = false): Result {
    this.#isReplaying = true
    const result = replay(this.#require(this.#recorder))
    this.#isReplaying = false
    this.#loop = this.#newLoop(this.#require(this.#program), 1, this.#require(this.#recorder).sleptMs, isMeasured)
    return result
  }

  readonly #onInput = (input: SliceInput): void => {
    this.#lines.endSlice()
    if (!this.#setup?.recording) return
    const requests = input.requests.map((request) => ({ ...request, payload: request.payload.slice() }))
    this.#events.post({ kind: 'record', input: { ...input, requests } })
    this.#sendUnsent()
  }

  #hostState(): HostState {
    const loop = this.#require(this.#loop)
    return this.#require(this.#program).state(loop.sinceMs, loop.budget)
  }

  #takeCalls({ client }: Answer): readonly number[] {
    const calls = this.#openCalls.get(client) ?? []
    this.#openCalls.delete(client)
    return calls
  }

  #answer(answer: Answer): void {
    const isLast = this.#program?.clientRequests.unreceived === 0
    for (const id of this.#takeCalls(answer)) this.#events.answered(id, answer.payload, isLast)
  }

  #sendUnsent(): void {
    for (const answer of this.#unsent.splice(0)) this.#answer(answer)
  }

  #noteHeld(client: string): void {
    if (this.#newlyHeld.size === 0) setTimeout(this.#reportHeld, HELD_REPORT_MS)
    this.#newlyHeld.add(client)
  }

  readonly #reportHeld = (): void => {
    const clients = [...this.#newlyHeld].filter((client) => this.#program?.clientRequests.holdsRequestOf(client))
    this.#newlyHeld.clear()
    const ids = clients.flatMap((client) => this.#openCalls.get(client) ?? [])
    if (ids.length > 0) this.#events.post({ kind: 'held', ids })
  }

  #collect(): Uint32Array {
    const written = this.#require(this.#dirty).collect('export')
    // The memory may have grown, and some of these pages may lie in its new part.
    this.#loan?.renew()
    return written
  }

  #newLoop(program: Program, budget: number, sinceMs: number, isMeasured = false): RunLoop {
    const { limits } = this.#require(this.#setup)
    return new RunLoop(program, {
      sliceMs: limits.sliceMs,
      tickMs: limits.tickMs,
      budget,
      sinceMs,
      isMeasured,
      share: this.#share,
      mayStep: () => !(this.#hasOlderPeers && this.#recorder) && program.bearsSteps,
      onStep: () => this.#recorder?.noteLead(),
      slice: (nowMs, units) => {
        const blockage = program.takeBlockage()
        // Only a durable program can be revived without that request. Any other would lose its state by a failure.
        if (blockage && this.#recorder) throw blockage
        if (blockage) this.#events.post({ kind: 'log', lines: [{ text: blockage.message, timeMs: Date.now() }] })
        this.#slice(program, nowMs, units)
      },
      onFinished: () => this.#events.post({ kind: 'finished' }),
      onTrapped: this.#onTrapped,
    })
  }

  #require<Thing>(thing: Thing | undefined): Thing {
    if (thing === undefined) throw wasmError('ERR_WORKLOAD_STATE', 'the worker got a command before it was set up for it')
    return thing
  }
}
