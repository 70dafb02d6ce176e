import { type Container, type Entry, MARKS, type Value } from './values.js'

/** One object of an export. */
export interface ExportedObject {
  readonly name: string
  readonly fields: Value
  /** Whether the last upgrade has not carried it, so that its fields are those of a former class. */
  readonly isOutdated: boolean
  /** The texts to hide, each with the name of its secret. The longest come first. */
  readonly secrets: readonly (readonly [text: string, name: string])[]
}

/** A place in a line. */
interface Path {
  readonly key: string | number
  readonly above?: Path
}

/** A longer piece outlives the worker's young heap while it is put together, which is slow. */
const PIECE_LENGTH = 16 << 10
/** jq 1.6 refuses a whole input for one line that is nested 128 levels deep. */
const MAX_DEPTH = 100
/** What several places share is repeated up to this length. Without a limit, a small graph could make an endless line. */
const MAX_REPEATED_LENGTH = 10_000

/** Writes objects as lines of JSON. A line may be spread over several pieces, so its length takes no memory. */
export class LineWriter {
  #text = ''
  #flushedLength = 0
  #secrets: ExportedObject['secrets'] = []
  /** Where the line has the shared containers that are not repeated. */
  readonly #places = new Map<unknown, Path>()
  #references = 0
  /** The paths of the line's keys that are data and look like marks, as JSON. */
  #dataKeys: string[] = []
  /** The containers that lay too deep, and follow at the end of the line. */
  #deep: Container[] = [];

  /** Each object is read before the next one is asked for. */
  *write(objects: Iterable<ExportedObject>): Generator<string, undefined> {
    for (const { fields, isOutdated, name, secrets } of objects) {
      this.#secrets = secrets
      this.#text += `{"name":${JSON.stringify(name)},${isOutdated ? '"isOutdated":true,' : ''}"fields":`
      if (isContainer(fields)) yield* this.#container(fields, { key: 'fields' }, 1)
      else this.#text += this.#scalar(fields)
      // The list grows meanwhile, by at most one entry for each container of the object.
      for (const [at, container] of this.#deep.entries()) {
        this.#text += at === 0 ? ',"deep":[' : ','
        this.#places.delete(container.id)
        yield* this.#container(container, { key: at, above: { key: 'deep' } }, 2)
      }
      if (this.#deep.length > 0) this.#text += ']'
      this.#text += this.#dataKeys.length > 0 ? `,"dataKeys":[${this.#dataKeys.join()}]}\n` : '}\n'
      this.#dataKeys = []
      this.#deep = []
      if (this.#places.size > 0) this.#places.clear()
      if (this.#text.length >= PIECE_LENGTH) yield* this.#flush()
    }
    yield* this.#flush()
  }

  *#container(container: Container, path: Path, depth: number): Generator<string> {
    const { id } = container
    const known = id === undefined ? undefined : this.#places.get(id)
    if (known !== undefined) return this.#refer(known)
    if (depth > MAX_DEPTH) {
      const later = { key: this.#deep.push(container) - 1, above: { key: 'deep' } }
      if (id !== undefined) this.#places.set(id, later)
      return this.#refer(later)
    }
    if (id !== undefined) this.#places.set(id, path)
    const start = this.#flushedLength + this.#text.length
    const references = this.#references
    const content = container.open()
    const isList = 'items' in content
    let count = 0
    this.#text += isList ? '[' : '{'
    for (const part of isList ? content.items : content.entries) {
      const key = isEntry(part) ? this.#hide(part[0]) : count
      const value = isEntry(part) ? part[1] : part
      if (!isList && MARKS.has(key) && !(count === 0 && content.isMarked)) this.#dataKeys.push(pathText({ key, above: path }))
      if (count++ > 0) this.#text += ','
      if (!isList) this.#text += `${JSON.stringify(key)}:`
      if (isContainer(value)) yield* this.#container(value, { key, above: path }, depth + 1)
      else this.#text += this.#scalar(value)
      if (this.#text.length >= PIECE_LENGTH) yield* this.#flush()
    }
    this.#text += isList ? ']' : '}'
    const isSmall = this.#flushedLength + this.#text.length - start <= MAX_REPEATED_LENGTH
    if (id !== undefined && isSmall && references === this.#references) this.#places.delete(id)
  }

  #refer(place: Path): void {
    this.#references++
    this.#text += `{"$ref":${pathText(place)}}`
  }

  #scalar(value: Exclude<Value, Container>): string {
    if (typeof value === 'string') return JSON.stringify(this.#hide(value))
    return Object.is(value, -0) ? '-0' : String(value)
  }

  #hide(text: string): string {
    let rest = text
    for (const [secret, name] of this.#secrets) rest = rest.replaceAll(secret, () => `[secret ${name}]`)
    return rest
  }

  *#flush(): Generator<string> {
    const text = this.#text
    this.#text = ''
    this.#flushedLength += text.length
    for (let start = 0, end = 0; start < text.length; start = end) {
      end = start + 2 * PIECE_LENGTH
      // A piece must not end in half a character.
      if ((text.codePointAt(end - 1) ?? 0) > 0xffff) end--
      yield text.slice(start, end)
    }
  }
}

function pathText(place: Path): string {
  const keys: Path['key'][] = []
  for (let step: Path | undefined = place; step !== undefined; step = step.above) keys.unshift(step.key)
  return JSON.stringify(keys)
}

const isContainer = (value: Value): value is Container => typeof value === 'object' && value !== null
const isEntry = (part: Entry | Value): part is Entry => Array.isArray(part)
