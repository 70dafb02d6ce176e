// Sends the views of the instances of libraries behind the state, and objects to each instance that shows something else in the new program.
// A list of views is the index of an instance, its library and the names of its members unless they are those of the last, and the views.
import { isObject } from '../contents.js'
import { objects } from '../objects.js'
import { constantOf } from './constants.js'
import type { Header } from './format.js'
import { noteWeakKey } from './incomplete.js'
import { keepContents } from './kept-contents.js'
import { Lost, objectTo } from './lost.js'
import { hasFileWith, hasLibraries } from './origins.js'
import { nextSection } from './parts.js'
import { noted } from './report.js'
import {
  budgetOfViews,
  forgetMembers,
  ITERATOR,
  MISSING,
  membersOf,
  namesOf,
  SKIPPED,
  THROWS,
  TOUCHES_LOST,
  VARIES,
  viewsOf,
} from './views.js'
import { staticList } from './work.js'

type Naming = readonly [library: string, names: readonly string[], late: readonly string[], hash: string]
/** The views are null if the former program had no steps left for them. An index alone is that of a weak key that has no shape to say so. */
type Entry = readonly [index: number, naming: Naming | null, views: readonly string[] | null] | number

interface Expected {
  readonly instance: object
  readonly naming: Naming
  readonly views: readonly string[] | null
}

const PART_LENGTH = 100_000
/** What is known of an instance of a program that wrote no views: a sound one shows these. Its iterator only says if they end. */
const ASSUMED = [ITERATOR, 'toJSON', 'toString']
const DIFFERS = 'differs in the new program'
const UNCOMPARED = 'that is one of too many to compare'

const isInstance = (value: unknown): value is object => isObject(value) && !(value instanceof Lost) && membersOf(value).library !== ''

/**
 * Call this when the state is written, since a view may change it.
 *
 * @param indexes - Has all that was written.
 * @param weakLeaves - The indexes of the functions and built-in objects that are keys of a weak collection.
 * @param accepted - The libraries whose values the next class does not compare.
 */
export function sendViews(
  indexes: ReadonlyMap<object, number>,
  weakLeaves: readonly number[],
  accepted: readonly string[],
  send: (part: readonly Entry[]) => void,
): void {
  if (!hasLibraries()) return
  const named = new Set<object>(objects.values())
  const hasSteps = budgetOfViews()
  let part: Entry[] = [...weakLeaves]
  let length = 0
  let last: unknown
  let names: string[] = []
  for (const [value, index] of indexes) {
    if (!isInstance(value) || named.has(value)) continue
    const members = membersOf(value)
    if (accepted.includes(members.library)) continue
    if (members !== last) names = namesOf(members)
    const views = hasSteps() ? viewsOf(value, names, indexes) : null
    part.push([index, members === last ? null : [members.library, names, members.late, members.hash], views])
    last = members
    length += 16 + (views?.join().length ?? 0) + names.length * 16
    if (length < PART_LENGTH) continue
    send(part)
    part = []
    length = 0
  }
  if (part.length > 0) send(part)
}

/**
 * Compares the instances before any migration has run, and leaves them as they were.
 *
 * @param values - All that was read, by its index.
 */
