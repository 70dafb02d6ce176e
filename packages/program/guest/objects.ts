// The instances of the user's class, by name, and which of their members a client may reach.
import { Feed } from '../src/feed.js'
import { Refusal } from './calls.js'
import { construct } from './set-up.js'

export type Fields = Record<string | symbol, unknown>
export type Class = (new (name?: string) => Fields) & { readonly transient?: unknown }

const MAX_NAME_LENGTH = 1024
/** TypeScript's `private` hides nothing at run time, so a name that begins with `_` does. */
const isOffered = (name: string): boolean => !/^(_|(fetch|upgraded|then)$)/.test(name) && !(name in Object.prototype)

export const objects: Map<string, Fields> = new Map()
/** The classes that the user's file exports, by name. */
export const classes: Map<string, Class> = new Map()

/** Takes the exports of the user's file. Beside the default one, a class may be a function, as those of older libraries are. */
export function addClasses(exported: object): void {
  for (const [name, value] of Object.entries(exported)) {
    const prototype = typeof value === 'function' ? Object.getOwnPropertyDescriptor(value, 'prototype') : undefined
    if (prototype !== undefined && (name !== 'default' || !prototype.writable)) classes.set(name, value)
  }
}

export function objectNamed(name: unknown): Fields {
  if (typeof name !== 'string' || name.length > MAX_NAME_LENGTH)
    throw new Refusal('ERR_PROGRAM_BAD_REQUEST', `the name of an object is a string of at most ${MAX_NAME_LENGTH} characters`)
  const known = objects.get(name)
  if (known !== undefined) return known
  const Main = classes.get('default')
  if (Main === undefined) throw new Error('the program has no class')
  const made = construct(() => new Main(name))
  objects.set(name, made)
  return made
}

export function callMethod(object: Fields, name: unknown, args: unknown[]): unknown {
  const method = typeof name === 'string' && isOffered(name) ? object[name] : undefined
  if (typeof method === 'function') return Reflect.apply(method, object, args)
  throw missing('method', name, object, (value) => typeof value === 'function')
}

export function feedOf(object: Fields, name: unknown): Feed<never> {
  const feed = typeof name === 'string' && isOffered(name) ? object[name] : undefined
  if (feed instanceof Feed) return feed
  throw missing('feed', name, object, (value) => value instanceof Feed)
}

function missing(what: string, name: unknown, object: object, fits: (value: unknown) => boolean): Refusal {
  const names = new Set<string>()
  for (let holder: object | null = object; holder !== null; holder = Reflect.getPrototypeOf(holder)) {
    for (const [key, { value }] of Object.entries(Object.getOwnPropertyDescriptors(holder)))
      if (isOffered(key) && fits(value)) names.add(key)
  }
  const others = names.size === 0 ? 'it has none' : `it has ${[...names].slice(0, 50).join(', ')}`
  return new Refusal('ERR_PROGRAM_NO_MEMBER', `the program offers no ${what} ${JSON.stringify(name)?.slice(0, 100)}; ${others}`, { what })
}
