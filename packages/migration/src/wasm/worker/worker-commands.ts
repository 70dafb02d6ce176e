import type { Hash } from '@dwcp/native-rdma/hash'
import { lendMemory, type MemoryLoan } from '@dwcp/native-rdma/memory'
import { wasmError } from '../errors.js'
import { checkModule, WASM_PAGE_BYTES } from '../module/module-check.js'
import { union } from '../page-lists.js'
import type { Answer } from './client-requests.js'
import { CpuShare } from './cpu-share.js'
import { copyOut, DirtyPages, differingPages } from './dirty-pages.js'
import { encodeHostState, type HostState } from './host-state.js'
import { Program } from './program.js'
import { type CheckpointBatch, type RecordedSlices, Recorder } from './recorder.js'
import { RunLoop } from './run-loop.js'
import type { SliceInput } from './slice-input.js'
import { PAGE_BYTES, stateDigest } from './state-digest.js'
import { Suspect } from './suspect.js'
import { type Handlers, LATER, type WorkerSetup } from './worker-protocol.js'

export interface WorkerEvents {
  /** @param isLast - Whether the program has received all requests that its slice can see. */
  answered(id: number, payload: Uint8Array, isLast: boolean): void
  /** The program holds the requests of these calls, perhaps for long. */
  held(ids: readonly number[]): void
  recorded(input: SliceInput): void
  sliced(slices: RecordedSlices): void
  logged(text: string): void
  finished(): void
  trapped(error: unknown): void
}

