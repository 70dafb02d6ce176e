import { env, envStatus } from '../env.js'
import { dismissReader } from '../feeds.js'
import { home } from '../home.js'
import { endTrials, type Fields, objects } from '../objects.js'
import { numbering } from '../outbox.js'
import { allSchedules } from '../schedules.js'
import { sessionsToCarry } from '../sockets/sessions.js'
import { sendViews } from './compare-views.js'
import { constantOf, constantsOf } from './constants.js'
import { DINERO, makerOfDinero } from './dinero.js'
import { type Family, familyOf } from './families.js'
import {
  AGAIN,
  BIG_INT,
  type Header,
  HOLES,
  type Kind,
  LEAF,
  LOST,
  NODE,
  NUMBER,
  ODD_NUMBER,
  SHAPE,
  type Shape,
  UNDEFINED,
  VERSION,
} from './format.js'
import { EXTENDED, FUNCTION, LEAVES } from './leaves.js'
import { migrateDown, shapeOfStored } from './migrated-fields.js'
import { isKnown, isWeakKeyOfProgram, weakMapsOfProgram } from './origins.js'
import { readOrders, sendLastPart, sendPart } from './parts.js'
import { leaveVariables } from './variables-out.js'
import { describeWork, staticList } from './work.js'

type Key = string | symbol

/** How the objects of one prototype are written. */
interface Layouts extends Family {
  readonly constants: ReadonlyMap<unknown, string>
  readonly layouts: Map<string, Layout>
  last: Layout | undefined
}

interface Layout {
  readonly token: number
  readonly kind: Kind
  /** All keys of the object, and those that are written. */
  readonly own: readonly Key[]
  readonly keys: readonly Key[]
  /** How many of its keys are enumerable. */
  readonly shown: number
  readonly isWeakKey?: true | undefined
}

const PART_TOKENS = 8192
/** The keys of a typed array can only be listed with all its indexes, so that is done for at most so many items in all. */
const LISTED_ITEMS = 250_000

