import type { Fields } from '../objects.js'
import { privateKeysOf } from './format.js'
import { noted } from './report.js'

/** Stands where something could not be carried. A migration or `upgraded` may delete or replace it, and any other use fails the upgrade. */
export class Lost {
  declare protected readonly brand: never
}

/** Code has looked into a {@link Lost}. */
export class UseOfLost extends Error {}

interface Reason {
  readonly what: string
  readonly remedy: string
  /** Whether the value may be right all the same, so that the report only warns of it. */
  readonly isDoubt?: boolean
}

const reasons = new Map<unknown, Reason>()

/** The views that have properties of their own, and an object with those. Listing the keys of a view would list all its indexes. */
export const propertiesOfViews: WeakMap<object, object> = new WeakMap()

export function lose(what: string, remedy = ''): Fields {
  const refuse = (): never => {
    throw new UseOfLost(`the new code has used ${what}, which an upgrade cannot carry`)
  }
  const lost: Fields = Object(new Proxy(new Lost(), { get: refuse, set: refuse, has: refuse, ownKeys: refuse }))
  reasons.set(lost, { what, remedy })
  return lost
}

/** Objects to a value that was carried, if it is still stored when the migrations have run. Those may use it. */
export function objectTo(value: object, reason: Reason): void {
  if (reasons.get(value)?.isDoubt !== false) reasons.set(value, reason)
}

export function hasLost(): boolean {
  return reasons.size > 0
}

/** What holds data beside the objects, and how to get rid of it. No field of the class leads to it, so `transient` cannot drop it. */
type Holder = Reason & { readonly isVariable?: boolean }

interface Step {
  readonly value: unknown
  /** The first step has the name of an object here, or what else holds the value. */
  readonly key: string | Holder
  readonly parent: Step | undefined
}

const MOST_NAMED = 3

/** Throws if a {@link Lost} can be reached from the fields of an object, and names the way to it. */
export function refuseLost(fieldsByObject: Iterable<readonly [string | Holder, Fields]>): void {
  const steps: Step[] = []
  const seen = new Set<unknown>()
  const reach = (value: unknown, key: Step['key'], parent?: Step): void => {
    if (typeof value !== 'object' || value === null || seen.has(value)) return
    seen.add(value)
    steps.push({ value, key, parent })
  }
  for (const [name, fields] of fieldsByObject) reach(fields, name)
  const found = new Map<string, string>()
  const doubts = new Set<Reason>()
  for (const step of steps) {
    const { value } = step
    const reason = reasons.get(value)
    if (reason?.isDoubt && !doubts.has(reason)) {
      doubts.add(reason)
      noted.warnings.add(`this${pathOf(step).keys.join('')} is ${reason.what}; ${reason.remedy}`)
    }
    if (reason !== undefined && !reason.isDoubt) {
      const { holder, keys } = pathOf(step)
      const [field = ''] = typeof holder !== 'string' && holder.isVariable ? [holder.what] : keys
      if (!found.has(field)) found.set(field, explain(holder, keys, reason))
      if (found.size === MOST_NAMED) break
    } else if (ArrayBuffer.isView(value)) {
      for (const key of Object.getOwnPropertyNames(propertiesOfViews.get(value) ?? {})) reach(Reflect.get(value, key), `.${key}`, step)
    } else for (const [key, child] of childrenOf(Object(value))) reach(child, key, step)
  }
  if (found.size > 0) throw new Error([...found.values()].join('\n'))
  reasons.clear()
}

function* childrenOf(value: Fields): Iterable<readonly [string, unknown]> {
  if (value instanceof Set) for (const item of value) yield ['.values()', item]
  if (value instanceof Map) {
    for (const [key, item] of value) {
      yield ['.keys()', key]
      yield [`.get(${typeof key === 'string' || typeof key === 'number' ? JSON.stringify(key).slice(0, 40) : '…'})`, item]
    }
  }
  for (const key of Object.getOwnPropertyNames(value))
    yield [Array.isArray(value) ? `[${key}]` : `.${key}`, Reflect.getOwnPropertyDescriptor(value, key)?.value]
  for (const key of privateKeysOf(value)) yield [`.${key.description}`, value[key]]
}

function pathOf(last: Step): { holder: Step['key']; keys: string[] } {
  const keys: string[] = []
  let step = last
  for (; step.parent !== undefined; step = step.parent) if (typeof step.key === 'string') keys.push(step.key)
  return { holder: step.key, keys: keys.toReversed().slice(0, 11) }
}

function explain(holder: Step['key'], keys: readonly string[], { what, remedy }: Reason): string {
  const path = `this${keys.join('')}`
  const fault = `is ${what}, which an upgrade cannot carry`
  if (typeof holder !== 'string' && holder.isVariable) return `${holder.what}${keys.join('')} ${fault}; ${holder.remedy}`
  if (typeof holder !== 'string') return `${keys.length > 0 ? `${path} of ` : ''}${holder.what} ${fault}; ${remedy}${holder.remedy}`
  const place = holder === '' ? path : `${path} of the object ${JSON.stringify(holder)}`
  const drop = `delete it in a migration, or let it begin afresh with \`static transient = ['${keys[0]?.slice(1) ?? ''}']\``
  return `${place} ${fault}; in the new class, ${remedy}${drop}`
}
