/** How far the time by which timers go is ahead of the time of day. It changes when the clock of a host is set. */
export const clock = { leadMs: 0 }

/** A time for durations, since it neither goes back nor leaps when a clock is set. */
export const steadyMs = (): number => Date.now() + clock.leadMs

let startMs = 0
let originMs = 0

// An upgrade would take a plain property for a variable that the user's code has changed.
export const performance = {
  get timeOrigin(): number {
    return originMs
  },
  now: (): number => steadyMs() - startMs,
}

/** Lets `performance` count from now. */
export function startClock(): void {
  originMs = Date.now()
  startMs = steadyMs()
}
