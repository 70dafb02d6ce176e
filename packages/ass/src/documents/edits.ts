// The caller's function cannot run in the worker. It alters a draft here, and its calls go to the worker as edits.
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

/** @throws TypeError if a document cannot hold the value at that path. */
export function requireJson(value: unknown, path: DocumentPath): void {
  const flaw = flawOf(value, path)
  if (flaw !== undefined) throw new TypeError(`a document cannot hold ${flaw}`)
}

/** Says what keeps a value out of a document, if anything. */
export function flawOf(value: unknown, path: DocumentPath): string | undefined {
  const here = (what: string): string => `${what}, as at ${JSON.stringify(path)}`
  if (path.length > MAX_DEPTH) return here(`more than ${MAX_DEPTH} levels`)
  if (!isKey(String(path.at(-1)))) return here('this key')
  if (typeof value === 'string') return isWellFormed(value) ? undefined : here('half of a surrogate pair')
  if (value === null || typeof value === 'boolean' || Number.isFinite(value)) return undefined
  if (!isObject(value)) return here('a value that JSON does not have')
  if (!isPlain(value)) return here('an instance of a class')
  for (const [key, item] of Array.isArray(value) ? value.entries() : Object.entries(value)) {
    const flaw = flawOf(item, [...path, key])
    if (flaw !== undefined) return flaw
  }
  return undefined
}

/** The prototype is not compared with ours, since a plain object may come from another realm. */
export const isPlain = (value: object): boolean =>
  Array.isArray(value) || Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value) === null
