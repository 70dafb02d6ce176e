// The class's `static migrations`. They are read once, when the program is built. Each object of a heap has reached the newest of them.
import type { Migration } from '../../src/migrations.js'
import { shared } from '../host.js'
import { noted } from './report.js'

const KEYS = ['up', 'down', 'replaces']
const FORM = 'static migrations = { 1(fields) { … }, 2: { up(fields) { … }, down(fields) { … } } }'
/** The builder's list has to fit into the description of a module. */
const MAX_MIGRATIONS = 1000

export const migrations: Map<number, Migration> = new Map()

/** Whether the class has a list that runs, which may be empty. */
let hasList = false

/** The number that the objects of this program have reached. */
export const newestMigration = (): number => Math.max(0, ...migrations.keys())

/** @throws Error if the list has another form, or a gap. */
export function addMigrations(Main: object): void {
  const listed: unknown = Reflect.get(Main, 'migrations')
  if (typeof listed !== 'object' || listed === null) return
  const entries = Object.entries(listed)
  const ignored = whyIgnored(Main, listed)
  if (ignored !== undefined) return void noted.warnings.add(`static migrations was not run, since ${ignored}`)
  // An empty list runs every way down, which a parent class cannot mean for a child that has lost its own.
  hasList = entries.length > 0 || Object.hasOwn(Main, 'migrations')
  if (entries.length > MAX_MIGRATIONS) throw new Error(`a class has at most ${MAX_MIGRATIONS} migrations; remove the oldest`)
  for (const [key, value] of entries) {
    if (!/^[1-9]\d{0,8}$/.test(key)) throw new Error(`migrations are numbered from 1, and one is ${JSON.stringify(key)}; write ${FORM}`)
    const number = Number(key)
    if (migrations.size > 0 && !migrations.has(number - 1))
      throw new Error(`migration ${newestMigration() + 1} is missing; the numbers must have no gap`)
    const given = typeof value === 'function' ? { up: value } : Object(value)
    const { up, down = up, replaces = [] } = given
    if (typeof up !== 'function' || typeof down !== 'function' || Object.keys(given).some((name) => !KEYS.includes(name)))
      throw new Error(`migration ${key} must be a function, or an object with ${KEYS.join(', ')}; write ${FORM}`)
    if (!Array.isArray(replaces) || !replaces.every((digest) => /^[\da-f]{8}$/.test(digest)))
      throw new Error(`replaces of migration ${key} must be a list of digests, as the refused upgrade has named them`)
    migrations.set(number, { ...given })
  }
}

const isNumbered = ([key, value]: [string, unknown]): boolean => /^\d+$/.test(key) && (typeof value === 'function' || 'up' in Object(value))

/** Warns if a class or an object has a numbered list in a place where none is run. */
export function warnOfUnrun(holder: object, whose: string, why: string): void {
  const listed: unknown = Reflect.getOwnPropertyDescriptor(holder, 'migrations')?.value
  if (typeof listed === 'object' && listed !== null && Object.entries(listed).some(isNumbered))
    noted.warnings.add(`the migrations ${whose} were not run, since ${why}`)
}

/** A class that was written for an earlier version may have a member of this name for its own ends, and must keep working. */
function whyIgnored(Main: object, listed: object): string | undefined {
  if (!Array.isArray(listed) && Object.keys(listed).length === 0 && Reflect.getPrototypeOf(listed) === Object.prototype) return undefined
  if (Array.isArray(listed) || !Object.entries(listed).some(isNumbered)) return `it is no numbered list; write ${FORM}`
  const hasUpgraded = 'upgraded' in Object(Reflect.get(Main, 'prototype'))
  return hasUpgraded ? 'the class has upgraded(former); remove that method to change over' : undefined
}

/** Tells the builder where in the bundle each function is. */
function placesOfMigrations(): string {
  if (!hasList) return 'null'
  const placeOf = (run: object): unknown[] => ['fileName', 'lineNumber', 'columnNumber'].map((key) => Reflect.get(run, key))
  return JSON.stringify(
    [...migrations].map(([number, { up, down, replaces = [] }]) => ({ number, up: placeOf(up), down: down && placeOf(down), replaces })),
  )
}

Object.assign(shared, { placesOfMigrations })
