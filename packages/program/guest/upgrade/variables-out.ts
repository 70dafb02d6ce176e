// The variables and static fields that a program leaves. Its node compares the heap with the build, and tells it which have changed.
import { partsOf } from '../contents.js'
import { host, KEY_COUNT, type ModuleVariable } from '../host.js'
import { writesOfSetUp } from '../set-up.js'
import { contentsAsText } from './constants.js'
import type { FirstPart, Header } from './format.js'
import { sourceOf } from './origins.js'
import {
  type Change,
  holdersOf,
  isHolder,
  labelOf,
  lastingNameOf,
  moduleVariables,
  nameOf,
  type Path,
  type Place,
  pathOf,
  slotAt,
  startsOver,
  variablesByName,
} from './variable-paths.js'
import { firstDigests, unwatched } from './variable-watch.js'
import { staticList } from './work.js'

interface Left {
  readonly changes: readonly Change[]
  readonly values: readonly unknown[]
  /** The names of the changed variables that this class lets start over. */
  readonly startedOver: readonly string[]
  /** For the objects that the top level has made. */
  readonly places: ReadonlyMap<unknown, () => Place | undefined>
  readonly ofConstructors?: Pick<Header, 'unwatched' | 'variablesOfSetUp'>
}

/** So many of the objects that the top level has made keep their identity, the nearest to a variable first. */
const MAX_PLACES = 1000

/** The objects whose contents a node cannot read, with those that they had in the build. */
const opaque: (readonly [object: object, Path, contents: string])[] = []

const textOf = (value: object): string => JSON.stringify(partsOf(value))

/** Call this when the top level has run. */
export function meetVariables(all: readonly ModuleVariable[]): void {
  for (const one of all) {
    moduleVariables.push(one)
    variablesByName.set(one.name, [...(variablesByName.get(one.name) ?? []), one])
  }
  for (const [object, path] of madeAtTopLevel([]))
    if (object instanceof Headers || object instanceof URL || object instanceof URLSearchParams) opaque.push([object, path, textOf(object)])
}

export function leaveVariables({ changes: told, unwatched: hidden = [] }: FirstPart): Left {
  // A node of 3.4.0 does not look.
  if (told === undefined) return { changes: [], values: [], startedOver: [], places: new Map() }
  const all = told.map(([how, root, ...keys]): Change => {
    const path = pathOf(root, keys)
    return how === 'fill' ? [how, path, firstDigests.get(slotAt(path)?.get())] : [how, path]
  })
  for (const [object, path, contents] of opaque) if (slotAt(path)?.get() === object && textOf(object) !== contents) all.push(['set', path])
  const places = new Map<unknown, () => Place | undefined>()
  for (const [object, path] of madeAtTopLevel(all)) {
    places.set(object, () => {
      const contents = contentsAsText(object)
      return contents === undefined ? undefined : [path, contents]
    })
  }
  const listed = staticList('startsOver')
  const changes = all.filter(([, path]) => !startsOver(path, listed))
  const values = changes.map((change) => {
    const [how, path] = change
    if (how === 'hidden') return undefined
    for (const [holder, first] of holdersOf(change)) places.set(holder, () => [first, null])
    if (how === 'define') return attributesAt(path)
    const value = how === 'delete' ? undefined : slotAt(path)?.get()
    if (how === 'lock') return Object.isFrozen(value) ? 'freeze' : Object.isSealed(value) ? 'seal' : 'preventExtensions'
    return how === 'fill' ? copyOf(Object(value)) : value
  })
  const startedOver = [...new Set(all.flatMap(([, path]) => (startsOver(path, listed) ? nameOf(path) : [])))]
  const unseen = unwatched().map(([root, ...key]) => pathOf(root, key))
  const writes = writesOfSetUp().map(({ named: [root, ...key], isSure }) => [pathOf(root, key), isSure] as const)
  const ofConstructors = {
    unwatched: [
      ...unseen.filter((path) => !startsOver(path, listed)).map(lastingNameOf),
      ...hidden.filter((name) => !listed.includes(name)),
    ],
    variablesOfSetUp: writes.filter(([path]) => !startsOver(path, listed)),
  }
  return { changes, values, startedOver, places, ofConstructors }
}

function attributesAt(path: Path): PropertyDescriptor {
  const found = Reflect.getOwnPropertyDescriptor(slotAt(path)?.holder ?? {}, String(path.at(-1))) ?? {}
  return Object.fromEntries(Object.entries(found).filter(([key]) => key === 'enumerable' || key === 'writable' || key === 'configurable'))
}

/** The collection itself stands for the next program's own, so its items travel in a copy. */
function copyOf(collection: object): object {
  if (Array.isArray(collection)) return Object.assign([], collection, { length: collection.length })
  return Object.assign(collection instanceof Map ? new Map(collection) : new Set(Object(collection)), collection)
}

/** Finds objects by the variables and properties that have not changed. It calls no getter and no trap. */
function madeAtTopLevel(changes: readonly Change[]): Map<object, Path> {
  const changed = new Set(changes.flatMap(([how, path]) => (how === 'lock' || how === 'define' ? [] : `${path[1]} ${labelOf(path)}`)))
  const found = new Map<object, Path>()
  const reach = (value: unknown, pathTo: () => Path): void => {
    if (!isHolder(value) || found.size >= MAX_PLACES || found.has(value) || host(KEY_COUNT, value) < 0) return
    if (typeof value === 'function' && (Object.keys(value).length === 0 || sourceOf(value)?.file !== '')) return
    const path = pathTo()
    if (!changed.has(`${path[1]} ${labelOf(path)}`)) found.set(value, path)
  }
  reach(slotAt(pathOf(-1))?.get(), () => pathOf(-1))
  moduleVariables.forEach((variable, index) => reach(variable.get(), () => pathOf(index)))
  for (const [object, path] of found) {
    const isPlain = Array.isArray(object) ? object.length <= MAX_PLACES : Reflect.getPrototypeOf(object) === Object.prototype
    if (found.size >= MAX_PLACES || !(isPlain || typeof object === 'function') || host(KEY_COUNT, object) > MAX_PLACES) continue
    for (const key of Object.keys(object)) reach(Reflect.getOwnPropertyDescriptor(object, key)?.value, () => [...path, key])
  }
  return found
}