/** Writes the fields of all objects for the next program. The engine is slow, so the loops here are plain. */
export function leave(): void {
  const orders = readOrders()
  const variables = leaveVariables(orders)
  const families = new Map<unknown, Layouts>()
  const seen = new Map<object, number>()
  const nodes: Fields[] = []
  const layouts: Layout[] = []
  const storedLayouts = new Map<string, Layout>()
  const mayBeWeakKeys = weakMapsOfProgram.length > 0
  const weakLeaves: number[] = []
  let shapes = 0
  let mentioned = 0
  let listedItems = 0
  let tokens: unknown[] = []
  /** The part before these tokens, which may turn out to be the last. */
  let held: unknown[] = []

  function flush(): void {
    if (held.length > 0) sendPart(held)
    held = tokens
    tokens = []
  }

  // oxlint-disable-next-line typescript/no-explicit-any -- A type guard would be one more call for each object.
  function write(value: any): void {
    if (typeof value === 'string' || typeof value === 'boolean' || value === null) tokens.push(value)
    else if (typeof value === 'number') {
      if (value - value === 0 && (value !== 0 || 1 / value > 0)) tokens.push(NUMBER, value)
      else tokens.push(ODD_NUMBER, value === 0 ? '-0' : String(value))
    } else if (typeof value === 'object') {
      const index = seen.get(value)
      if (index === undefined) mention(value)
      else tokens.push(AGAIN, index)
    } else if (value === undefined) tokens.push(UNDEFINED)
    else if (typeof value === 'bigint') tokens.push(BIG_INT, String(value))
    else if (seen.has(value)) tokens.push(AGAIN, seen.get(value))
    else if (isKnown(value)) writeLeaf(value, FUNCTION)
    else tokens.push(LOST, `a ${typeof value}`)
    if (tokens.length > PART_TOKENS) flush()
  }

  function writeItems(items: unknown[]): void {
    tokens.push(items.length)
    for (let i = 0; i < items.length; i++) {
      const item = items[i]
      if (item === undefined && !(i in items)) {
        const rest = Object.keys(items)
          .map(Number)
          .filter((index) => index > i)
        tokens.push(HOLES, rest.length)
        for (const index of rest) for (const value of [index, items[index]]) write(value)
        return
      }
      write(item)
    }
  }

  function mention(value: Fields): void {
    const prototype = Reflect.getPrototypeOf(value)
    let family = families.get(prototype)
    if (family === undefined)
      families.set(
        prototype,
        (family = { ...familyOf(value, prototype), constants: constantsOf(prototype), layouts: new Map(), last: undefined }),
      )
    if (family.name === '' && 'toJSON' in value && makerOfDinero(value) !== undefined) return writeLeaf(value, DINERO)
    if (family.leaf !== undefined) {
      const own = ownKeysOfLeaf(value)
      if (own.length > 0) {
        if (own.some((key) => typeof key === 'symbol')) return void tokens.push(LOST, `a ${family.leaf} with a symbol as a key`)
        tokens.push(LEAF, EXTENDED, 2)
      }
      writeLeaf(value, family.leaf)
      if (own.length === 0) return
      const properties: Fields = Object.create(null)
      for (const key of own)
        Object.defineProperty(properties, key, { value: value[key], enumerable: Object.prototype.propertyIsEnumerable.call(value, key) })
      write(properties)
      mentioned++
      return
    }
    const sealed: unknown[] | undefined = family.split && Reflect.apply(family.split, undefined, [value])
    if (sealed?.length === 0) return void tokens.push(LOST, `a ${family.name} that is not extractable`)
    const layout = family.lost === undefined ? layoutOf(value, family, sealed) : undefined
    if (layout === undefined) return void tokens.push(LOST, family.lost ?? 'an object with a symbol as a key')
    tokens.push(layout.token)
    seen.set(value, mentioned++)
    nodes.push(value)
    layouts.push(layout)
  }

  function writeLeaf(value: object, leaf: string): void {
    const parts: unknown[] = Reflect.apply(LEAVES.get(leaf)?.split ?? Array, undefined, [value])
    tokens.push(LEAF, leaf, parts.length)
    for (let i = 0; i < parts.length; i++) write(parts[i])
    if (mayBeWeakKeys && isWeakKeyOfProgram(value)) weakLeaves.push(mentioned)
    seen.set(value, mentioned++)
  }

  function ownKeysOfLeaf(leaf: Fields): readonly Key[] {
    const items = ArrayBuffer.isView(leaf) && !(leaf instanceof DataView) ? Number(leaf['length']) : 0
    if (listedItems + items > LISTED_ITEMS || leaf === env) return []
    listedItems += items
    // The first key of a regular expression is `lastIndex`.
    return Reflect.ownKeys(leaf).slice(leaf instanceof RegExp ? 1 : items)
  }

  function layoutOf(value: Fields, family: Layouts, sealed?: unknown[]): Layout | undefined {
    const isWeakKey = mayBeWeakKeys && isWeakKeyOfProgram(value) ? true : undefined
    const constant = family.constants.has(value) ? constantOf(value) : undefined
    const place = variables.places.size > 0 ? variables.places.get(value)?.() : undefined
    const isOnlyOne = constant !== undefined || place !== undefined
    const last = family.last?.isWeakKey === isWeakKey && !isOnlyOne ? family.last : undefined
    let own = Reflect.ownKeys(value)
    if (family.kind === 'Array') own = own.slice(own.indexOf('length') + 1)
    const shown = family.kind === 'Array' || own.length === 0 ? own.length : Object.keys(value).length
    if (last?.own.length === own.length && last.shown === shown && shown === own.length && sealed === undefined) {
      let same = 0
      while (same < own.length && own[same] === last.own[same]) same++
      if (same === own.length) return last
    }
    if (own.some((key) => typeof key === 'symbol')) return undefined
    const hidden = shown === own.length ? [] : own.filter((key) => !Object.prototype.propertyIsEnumerable.call(value, key)).map(String)
    // The engine keeps the stack of an error behind a getter.
    const unlisted = family.kind === 'Error' && !own.includes('stack') ? ['stack'] : []
    const signature = JSON.stringify([own, hidden, sealed, isWeakKey, constant, place])
    family.last = family.layouts.get(signature)
    if (family.last !== undefined) return family.last
    const keys = [...own, ...unlisted, ...family.privateKeys].filter(
      (key) => !family.transient.has(typeof key === 'string' ? key : key.description),
    )
    const names = keys.map((key) => (typeof key === 'string' ? key : ([key.description ?? ''] as const)))
    const shadows = family.origin && own.filter((key) => key in Object(Reflect.getPrototypeOf(value))).map(String)
    const details = { hidden: [...hidden, ...unlisted], sealed, shadows, origin: family.origin, constant, place, isWeakKey }
    const shape: Shape = [family.kind, family.name, names, details]
    tokens.push(SHAPE, shape)
    const layout: Layout = { token: NODE + shapes++, kind: family.kind, own, keys, shown, isWeakKey }
    family.layouts.set(signature, layout)
    if (!isOnlyOne) family.last = layout
    return layout
  }

  /** Writes other fields in the place of those that a named object has. */
  function mentionWith(object: Fields, fields: Fields): void {
    const { shape, keys } = shapeOfStored(fields)
    const signature = JSON.stringify(shape)
    const layout = storedLayouts.get(signature) ?? { token: NODE + shapes++, kind: shape[0], own: keys, keys, shown: keys.length }
    if (!storedLayouts.has(signature)) tokens.push(SHAPE, shape)
    storedLayouts.set(signature, layout)
    if (tokens.push(layout.token) > PART_TOKENS) flush()
    seen.set(object, mentioned++)
    nodes.push(fields)
    layouts.push(layout)
  }

  endTrials()
  const { migration, lowered } = migrateDown(orders.lowerTo)
  // The shard cannot tell which of its held requests were this heap's.
  while (home.isOwn && dismissReader());
  const { incarnation, lastId } = numbering
  const work = describeWork()
  const schedules = allSchedules()
  const sessions = sessionsToCarry()
  const hasSessions = sessions !== undefined
  const hasWork = schedules.length + work.calls.length + work.effects.length > 0
  const hasValues = variables.changes.length > 0
  const version = hasValues ? VERSION : migration > 0 ? 4 : hasSessions ? 3 : hasWork ? 2 : 1
  const timers = work.timers.reduce((sum, { count }) => sum + count, 0)
  const acceptedChanges = staticList('acceptedChanges')
  const header: Header = {
    version,
    ...(migration > 0 && { migration }),
    incarnation,
    lastId,
    objects: objects.size,
    timers,
    hasSchedules: schedules.length > 0,
    hasSessions,
    ...(hasValues && { variables: variables.changes }),
    ...(variables.startedOver.length > 0 && { startedOver: variables.startedOver }),
    ...variables.ofConstructors,
    hasViews: true,
    ...(acceptedChanges.length > 0 && { acceptedChanges }),
    work,
  }
  tokens.push({ ...header, env: home.isOwn ? undefined : envStatus.stored } satisfies Header)
  objects.forEach((object, name) => {
    tokens.push(name)
    const fields = lowered?.get(name)
    if (fields === undefined) write(object)
    else mentionWith(object, fields)
  })
  if (header.hasSchedules) write(schedules)
  if (hasSessions) write(sessions)
  if (hasValues) write(variables.values)
  for (let index = 0; index < nodes.length; index++) {
    const node = nodes[index]
    const layout = layouts[index]
    if (node === undefined || layout === undefined) break
    if (layout.kind === 'Object') {
      // It has nothing but keys.
    } else if (layout.kind === 'Array' && Array.isArray(node)) {
      writeItems(node)
    } else if (node instanceof Map) {
      // A subclass may keep its items elsewhere, and count those.
      tokens.push(Reflect.get(Map.prototype, 'size', node))
      Map.prototype.forEach.call(node, (item: unknown, key: unknown) => {
        write(key)
        write(item)
      })
    } else if (node instanceof Set) {
      tokens.push(Reflect.get(Set.prototype, 'size', node))
      Set.prototype.forEach.call(node, write)
    }
    const { keys } = layout
    for (let i = 0; i < keys.length; i++) write(node[keys[i] ?? ''])
  }
  if (tokens.length > 0) flush()
  sendLastPart(held, (add) => sendViews(seen, weakLeaves, orders.accepted ?? [], add))
}
