import { formatTable } from '../../terminal/table.js'

interface Position {
  readonly term: number
  readonly index: number
}

interface Fate {
  readonly id: string
  readonly fate: 'runs' | 'resumes' | 'stale' | 'waits' | 'lost' | 'ends'
  readonly node?: string
  readonly hasFailed?: boolean
  readonly backup?: { readonly place: string; readonly time: string; readonly node: string }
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
  readonly snapshots?: readonly { readonly workload: string; readonly node: string; readonly names: readonly string[] }[]
  readonly source?: string
  readonly isPartial?: boolean
  readonly unseen?: { readonly workloads: readonly string[]; readonly sinceMs?: number }
  readonly alreadyLost?: readonly string[]
  readonly isRecovered?: boolean
  readonly identity?: string
}

const NAMED_MAX = 8
const BEHIND =
  'a survivor that was down while the others ran has older copies, which lack what was answered since: "dwcp copies" has their age'

const isLoss = ({ fate }: Fate): boolean => fate === 'lost' || fate === 'stale' || fate === 'ends'

/** Says what each survivor has, and what becomes of each workload that does not simply run on. */
export function surveyLines(survey: Survey): readonly string[] {
  const rows = survey.survivors.map(({ copies, epoch, id, logEnd, runs }) => [
    id,
    logEnd === undefined ? '—' : `epoch ${epoch}, entry ${logEnd.index}${id === survey.source ? ', the newest' : ''}`,
    listOf(runs),
    listOf(copies.flatMap((copy) => (runs.includes(copy.id) ? [] : copy.id))),
  ])
  const others = survey.workloads.filter((one) => one.fate !== 'runs' && !isLoss(one))
  const losses = lossLines(survey)
  const doubts = doubtLines(survey)
  const isProven = losses.length + doubts.length === 0 && others.every(({ fate, hasFailed }) => fate !== 'waits' && !hasFailed)
  return [
    ...formatTable(['survivor', 'log', 'runs', 'has copies of'], rows),
    ...others.map(fateText),
    ...losses,
    ...doubts,
    ...(isProven ? ['no workload is lost'] : []),
  ]
}

/** Says what may be lost besides, and what was lost before. */
function doubtLines({ alreadyLost, isPartial, lost, source, survivors, unseen, workloads }: Survey): readonly string[] {
  const lines: string[] = []
  // A source of an older version gives neither `alreadyLost` nor `unseen`.
  if (unseen !== undefined || (source !== undefined && alreadyLost === undefined && lost.length > survivors.length))
    lines.push(
      `${lost.length === 0 ? 'the members that have lost their data' : listOf(lost)} may have continued without the survivors: whatever was answered, started or stored there since their last contact is lost`,
    )
  if (unseen?.workloads.length) {
    const since = unseen.sinceMs === undefined ? 'then' : new Date(unseen.sinceMs).toISOString()
    lines.push(`${listOf(unseen.workloads)} may lack the answers since ${since}: "dwcp copies" has the age of each copy`)
  } else if (isPartial && workloads.some(({ fate }) => fate === 'resumes')) lines.push(BEHIND)
  if (isPartial) lines.push(`${source} has not applied all of its log, so it may not know of every workload yet`)
  if (alreadyLost?.length) lines.push(`lost before, and neither restored nor ended yet: ${listOf(alreadyLost)}`)
  return lines
}

/** Says which workloads lose their state, a part of it, or snapshots. */
export const lossLines = (survey: Survey): readonly string[] => [...survey.workloads.filter(isLoss).map(fateText), ...snapshotLines(survey)]

export const snapshotLines = ({ snapshots = [] }: Survey): readonly string[] =>
  snapshots.map(({ names, node, workload }) => `${workload} loses the snapshots that only ${node} has: ${listOf(names)}`)

function fateText({ backup: found, fate, hasFailed, id, node }: Fate): string {
  if (hasFailed) return `${id} has failed on ${node}, and waits for a command: "dwcp fleet" says which`
  const backup = found ? `the last backup is of ${found.time}, written by ${found.node} to ${found.place}` : 'no backup of it is known'
  if (fate === 'ends') return `${id} is lost: it is not durable${found ? `; ${backup}` : ''}`
  if (fate === 'lost') return `${id} is lost: no survivor has a copy${node === undefined ? '' : `, but ${node} has older disks`}; ${backup}`
  if (fate === 'stale') return `${id} loses its last answers: only an older copy on ${node} is left; ${backup}`
  return fate === 'waits' ? `${id} waits for ${node}, which does not answer` : `${id} resumes from its copy on ${node}`
}

function listOf(names: readonly string[]): string {
  const more = names.length - NAMED_MAX
  return (names.slice(0, NAMED_MAX).join(', ') || '—') + (more > 0 ? ` and ${more} more` : '')
}
