import { availableParallelism } from 'node:os'
import { isNativeError, isUint32Array } from 'node:util/types'
import { onAbort } from '@dwcp/base'
import { type BaselineImage, DwcpError, type Lanes, type PageSink, type PageSource } from '@dwcp/interface'
import { type Addon, addonWith, type Backend, type NativeHandle } from '../addon/addon.js'
import { checkInteger } from '../addon/check-arguments.js'
import { closed, corrupt, outOfMemory, unavailable } from '../addon/errors.js'
import { REKEY_BYTES, SECRET_BYTES } from '../stream/stream-seal.js'
import { imageOf, NativeSink, NativeSource, plainError, type Refusal } from './page-ends.js'
import { type RunResult, readRunResult } from './run-result.js'

/**
 * One end of a pipe, which carries pages of 4 KiB over lanes. It has a native thread for each lane, which takes one batch after the other
 * through all stages. Wait for each run before the next. A run that fails leaves the pipe unusable, and disposing makes one fail.
 *
 * Runs throw `ERR_NATIVE_PEER_LOST` if a lane ends, `ERR_NATIVE_CORRUPT` for what a peer must not send, `ERR_NATIVE_CLOSED`, and the
 * errors of their sources and sinks.
 *
 * @public
 */
export interface Pipe extends Disposable {
  /**
   * Sends pages for about 250 ms, and at most 256 MiB. The peer must call `receive` once for it.
   *
   * @param options - `pages` are those to send, ascending, unless the source is a stream. `until` ends the run early. With
   * `baselinePages`, pages below that number are left out if the receiver's baseline has them. `packsWell` packs with zstd even while the
   * link is not what the lanes wait for.
   */
  send(
    source: PageSource,
    options?: { readonly pages?: Uint32Array; readonly until?: AbortSignal; readonly baselinePages?: number; readonly packsWell?: boolean },
  ): Promise<RunResult>
  /**
   * Receives one run. The sink gets each batch only after it is verified.
   *
   * @param baseline - Must be given exactly if the sender has given `baselinePages`. Its `image` must be the same in all runs, and loses
   * each page that arrives.
   */
  receive(sink: PageSink, baseline?: { readonly image: BaselineImage | undefined }): Promise<RunResult>
}

/** Options of {@link copyRuns}. @public */
export interface CopyOptions {
  /** The pages to copy, ascending. */
  readonly pages: Uint32Array
  /** @defaultValue one for each core, and at most 8 */
  readonly threads?: number
  /** Whether somebody waits for the copy, so that its threads do not give way to others. @defaultValue false */
  readonly isUrgent?: boolean
  /** Whether each thread takes only a third of a busy thread's share, even if the copy is urgent. @defaultValue false */
  readonly runsBehind?: boolean
  readonly signal?: AbortSignal | undefined
}

/** A run this long costs JavaScript little, and still lets it show progress. */
const RUN_MS = 250
/** `kRunPages` of native/pipe/pipe.h. */
const RUN_PAGES = 1 << 16
const DEFAULT_THREADS = 8
const MAX_THREADS = 64
const NO_PAGES = new Uint32Array(0)
/** The numbers of `enum class Fault` in native/system/outcome.h. */
const FAULT = { corrupt: 3, outOfMemory: 4, stopped: 5, lost: 6, refused: 7 } as const

/** Whether this host has pipes. They have no twin in JavaScript: without them, the encoders of `@dwcp/hde` carry the pages. @public */
export function pipeBackend(): Backend {
  const parts = (['hash', 'pages', 'lz4', 'seal', 'socket'] as const).map((name) => addonWith(name).backend)
  return parts.find(({ kind }) => kind === 'js') ?? { kind: 'native', reason: 'a thread for each lane' }
}

export function requirePipes(): Addon {
  const { kind, reason } = pipeBackend()
  const { addon } = addonWith('hash')
  if (kind === 'js' || addon === undefined) throw unavailable('a pipe', reason)
  return addon
}

/** Opens this end of a pipe. The lanes stay the caller's, who may close them at once. @throws `ERR_NATIVE_UNAVAILABLE` @public */
export function openPipe({ each, isLocal }: Lanes): Pipe {
  checkInteger('the number of lanes', each.length, 1, MAX_THREADS)
  const lanes = each.map(({ descriptor, secrets }) => {
    checkInteger('descriptor', descriptor, 0, 2 ** 31 - 1)
    if (secrets && (secrets.send.length !== SECRET_BYTES || secrets.receive.length !== SECRET_BYTES))
      throw new RangeError(`a secret must have ${SECRET_BYTES} bytes`)
    return { descriptor, secrets: Buffer.concat(secrets ? [secrets.send, secrets.receive] : []) }
  })
  const pipe = new NativePipe()
  // Packing would only add to the work of a host that is both ends.
  if (lanes.every(({ descriptor, secrets }) => pipe.addLane(descriptor, secrets, !isLocal))) return pipe
  pipe[Symbol.dispose]()
  throw unavailable('an encrypted pipe', 'the cipher has failed')
}

/**
 * Copies pages on this host, through the same stages as a pipe, and yields after each run.
 *
 * @param sink - Without one, the pages are only read and hashed.
 * @throws `ERR_NATIVE_UNAVAILABLE`, the errors of the source and the sink, or `signal.reason`.
 * @public
 */
