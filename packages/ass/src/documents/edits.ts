// The caller's function cannot run in the worker. It alters a plain draft here, and the difference goes to the worker.
import { isPromise } from 'node:util/types'
import type { DocumentPath } from './document-types.js'

/** The path of a `splice` ends with the index at which it starts. */
export type Edit = { readonly path: DocumentPath } & (
  | { readonly kind: 'put'; readonly value: unknown }
  | { readonly kind: 'text'; readonly value: string }
  | { readonly kind: 'delete' }
  | { readonly kind: 'splice'; readonly deleteCount: number; readonly values: readonly unknown[] }
)

/** How deeply objects and lists may be nested. It bounds every recursion over a document. */
export const MAX_DEPTH = 32

export const isObject = (value: unknown): value is Record<string, unknown> => typeof value === 'object' && value !== null
export const isWellFormed = (text: string): boolean => !/\p{Surrogate}/u.test(text)
export const isKey = (key: string): boolean => key !== '__proto__' && isWellFormed(key)

/** Runs `edit` on the draft and returns what it altered. @throws TypeError if the result is not JSON. */
export function recordEdits<T extends object>(draft: T, edit: (draft: T) => unknown): readonly Edit[] {
  // Objects are recognised by identity, so that an item keeps the concurrent edits of others when its neighbours are removed.
  const before = new Map<unknown, ReadonlyMap<string, unknown>>()
  const remember = (value: unknown): void => {
    if (!isObject(value)) return
    before.set(value, new Map(Object.entries(value)))
    Object.values(value).forEach(remember)
  }
  remember(draft)
  if (isPromise(edit(draft))) throw new TypeError('the function that changes a document must be synchronous')
  requireJson(draft, [])

  function* compare(value: unknown, path: DocumentPath): Generator<Edit> {
    const old = before.get(value)
    if (old === undefined || !isObject(value)) return
    if (Array.isArray(value)) return yield* compareLists([...old.values()], value, path)
    for (const key of old.keys()) if (!Object.hasOwn(value, key)) yield { kind: 'delete', path: [...path, key] }
    for (const [key, item] of Object.entries(value)) yield* compareValues(old.get(key), item, [...path, key])
  }

  function* compareValues(old: unknown, value: unknown, path: DocumentPath): Generator<Edit> {
    if (old === value) yield* compare(value, path)
    else if (!Array.isArray(old) || !Array.isArray(value)) yield { kind: 'put', path, value }
    // A list that is assigned over another, as after `filter`, stays the same list.
    else yield* compareLists([...(before.get(old)?.values() ?? [])], value, path)
  }

  function* compareLists(old: readonly unknown[], list: readonly unknown[], path: DocumentPath): Generator<Edit> {
    let [from, to] = [0, 0]
    for (const [keptFrom, keptTo] of [...keptItems(old, list), [old.length, list.length] as const]) {
      const deleteCount = keptFrom - from
      const values = list.slice(to, keptTo)
      if (deleteCount !== values.length) yield { kind: 'splice', path: [...path, to], deleteCount, values }
      else for (const [index, value] of values.entries()) yield* compareValues(old[from + index], value, [...path, to + index])
      yield* compare(list[keptTo], [...path, keptTo])
      from = keptFrom + 1
      to = keptTo + 1
    }
  }
  return [...compare(draft, [])]
}

/** @throws TypeError if the path does not lead to a string or to a free key of an object. */
export function recordTextEdit(document: object, path: DocumentPath, edit: (text: string) => string): Edit {
  const parent = valueAt(document, path.slice(0, -1))
  const old = valueAt(document, path) ?? (isObject(parent) && !Array.isArray(parent) && typeof path.at(-1) === 'string' ? '' : undefined)
  if (typeof old !== 'string') throw new TypeError(`the document has no text at ${JSON.stringify(path)}`)
  const value = edit(old)
  if (typeof value !== 'string') throw new TypeError('the function that edits a text must return a string')
  requireJson(value, path)
  return { kind: 'text', path, value }
}

function valueAt(root: unknown, path: DocumentPath): unknown {
  return path.reduce(
    (value, step) =>
      isObject(value) && Array.isArray(value) === (typeof step === 'number') && Object.hasOwn(value, step) ? value[step] : undefined,
    root,
  )
}

/** Pairs the old and new indexes of items that stay: the common end, and before it always the nearest equal pair. */
function keptItems(old: readonly unknown[], list: readonly unknown[]): readonly (readonly [number, number])[] {
  const kept: [number, number][] = []
  let [from, to, oldEnd, end] = [0, 0, old.length, list.length]
  while (from < oldEnd && to < end && old[from] === list[to]) kept.push([from++, to++])
  while (from < oldEnd && to < end && old[oldEnd - 1] === list[end - 1]) [oldEnd, end] = [oldEnd - 1, end - 1]
  while (from < oldEnd && to < end) {
    const removed = old.indexOf(list[to], from) - from
    const added = list.indexOf(old[from], to) - to
    if (removed === 0) kept.push([from++, to++])
    else if (removed > 0 && (added < 0 || removed <= added)) from++
    else to++
  }
  while (end < list.length) kept.push([oldEnd++, end++])
  return kept
}

function requireJson(value: unknown, path: DocumentPath): void {
  const refusal = (what: string): Error => new TypeError(`a document cannot hold ${what}, as at ${JSON.stringify(path)}`)
  if (path.length > MAX_DEPTH) throw refusal(`more than ${MAX_DEPTH} levels`)
  if (!isKey(String(path.at(-1)))) throw refusal('this key')
  if (Array.isArray(value)) {
    for (const [index, item] of value.entries()) requireJson(item, [...path, index])
  } else if (isObject(value)) {
    // The prototype is not compared with ours, since a plain object may come from another realm.
    if (Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value) !== null) throw refusal('an instance of a class')
    for (const [key, item] of Object.entries(value)) requireJson(item, [...path, key])
  } else if (typeof value === 'string') {
    if (!isWellFormed(value)) throw refusal('half of a surrogate pair')
  } else if (value !== null && typeof value !== 'boolean' && !Number.isFinite(value)) throw refusal('a value that JSON does not have')
}
