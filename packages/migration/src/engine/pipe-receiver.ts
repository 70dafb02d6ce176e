import { onAbort, unlessAborted } from '@dwcp/base'
import { PIPE_PAGE_BYTES } from '@dwcp/base/moves'
import {
  type BaselineImage,
  DwcpError,
  type Lanes,
  type NodeId,
  type PipedPages,
  type PipeRun,
  type WorkloadManifest,
  type WorkloadTarget,
} from '@dwcp/interface/internal'
import { openPipe, type Pipe, pipeBackend } from '@dwcp/native-rdma/internal/pipe'
import type { MigrationContext } from './migration-context.js'
import { PipeTotals } from './pipe-totals.js'

const NOTHING = new Uint8Array(0)
/** After so many bytes it is known whether the source packs its pages, since on a slow link it begins long before. */
const SAMPLE_BYTES = 32 << 20
const UNPACKED_RATIO = 0.9

/** The target's end of the pipe of one migration. The source decides whether it is used. */
export class PipeReceiver implements Disposable {
  /** Whether pages have come past the decoder, whose shadow copy then lacks them. */
  isUsed = false
  readonly #context: MigrationContext
  readonly #waiting: Disposable | undefined
  readonly #totals = new PipeTotals()
  #lanes: Lanes | undefined
  #pipe: Pipe | undefined
  #baseline: Promise<{ readonly image: BaselineImage | undefined }> | undefined

  private constructor(context: MigrationContext, from: NodeId, migration: string) {
    this.#context = context
    this.#waiting = context.transport.receiveLanes?.(from, migration, (lanes) => this.#take(lanes))
  }

  /** Begins to wait for lanes, which the source may open while the target prepares. Returns undefined if this host has no pipes. */
  static open(context: MigrationContext, from: NodeId, migration: string): PipeReceiver | undefined {
    const isPossible = context.transport.receiveLanes !== undefined && pipeBackend().kind === 'native'
    return isPossible ? new PipeReceiver(context, from, migration) : undefined
  }

  /** Writes the pages of one run to the target. */
  async receive(
    { lengthBytes, region, usesBaseline }: PipeRun,
    { manifest, target }: { readonly manifest: WorkloadManifest; readonly target: WorkloadTarget },
    signal: AbortSignal,
  ): Promise<PipedPages> {
    const shape = manifest.regions[region]
    if (this.#lanes === undefined || shape?.pageBytes !== PIPE_PAGE_BYTES || lengthBytes > shape.maxLengthBytes)
      throw new DwcpError('ERR_MIGRATION_PROTOCOL', `a run of the pipe has no lanes, or lies outside of region ${region}`)
    this.isUsed = true
    const { rawBytes, wireBytes } = this.#totals
    const isUnpacked = rawBytes >= SAMPLE_BYTES && wireBytes > UNPACKED_RATIO * rawBytes
    const sink = await target.sink?.(region, { lengthBytes, threads: this.#lanes.each.length, isUnpacked })
    if (sink === undefined) throw new DwcpError('ERR_MIGRATION_PIPE', `region ${region} cannot be written through a pipe here`)
    // After an abort this may have been disposed of, and nobody would close a baseline.
    signal.throwIfAborted()
    // A stored baseline may take so long to read that the source begins again, and that attempt waits for the end of this one.
    const baseline = usesBaseline ? await unlessAborted(signal, (this.#baseline ??= this.#takeBaseline(manifest))) : undefined
    signal.throwIfAborted()
    const pipe = (this.#pipe ??= openPipe(this.#lanes))
    using _abort = onAbort(signal, () => pipe[Symbol.dispose]())
    const run = await pipe.receive(sink, baseline).finally(() => signal.throwIfAborted())
    this.#totals.add(run)
    return { kind: 'pages', region, pages: run.pages, bytes: NOTHING, placed: run.hashes }
  }

  [Symbol.dispose](): void {
    for (const part of [this.#waiting, this.#pipe, this.#lanes]) part?.[Symbol.dispose]()
    this.#baseline?.then(({ image }) => image?.close()).catch(() => undefined)
    const { rawBytes, stageMs } = this.#totals
    if (this.isUsed) this.#context.logger.debug({ rawBytes, stageMs }, 'a pipe has received its pages')
  }

  /** The pipe is opened at once, so that its buffers take pages while the target prepares. */
  #take(lanes: Lanes): void {
    this.#lanes = lanes
    try {
      this.#pipe = openPipe(lanes)
    } catch (error) {
      this.#context.logger.debug({ error }, 'a pipe could not be opened; its first run will try again')
    }
  }

  async #takeBaseline({ regions, workload }: WorkloadManifest): Promise<{ readonly image: BaselineImage | undefined }> {
    return { image: await this.#context.codec.takeBaseline?.({ workload, regions }) }
  }
}
