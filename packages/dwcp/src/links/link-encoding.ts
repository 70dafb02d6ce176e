import type { CodecOptions, EncodingProfile } from '@dwcp/hde'
import type { Clock, LinkId, RateAdvisor } from '@dwcp/interface'
import { setBounded } from './bounded-map.js'
import { FASTER_THAN_PACKING_BYTES_PER_SECOND, LAN_BYTES_PER_SECOND, type Links } from './link-monitor.js'

interface LinkEncodingParts {
  readonly links: Pick<Links, 'estimatedBytesPerSecond' | 'fewStreamsReach' | 'isForced' | 'isInMemory' | 'isNear' | 'mode'>
  readonly advisor: Pick<RateAdvisor, 'forecast'>
  readonly clock: Pick<Clock, 'monotonicMs'>
  /** The size of the largest baseline that the node can keep. */
  readonly keepableBytes: number
}

export interface LinkEncoding extends Required<Pick<CodecOptions, 'profile' | 'shareBytesPerSecond'>> {
  /**
   * Whether a link is too fast for an encoder of page deltas to keep up with it. One slow probe does not undo `wasFast`. `hasReplica` says
   * that both hosts are also busy with finding a machine's pages on its disks.
   */
  readonly outrunsDeltas: (link: LinkId, wasFast?: boolean, hasReplica?: boolean) => boolean
}

/** An encoder needs the whole processor to keep up with this rate. A busy host also measures a gigabit as less than 50 MB/s. */
const PIPE_BYTES_PER_SECOND = 20e6
/** The same for a move to a replica. On a slower link, deltas shorten the pause by more than the encoder delays the move. */
const REPLICA_PIPE_BYTES_PER_SECOND = 6e6
/** Encoders ask several times for each batch, and links are sampled once a second. */
const FORECAST_REUSE_MS = 100

/** Tells a codec the rate of each link, and by that rate whether a transfer keeps a baseline. The class counts only without a rate. */
export function linkEncoding(parts: LinkEncodingParts): LinkEncoding {
  const { advisor, clock, keepableBytes, links } = parts
  const forecasts = new Map<LinkId, { readonly atMs: number; readonly bytesPerSecond: number }>()
  const forecastOf = (link: LinkId): number => {
    const atMs = clock.monotonicMs()
    const former = forecasts.get(link)
    if (former !== undefined && atMs - former.atMs < FORECAST_REUSE_MS) return former.bytesPerSecond
    const bytesPerSecond = advisor.forecast(link, { horizonMs: 1_000, class: 'migration' }).shareBytesPerSecond.p50
    setBounded(forecasts, link, { atMs, bytesPerSecond })
    return bytesPerSecond
  }
  /** It is infinite for a link that is faster than packing and that no traffic has filled, and 0 if it is not known. */
  const rateOf = (link: LinkId | undefined): number => {
    if (link === undefined) return 0
    // A rate that was measured in shared memory is only that of the nodes' own work.
    if (links.isInMemory(link) && links.mode(link) === 'datacenter') return Number.POSITIVE_INFINITY
    const estimate = links.estimatedBytesPerSecond(link) ?? 0
    return forecastOf(link) || (estimate >= FASTER_THAN_PACKING_BYTES_PER_SECOND ? Number.POSITIVE_INFINITY : estimate)
  }
  return {
    profile(link, imageBytes): EncodingProfile {
      const mode = links.mode(link ?? '')
      const rate = rateOf(link)
      // A class that was chosen also decides whether a baseline is kept.
      if (links.isForced(link ?? '') || rate === 0) return mode
      if (rate >= FASTER_THAN_PACKING_BYTES_PER_SECOND) return 'datacenter'
      // On a LAN an image pays only as a baseline. On slower links it also shortens the rounds of its own transfer.
      if (rate >= LAN_BYTES_PER_SECOND && imageBytes > keepableBytes) return 'datacenter'
      return mode === 'datacenter' ? 'hybrid' : mode
    },
    outrunsDeltas(link, wasFast = false, hasReplica = false) {
      const rate = rateOf(link)
      if (links.isForced(link) || (rate === 0 && !wasFast)) return links.mode(link) === 'datacenter'
      if (hasReplica && rate >= REPLICA_PIPE_BYTES_PER_SECOND && links.fewStreamsReach(link, rate)) return true
      return (wasFast || rate >= PIPE_BYTES_PER_SECOND) && links.isNear(link)
    },
    // The profile `datacenter` packs nothing without a rate.
    shareBytesPerSecond: (link) => [rateOf(link)].find((rate) => rate > 0 && Number.isFinite(rate)),
  }
}