export function compareViews(values: readonly unknown[], { acceptedChanges = [], hasViews = false }: Header): void {
  if (!hasLibraries()) {
    while (hasViews && nextSection() !== undefined);
    return
  }
  const named = new Set<unknown>(objects.values())
  const accepted = staticList('acceptedChanges')
  const uncompared = new Set<string>()
  const instances = values.filter((value): value is object => {
    if (!isInstance(value) || named.has(value)) return false
    const { library } = membersOf(value)
    if (accepted.includes(library)) uncompared.add(library)
    return !uncompared.has(library)
  })
  const restore = keepContents(instances, named)
  const carried = new Set<object>(instances.length > 0 ? Object(values) : [])
  const hasSteps = budgetOfViews()
  const objections: (() => void)[] = []
  const objection = objectionsOf(acceptedChanges)
  for (const { instance, naming, views } of hasViews ? written(values) : assumed(instances)) {
    if (!isObject(instance) || instance instanceof Lost) continue
    const [library, names, late, hash] = naming
    if (accepted.includes(library)) {
      uncompared.add(library)
      continue
    }
    if (views === null || !hasSteps()) {
      objections.push(() => objection(instance, library, UNCOMPARED, []))
      continue
    }
    const now = viewsOf(instance, names, carried)
    const differing = names.filter((name, at) =>
      now[at] === MISSING ? late.includes(name) || hasFileWith(hash) : differs(views[at] ?? '', now[at] ?? ''),
    )
    const [first] = differing
    if (first === undefined || constantOf(instance) !== undefined) continue
    const view = now[names.indexOf(first)]
    const how = view === THROWS ? 'throws in the new program' : view === MISSING ? 'is missing in the new program' : DIFFERS
    objections.push(() => objection(instance, library, `whose ${first} ${how}`, differing))
  }
  for (const library of uncompared) noted.warnings.add(`the values of ${library} were not compared, since acceptedChanges names it`)
  restore()
  forgetMembers()
  for (const object of objections) object()
}

function* written(values: readonly unknown[]): Generator<Expected> {
  let naming: Naming = ['', [], [], '']
  for (let part = nextSection(); part !== undefined; part = nextSection()) {
    const entries: readonly Entry[] = Object(part)
    for (const entry of entries) {
      if (typeof entry === 'number') noteWeakKey(Object(values[entry]))
      else yield { instance: Object(values[entry[0]]), naming: (naming = entry[1] ?? naming), views: entry[2] }
    }
  }
}

function* assumed(instances: readonly object[]): Generator<Expected> {
  for (const instance of instances) {
    const { byName, library } = membersOf(instance)
    const names = ASSUMED.filter((name) => byName.has(name))
    const views = names.map((name) => (name === ITERATOR ? SKIPPED : VARIES))
    if (names.length > 0) yield { instance, naming: [library, names, [], ''], views }
  }
}

/** What cannot be carried is refused by itself, with a better remedy. */
function differs(before: string, now: string): boolean {
  if (before === now || before === THROWS || before === SKIPPED || now === SKIPPED || now === TOUCHES_LOST) return false
  return now === THROWS || !(before.startsWith(VARIES) || now.startsWith(VARIES))
}

/**
 * Gives the function that refuses an instance unless a migration replaces it.
 *
 * @param acceptedBefore - The libraries that the former class has accepted. A rollback undoes their differences, but must break no value.
 */
function objectionsOf(
  acceptedBefore: readonly string[],
): (instance: object, library: string, how: string, names: readonly string[]) => void {
  const reasons = new Map<string, Parameters<typeof objectTo>[1]>()
  return (instance, library, how, names) => {
    const what = `a value of ${library} ${how}`
    const accept = `accept that with \`static acceptedChanges = ['${library}']\``
    const setUp = 'make one at the top level if the first sets its class up'
    const isDoubt = acceptedBefore.includes(library) && (how === UNCOMPARED || how.endsWith(DIFFERS))
    const remedy = isDoubt ? 'acceptedChanges has let it pass' : `${how === UNCOMPARED ? '' : `${setUp}, `}${accept}, replace or `
    const reason = reasons.get(what) ?? { what, remedy, isDoubt }
    reasons.set(what, reason)
    objectTo(instance, reason)
    // A migration that replaces the instance must not copy what it wrongly shows.
    const get = (): never => {
      throw new Error(`it has read ${what}; ${setUp}, or ${accept}`)
    }
    for (const name of isDoubt ? [] : names) Reflect.defineProperty(instance, name === ITERATOR ? Symbol.iterator : name, { get })
  }
}
