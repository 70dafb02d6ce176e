// The instances of the user's class, by name: how they are made and deleted, and which of their members a client may reach.
import { isObjectName, MAX_OBJECT_NAME_LENGTH } from '@dwcp/interface/internal'
import { Feed } from '../src/feed.js'
import { afterAnswer, answer, checkStarted, forgotten, type Held, type Owner, Refusal, runAs, turn, waiting } from './calls.js'
import { isHidden } from './hidden-members.js'
import { home, tellShard } from './home.js'
import { followPromises } from './promise-owners.js'
import { construct } from './set-up.js'
import { keepInReach, tellGone } from './streams/last-responses.js'
import { endTimersOf } from './timers.js'
import { addMigrations } from './upgrade/migration-list.js'

export type Fields = Record<string | symbol, unknown>
export type Class = (new (name?: string) => Fields) & { readonly transient?: unknown }

/** Whether a client may name this method or feed. */
export const isOffered = (object: object, name: string): boolean =>
  !/^(_|(fetch|upgraded|then)$)/.test(name) && !(name in Object.prototype) && !isHidden(object, name)

export const objects: Map<string, Fields> = new Map()
/** The classes that the user's file exports, by name. */
export const classes: Map<string, Class> = new Map()
/** These hear of each object that is deleted, while the method that has deleted it still runs. */
export const onForget: ((name: string, object: Fields) => void)[] = []

/** The new objects that have not accepted a visitor yet, each with the number of the calls that are still trying it. */
const trials = new Map<object, { readonly name: string; calls: number }>()
/** The reverse of `objects`. Few programs need it, so it is made at its first use. */
let namesByObject: Map<object, string> | undefined

/** Takes the exports of the user's file. Beside the default one, a class may be a function, as those of older libraries are. */
export function addClasses(exported: object): void {
  for (const [name, value] of Object.entries(exported)) {
    const prototype = typeof value === 'function' ? Object.getOwnPropertyDescriptor(value, 'prototype') : undefined
    if (prototype !== undefined && (name !== 'default' || !prototype.writable)) classes.set(name, value)
  }
  addMigrations(classes.get('default') ?? {})
}

/** Gives an object, which is made if it is new. The code that runs next is that object's. */
export function objectNamed(name: unknown): Fields {
  const object = reach(checkName(name))
  keepObject(object)
  return object
}

/** Is like {@link objectNamed}, but a new object is deleted again unless {@link keepObject} is called before `held` is answered. */
export function tryObject(held: Held, name: unknown): Fields {
  followPromises()
  return onTrial(held, checkName(name))
}

/** Is like {@link objectNamed}, but a call of a method that the object lacks leaves no new object behind. */
export function objectToCall(held: Held, name: unknown, method: unknown, isHttp = false): Fields {
  if (objects.has(checkName(name))) return objectNamed(name)
  const sample: object = Object.create(classes.get('default')?.prototype ?? null)
  const mayExist = typeof method === 'string' && (isHttp ? !isHidden(sample, method) : isOffered(sample, method))
  if (mayExist && method in sample) return objectNamed(name)
  // Only the object shows whether its constructor adds the method.
  const object = tryObject(held, name)
  if (mayExist && typeof object[method] === 'function') keepObject(object)
  return object
}

export function keepObject(object: object): void {
  if (trials.size > 0 && trials.delete(object) && home.isOwn) tellShard(['kept'])
}

export const isOnTrial = (object: object): boolean => trials.has(object)

/** An upgrade ends the calls that try an object, so it must not carry that object. */
export function endTrials(): void {
  for (const [object, { name }] of trials) remove(name, object)
}

/** Gives a feed to its reader. One that comes from a deleted object is told of a gap, and must not bring the object back. */
export function feedToRead(held: Held, name: unknown, feedName: unknown, position: unknown): Feed<never> {
  const object = onTrial(held, checkName(name))
  const feed = feedOf(object, feedName)
  if (typeof position !== 'number' || position >= (feed.first ?? 0)) keepObject(object)
  return feed
}

/** The name of a named object. */
export function nameOfObject(object: object): string | undefined {
  const Main = classes.get('default')
  if (Main === undefined || !(object instanceof Main)) return undefined
  namesByObject ??= new Map([...objects].map(([name, one]) => [one, name]))
  return namesByObject.get(object)
}

