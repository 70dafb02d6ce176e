// Gives the variables and static fields of the new program what had changed in those of the former, or refuses and names them.
import { isObject } from '../contents.js'
import { home } from '../home.js'
import { ANSWER, host } from '../host.js'
import { classes, type Fields } from '../objects.js'
import { timers } from '../timers.js'
import { contentsAsText } from './constants.js'
import { endedTimers, kindOf } from './fields.js'
import type { FirstPart, Header } from './format.js'
import { Lost } from './lost.js'
import { nextPart } from './parts.js'
import { noted } from './report.js'
import { carryItems } from './take-over.js'
import {
  type Change,
  holdersOf,
  labelOf,
  lastingNameOf,
  nameOf,
  type Path,
  type Place,
  pathOf,
  rootOf,
  slotAt,
  startsOver,
  type ToldChange,
} from './variable-paths.js'
import { firstDigests } from './variable-watch.js'
import { shownBy } from './views.js'
import { ASK_FIRST, staticList } from './work.js'

const MOST_NAMED = 20
/** A property gets its attributes when it has its value, and an object is frozen when it has got its changes. */
const LAST: readonly Change[0][] = ['define', 'lock']

/** The objects of this program that get carried parts. */
const holders = new Set<unknown>()

/** The names in `startsOver` that the code has nowhere else. */
const unknownNames: string[] = []

