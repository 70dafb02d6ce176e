import { unlessAborted } from '@dwcp/base'
import { hasFields } from '../control/call.js'
import { formatTable } from '../table.js'
import type { Question } from './members.js'

interface Position {
  readonly term: number
  readonly index: number
}

interface Fate {
  readonly id: string
  readonly fate: 'runs' | 'resumes' | 'stale' | 'waits' | 'lost' | 'ends'
  readonly node?: string
}

/** The result of the operations `group.survey` and `group.recover`. */
export interface Survey {
  readonly survivors: readonly {
    readonly id: string
    readonly epoch: number
    readonly logEnd?: Position
    readonly runs: readonly string[]
    readonly copies: readonly { readonly id: string }[]
  }[]
  readonly lost: readonly string[]
  readonly workloads: readonly Fate[]
  readonly source?: string
  readonly isPartial?: boolean
  readonly identity?: string
}

interface Overview {
  readonly backups: readonly { readonly kind: string; readonly tenant?: string; readonly place: string; readonly succeeded?: string }[]
}

/** The newest backup of each workload that has one. */
export type Backups = Readonly<Record<string, { readonly place: string; readonly time: string }>>

const NAMED_MAX = 8
/** A member that was restarted without a majority cannot read the records of the backups. */
const BACKUPS_MS = 1_000

const isLoss = ({ fate }: Fate): boolean => fate === 'lost' || fate === 'stale' || fate === 'ends'

/**
 * Finds the newest backup of each workload whose state is lost. The control plane records only when a backup of the cluster or of a tenant
 * last succeeded, so a workload that is younger than that is not in it.
 */
export async function backupsOf({ workloads }: Survey, question: Question): Promise<Backups> {
  const needed = workloads.filter(({ fate }) => fate === 'lost' || fate === 'stale')
  // A node may have no control plane, and nothing here must keep an operator from recovering.
  const answer =
    needed.length === 0
      ? undefined
      : await unlessAborted(AbortSignal.timeout(BACKUPS_MS), question('control.overview', {})).catch(() => undefined)
  const taken = (hasFields<Overview>(answer, 'backups') ? answer.backups : [])
    .flatMap(({ kind, place, succeeded: time, tenant }) => (kind === 'backup' && time !== undefined ? [{ place, time, tenant }] : []))
    .toSorted((one, other) => other.time.localeCompare(one.time))
  return Object.fromEntries(
    needed.flatMap(({ id }) => {
      const newest = taken.find(({ tenant }) => tenant === undefined || id.startsWith(`${tenant}/`))
      return newest === undefined ? [] : [[id, { place: newest.place, time: newest.time }]]
    }),
  )
}

/** Says what each survivor has, and what becomes of each workload that does not simply run on. */
export function surveyLines(survey: Survey, backups: Backups): readonly string[] {
  const rows = survey.survivors.map(({ copies, epoch, id, logEnd, runs }) => [
    id,
    logEnd === undefined ? '—' : `epoch ${epoch}, entry ${logEnd.index}${id === survey.source ? ', the newest' : ''}`,
    listOf(runs),
    listOf(copies.flatMap((copy) => (runs.includes(copy.id) ? [] : copy.id))),
  ])
  const others = survey.workloads.filter((one) => one.fate !== 'runs' && !isLoss(one))
  const losses = lossLines(survey, backups)
  const partial = `${survey.source} has not applied all of its log, so it may not know of every workload yet`
  return [
    ...formatTable(['survivor', 'log', 'runs', 'has copies of'], rows),
    ...others.map((one) => fateText(one, backups)),
    ...losses,
    ...(survey.isPartial ? [partial] : losses.length === 0 ? ['no workload is lost'] : []),
  ]
}

/** Says which workloads lose their state, or a part of it. */
export const lossLines = ({ workloads }: Survey, backups: Backups): readonly string[] =>
  workloads.filter(isLoss).map((one) => fateText(one, backups))

function fateText({ fate, id, node }: Fate, backups: Backups): string {
  const found = Object.hasOwn(backups, id) ? backups[id] : undefined
  const backup = found ? `the last backup is of ${found.time}, in ${found.place}` : 'no backup of it is known'
  if (fate === 'ends') return `${id} is lost: it is not durable`
  if (fate === 'lost') return `${id} is lost: no survivor has a copy${node === undefined ? '' : `, but ${node} has older disks`}; ${backup}`
  if (fate === 'stale') return `${id} loses its last answers: only an older copy on ${node} is left; ${backup}`
  return fate === 'waits' ? `${id} waits for ${node}, which does not answer` : `${id} goes on from its copy on ${node}`
}

function listOf(names: readonly string[]): string {
  const more = names.length - NAMED_MAX
  return (names.slice(0, NAMED_MAX).join(', ') || '—') + (more > 0 ? ` and ${more} more` : '')
}