export async function* copyRuns(
  source: PageSource,
  sink: PageSink | undefined,
  { isUrgent = false, pages, runsBehind = false, signal, threads = Math.min(availableParallelism(), DEFAULT_THREADS) }: CopyOptions,
): AsyncGenerator<RunResult, void, undefined> {
  checkInteger('threads', threads, 1, MAX_THREADS)
  using pipe = new NativePipe()
  using _abort = onAbort(signal, () => pipe[Symbol.dispose]())
  for (let left = firstRunOf(pages, pages?.length); left.length > 0;) {
    const result = await pipe.copy(source, sink, { pages: left, threads, isUrgent, runsBehind }).finally(() => signal?.throwIfAborted())
    left = left.subarray(result.pages.length)
    yield result
  }
}

class NativePipe implements Pipe {
  readonly #addon = requirePipes()
  #held: NativeHandle<'pipe'> | undefined = this.#addon.pipeCreate()
  #isRunning = false

  constructor() {
    if (this.#held === undefined) throw unavailable('a pipe', 'the process has no descriptors left')
  }

  addLane(descriptor: number, secrets: Uint8Array, mayPack: boolean): boolean {
    return this.#addon.pipeAddLane(this.#require(), descriptor, secrets, REKEY_BYTES, mayPack)
  }

  async send(source: PageSource, options: Parameters<Pipe['send']>[1] = {}): Promise<RunResult> {
    const { pages = NO_PAGES, until, baselinePages = 0, packsWell = false } = options
    checkInteger('baselinePages', baselinePages, 0, 2 ** 32)
    const { open, refusal } = ownSource(source)
    const addon = this.#addon
    const running = this.#run(refusal, (held) => addon.pipeSend(held, open(addon, firstRunOf(pages)), baselinePages, packsWell, RUN_MS))
    using _interrupt = onAbort(until, () => this.#held && addon.pipeInterrupt(this.#held))
    return await running
  }

  async receive(sink: PageSink, baseline?: { readonly image: BaselineImage | undefined }): Promise<RunResult> {
    const { open, refusal, onWritten } = ownSink(sink)
    const addon = this.#addon
    const image = baseline?.image && imageOf(baseline.image).held
    const result = await this.#run(refusal, (held) => addon.pipeReceive(held, open(addon), baseline !== undefined, image))
    onWritten?.(result.pages)
    return result
  }

  async copy(
    source: PageSource,
    sink: PageSink | undefined,
    { isUrgent, pages, runsBehind, threads }: Required<Omit<CopyOptions, 'signal'>>,
  ): Promise<RunResult> {
    const from = ownSource(source)
    const to = sink && ownSink(sink)
    const addon = this.#addon
    const start = (held: NativeHandle<'pipe'>): Promise<Uint8Array> =>
      addon.pipeCopy(held, from.open(addon, firstRunOf(pages)), to?.open(addon), threads, RUN_MS, !isUrgent, runsBehind)
    const result = await this.#run(to === undefined || to.refusal === plainError ? from.refusal : to.refusal, start)
    from.onRead?.(result.pages)
    to?.onWritten?.(result.pages)
    return result
  }

  [Symbol.dispose](): void {
    if (this.#held !== undefined) this.#addon.pipeClose(this.#held)
    this.#held = undefined
  }

  async #run(refusal: Refusal, start: (held: NativeHandle<'pipe'>) => Promise<Uint8Array>): Promise<RunResult> {
    const held = this.#require()
    if (this.#isRunning) throw new TypeError('a pipe has one run at a time: wait for the last one')
    this.#isRunning = true
    try {
      return readRunResult(await start(held))
    } catch (error) {
      throw errorOf(error, refusal)
    } finally {
      this.#isRunning = false
    }
  }

  #require(): NativeHandle<'pipe'> {
    if (this.#held === undefined) throw closed('a pipe')
    return this.#held
  }
}

function firstRunOf(pages: Uint32Array, most = RUN_PAGES): Uint32Array {
  if (!isUint32Array(pages)) throw new TypeError('pages must be a Uint32Array')
  return pages.subarray(0, most)
}

export function ownSource(source: PageSource): NativeSource {
  if (source instanceof NativeSource) return source
  throw new TypeError('the source must be one that this package has made')
}

export function ownSink(sink: PageSink): NativeSink {
  if (sink instanceof NativeSink) return sink
  throw new TypeError('the sink must be one that this package has made')
}

/** Turns a fault of the addon into an error with its code. */
export function errorOf(error: unknown, refusal: Refusal): unknown {
  if (!isNativeError(error) || !('fault' in error)) return error
  switch (error.fault) {
    case FAULT.corrupt:
      return corrupt('what a pipe has carried', error.message)
    case FAULT.outOfMemory:
      return outOfMemory('a pipe', error.message)
    case FAULT.stopped:
      return closed('a pipe')
    case FAULT.lost:
      return new DwcpError('ERR_NATIVE_PEER_LOST', error.message, { retryable: true })
    case FAULT.refused:
      return refusal(error.message)
    default:
      return error
  }
}
