// Runs migrations, and sees to it that they use nothing but the fields of their object. The builder has checked what they refer to.
import type { Migrate } from '../../src/migrations.js'
import { refuseInMigration, turn } from '../calls.js'
import { isObject, partsOf } from '../contents.js'
import { host, RUN_JOBS, TAKE_USES } from '../host.js'
import { type Fields, objects } from '../objects.js'
import { Lost, UseOfLost } from './lost.js'
import { migrations } from './migration-list.js'
import { noted } from './report.js'

/** Data that two objects lead to, with what it held before the migrations. */
type SharedData = Map<object, { readonly names: readonly string[]; readonly parts: readonly unknown[] }>

/** What the bits of `TAKE_USES` stand for, from the lowest on. */
const USES = ['the clock', 'randomness', 'a promise']

/** Takes the fields of all objects, by their names, from one number to another. That leads down if `to` is the lower one. */
export function migrate(all: ReadonlyMap<string, Fields>, from: number, to: number): void {
  const steps = stepsBetween(from, to)
  const { reached, shared }: { reached: Iterable<object>; shared: SharedData } =
    all.size > 1 ? survey(all) : { reached: objects.values(), shared: new Map() }
  host(RUN_JOBS)
  const restores = Array.from(reached, seal)
  host(TAKE_USES)
  // No migration may change these, so they need not be searched again for each object.
  const fixed = new Set<object>([...objects.values(), ...shared.keys()])
  const sharesNaN = [...shared.values()].some(({ parts }) => parts.includes(Number.NaN))
  for (const [name, fields] of all) {
    let before = fieldsWithNaN(fields, fixed)
    for (const [label, run] of steps) {
      runStep(run, fields, label, name)
      const after = fieldsWithNaN(fields, fixed)
      const key = [...after].find((one) => !before.has(one))
      if (key !== undefined) {
        const what = `has put NaN or an invalid Date into ${key}; a field that the object does not have is undefined`
        // It may only have moved one that was there.
        if (before.size > 0 || sharesNaN) noted.warnings.add(`${label} ${what}`)
        else throw new Error(`${label} has failed for ${describe(name)}: it ${what}`)
      }
      before = after
    }
  }
  for (const restore of restores) restore()
  for (const [data, { names, parts }] of shared) {
    const now = partsOf(data)
    if (now.length === parts.length && now.every((part, at) => Object.is(part, parts[at]))) continue
    const owners = names.map(describe).join(' and ')
    throw new Error(`a migration has changed data that ${owners} share, and would do so for each of them; let it assign a changed copy`)
  }
}

function stepsBetween(from: number, to: number): (readonly [label: string, run: Migrate])[] {
  return Array.from({ length: Math.abs(to - from) }, (_, index) => {
    const number = to > from ? from + index + 1 : from - index
    const run = migrations.get(number)?.[to > from ? 'up' : 'down']
    const label = `${to > from ? '' : 'down of '}migration ${number}`
    if (run === undefined) throw new Error(`the state has reached migration ${from}, and the class lacks ${label}`)
    return [label, run]
  })
}

const describe = (name: string): string => (name === '' ? 'the main object' : `the object ${JSON.stringify(name)}`)

function runStep(run: Migrate, fields: Fields, label: string, name: string): void {
  const spoiled = spoiledIn(fields)
  const migration: NonNullable<typeof turn.migration> = (turn.migration = {})
  try {
    const result: unknown = run(fields)
    const uses = host(TAKE_USES)
    // The migration may have caught the error of a refused use.
    const used = migration.used ?? (result instanceof Promise ? 'a promise' : USES.find((_, bit) => uses & (1 << bit)))
    if (used !== undefined) refuseInMigration(used)
    // An arrow function may return the value of its assignment.
    if (
      isObject(result) &&
      result !== fields &&
      !Object.values(fields).some((value) => value === result || (isObject(value) && partsOf(value).includes(result)))
    )
      throw new Error('it has returned an object, which would be ignored; change the fields in place, and return nothing')
    const key = spoiledIn(fields).find((one) => !spoiled.includes(one))
    if (key !== undefined) throw new Error(`it has made ${key} NaN; a field that the object does not have is undefined`)
  } catch (thrown) {
    if (thrown instanceof UseOfLost) throw thrown
    const error = thrown instanceof Error ? thrown : new Error(String(thrown))
    throw Object.defineProperty(error, 'message', { value: `${label} has failed for ${describe(name)}: ${error.message}` })
  } finally {
    turn.migration = undefined
  }
}

const spoiledIn = (fields: Fields): string[] => Object.keys(fields).filter((key) => Number.isNaN(fields[key]))

/** The fields that lead to NaN or an invalid Date. The engine is slow, so the loops here are plain. */
function fieldsWithNaN(fields: Fields, fixed: ReadonlySet<object>): Set<string> {
  const found = new Set<string>()
  const seen = new Set<object>().add(fields)
  for (const key of Object.keys(fields)) {
    const open: unknown[][] = [[fields[key]]]
    for (let parts = open.pop(); parts !== undefined; parts = open.pop()) {
      if (parts.includes(Number.NaN)) found.add(key)
      for (let i = 0; i < parts.length; i++) {
        const part = parts[i]
        if (typeof part !== 'object' || part === null || seen.has(part) || fixed.has(part)) continue
        seen.add(part)
        const prototype = Reflect.getPrototypeOf(part)
        if (prototype === Object.prototype || prototype === Array.prototype) open.push(Object.values(part))
        else if (prototype !== Lost.prototype && prototype !== ArrayBuffer.prototype) open.push(partsOf(part))
      }
    }
  }
  return found
}

/** Finds the named objects to which fields lead, and the data to which those of several objects lead. */
function survey(all: ReadonlyMap<string, Fields>): { readonly reached: Set<object>; readonly shared: SharedData } {
  const named = new Set<object>(objects.values())
  const reached = new Set<object>()
  const owners = new Map<object, string>()
  const shared: SharedData = new Map()
  for (const [name, fields] of all) {
    const open: object[] = [fields]
    for (let one = open.pop(); one !== undefined; one = open.pop()) {
      const owner = owners.get(one)
      if (owner === name || (owner !== undefined && shared.has(one))) continue
      const parts = partsOf(one)
      if (owner === undefined) owners.set(one, name)
      else shared.set(one, { names: [owner, name], parts })
      for (const part of parts) {
        if (!isObject(part)) continue
        if (named.has(part)) reached.add(part)
        else open.push(part)
      }
    }
  }
  return { reached, shared }
}

/** Makes each use of a named object an error, since its fields are not those that the migration expects. @returns what undoes that. */
function seal(object: object): () => void {
  const prototype = Reflect.getPrototypeOf(object)
  const own = Object.getOwnPropertyDescriptors(object)
  for (const key of Object.keys(own)) Reflect.defineProperty(object, key, { get: refuseObject, set: refuseObject })
  Reflect.setPrototypeOf(object, new Proxy({}, { get: refuseObject, set: refuseObject, getPrototypeOf: () => prototype }))
  return () => {
    Reflect.setPrototypeOf(object, prototype)
    Object.defineProperties(object, own)
  }
}

const refuseObject = (): never => refuseInMigration('a named object to which a field refers')
