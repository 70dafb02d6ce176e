// The FormData of formdata-node groups its entries by name, so this one keeps their order. https://xhr.spec.whatwg.org/#interface-formdata
import { Blob, File } from 'formdata-node'
import { needArguments, PairList, tag, toWellFormed, withPair } from './idl.js'

type Entry = readonly [name: string, value: string | File]

export class FormData extends PairList<string | File> {
  #entries: Entry[] = []

  append(...parts: unknown[]): void {
    this.#entries.push(entryOf(parts))
  }

  set(...parts: unknown[]): void {
    this.#entries = withPair(this.#entries, entryOf(parts))
  }

  delete(name: unknown): void {
    this.#entries = this.#entries.filter((entry) => entry[0] !== toWellFormed(name))
  }

  get(name: unknown): string | File | null {
    return this.getAll(name)[0] ?? null
  }

  getAll(name: unknown): (string | File)[] {
    const wanted = toWellFormed(name)
    return this.#entries.filter((entry) => entry[0] === wanted).map((entry) => entry[1])
  }

  has(name: unknown): boolean {
    return this.get(name) !== null
  }

  _pairs(): Entry[] {
    return this.#entries
  }
}

function entryOf(parts: readonly unknown[]): Entry {
  needArguments(parts.length, 2, 'an entry of a form')
  const name = toWellFormed(parts[0])
  const value = parts[1]
  const fileName = parts[2]
  if (value instanceof File && fileName === undefined) return [name, value]
  if (value instanceof Blob) {
    const options = { type: value.type, ...(value instanceof File && { lastModified: value.lastModified }) }
    return [name, new File([value], fileName === undefined ? 'blob' : toWellFormed(fileName), options)]
  }
  if (fileName !== undefined) throw new TypeError('only a Blob can have the name of a file')
  return [name, toWellFormed(value)]
}

tag(FormData)
