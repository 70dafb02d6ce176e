// Each time limit that bears on failover. A wrong one costs a pause or a needless failover, and never an answer.

/** A healthy node on a host with processor time to spare answers within this time, wherever on earth it is. */
export const LATE_MS = 1_000
/** How long a disk, a QEMU, a `qemu-nbd` or a worker may give no answer before it counts as failed. A slow one answers sooner. */
export const HANG_MS = 10_000
/** The longest that a verdict is put off, be it because the judge's host is starved or because nobody calls the workload. */
export const DEFERRAL_MS_MAX = 30_000

/** The transport gives a stream up when nothing has arrived on it for this long. */
export const STREAM_SILENCE_MS: number = 2 * HANG_MS
export const STREAM_PING_MS: number = STREAM_SILENCE_MS / 4
/** How often membership probes a neighbour, and for how many of these intervals a confirmed suspect may refute in a small fleet. @alias */
export const PROBE_INTERVAL_MS: number = LATE_MS
export const SUSPICION_INTERVALS = 2
/** A node that membership has just declared gone has been silent for about this long, or longer. */
export const GONE_AFTER_MS: number = (1 + SUSPICION_INTERVALS) * PROBE_INTERVAL_MS
/** A voter that hears no leader for one to two times this long starts an election. @alias */
export const ELECTION_TIMEOUT_MS: number = LATE_MS
/** While voters keep stalling, the election timeout grows to at most so many times its length. */
export const ELECTION_TIMEOUTS_MAX = 8
/** How long QEMU may take for a command, while it still answers others. */
export const QEMU_COMMAND_MS: number = 3 * HANG_MS

/** How often an owner tells its replicas that it lives. */
export const HEARTBEAT_MS: number = LATE_MS / 4
/** The default of `failoverAfterMs`: for how long an owner may be silent. */
export const FAILOVER_AFTER_MS: number = 3 * LATE_MS
/**
 * The values of `failoverAfterMs` for which the limits keep their order. Below, a cut link or an election may cause a needless failover.
 * Above, a silent host is noticed later than a disk that hangs. All others work too.
 */
export const ORDERED_FAILOVER_MS: { readonly min: number; readonly max: number } = { min: 2.5 * LATE_MS, max: HANG_MS }
/** After its connection has ended, an owner that lives has this long to send another heartbeat. Machines wait for silence instead. */
export const DISCONNECTED_MS: number = HEARTBEAT_MS + 50
/** Each replica tries to take over this much later than the one before it. @alias */
export const STAGGER_MS: number = LATE_MS
/** A busy owner looks dead. A node that was replaced while it ran the workload does not take it back for silence within this time. @alias */
export const FAILBACK_COOLDOWN_MS: number = HANG_MS
/** A replica that answers heartbeats, but makes no progress with an append or a checkpoint for this long, has a disk that hangs. @alias */
export const APPEND_TIMEOUT_MS: number = HANG_MS
export const CHECKPOINT_TIMEOUT_MS: number = 6 * HANG_MS
/** For how long an owner's disk may be full, or its group silent, before that counts. An election takes up to this long. */
export const STALL_MS: number = 2 * ELECTION_TIMEOUT_MS
/**
 * How much longer a silent node is given while no answer waits for it. If its host is only busy, each replacement makes further hosts
 * busy. The rest of {@link DEFERRAL_MS_MAX} is for membership and for the failover itself.
 */
export const GRACE_MS: number = DEFERRAL_MS_MAX / 2

/** An owner replaces a replica that has been silent for this long. */
export const replicaSilenceMs = (failoverAfterMs: number): number => Math.max(LATE_MS, failoverAfterMs / 3)
/** An owner resigns when it has needed its group for this long in vain. */
export const cutOffLimitMs = (failoverAfterMs: number): number => Math.max(STALL_MS, failoverAfterMs)
/** An owner resigns this long after it has learned that its disk or its workload hangs, which has been silent for a while by then. */
export const stuckLimitMs = (failoverAfterMs: number): number => Math.max(0, failoverAfterMs - HANG_MS)

/** The warning for a `failoverAfterMs` outside of {@link ORDERED_FAILOVER_MS}. */
export function failoverWarning(afterMs: number = FAILOVER_AFTER_MS): string | undefined {
  const { max, min } = ORDERED_FAILOVER_MS
  if (afterMs < min) return `a failover after ${afterMs} ms is below ${min} ms, so a cut link or an election may cause a needless one`
  if (afterMs <= max) return undefined
  return `a failover after ${afterMs} ms is above ${max} ms, so it also delays the one from a disk that hangs, and a silent replica holds answers up for a third of that time`
}