/** src/forget.ts says what it does. */
export function forget(target?: unknown): void {
  checkStarted('forget')
  const { owner } = turn
  if (owner !== undefined && owner.object === undefined)
    throw new Error('a constructor cannot call forget(); it can throw to refuse a name')
  if (target === undefined && (owner === undefined || turn.isMixed))
    throw new Error('forget() cannot tell whose code this is, as after a promise that several objects have awaited; write forget(this)')
  const object: Fields = Object(target ?? owner?.object)
  if (forgotten.has(object)) return
  const name = object === owner?.object ? owner.name : nameOfObject(object)
  if (name === undefined)
    throw new TypeError('forget takes nothing, or a named object: an instance of the class that the file exports as default')
  const message = 'the object was deleted while this call waited; what the call had done until then stays done'
  const ended = `E${JSON.stringify(new Refusal('ERR_PROGRAM_INTERRUPTED', message).failure)}`
  const feeds = Object.values(Object.getOwnPropertyDescriptors(object)).flatMap(({ value }) => (value instanceof Feed ? [value] : []))
  Feed.start = 1 + Math.max(Feed.start, Feed.highest, ...feeds.map(({ next }) => next))
  keepInReach(owner?.call, () => objects.has(name))
  remove(name, object)
  for (const call of waiting) if (call.object === object && call !== owner?.call) answer(call, ended)
  // Their readers ask again, and are told of a gap.
  for (const feed of feeds) Feed.onPush?.(feed)
  for (const listener of onForget) listener(name, object)
}

function checkName(name: unknown): string {
  if (isObjectName(name) && (!home.isOwn || name === home.name)) return name
  throw new Refusal('ERR_PROGRAM_BAD_REQUEST', `the name of an object is a string of at most ${MAX_OBJECT_NAME_LENGTH} characters`)
}

function reach(name: string): Fields {
  const object = objects.get(name) ?? make(name)
  const { call } = turn
  if (call !== undefined) call.object = object
  runAs({ name, object, call })
  return object
}

function make(name: string): Fields {
  const Main = classes.get('default')
  if (Main === undefined) throw new Error('the program has no class')
  const owner: Owner = { name, object: undefined, call: undefined }
  runAs(owner)
  try {
    return construct(() => {
      const made = new Main(name)
      owner.object = made
      objects.set(name, made)
      namesByObject?.set(made, name)
      if (home.isOwn) tellShard(['kept'])
      return made
    })
  } catch (thrown) {
    remove(name, (owner.object ??= {}))
    throw thrown
  }
}

function onTrial(held: Held, name: string): Fields {
  const isNew = !objects.has(name)
  const object = reach(name)
  if (isNew && !forgotten.has(object)) trials.set(object, { name, calls: 0 })
  const trial = trials.get(object)
  if (trial === undefined) return object
  if (isNew && home.isOwn) tellShard(['trial'])
  trial.calls++
  afterAnswer(held, () => {
    if (--trial.calls === 0 && trials.has(object)) remove(name, object)
  })
  return object
}

function remove(name: string, object: object): void {
  objects.delete(name)
  namesByObject?.delete(object)
  trials.delete(object)
  forgotten.add(object)
  endTimersOf(name)
  if (home.isOwn) tellGone()
}

export function callMethod(object: Fields, name: unknown, args: unknown[]): unknown {
  return Reflect.apply(methodOf(object, name), object, args)
}

export function methodOf(object: Fields, name: unknown): Function {
  const method = typeof name === 'string' && isOffered(object, name) ? object[name] : undefined
  if (typeof method === 'function') return method
  throw missing('method', name, object, (value) => typeof value === 'function')
}

export function feedOf(object: Fields, name: unknown): Feed<never> {
  const feed = typeof name === 'string' && isOffered(object, name) ? object[name] : undefined
  if (feed instanceof Feed) return feed
  throw missing('feed', name, object, (value) => value instanceof Feed)
}

function missing(what: string, name: unknown, object: object, fits: (value: unknown) => boolean): Refusal {
  const names = new Set<string>()
  for (let holder: object | null = object; holder !== null; holder = Reflect.getPrototypeOf(holder)) {
    for (const [key, { value }] of Object.entries(Object.getOwnPropertyDescriptors(holder)))
      if (isOffered(object, key) && fits(value)) names.add(key)
  }
  const others = names.size === 0 ? 'it has none' : `it has ${[...names].slice(0, 50).join(', ')}`
  return new Refusal('ERR_PROGRAM_NO_MEMBER', `the program offers no ${what} ${JSON.stringify(name)?.slice(0, 100)}; ${others}`, { what })
}
