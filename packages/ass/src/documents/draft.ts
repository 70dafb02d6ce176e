// How edits merge depends on the calls that made them: taking an item off a list and adding another is not the same as overwriting it.
// So the draft is a proxy that records its calls, as Automerge's is. What Automerge refuses, such as `sort`, is found by comparison.
import { isPromise } from 'node:util/types'
import { type Edit, flawOf, isObject, isPlain, requireJson } from './edits.js'
import { RecordedDocument } from './recorded-document.js'

const INDEX = /^(0|[1-9]\d*)$/

/** Runs `edit` on a draft of the document, which it alters, and returns its edits. @throws TypeError if the result is not JSON. */
export function recordEdits<T extends object>(document: T, edit: (draft: T) => unknown): readonly Edit[] {
  const draft = new Draft(document)
  const { structuredClone } = globalThis
  // `structuredClone` refuses proxies, and callers copy parts of a draft with it. No other code runs until it is put back.
  Reflect.set(globalThis, 'structuredClone', (value: unknown, options: never) => structuredClone(draft.withoutProxies(value), options))
  try {
    if (isPromise(edit(draft.proxyOf(document)))) throw new TypeError('the function that changes a document must be synchronous')
  } finally {
    Reflect.set(globalThis, 'structuredClone', structuredClone)
  }
  requireJson(document, [])
  draft.recorded.catchUp()
  return [...draft.recorded.edits]
}

class Draft implements ProxyHandler<object> {
  readonly recorded: RecordedDocument
  readonly #targets = new Map<unknown, object>()
  readonly #proxies = new Map<object, object>()
  /** Lists with a call that was not recorded. Their later calls are left to the comparison too, since indexes may have moved. */
  readonly #unrecorded = new Set<object>()

  constructor(document: object) {
    this.recorded = new RecordedDocument(document, (value) => this.#unwrap(value))
  }

  proxyOf<T>(value: T): T
  proxyOf(value: unknown): unknown {
    if (!isObject(value) || this.#targets.has(value) || !isPlain(value) || Object.isFrozen(value)) return value
    const proxy = this.#proxies.get(value) ?? new Proxy(value, this)
    this.#proxies.set(value, proxy)
    this.#targets.set(proxy, value)
    return proxy
  }

  withoutProxies(item: unknown, copies: Map<unknown, object> = new Map()): unknown {
    const value = this.#unwrap(item)
    if (!isObject(value) || !isPlain(value) || copies.has(value)) return copies.get(value) ?? value
    const copy = Array.isArray(value) ? [] : {}
    copies.set(value, copy)
    const entries = Object.entries(value).map(([key, child]) => [key, this.withoutProxies(child, copies)])
    return Object.assign(copy, Object.fromEntries(entries))
  }

  get(target: object, key: string | symbol): unknown {
    if (Object.hasOwn(target, key)) return this.proxyOf(Reflect.get(target, key))
    return (Array.isArray(target) ? this.#methodOf(target, key) : undefined) ?? Reflect.get(target, key)
  }

  set(target: object, key: string | symbol, item: unknown): boolean {
    if (key === '__proto__') throw new TypeError('a document cannot hold the key "__proto__"')
    const value = this.#unwrap(item)
    const old = this.#unwrap(Reflect.get(target, key))
    const isPlace = typeof key === 'string' && (!Array.isArray(target) || (INDEX.test(key) && Number(key) <= target.length))
    if (!Reflect.set(target, key, value)) return false
    if (isObject(value) && (old === value || (!Array.isArray(target) && this.recorded.isRearranged(old, value)))) return true
    if (!isPlace || flawOf(value, [key]) !== undefined) this.#skip(target)
    else if (!this.#unrecorded.has(target)) this.recorded.put(target, key, value)
    return true
  }

  deleteProperty(target: object, key: string | symbol): boolean {
    if (typeof key === 'string' && Array.isArray(target) && INDEX.test(key)) return Array.isArray(this.#splice(target, Number(key), 1, []))
    if (typeof key === 'string') this.recorded.delete(target, key)
    return Reflect.deleteProperty(target, key)
  }

  #methodOf(list: unknown[], name: string | symbol): ((...values: unknown[]) => unknown) | undefined {
    const proxy = this.proxyOf(list)
    const insert = (index: number, items: readonly unknown[]): number => this.#splice(list, index, 0, items) && list.length
    switch (name) {
      case 'push':
        return (...items) => insert(list.length, items)
      case 'unshift':
        return (...items) => insert(0, items)
      case 'pop':
        return () => this.#splice(list, -1, 1, [])[0]
      case 'shift':
        return () => this.#splice(list, 0, 1, [])[0]
      case 'splice':
        return (...values) => this.#splice(list, Number(values[0]), values.length === 1 ? Infinity : Number(values[1]), values.slice(2))
      case 'includes':
      case 'indexOf':
      case 'lastIndexOf':
        return (item, ...rest) => Reflect.apply(list[name], proxy, [this.proxyOf(item), ...rest])
      case 'copyWithin':
      case 'reverse':
      case 'sort':
        this.#skip(list)
        return undefined
      default:
        return undefined
    }
  }

  #splice(list: unknown[], start: number, count: number, items: readonly unknown[]): unknown[] {
    const whole = Math.trunc(start) || 0
    const index = whole < 0 ? Math.max(0, list.length + whole) : Math.min(whole, list.length)
    const removed = list.splice(index, count, ...items)
    if (flawOf(items, []) !== undefined) this.#skip(list)
    else if (!this.#unrecorded.has(list)) this.recorded.splice(list, index, removed.length, items)
    return removed.map((item) => this.proxyOf(item))
  }

  #skip(target: object): void {
    if (Array.isArray(target)) this.#unrecorded.add(target)
  }

  #unwrap(value: unknown): unknown {
    return this.#targets.get(value) ?? value
  }
}
