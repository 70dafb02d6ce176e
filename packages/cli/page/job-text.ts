import type { DrainProgress, DrainReport, FleetMigrationReport, FleetWorkload, Job } from '@dwcp/core'
import type { FleetView } from '../src/connection/fleet-view.js'
import { phaseText, whereText } from '../src/terminal/migration-text.js'
import { formatBytes, formatDuration } from '../src/terminal/units.js'

/** How many items of a list are named. */
const NAMED_MAX = 5

/** A job has the result and the events of its operation, which one of their fields tells apart. */
const has = <T extends object>(value: object | undefined, field: keyof T): value is T => value !== undefined && field in value

/** The text in a field of a job, of a record or of a form, if it has one. */
export const textIn = (value: unknown): string | undefined => (typeof value === 'string' ? value : undefined)

/** Names the first items, and counts the others. */
export const someOf = (names: readonly string[]): string =>
  names.slice(0, NAMED_MAX).join(', ') + (names.length > NAMED_MAX ? ` and ${names.length - NAMED_MAX} more` : '')

/** Says how far a migration is. */
export function progressText(migration: NonNullable<FleetWorkload['migration']>): string {
  return `${phaseText(migration)}, ${formatBytes(migration.ackedBytes)} arrived`
}

const migrationOf = ({ node, state, workload }: Job, fleet: FleetView): FleetWorkload | undefined =>
  state === 'running' ? fleet.workloads.find((one) => one.id === workload && one.node === node && one.migration) : undefined

/** Says where a job takes its workload, how a backup is restored, or else which snapshot it is about. */
export function courseOf(job: Job, fleet: FleetView): string {
  const { args, kind, node, result } = job
  if (job.operation === 'backup.restore-in-place') return 'in place, from a backup'
  if (job.operation === 'backup.restore') return `${textIn(args['as']) === undefined ? '' : `as ${textIn(args['as'])}, `}from a backup`
  if (kind !== 'move' && kind !== 'failover') return job.workload === undefined ? '' : (textIn(result?.['name'] ?? args['name']) ?? '')
  return `${textIn(args['from']) ?? node} → ${textIn(result?.['to'] ?? migrationOf(job, fleet)?.migration?.to ?? args['to'])}`
}

/** Says what a job waits for, or how it has ended. */
export function sentencesOf(job: Job, fleet: FleetView): readonly string[] {
  const { args, error, kind, node, progress, result, state, workload } = job
  if (kind === 'failover') return [`${textIn(args['from'])} stopped answering, and ${node} took over from its copy.`]
  if (state === 'cancelled' && kind === 'move') return [`The move was cancelled, so ${workload} stayed on ${node}.`]
  if (error !== undefined) return [error.message]
  if (state !== 'running') {
    if (has<FleetMigrationReport>(result, 'wireBytes')) return moveSentences(result).slice(-1)
    return has<DrainReport>(result, 'stayed') ? drainSentences(node, result) : []
  }
  if (kind === 'move') return awaitedBy(job, fleet)
  if (has<DrainProgress>(progress, 'moving')) {
    const { copies, moved, moving: moves, total } = progress
    return [
      `${moved.length} of ${total} workloads have moved.`,
      ...moves.slice(0, NAMED_MAX).map((one) => `${one.workload} → ${one.to}, ${formatBytes(one.ackedBytes)} arrived`),
      ...(copies.length > 0 ? [`It waits for other nodes to take its replicas of ${someOf(copies)}.`] : []),
    ]
  }
  return [has<{ readBytes: number }>(progress, 'readBytes') ? `It has read ${formatBytes(progress.readBytes)}.` : `It runs on ${node}.`]
}

function awaitedBy(job: Job, fleet: FleetView): readonly string[] {
  const { kind, migration } = migrationOf(job, fleet) ?? {}
  const to = migration?.to ?? textIn(job.args['to'])
  const target = fleet.nodes.find(({ id }) => id === to)
  const silence = target && target.state !== 'alive' ? [`${to} does not answer.`] : []
  if (migration === undefined) return [target ? `It waits for ${to} to answer, for at most 30 s.` : 'It looks for its target.', ...silence]
  if (migration.phase !== 'preparing') return [`It is on its way to ${to}: ${progressText(migration)}.`, ...silence]
  return [`It waits for ${to} to get ready, by default for at most ${kind === 'qemu' ? 60 : 10} s.`, ...silence]
}

/** Says where a workload is after its move, and what that has cost. */
export function moveSentences(report: FleetMigrationReport): readonly string[] {
  const { condition, isOff, isUnmeasured, pausedMs, standby, to, totalMs, wireBytes, workload } = report
  if (standby !== undefined) return [`${to} has a standby of ${workload}.`]
  if (isUnmeasured) return [`${workload} has arrived on ${to}.`]
  const pause = isOff || condition !== undefined ? '' : `, and paused for ${formatDuration(pausedMs)}`
  return [`${workload} ${whereText(report)} ${to}.`, `It sent ${formatBytes(wireBytes)} in ${formatDuration(totalMs)}${pause}.`]
}

const isEmptied = ({ copies, snapshots = [], stayed }: DrainReport): boolean => stayed.length + copies.length + snapshots.length === 0

/** The state that the page shows. A drain succeeds also if something has to stay, which must not look as if the node could be stopped. */
export const stateOfJob = ({ result, state }: Job): Job['state'] | 'incomplete' =>
  has<DrainReport>(result, 'stayed') && !isEmptied(result) ? 'incomplete' : state

/** Says what a drain has moved, and what still needs the node. */
export function drainSentences(node: string, report: DrainReport): readonly string[] {
  const { copies, degraded = [], doors = [], moved, prepared, rebooted = [], snapshots = [], stayed } = report
  const listed = (names: readonly string[], text: string): readonly string[] => (names.length > 0 ? [`${text}: ${someOf(names)}.`] : [])
  if (prepared !== undefined) return [`${prepared.length} machines have a standby.`]
  return [
    isEmptied(report) ? `${node} was drained.` : `${node} could not be emptied.`,
    ...listed(
      moved.map(({ to, workload }) => `${workload} → ${to}`),
      'Moved',
    ),
    ...stayed.slice(0, NAMED_MAX).map(({ reason, workload }) => `${workload} stays: ${reason}`),
    ...listed(
      stayed.slice(NAMED_MAX).map(({ workload }) => workload),
      'These stay too',
    ),
    ...listed(rebooted, 'Booted anew by a failover'),
    ...listed(copies, 'Replicas that stay'),
    ...listed(snapshots, 'Snapshots that stay'),
    ...listed(degraded, 'Now short of a copy'),
    ...listed(
      doors.map(({ workload }) => workload),
      'Still connected through it',
    ),
  ]
}
