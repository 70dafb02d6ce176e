import { onAbort, sleep } from '@dwcp/base'
import { encodePipeRun, PIPE_PAGE_BYTES } from '@dwcp/base/moves'
import { isDwcpError, type Lanes, type PagePipe, type Region } from '@dwcp/interface'
import { openPipe, type Pipe } from '@dwcp/native-rdma/internal/pipe'
import type { MigrationContext } from './migration-context.js'
import { PipeTotals } from './pipe-totals.js'
import type { HeldStates } from './prepare-target.js'

interface PipeTarget extends HeldStates {
  readonly migration: string
  readonly regions: readonly Region[]
}

/** How long to wait for the reason of a target that has closed its lanes. It comes through the session a moment later. */
const REASON_WAIT_MS = 1_000
const NOTHING = new Uint8Array(0)

/** The source's end of the pipe of one migration. */
export class PipeSender implements Disposable {
  readonly totals: PipeTotals = new PipeTotals()
  readonly lanes: number
  /** Whether the target is on this host. */
  readonly isLocal: boolean
  /** Whether a run is under way. Its bytes are counted only when it is over. */
  isSending = false
  readonly #context: MigrationContext
  readonly #target: PipeTarget
  readonly #pipe: Pipe

  constructor(context: MigrationContext, target: PipeTarget, lanes: Lanes) {
    this.#context = context
    this.#target = target
    this.lanes = lanes.each.length
    this.isLocal = lanes.isLocal
    this.#pipe = openPipe(lanes)
  }

  /** @param announce - Puts a frame into the state stream. */
  forExport(announce: (frame: Uint8Array) => Promise<void>, signal: AbortSignal): PagePipe {
    const { baselines, regions, since } = this.#target
    const send: PagePipe['send'] = async (region, source, options) => {
      const shape = regions[region]
      if (shape?.pageBytes !== PIPE_PAGE_BYTES) throw new RangeError(`region ${region} has no pages of ${PIPE_PAGE_BYTES} bytes`)
      const usesBaseline = region === 0 && shape.image !== false && baselines.length > 0 && since === undefined
      const lengthBytes = 'pages' in options ? ((options.pages.at(-1) ?? -1) + 1) * PIPE_PAGE_BYTES : shape.lengthBytes
      await announce(encodePipeRun({ region, lengthBytes, usesBaseline }))
      using _abort = onAbort(signal, () => this.#pipe[Symbol.dispose]())
      this.isSending = true
      try {
        const run = await this.#pipe.send(source, { ...options, baselinePages: usesBaseline ? shape.maxLengthBytes / PIPE_PAGE_BYTES : 0 })
        const referredPages = run.pages.length - run.outcomes.zero - run.outcomes.unchanged - run.outcomes.full
        this.totals.add(run, referredPages)
        if (run.outcomes.unchanged > 0) this.totals.baseline = baselines[0]
        return { kind: 'pages', region, pages: run.pages, bytes: NOTHING, placed: run.hashes, referredPages }
      } catch (error) {
        if (isDwcpError(error, 'ERR_NATIVE_PEER_LOST')) await sleep(this.#context.clock, REASON_WAIT_MS, signal)
        signal.throwIfAborted()
        throw error
      } finally {
        this.isSending = false
      }
    }
    return { threads: this.lanes, send }
  }

  [Symbol.dispose](): void {
    this.#pipe[Symbol.dispose]()
    const { rawBytes, stageMs } = this.totals
    this.#context.logger.debug({ lanes: this.lanes, rawBytes, stageMs }, 'a pipe has sent its pages')
  }
}
