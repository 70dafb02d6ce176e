import type { DocumentPath } from './document-types.js'
import { type Edit, isObject } from './edits.js'

/** A shallow copy of an object or a list of the draft. Its children are the draft's own objects, which are recognised by identity. */
type Content = unknown[] | Map<string, unknown>

/** The document as the edits so far leave it. It finds the path of each edit, and the edits for what no call has announced. */
export class RecordedDocument {
  readonly edits: Edit[] = []
  readonly #root: object
  readonly #unwrap: (value: unknown) => unknown
  readonly #contents = new Map<unknown, Content>()
  /** For each object, the objects that hold or have held it, and under which keys. Items of lists move, so those are searched. */
  readonly #parents = new Map<unknown, Map<unknown, Set<string>>>()

  constructor(root: object, unwrap: (value: unknown) => unknown) {
    this.#root = root
    this.#unwrap = unwrap
    this.#copy(root)
  }

  /** Whether the value is an object or a list that is in the document, or has been. */
  has(value: unknown): boolean {
    return this.#contents.has(this.#unwrap(value))
  }

  put(object: unknown, key: string, value: unknown): void {
    const content = this.#contents.get(object)
    if (content === undefined) return
    const index = Number(key)
    if (Array.isArray(content) && index >= content.length) return this.splice(object, index, 0, [value])
    const copy = this.#adopt(object, key, value)
    if (Array.isArray(content)) content[index] = this.#unwrap(value)
    else content.set(key, this.#unwrap(value))
    for (const path of this.#pathsOf(object))
      this.edits.push({ kind: 'put', path: [...path, Array.isArray(content) ? index : key], value: copy })
  }

  delete(object: unknown, key: string): void {
    const content = this.#contents.get(object)
    if (content instanceof Map && content.delete(key))
      for (const path of this.#pathsOf(object)) this.edits.push({ kind: 'delete', path: [...path, key] })
  }

  splice(list: unknown, start: number, count: number, items: readonly unknown[]): void {
    const content = this.#contents.get(list)
    if (!Array.isArray(content) || start > content.length) return
    const values = items.map((item) => this.#adopt(list, '', item))
    const rest = content.splice(start)
    for (const item of items) content.push(this.#unwrap(item))
    for (const item of rest.slice(count)) content.push(item)
    const deleteCount = Math.min(count, rest.length)
    for (const path of this.#pathsOf(list)) this.edits.push({ kind: 'splice', path: [...path, start], deleteCount, values })
  }

  /** Adds the edits that make the document equal to the draft, which must be JSON. */
  catchUp(object: unknown = this.#root, draft: unknown = object): void {
    const content = this.#contents.get(object)
    if (content === undefined || !isObject(draft)) return
    if (Array.isArray(content)) return this.#catchUpList(object, [...content], Array.isArray(draft) ? draft.map(this.#unwrap) : [])
    for (const key of content.keys()) if (!Object.hasOwn(draft, key)) this.delete(object, key)
    for (const [key, item] of Object.entries(draft)) {
      const old = content.get(key)
      const value = this.#unwrap(item)
      if (old === value || this.isRearranged(old, value)) this.catchUp(old, value)
      else {
        this.put(object, key, value)
        this.catchUp(value)
      }
    }
  }

  /** Whether a new list is made of the objects of the one that it replaces, as after `filter`. It then stays the same list. */
  isRearranged(old: unknown, value: unknown): boolean {
    if (!Array.isArray(this.#unwrap(old)) || !Array.isArray(value) || this.has(value)) return false
    return value.some((item) => this.#parents.get(this.#unwrap(item))?.has(this.#unwrap(old)) === true)
  }

  #catchUpList(list: unknown, old: readonly unknown[], items: readonly unknown[]): void {
    let from = 0
    let to = 0
    for (const [keptFrom, keptTo] of [...keptItems(old, items), [old.length, items.length] as const]) {
      if (keptFrom > from || keptTo > to) this.splice(list, to, keptFrom - from, items.slice(to, keptTo))
      from = keptFrom + 1
      to = keptTo + 1
    }
    for (const item of items) this.catchUp(item)
  }

  #adopt(parent: unknown, key: string, item: unknown): unknown {
    const value = this.#unwrap(item)
    if (!isObject(value)) return value
    const parents = this.#parents.get(value) ?? new Map<unknown, Set<string>>()
    this.#parents.set(value, parents.set(parent, (parents.get(parent) ?? new Set<string>()).add(key)))
    return this.#copy(value)
  }

  #copy(object: object): unknown {
    const content =
      this.#contents.get(object) ??
      (Array.isArray(object) ? object.map(this.#unwrap) : new Map(Object.entries(object).map(([key, item]) => [key, this.#unwrap(item)])))
    this.#contents.set(object, content)
    if (Array.isArray(content)) return content.map((item) => this.#adopt(object, '', item))
    return Object.fromEntries([...content].map(([key, item]) => [key, this.#adopt(object, key, item)]))
  }

  /** An object has no path once it is removed, and several if it was assigned to several places. */
  #pathsOf(object: unknown): DocumentPath[] {
    if (object === this.#root) return [[]]
    return [...(this.#parents.get(object) ?? [])].flatMap(([parent, keys]) => {
      const content = this.#contents.get(parent)
      const steps = Array.isArray(content) ? indexesOf(object, content) : [...keys].filter((key) => content?.get(key) === object)
      return steps.length === 0 ? [] : this.#pathsOf(parent).flatMap((path) => steps.map((step) => [...path, step]))
    })
  }
}

function indexesOf(item: unknown, list: readonly unknown[]): number[] {
  const indexes: number[] = []
  for (let index = list.indexOf(item); index >= 0; index = list.indexOf(item, index + 1)) indexes.push(index)
  return indexes
}

/** Pairs the old and new indexes of items that stay: the common end, and before it always the nearest equal pair. */
function keptItems(old: readonly unknown[], list: readonly unknown[]): readonly (readonly [number, number])[] {
  const kept: [number, number][] = []
  let from = 0
  let to = 0
  let oldEnd = old.length
  let end = list.length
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