/** Call this when the top level has run. @param words - Those of the user's code. */
export function checkStartsOver(words: string): void {
  const has = (word: string): boolean => ` ${words} default globalThis `.includes(` ${word} `)
  for (const name of staticList('startsOver')) {
    const [first = '', ...keys] = name.split('.')
    if (!has(first) || keys.some((key) => /^#?[a-z_$][\w$]*$/i.test(key) && !has(key) && !has(`.${key}`))) unknownNames.push(name)
  }
}

/** @param told - The changes of a former program that 3.4.0 or an older version has built. */
export function expectVariables({ variables = [], startedOver = [] }: Header, told: readonly ToldChange[] = []): void {
  const listed = staticList('startsOver')
  const all = [...variables, ...told.map(([how, root, ...keys]): Change => [how, pathOf(root, keys)])]
  for (const [, path] of all) if (startsOver(path, listed)) noted.transient.add(nameOf(path))
  for (const name of unknownNames)
    if (!startedOver.includes(name) && !all.some(([, path]) => startsOver(path, [name])))
      noted.warnings.add(`startsOver lists '${name}', which is no variable or static field; correct it, or remove it`)
  const lost = all.filter(([, path]) => !startsOver(path, listed))
  if (told.length > 0)
    refuse(lost, 'the running build, of DWCP 3.4.0 or older, cannot pass that on; derive it from the fields in the new code, and')
  refuse(
    lost.filter(([how]) => how === 'hidden'),
    'no upgrade can reach that, since a closure, a function of a library, a proxy or a symbol hides it; keep your data in a field or a plain variable, and',
  )
  if (beginsToSleep())
    refuse(
      lost.filter(([how]) => how !== 'cached'),
      'objects that sleep share no variables; first upgrade to a class that keeps it in a field, or',
    )
  for (const change of lost) for (const [holder] of holdersOf(change)) holders.add(holder)
}

const beginsToSleep = (): boolean => !home.isOwn && Reflect.get(classes.get('default') ?? {}, 'sleeps') === true

/**
 * Refuses what the constructors have changed, if the former ones may have done so too and calls have undone it. Call this when they have
 * run. The node then compares this heap with its build.
 *
 * @param told - The unwatched variables of a former program that 3.4.0 or an older version has built.
 */
export function checkRefills({ variables = [], startedOver = [], unwatched }: Header, told: readonly string[] | undefined): void {
  const doubted = new Set(unwatched ?? told)
  if (doubted.size === 0 || beginsToSleep()) return
  host(ANSWER, -1, '?')
  const { changes = [] }: FirstPart = Object(nextPart()[0])
  const isOfValue = (how: Change[0]): boolean => how !== 'cached' && !LAST.includes(how)
  const carried = new Set(
    variables.flatMap(([how, path]) => (isOfValue(how) && how !== 'hidden' ? JSON.stringify([rootOf(path), ...path.slice(3)]) : [])),
  )
  const listed = [...staticList('startsOver'), ...startedOver]
  const refilled = changes.flatMap(([how, ...place]): Change[] => {
    if (!isOfValue(how) || place.some((_, at) => carried.has(JSON.stringify(place.slice(0, at + 1))))) return []
    const [root, ...keys] = place
    const path = pathOf(root, keys)
    // No build has the name of a property that a constructor adds, and that of a prototype is not listed.
    const isOfHolder = (how === 'add' && keys.length === 1) || keys[0] === 'prototype'
    const name = typeof root === 'string' ? root : lastingNameOf(isOfHolder ? pathOf(root) : path)
    return doubted.has(name) && !startsOver(path, listed) ? [[how, path]] : []
  })
  const paths = refilled.map(([, path]) => path)
  if (paths.length === 0) return
  const what = `the constructor changes ${namesOf(paths).join(', ')}, and the upgrade cannot tell whether calls have undone that before`
  throw new Error(`${what}; ${ASK_FIRST}, or ${remedyFor(paths)}`)
}

/** Refuses the variables that a set-up would overwrite. Call this when they have been taken. */
export function checkVariablesOfSetUp({ variables = [], variablesOfSetUp = [], startedOver = [] }: Header): void {
  const listed = staticList('startsOver')
  const spared = new Set([
    ...noted.transient,
    ...startedOver,
    ...variables.flatMap(([how, path]) => (how === 'cached' ? nameOf(path) : [])),
  ])
  const paths = variablesOfSetUp.flatMap(([path, isSure]) => {
    if (startsOver(path, listed) || slotAt(path) === undefined) return []
    // One that is as in the build again is not carried, and has to stay so all the same.
    return noted.kept.has(nameOf(path)) || (isSure && !spared.has(nameOf(path))) ? [path] : []
  })
  if (paths.length === 0) return
  const what = `the constructor may set ${namesOf(paths).join(', ')} after it has waited, and would overwrite what the upgrade carries`
  throw new Error(`${what}; ${ASK_FIRST}, or ${remedyFor(paths)}`)
}

/** This program's object for one that the former top level had made. A field keeps a copy of one that the new code has changed. */
export function objectAt([path, contents]: Place): object | undefined {
  const own = slotAt(path)?.get()
  return isObject(own) && (contents === null ? holders.has(own) : contentsAsText(own) === contents) ? own : undefined
}

/** Call this when the values have their content. @returns each value, with the words for it if a part of it could not be carried. */
export function takeVariables(
  { variables = [] }: Header,
  values: readonly unknown[],
): (readonly [{ readonly what: string; readonly remedy: string; readonly isVariable: true }, Fields])[] {
  const listed = staticList('startsOver')
  const taken = variables.flatMap((change, at) => (startsOver(change[1], listed) ? [] : [[change, values[at]] as const]))
  taken.sort(([[one]], [[other]]) => LAST.indexOf(one) - LAST.indexOf(other))
  refuse(
    taken.flatMap(([change, value]) => (value instanceof Lost || put(change, value) ? [] : [change])),
    'the new code lacks it, has frozen it, or begins it in a way that its contents do not fit; keep it as it was, and export it if no code uses it, or',
  )
  return taken.flatMap(([[, path], value]) =>
    isObject(value)
      ? [[{ what: `the variable ${labelOf(path)}`, remedy: remedyFor([path]), isVariable: true }, Object(value)] as const]
      : [],
  )
}

/** @returns false if the new program has no place for the value. */
function put([how, path, digest]: Change, value: unknown): boolean {
  const slot = slotAt(path)
  if (how === 'delete') return slot?.delete() ?? true
  if (how === 'lock') {
    const locked = slot?.get()
    if (!ArrayBuffer.isView(locked)) Reflect.apply(Reflect.get(Object, String(value)), Object, [locked])
    return true
  }
  if (slot === undefined || (how !== 'add' && !slot.exists)) return false
  if (how === 'define') {
    const key = String(path.at(-1))
    return slot.holder !== undefined && Object.hasOwn(slot.holder, key) && Reflect.defineProperty(slot.holder, key, Object(value))
  }
  const fresh = slot.get()
  // It holds nothing new if it shows what the new code has made.
  if (how === 'cached') return shownBy(fresh) === shownBy(value)
  noted.kept.add(nameOf(path))
  if (how === 'fill') {
    if (!isObject(fresh) || kindOf(fresh) !== kindOf(value) || (Array.isArray(fresh) && Object.isFrozen(fresh))) return false
    if (typeof digest === 'number' && (firstDigests.get(fresh) ?? digest) !== digest)
      noted.warnings.add(`${labelOf(path)} keeps its previous items, although the new code begins it with others; upgraded() can edit them`)
    carryItems(fresh, Object(value))
    return Boolean(Object.assign(fresh, value))
  }
  if (endedTimers.has(value) || (timers.has(fresh) && typeof (value ?? 0) === 'number')) return true
  const was = kindOf(value)
  const is = kindOf(fresh)
  if (was !== undefined && is !== undefined && was !== is) {
    noted.mistyped.add(nameOf(path))
    noted.warnings.add(`${labelOf(path)} is still ${was}, although the new code begins it as ${is}`)
  }
  const entries = how === 'add' ? slotAt([path[0], path[1], path[2], ...path.slice(3, -1).map(String)])?.get() : undefined
  return !(entries instanceof Map || entries instanceof Set || (Array.isArray(entries) && entries !== Array.prototype)) && slot.set(value)
}

const namesOf = (paths: readonly Path[]): string[] => [...new Set(paths.map(nameOf))].slice(0, MOST_NAMED)

const remedyFor = (paths: readonly Path[]): string =>
  `let it start over with \`static startsOver = ['${namesOf(paths).join(`', '`)}']\` in the new class`

function refuse(changes: readonly Change[], why: string): void {
  const paths = changes.map(([, path]) => path)
  if (paths.length > 0) throw new Error(`it would lose what has changed in ${namesOf(paths).join(', ')}: ${why} ${remedyFor(paths)}`)
}
