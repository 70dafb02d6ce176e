// How long a node of a large fleet may hold its news back. Every member verifies each publication, so changes should share one.
import { isDeepStrictEqual } from 'node:util'
import type { FleetRecord, NodeMetadata } from './fleet-messages.js'

/** How long the steps of a start or a recovery are collected, so that they share a write. */
const PROGRESS_MS = 4_000
const ROUTINE_MS = 30_000
/** The share of its free room that a node may lose without telling at once. It still refuses a workload that does not fit. */
const ROOM_RATIO = 0.1

/** The delay for a record that has changed. Bad news has none. */
export function delayOfRecord(told: FleetRecord | undefined, next: FleetRecord | undefined): number {
  if (next === undefined) return told !== undefined && 'warnings' in told ? PROGRESS_MS : 0
  if ('warnings' in next) return next.warnings.length === 0 ? PROGRESS_MS : 0
  // A workload without replicas may be outside any group, and is then found only by its record.
  if (!('workload' in next) || next.workload.durable === undefined || next.workload.durable.wanted < 2) return 0
  const { durable, status } = next.workload
  const isHealthy = status === 'running' || status === 'sleeping'
  // A workload that has just come is still getting its replicas.
  if (told === undefined || !('workload' in told)) return isHealthy || status === 'degraded' ? PROGRESS_MS : 0
  if (isDeepStrictEqual(withoutSleep(told), withoutSleep(next))) return ROUTINE_MS
  return isHealthy && told.workload.status === 'degraded' && told.workload.durable?.lastTrap === durable.lastTrap ? PROGRESS_MS : 0
}

/** The delay for metadata that has changed. */
export function delayOfMetadata(told: NodeMetadata | undefined, next: NodeMetadata): number {
  if (told === undefined || !isDeepStrictEqual({ ...told, free: next.free }, next)) return 0
  const isSlightlyLess = (name: 'cpuMilli' | 'memoryBytes'): boolean =>
    next.free[name] <= told.free[name] && next.free[name] >= (1 - ROOM_RATIO) * told.free[name]
  return isSlightlyLess('cpuMilli') && isSlightlyLess('memoryBytes') ? ROUTINE_MS : 0
}

const withoutSleep = ({ workload }: Extract<FleetRecord, { workload: unknown }>): object => ({
  ...workload,
  status: workload.status === 'sleeping' ? 'running' : workload.status,
  durable: { ...workload.durable, isAsleep: undefined },
})
