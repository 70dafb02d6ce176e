// How long a node of a large fleet may hold its news back. Every member verifies each publication, so changes should share one.
import { isDeepStrictEqual } from 'node:util'
import type { FleetRecord, NodeMetadata } from './fleet-messages.js'

/** How long the steps of a start or a recovery are collected, so that they share a write. */
const PROGRESS_MS = 4_000
export const ROUTINE_MS = 30_000
/** With up to so many other members, no news is held back. */
export const SMALL_FLEET = 24
/** The statuses that call for nothing but the loop's attention. */
const ROUTINE: readonly unknown[] = ['running', 'sleeping', 'starting', 'upgrading', 'degraded']
/** The share of its free room that a node may lose without telling at once. It still refuses a workload that does not fit. */
const ROOM_RATIO = 0.1

/** The delay for a record that has changed. Bad news has none. @param isDirect - Whether the leader is told of it at once. */
export function delayOfRecord(told: FleetRecord | undefined, next: FleetRecord | undefined, isDirect: boolean): number {
  if (isDirect && 'link' in (next ?? told ?? {})) return ROUTINE_MS
  if (next === undefined) return told !== undefined && 'warnings' in told ? PROGRESS_MS : 0
  if ('warnings' in next) return next.warnings.length === 0 ? PROGRESS_MS : 0
  // A workload without replicas may be outside any group, and is then found only by its record.
  if (!('workload' in next) || next.workload.durable === undefined || next.workload.durable.wanted < 2) return 0
  const { durable, epoch, kind, migration, status } = next.workload
  const former = told && 'workload' in told ? told.workload : undefined
  // Nodes outside the group learn only by gossip that a workload has another owner.
  const isSettled = (former?.epoch ?? 1) === epoch && migration === undefined && former?.migration === undefined
  const wasWell = ROUTINE.includes(former?.status ?? status) && former?.durable?.lastTrap === durable.lastTrap
  if (isDirect && kind === undefined && isSettled && wasWell && ROUTINE.includes(status)) return ROUTINE_MS
  const isHealthy = status === 'running' || status === 'sleeping'
  // A workload that has just come is still getting its replicas.
  if (former === undefined) return isHealthy || status === 'degraded' ? PROGRESS_MS : 0
  if (!isNews(told, next)) return ROUTINE_MS
  return isHealthy && former.status === 'degraded' && former.durable?.lastTrap === durable.lastTrap ? PROGRESS_MS : 0
}

/** Whether more has happened than that a workload has fallen asleep or woken. */
export const isNews = (told: FleetRecord | undefined, next: FleetRecord): boolean =>
  told !== next && !isDeepStrictEqual(told && withoutSleep(told), withoutSleep(next))

/** The delay for metadata that has changed. */
export function delayOfMetadata(told: NodeMetadata | undefined, next: NodeMetadata): number {
  if (told === undefined || !isDeepStrictEqual({ ...told, free: next.free }, next)) return 0
  const isSlightlyLess = (name: 'cpuMilli' | 'memoryBytes'): boolean =>
    next.free[name] <= told.free[name] && next.free[name] >= (1 - ROOM_RATIO) * told.free[name]
  return isSlightlyLess('cpuMilli') && isSlightlyLess('memoryBytes') ? ROUTINE_MS : 0
}

function withoutSleep(record: FleetRecord): object {
  if (!('workload' in record)) return record
  const { durable, status } = record.workload
  return { ...record.workload, status: status === 'sleeping' ? 'running' : status, durable: { ...durable, isAsleep: undefined } }
}
