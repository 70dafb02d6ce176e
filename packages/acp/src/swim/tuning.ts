import { PROBE_INTERVAL_MS, SUSPICION_INTERVALS } from '@dwcp/base'

/** The pace and the limits of membership. All members of a fleet should have the same. */
export interface SwimTuning {
  /** How often a member probes one of its neighbours. The timeouts are multiples of it. */
  readonly probeIntervalMs: number
  /** For how many probe intervals a confirmed suspect may refute, in a fleet of up to 32 members. It doubles up to 1,024 members. */
  readonly suspicionIntervals: number
  /** How long a member that is gone stays listed. */
  readonly goneListedMs: number
  /** How many other members are listed. A new one takes the place of one that is gone, or is ignored. */
  readonly membersMax: number
}

/** The defaults suit a datacenter and the internet alike, because timeouts grow with the measured round trips. */
export const SWIM_DEFAULTS: SwimTuning = {
  probeIntervalMs: PROBE_INTERVAL_MS,
  suspicionIntervals: SUSPICION_INTERVALS,
  goneListedMs: 3_600_000,
  membersMax: 16_384,
}

/** How often the driver calls `tick` in a probe interval. */
export const TICKS_PER_INTERVAL = 10

/** Up to so many members, a rumour or an exchange costs too little to be worth any delay. */
export const SMALL_FLEET = 32
/** In a large fleet, a late answer shows for so many intervals that hosts are busy. */
export const BUSY_INTERVALS = 30