/** Most held requests are answered sooner than this, and nobody needs to hear of them. */
const HELD_REPORT_MS = 10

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
  #isReplaying = false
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

  readonly handlers: Handlers = {
    load: (setup) => {
      this.#setup = setup
      this.#program = new Program(checkModule(setup.module, setup.limits.maxMemoryBytes), {
        hash: this.#hash,
        limits: setup.limits,
        seed: setup.seed,
        restoring: setup.restoring,
        suspect: setup.suspect && new Suspect(setup.suspect),
        events: {
          onAnswer: (answer) => {
            if (this.#recorder !== undefined) this.#recorder.answer(answer, this.#takeCalls(answer))
            else if (setup.recording) this.#unsent.push(answer)
            else this.#answer(answer)
          },
          onHeld: (client) => this.#noteHeld(client),
          onLog: (text) => {
            if (!this.#isReplaying) this.#events.logged(text)
          },
        },
      })
      this.#program.growTo(setup.memoryBytes / WASM_PAGE_BYTES)
      this.#dirty = new DirtyPages(this.#program.memory, setup.dirtyTracking)
      this.#loop = this.#newLoop(this.#program, 1, 0)
    },
    write: ({ pages, bytes }) => {
      const program = this.#require(this.#program)
      const last = pages[pages.length - 1] ?? 0
      program.growTo(Math.ceil(((last + 1) * PAGE_BYTES) / WASM_PAGE_BYTES))
      const memory = new Uint8Array(program.memory.buffer)
      for (const [index, page] of pages.entries())
        memory.set(bytes.subarray(index * PAGE_BYTES, (index + 1) * PAGE_BYTES), page * PAGE_BYTES)
      return bytes
    },
    restore: (state) => {
      const program = this.#require(this.#program)
      if (program.memory.buffer.byteLength > state.memoryPages * WASM_PAGE_BYTES) {
        throw wasmError(
          'ERR_MIGRATION_STATE_INVALID',
          `the manifest or the pages reach beyond the memory's ${state.memoryPages} pages of 64 KiB; export it again`,
        )
      }
      program.restore(state)
      this.#loop = this.#newLoop(program, state.budget, state.sinceMs)
    },
    run: () => {
      if (this.#recorder !== undefined && this.#require(this.#program).finished) this.#events.finished()
      if (this.#recorder?.mayRun !== false) this.#require(this.#loop).start()
    },
    stop: () => {
      this.#require(this.#loop).stop()
      this.#openCalls.clear()
      this.#recorder?.flush()
      return this.#collect()
    },
    track: () => {
      const { memory } = this.#require(this.#program)
      this.#require(this.#dirty).open('export')
      return {
        pages: memory.buffer.byteLength / PAGE_BYTES,
        needsRecheck: this.#dirty?.backend === 'compare',
      }
    },
    recheck: (hashes) => differingPages(this.#require(this.#program).memory, this.#hash, hashes),
    collect: () => this.#collect(),
    copy: ({ pages, into }) => copyOut(this.#require(this.#program).memory, pages, into),
    lend: (lengthBytes) => {
      const program = this.#require(this.#program)
      program.growTo(Math.ceil(lengthBytes / WASM_PAGE_BYTES))
      this.#loan ??= lendMemory(() => program.memory.buffer, this.#require(this.#setup).limits.maxMemoryBytes)
      return this.#loan?.renew()
    },
    untrack: () => this.#dirty?.close('export'),
    throttle: (ratio) => this.#require(this.#loop).throttle(ratio),
    share: (ratio) => this.#share.set(ratio),
    state: () => encodeHostState(this.#hostState()),
    digest: () => stateDigest(this.#require(this.#program), this.#hash),
    stats: () => {
      const program = this.#require(this.#program)
      const loop = this.#require(this.#loop)
      return {
        running: loop.running,
        finished: program.finished,
        slices: program.slices,
        memoryBytes: program.memory.buffer.byteLength,
        budget: loop.budget,
        busyMs: loop.busyMs,
        longestSliceMs: loop.longestSliceMs,
        requestsWaiting: program.clientRequests.waiting,
        nowMs: loop.nowMs,
        dirtyTracking: this.#dirty?.backend,
      }
    },
    request: (request, id) => {
      const { clientRequests, finished } = this.#require(this.#program)
      this.#recorder?.check(request)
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
    record: (failures) => {
      this.#recorder = new Recorder(this.#require(this.#program), {
        hash: this.#hash,
        dirty: this.#require(this.#dirty),
        failures,
        sinceMs: () => this.#require(this.#loop).sinceMs,
        isRunning: () => this.#require(this.#loop).running,
        hostState: () => this.#hostState(),
        send: (data, replies) => this.#events.sliced({ data, replies, busyMs: this.#require(this.#loop).busyMs }),
      })
    },
    replay: (records) =>
      this.#replay((recorder) => {
        for (const record of records) recorder.replay(record)
      }),
    replayUnconfirmed: () => this.#replay((recorder) => recorder.replayUnconfirmed()),
    flush: () => this.#require(this.#recorder).state(),
    checkpoint: (which) => {
      this.#checkpoint = this.#require(this.#recorder).checkpoint(which)
    },
    nextBatch: (spare) => {
      const startedMs = performance.now()
      const batch = this.#require(this.#checkpoint?.next().value)
      const lengthBytes = batch.pages.length * PAGE_BYTES
      const bytes = copyOut(
        this.#require(this.#program).memory,
        batch.pages,
        lengthBytes <= spare.byteLength ? spare : new ArrayBuffer(lengthBytes),
      )
      return { ...batch, bytes, pauseMs: performance.now() - startedMs }
    },
    copyRest: ({ pages: unsent, hashes }) => {
      const { memory } = this.#require(this.#program)
      const end = this.#require(this.#recorder).checkpointEnd()
      const written = union(unsent, this.#collect())
      const pages = hashes === undefined ? written : union(written, differingPages(memory, this.#hash, hashes))
      return { pages, bytes: copyOut(memory, pages, new ArrayBuffer(pages.length * PAGE_BYTES)), end }
    },
    hold: (isHeld) => this.#require(this.#loop).hold(isHeld),
    revive: () => this.#require(this.#recorder).revive(),
    stopUnlessBusy: () => {
      // A program that has trapped must not be called again.
      this.#require(this.#recorder).state()
      const busy = this.#require(this.#program).busy()
      if (busy === 0) this.#require(this.#loop).stop()
      return busy
    },
    leave: () => {
      const { refused } = this.#require(this.#recorder).retire()
      return { refused, parts: this.#require(this.#program).leave(), host: this.#hostState() }
    },
    enter: ({ host, parts }) => {
      const program = this.#require(this.#program)
      program.enter(host, parts)
      this.#loop = this.#newLoop(program, 1, program.hasTimeOfDay ? 0 : host.sinceMs)
    },
  }

  #replay<Result>(replay: (recorder: Recorder) => Result): Result {
    this.#isReplaying = true
    const result = replay(this.#require(this.#recorder))
    this.#isReplaying = false
    this.#loop = this.#newLoop(this.#require(this.#program), 1, this.#require(this.#recorder).sleptMs)
    return result
  }

  readonly #onInput = (input: SliceInput): void => {
    if (!this.#setup?.recording) return
    this.#events.recorded(input)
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
    if (ids.length > 0) this.#events.held(ids)
  }

  #collect(): Uint32Array {
    const written = this.#require(this.#dirty).collect('export')
    // The memory may have grown, and some of these pages may lie in its new part.
    this.#loan?.renew()
    return written
  }

  #newLoop(program: Program, budget: number, sinceMs: number): RunLoop {
    const { limits } = this.#require(this.#setup)
    const onInput = this.#onInput
    return new RunLoop(program, {
      sliceMs: limits.sliceMs,
      tickMs: limits.tickMs,
      budget,
      sinceMs,
      share: this.#share,
      slice: (nowMs, units) => {
        const blockage = program.takeBlockage()
        // Only a durable program can be revived without that request. Any other would lose its state by a failure.
        if (blockage && this.#recorder) throw blockage
        if (blockage) this.#events.logged(blockage.message)
        if (this.#recorder) this.#recorder.slice(nowMs, units, onInput)
        else onInput(program.slice(nowMs, units))
      },
      onFinished: () => this.#events.finished(),
      onTrapped: (error) => {
        this.#sendUnsent()
        this.#recorder?.fail(error)
        this.#events.trapped(error)
      },
    })
  }

  #require<Thing>(thing: Thing | undefined): Thing {
    if (thing === undefined) throw wasmError('ERR_WORKLOAD_STATE', 'the worker got a command before it was set up for it')
    return thing
  }
}
