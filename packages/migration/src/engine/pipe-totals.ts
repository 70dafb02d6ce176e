import { PIPE_PAGE_BYTES } from '@dwcp/base/moves'
import type { Digest, EncoderStats } from '@dwcp/interface'
import type { RunResult } from '@dwcp/native-rdma/internal/pipe'

/** The sums over all runs at one end of a pipe. */
export class PipeTotals {
  rawBytes = 0
  wireBytes = 0
  /** The newest baseline that the target has named, once a run has built on it. */
  baseline: Digest | undefined
  readonly outcomes: Record<keyof RunResult['outcomes'], number> = { zero: 0, unchanged: 0, full: 0 }
  readonly payloadBytes: Record<keyof RunResult['payloadBytes'], number> = { raw: 0, lz4: 0, zstd: 0 }
  readonly stageMs: Record<keyof RunResult['stageMs'], number> = { serialEnd: 0, end: 0, hash: 0, pack: 0, seal: 0, lane: 0 }

  add(run: RunResult, referredPages = 0): void {
    this.rawBytes += (run.pages.length - referredPages) * PIPE_PAGE_BYTES
    this.wireBytes += run.wireBytes
    addTo(this.outcomes, run.outcomes)
    addTo(this.payloadBytes, run.payloadBytes)
    addTo(this.stageMs, run.stageMs)
  }

  /** Returns the statistics of an encoder as if the pipe's pages had passed through it. */
  with(stats: EncoderStats): EncoderStats {
    return {
      ...stats,
      ...(this.baseline && { baseline: this.baseline }),
      rawBytes: stats.rawBytes + this.rawBytes,
      wireBytes: stats.wireBytes + this.wireBytes,
      pages: addTo({ ...stats.pages }, this.outcomes),
      payloadBytes: addTo({ ...stats.payloadBytes }, this.payloadBytes),
    }
  }
}

function addTo<Sums extends Record<string, number>>(sums: Sums, more: Readonly<Record<string, number>>): Sums {
  const numbers: Record<string, number> = sums
  for (const [name, amount] of Object.entries(more)) numbers[name] = (numbers[name] ?? 0) + amount
  return sums
}
