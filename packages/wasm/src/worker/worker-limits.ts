import type { MailboxLimits } from './client-requests.js'

const MIB = 1 << 20

export const DEFAULT_MAX_MEMORY_BYTES: number = 2048 * MIB
export const DEFAULT_MAILBOX_LIMITS: MailboxLimits = {
  maxClients: 1024,
  maxRequestBytes: MIB,
  maxReplyBytes: MIB,
  maxMailboxBytes: 64 * MIB,
}

/** The limits, with defaults for those that were not given. */
export interface WasmLimits extends MailboxLimits {
  readonly maxMemoryBytes: number
  readonly maxModuleBytes: number
  readonly sliceMs: number
  readonly tickMs: number
  readonly stopTimeoutMs: number
  readonly upgradeTimeoutMs: number
}

const DEFAULTS: WasmLimits = {
  maxMemoryBytes: DEFAULT_MAX_MEMORY_BYTES,
  maxModuleBytes: 64 * MIB,
  ...DEFAULT_MAILBOX_LIMITS,
  // A slice is long enough that yielding costs next to nothing (a turn of the event loop takes some 10 µs), and short beside a
  // network's round trip.
  sliceMs: 2,
  tickMs: 10,
  stopTimeoutMs: 10_000,
  upgradeTimeoutMs: 60_000,
}
const NAMES = Object.keys(DEFAULTS).filter((name): name is keyof WasmLimits => name in DEFAULTS)

/** Throws RangeError for a number that is not positive. */
export function wasmLimits(options: Partial<WasmLimits>): WasmLimits {
  const limits = { ...DEFAULTS }
  for (const name of NAMES) {
    const value = options[name] ?? DEFAULTS[name]
    if (!(value > 0 && Number.isFinite(value))) throw new RangeError(`${name} is ${value}; it must be a positive number`)
    limits[name] = value
  }
  return limits
}
