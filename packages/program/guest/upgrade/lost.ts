import type { Fields } from '../objects.js'
import { privateKeysOf } from './format.js'

/** Stands where something could not be carried. */
export class Lost {
  readonly what: string
  readonly remedy: string

  constructor(what: string, remedy = '') {
    this.what = what
    this.remedy = remedy
  }
}

interface Step {
  readonly value: unknown
  readonly key: string
  readonly parent: Step | undefined
}

const MOST_NAMED = 3

/** Throws if a {@link Lost} can be reached from the fields of an object, and names the way to it. */
export function refuseLost(fieldsByObject: Iterable<readonly [string, Fields]>): void {
  const steps: Step[] = []
  const seen = new Set<unknown>()
  const reach = (value: unknown, key: string, parent?: Step): void => {
    if (typeof value !== 'object' || value === null || seen.has(value)) return
    seen.add(value)
    steps.push({ value, key, parent })
  }
  for (const [name, fields] of fieldsByObject) reach(fields, name)
  const found = new Map<string, string>()
  for (const step of steps) {
    const { value } = step
    if (value instanceof Lost) {
      const [object, field = '', ...rest] = pathOf(step)
      const place = `this${field}${rest.join('')}${object === '' ? '' : ` of the object ${JSON.stringify(object)}`}`
      const remedy = `${value.remedy}let it begin afresh with \`static transient = ['${field.slice(1)}']\``
      if (!found.has(field)) found.set(field, `${place} is ${value.what}, which an upgrade cannot carry; in the new class, ${remedy}`)
      if (found.size === MOST_NAMED) break
    } else if (!ArrayBuffer.isView(value)) {
      for (const [key, child] of childrenOf(Object(value))) reach(child, key, step)
    }
  }
  if (found.size > 0) throw new Error([...found.values()].join('\n'))
}

function* childrenOf(value: Fields): Iterable<readonly [string, unknown]> {
  if (value instanceof Set) for (const item of value) yield ['.values()', item]
  if (value instanceof Map) {
    for (const [key, item] of value) {
      yield ['.keys()', key]
      yield [`.get(${typeof key === 'string' || typeof key === 'number' ? JSON.stringify(key).slice(0, 40) : '…'})`, item]
    }
  }
  for (const key of Object.getOwnPropertyNames(value)) yield [Array.isArray(value) ? `[${key}]` : `.${key}`, value[key]]
  for (const key of privateKeysOf(value)) yield [`.${key.description}`, value[key]]
}

function pathOf(last: Step): string[] {
  const keys: string[] = []
  for (let step: Step | undefined = last; step !== undefined; step = step.parent) keys.push(step.key)
  return keys.toReversed().slice(0, 12)
}
