// What the manual promises of upgrades, on plain objects. It takes each object through each release, and leaves nothing out.
import { isDeepStrictEqual } from 'node:util'
import { type Fields, FORMS, type Listed, type Release, runningListOf, sourceOf } from './releases.ts'

/** One object, with the places in the history of the release that it runs and of the last that it was offered. */
interface Plain {
  readonly fields: Fields
  readonly runs: number
  readonly offered: number
}

export type Refusal = 'changed' | 'no-way-down' | 'lost' | 'failed'

const corrects = (one: Listed | undefined, other: Listed | undefined): boolean => other !== undefined && one?.replaces?.form === other.form

/** The index of a migration that has another form, and that neither list names in `replaces`. */
export const changedIn = (had: readonly Listed[], has: readonly Listed[]): number =>
  had.findIndex((one, at) => has[at] !== undefined && has[at].form !== one.form && !corrects(has[at], one) && !corrects(one, has[at]))

const lacksWayDown = (had: readonly Listed[], has: readonly Listed[]): boolean =>
  had.slice(has.length).some(({ form }) => !FORMS[form].down)

const marksOf = ({ begins }: Release): string[] => (begins === 'nothing' ? [] : [begins])

/** @returns undefined if the object cannot be carried. */
function carried(former: Fields, from: Release, to: Release): Fields | undefined {
  const had = runningListOf(from)
  const has = runningListOf(to)
  const fields = structuredClone(former)
  if (lacksWayDown(had, has) || ('line' in fields && !to.setsUp)) return undefined
  const startsOver = [...from.startsOver, ...to.startsOver]
  if ('stashed' in fields && !startsOver.includes('stashed')) return undefined
  delete fields['stashed']
  if (startsOver.includes('notes')) delete fields['note']
  // What the previous constructor has scheduled too is not scheduled again.
  if (to.begins !== 'schedule' || from.begins !== 'schedule') fields['marks'] = [...Object(fields['marks']), ...marksOf(to)]
  for (const key of from.transient) delete fields[key]
  const downs = had.slice(has.length).map(({ form }) => FORMS[form].down ?? '')
  try {
    // oxlint-disable-next-line typescript/no-implied-eval -- The model runs the text from which the classes are built.
    for (const code of [...downs.toReversed(), ...has.slice(had.length).map(({ form }) => FORMS[form].up)]) new Function('f', code)(fields)
  } catch {
    return undefined
  }
  for (const key of to.transient) delete fields[key]
  return { ...to.initial, ...fields, ...(to.hasUpgraded && { trail: [...Object(fields['trail']), 'upgraded'] }) }
}

export class PlainModel {
  history: readonly Release[]
  #objects = new Map<string, Plain>()
  readonly #sleeps: boolean
  /** Says whether nothing has carried an object since it was last looked at. */
  readonly #hasSlept: (name: string) => boolean
  /** The sources without migrations that the workload has left. A revert does not make it forget them. */
  readonly #earlier = new Set<string>()

  constructor(first: Release, sleeps: boolean, hasSlept: (name: string) => boolean) {
    this.#hasSlept = hasSlept
    this.history = [first]
    this.#sleeps = sleeps
  }

  get present(): Release {
    return this.history.at(-1) as Release
  }

  /** @returns the function that brings the present state back. */
  save(): () => void {
    const { history } = this
    const objects = new Map(this.#objects)
    return () => {
      this.history = history
      this.#objects = new Map(objects)
    }
  }

  /** Takes a release, or says why not. */
  upgrade(next: Release): Refusal | undefined {
    const { present } = this
    const had = runningListOf(present)
    const has = runningListOf(next)
    const isEmpty = next.list?.length === 0
    const isChanged = changedIn(had, has) >= 0
    // The digits are compared last.
    if (isChanged && changedIn(had.slice(1), has.slice(1)) >= 0) return 'changed'
    if (lacksWayDown(had, has)) return 'no-way-down'
    if (isChanged) return 'changed'
    if (had.length > 0 && has.length === 0 && !isEmpty && !this.#earlier.has(sourceOf(next, false))) return 'lost'
    const fails = (name: string): boolean => this.#outcomesOf(name).some(({ fields }) => !carried(fields, present, next))
    if (!this.#sleeps && [...this.#objects.keys()].some(fails)) return 'failed'
    if (had.length === 0) this.#earlier.add(sourceOf(present, false))
    this.history = [...this.history, next]
    return undefined
  }

  /** Takes what an object has shown, and the change that followed. @returns what it may show, if that is something else */
  look(name: string, shown: Fields, change: Fields = {}): readonly Fields[] | undefined {
    const outcomes = this.#outcomesOf(name)
    const views = outcomes.map(({ fields, runs }) => ({ ...fields, answer: this.history[runs]?.answer }))
    const fitting = outcomes.filter((_, at) => isDeepStrictEqual(views[at], { ...shown }))
    const [found] = fitting
    if (found === undefined) return views
    this.#objects.set(name, { ...found, fields: { ...found.fields, ...change } })
    return undefined
  }

  #outcomesOf(name: string): Plain[] {
    const last = this.history.length - 1
    const made = {
      fields: { marks: marksOf(this.present), trail: [], price: 7, line1: 'one', line2: 'two', ...this.present.initial },
      runs: last,
      offered: last,
    }
    let outcomes = [this.#objects.get(name) ?? made]
    for (let at = (outcomes[0]?.offered ?? last) + 1; at <= last; at++) outcomes = outcomes.flatMap((one) => this.#offer(one, at, name))
    return outcomes
  }

  /** There are two outcomes if the object may have slept until a migration of this release was corrected. */
  #offer(object: Plain, at: number, name: string): Plain[] {
    const from = this.history[object.runs] as Release
    const to = this.history[at] as Release
    const had = runningListOf(from)
    const has = runningListOf(to)
    const stays = { ...object, offered: at }
    const lowest = Math.min(...this.history.slice(object.runs, at).map((one) => runningListOf(one).length))
    const hasMissedWayDown = had.some(({ form }, index) => index >= lowest && (has[index]?.form ?? form) !== form)
    const fields = hasMissedWayDown || changedIn(had.slice(1), has.slice(1)) >= 0 ? undefined : carried(object.fields, from, to)
    if (fields === undefined) return [stays]
    const later = this.history.slice(at + 1).map(runningListOf)
    const isCorrected = has.some((one, index) => index >= had.length && later.some((list) => corrects(list[index], one)))
    const taken = { fields, runs: at, offered: at }
    if (!this.#sleeps || !isCorrected) return [taken]
    return this.#hasSlept(name) ? [stays] : [taken, stays]
  }
}
