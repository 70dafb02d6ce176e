import type { VNode } from 'preact'
import { useEffect, useState } from 'preact/hooks'

const UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1000],
] as const

/** The time of day in the browser's zone. */
export const clockTime = (atMs: number): string => new Date(atMs).toLocaleTimeString('en-GB')

/** Shows a moment as a time of day, with its date unless it is today, or as its age. */
export function Time({ at, asAge = false }: { readonly at: number | string; readonly asAge?: boolean }): VNode {
  const date = new Date(at)
  const full = date.toLocaleString('sv-SE')
  const ageMs = Math.max(0, Date.now() - date.getTime())
  const [unit, unitMs] = UNITS.find(([, ms]) => ageMs >= ms) ?? UNITS[3]
  const moment = date.toDateString() === new Date().toDateString() ? clockTime(date.getTime()) : full
  return <time title={full}>{asAge ? `${Math.floor(ageMs / unitMs)} ${unit} ago` : moment}</time>
}

/** Says for how long something has run, and counts on. */
export function Elapsed({ sinceMs }: { readonly sinceMs: number }): VNode {
  const [nowMs, setNowMs] = useState(Date.now)
  useEffect(() => {
    const timer = setInterval(() => setNowMs(Date.now()), 1000)
    return () => clearInterval(timer)
  }, [])
  const seconds = Math.max(0, Math.floor((nowMs - sinceMs) / 1000))
  return <time>{`for ${seconds < 120 ? `${seconds} s` : `${Math.floor(seconds / 60)} min`}`}</time>
}
