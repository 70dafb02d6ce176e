// Measures the simulator by what it finds. Each bug is a diff, which is applied only to the bundle.
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { basename, join } from 'node:path'
import { editsOf, type Hunk, placeOf } from '../bundle/diff.js'
import { loadProduct, type Product, THIS_CHECKOUT } from '../bundle/load-product.js'
import { runSchedule } from './run-schedule.js'
import type { Schedule } from './schedule.js'

export interface Bug {
  readonly name: string
  readonly hunks: readonly Hunk[]
}

export interface Search {
  readonly first: number
  readonly seeds: number
  readonly scheduleOf: (seed: number) => Schedule
  /** Asked before each further seed. */
  readonly goOn: () => boolean
  /** Gets a line for each finding and each seed. */
  readonly note: (line: string) => void
  /** Gets the seed and the bug of each run before it begins. */
  readonly onRun: (what: string) => void
}

export interface SearchResult {
  /** The first finding of each bug. `count` says how many seeds that has taken. */
  readonly findings: ReadonlyMap<Bug, { readonly seed: number; readonly count: number; readonly check: string }>
  /** How many seeds have passed without a bug. Only those count. */
  readonly count: number
  readonly failedSeeds: readonly number[]
}

const sourceOf = (file: string): string => readFileSync(join(THIS_CHECKOUT, file), 'utf8')

/** Reads a diff, or all in a folder. @throws A `RangeError` that names each one which does not fit today's sources. */
export function readBugs(path: string): readonly Bug[] {
  const files = statSync(path).isDirectory()
    ? readdirSync(path).flatMap((name) => (name.endsWith('.diff') ? join(path, name) : []))
    : [path]
  const bugs = files.toSorted().map((file) => ({ name: basename(file, '.diff'), hunks: editsOf(readFileSync(file, 'utf8')) }))
  const misfits = bugs.flatMap(({ hunks, name }) => {
    try {
      for (const hunk of hunks) placeOf(hunk, sourceOf(hunk.file))
      return hunks.length === 0 ? [`${name} changes no source of a package`] : []
    } catch (error) {
      return [`${name} no longer applies, so adapt its diff: ${Object(error).message}`]
    }
  })
  if (bugs.length === 0) throw new RangeError(`${path} has no diff`)
  if (misfits.length > 0) throw new RangeError(misfits.join('\n'))
  return bugs
}

/** Runs each seed without a bug, and if it passes, with each bug that is not found yet and whose code that run has reached. */
export async function findBugs(bugs: readonly Bug[], { first, goOn, note, onRun, scheduleOf, seeds }: Search): Promise<SearchResult> {
  const { switchBugs } = await import('../bundle/switch-bugs.js')
  const { edits, leftOut } = switchBugs(
    bugs.map(({ hunks }) => hunks),
    sourceOf,
  )
  const switched = await loadProduct({ edits })
  const own = new Map<Bug, Product>()
  const run = async (seed: number, bug?: Bug): Promise<{ check?: string; message?: string; reached: ReadonlySet<number> }> => {
    const index = bug ? bugs.indexOf(bug) : -1
    const reached = new Set(leftOut)
    if (bug && reached.has(index) && !own.has(bug)) own.set(bug, await loadProduct({ edits: bug.hunks }))
    onRun(`seed ${seed} with ${bug?.name ?? 'no bug'}`)
    Reflect.set(globalThis, '__isPlanted', (asked: number) => reached.add(asked) && asked === index)
    const { failure } = await runSchedule(scheduleOf(seed), { products: { today: (bug && own.get(bug)) ?? switched }, seed })
    return { ...(failure && { check: failure.check, message: failure.message.replace(/\n.*/s, '') }), reached }
  }
  const findings = new Map<Bug, { seed: number; count: number; check: string }>()
  const failedSeeds: number[] = []
  let count = 0
  for (let seed = first; seed < first + seeds && findings.size < bugs.length && (seed === first || goOn()); seed++) {
    const sound = await run(seed)
    if (sound.check !== undefined) {
      failedSeeds.push(seed)
      note(`seed ${seed} FAILED without a bug: ${sound.message}`)
      continue
    }
    count++
    for (const bug of bugs.filter((one, index) => !findings.has(one) && sound.reached.has(index))) {
      const { check, message } = await run(seed, bug)
      if (check === undefined) continue
      findings.set(bug, { seed, count, check })
      own.delete(bug)
      note(`seed ${seed} finds ${bug.name}: ${message}`)
    }
    note(`after ${scheduleOf(seed).about ?? `seed ${seed}`}, ${findings.size} of ${bugs.length} bugs are found`)
  }
  return { findings, count, failedSeeds }
}

export function tableOf(bugs: readonly Bug[], { count, failedSeeds, findings }: SearchResult): string {
  const width = Math.max(...bugs.map(({ name }) => name.length))
  const row = (name: string, seeds: string | number, seed: string | number, check: string): string =>
    `${name.padEnd(width)}  ${String(seeds).padStart(5)}  ${String(seed).padStart(8)}  ${check}`
  const rows = bugs.map((bug) => {
    const finding = findings.get(bug)
    return row(bug.name, finding?.count ?? count, finding?.seed ?? '', finding?.check ?? 'MISSED')
  })
  const failed = failedSeeds.length > 0 ? [`these seeds fail without a bug, and do not count: ${failedSeeds.join(' ')}`] : []
  return [
    row('bug', 'seeds', 'seed', 'found by'),
    ...rows,
    `${findings.size} of ${bugs.length} found within ${count} seeds`,
    ...failed,
  ].join('\n')
}
