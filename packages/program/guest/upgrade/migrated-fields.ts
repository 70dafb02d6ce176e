// The fields that migrations get, as one plain object for each named object: on the way up in `enter`, and on the way down in `leave`.
import { areAlike, contentsOf } from '../contents.js'
import { type Fields, objectNamed, objects } from '../objects.js'
import { assign, define, hasSetter, nameOfKey } from './fields.js'
import { type Header, type Kind, privateKeysOf, type Shape, transientOf } from './format.js'
import { migrate } from './migrate.js'
import { newestMigration } from './migration-list.js'
import { type Plan, SHELLS, warnOfStrays } from './plans.js'
import { noted } from './report.js'
import { carryItems, distinctNames } from './take-over.js'

/** For so many objects the report also names the fields that were changed in place. Finding those takes a copy. */
const COMPARED_OBJECTS = 16

/** Whether the objects of a state have migrations to run. @throws Error if they are ahead of this class. */
export function isBehind({ migration = 0 }: Header): boolean {
  if (migration > newestMigration()) throw new Error(`the state has reached migration ${migration}, which the class lacks`)
  return migration < newestMigration()
}

/** The plan by which all stored fields of a named object go into a plain one. A mark of #private methods has no value. */
export function storedPlanOf([kind, , given]: Shape): Plan {
  const names = distinctNames(given.map(String))
  const keys = given.map((key, at) => (typeof key === 'string' || key[0].startsWith('#') ? names[at] : undefined))
  return { kind, make: SHELLS[kind], keys, ways: keys.map((key) => (key === '__proto__' ? 'define' : 'put')) }
}

/** Runs the migrations that a state has not reached, and gives each object its fields. */
export function migrateUp(stored: ReadonlyMap<string, Fields>, { migration = 0 }: Header): void {
  const before = Array.from(stored.values(), (fields) => ({ ...fields }))
  const contents = before
    .slice(0, COMPARED_OBJECTS)
    .map((fields) => new Map(Object.keys(fields).map((key) => [key, contentsOf(fields[key], fields)])))
  migrate(stored, migration, newestMigration())
  let index = 0
  for (const [name, fields] of stored) {
    const former = before[index] ?? {}
    const compared = contents[index++]
    const isKept = (key: string): boolean =>
      Object.hasOwn(former, key) &&
      Object.is(former[key], fields[key]) &&
      (compared === undefined || areAlike(compared.get(key) ?? [], contentsOf(fields[key], former)))
    for (const key of namesIn(former, fields)) if (!Object.hasOwn(fields, key)) noted.changed.add(key)
    give(objectNamed(name), fields, isKept)
  }
  for (const key of noted.changed) noted.kept.delete(key)
}

/** Runs the ways down, if the node has named a lower number. @returns the fields that each object leaves with then, and their number. */
export function migrateDown(to: number | undefined): { readonly migration: number; readonly lowered?: ReadonlyMap<string, Fields> } {
  if (to === undefined) return { migration: newestMigration() }
  const lowered = new Map(Array.from(objects, ([name, object]) => [name, storedFieldsOf(object)]))
  migrate(lowered, newestMigration(), to)
  return { migration: to, lowered }
}

/** The shape with which `leave` writes such fields as those of a named object. */
export function shapeOfStored(fields: Fields): { readonly shape: Shape; readonly keys: readonly string[] } {
  const keys = namesIn(fields)
  const given = keys.map((key) => (key.startsWith('#') ? ([key.replace(/ \(\d+\)$/, '')] as const) : key))
  return { shape: [kindOfRoot(fields), 'default', given], keys }
}

const kindOfRoot = (object: object): Kind =>
  Array.isArray(object) ? 'Array' : object instanceof Map ? 'Map' : object instanceof Set ? 'Set' : 'Object'

/** The items of a class that extends `Array` are no fields. */
const namesIn = (fields: Fields, holder: object = fields): string[] =>
  Array.isArray(holder) ? Object.keys(fields).filter((key) => !/^\d+$/.test(key)) : Object.keys(fields)

function privateFieldsOf(object: Fields): ReadonlyMap<string, symbol> {
  const keys = privateKeysOf(object).filter((key) => nameOfKey(key).startsWith('#'))
  const names = distinctNames(keys.map(nameOfKey))
  return new Map(keys.map((key, at) => [names[at] ?? '', key]))
}

function storedFieldsOf(object: Fields): Fields {
  const transient = transientOf(Reflect.getPrototypeOf(object))
  const fields = SHELLS[kindOfRoot(object)]()
  carryItems(fields, object)
  for (const key of Object.getOwnPropertyNames(object))
    if (!transient.has(key) && !Object.hasOwn(fields, key)) define(fields, key, object[key], true)
  for (const [name, key] of privateFieldsOf(object)) if (!transient.has(nameOfKey(key))) fields[name] = object[key]
  return fields
}

function give(object: Fields, fields: Fields, isKept: (key: string) => boolean): void {
  const transient = transientOf(Reflect.getPrototypeOf(object))
  const privateFields = privateFieldsOf(object)
  const added = [...namesIn(object), ...privateFields.keys()].filter((name) => !Object.hasOwn(fields, name))
  for (const name of added) noted[transient.has(name) ? 'transient' : 'added'].add(name)
  if (added.some((name) => !transient.has(name)))
    warnOfStrays(namesIn(fields).filter((name) => !name.startsWith('#') && !transient.has(name) && !(name in object)))
  for (const name of namesIn(fields)) {
    noted[transient.has(name) ? 'dropped' : isKept(name) ? 'kept' : 'changed'].add(name)
    if (transient.has(name)) continue
    const key = name.startsWith('#') ? privateFields.get(name) : name
    if (key === undefined) throw new Error(`the new class lacks the field ${name}; declare it, or delete it in a migration`)
    if (fields[name] === undefined && !isKept(name) && !hasSetter(object, key) && object[key] !== undefined)
      noted.warnings.add(`a migration has made ${name} undefined, which hides its initial value; deleting the field gives it that`)
    if (hasSetter(object, key)) object[key] = fields[name]
    else assign(object, key, fields[name])
  }
  carryItems(object, fields)
}
