// What docs/internals/object-exports.md promises for a value, made from that value in Node.
import type { Line } from '../exports.ts'
import { kindOf, type Loose } from './drawn-values.ts'

/** A cycle stays a cycle. */
export function exportedForm(root: unknown): unknown {
  const forms = new Map<unknown, unknown>()

  function formOf(value: Loose): unknown {
    if (typeof value === 'function' || typeof value === 'symbol') return { $opaque: typeof value }
    if (typeof value === 'bigint' || (typeof value === 'number' && !Number.isFinite(value))) return String(value)
    if (typeof value !== 'object' || value === null) return value ?? null
    if (forms.has(value)) return forms.get(value)
    const kind = kindOf(value)
    if (/^(Promise|WeakMap|Blob|File)$/.test(kind)) return { $opaque: kind }
    const hasIndexes = kind.endsWith('Array') || kind === 'String'
    const keys = Object.getOwnPropertyNames(value).filter((key) => !(hasIndexes && /^(\d+|length)$/.test(key)))
    const fields = keys.filter((key) => !(kind === 'RegExp' && key === 'lastIndex') && !(kind === 'Error' && key === 'stack'))
    const entriesOf = (): [string, unknown][] => fields.map((key) => [key, value[key]])
    if (kind === 'Object') return fill(value, {}, entriesOf())
    if (kind === 'Error') return fill(value, { name: value.name, message: '' }, entriesOf())
    if (fields.length === 0) return contentOf(value, value)
    const form: Record<string, unknown> = {}
    forms.set(value, form)
    form[/^(Array|Map|Set)$/.test(kind) ? '$items' : '$value'] = contentOf(value, {})
    return fill(value, form, entriesOf())
  }

  function contentOf(value: Loose, id: object): unknown {
    const kind = kindOf(value)
    if (kind === 'Map' && ['string', 'number'].some((type) => [...value.keys()].every((key) => typeof key === type)))
      return fill(id, {}, [...value])
    if (kind === 'Date') return value.toJSON()
    if (kind === 'RegExp' || kind === 'URL') return String(value)
    if (kind === 'ArrayBuffer') return Buffer.from(value).toString('base64')
    if (kind === 'Uint8Array' || kind === 'DataView')
      return Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('base64')
    return /Array$|^Map$|^Set$/.test(kind) ? fill(id, [], [...[...value].entries()]) : formOf(value.valueOf())
  }

  function fill(id: object, form: object, entries: readonly (readonly [string | number, unknown])[]): object {
    forms.set(id, form)
    for (const [key, value] of entries) Object.defineProperty(form, key, { value: formOf(value), enumerable: true, writable: true })
    return form
  }
  return formOf(root)
}

/** The fields of a line, with each `$ref` replaced by what it leads to. */
export function resolved(line: Line): Loose {
  const places: [holder: Loose, key: string, path: string[]][] = []
  const visit = (holder: Loose): void => {
    for (const [key, value] of Object.entries<Loose>(holder)) {
      if (value?.$ref !== undefined) places.push([holder, key, value.$ref])
      else if (typeof value === 'object' && value !== null) visit(value)
    }
  }
  visit(line)
  for (const [holder, key, path] of places) holder[key] = path.reduce((place: Loose, step) => place[step], line)
  return line.fields
}
