import { vi } from 'vitest'

/** Repeats a check until it no longer throws, and returns its result. After its time limit it throws the check's last error. */
export type Eventually = <T>(check: () => T | Promise<T>) => Promise<T>

/** Makes an {@link eventually} for a test that waits longer, or whose check is too costly to repeat so often. */
export function eventuallyWithin(timeoutMs: number, intervalMs: number): Eventually {
  return (check) => vi.waitFor(check, { timeout: timeoutMs, interval: intervalMs })
}

/** Waits for 50 s. That is less than the limit of a test, so that a failure shows the check's error. */
export const eventually: Eventually = eventuallyWithin(50_000, 25)
