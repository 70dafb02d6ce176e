// A string that is stored whole becomes a text at its first edit. Nodes that do this at the same time make a text each, of which Automerge
// would show one. All of them begin with the same characters, so they are read and edited here as the one text that they stand for.
import * as Automerge from '@automerge/automerge/slim'
import { type Change, unpackChange } from './change-format.js'
import type { Candidate, Conversion } from './history.js'

export type Backend = ReturnType<typeof Automerge.getBackend>
type Value = NonNullable<ReturnType<Backend['getAll']>>[number]

/** One character of the merged text. */
interface Character {
  readonly value: string
  /** The operation that has inserted it. */
  readonly id: string
  /** The texts that show it. A character of the old string is in all of them at first. */
  texts: string[]
  isDeleted: boolean
  readonly followers: Character[]
}

/** A character that is not deleted, and its place in one of the texts. */
interface VisibleCharacter {
  readonly value: string
  readonly text: string
  readonly index: number
}

/** The characters of the old string are older than all that was typed, whichever text has brought them. */
const OLDEST = '0@'
/** It is put behind the old string and deleted at once, which tells a conversion from an assignment and says where that string ends. */
const END_MARK = '\0'

/** Replaces a string by a text with the same characters. @returns the text. */
export function convert(doc: Backend, parent: string, key: string | number, old: string): string {
  const text = doc.putObject(parent, key, old + END_MARK)
  doc.splice(text, old.length, 1)
  return text
}

/** Finds what {@link convert} has made. A change has one conversion at most, and only deletions before it. */
export function conversionIn({ actor, ops, startOp }: Change): Conversion | undefined {
  const start = ops.findIndex(({ action }) => action !== 'del')
  const end = ops.findIndex(({ action }, at) => at > start && action !== 'set') - 1
  const made = ops[start]
  if (made?.action !== 'makeText' || ops[end]?.value !== END_MARK || ops[end + 1]?.elemId !== `${startOp + end}@${actor}`) return undefined
  const old = ops.slice(start + 1, end).reduce((all, { value }) => all + value, '')
  return { text: `${startOp + start}@${actor}`, slot: `${made.obj} ${made.key ?? made.elemId}`, old, replaces: made.pred.at(-1) }
}

/** The operations that a change has assigned over or deleted. */
const replacedBy = new WeakMap<Candidate, ReadonlySet<string>>()

function hasReplaced(change: Candidate, id: string): boolean {
  const ids =
    replacedBy.get(change) ??
    new Set(unpackChange(change.bytes).ops.flatMap(({ action, pred }) => (change.conversion && action !== 'del' ? [] : pred)))
  replacedBy.set(change, ids)
  return ids.has(id)
}

/** The converted texts of one version of a document. */
export class ConvertedTexts {
  /** Whether Automerge shows the right document by itself. */
  readonly isPlain: boolean
  readonly #accepted: readonly Candidate[]
  readonly #conversions: ReadonlyMap<string, Conversion>
  /** Texts whose string was assigned over or deleted at the same time. An edit does not bring it back. */
  readonly #gone: ReadonlySet<string>

  constructor(accepted: Iterable<Candidate>) {
    this.#accepted = [...accepted]
    const all = this.#accepted.flatMap(({ conversion }) => conversion ?? [])
    const isReplaced = (id: string): boolean => this.#accepted.some((change) => hasReplaced(change, id))
    const isGone = ({ replaces, text }: Conversion): boolean =>
      replaces !== undefined &&
      (isReplaced(replaces) || all.some((other) => other.replaces === replaces && other.text !== text && isReplaced(other.text)))
    this.#conversions = new Map(all.map((conversion) => [conversion.text, conversion]))
    this.#gone = new Set(all.filter(isGone).map(({ text }) => text))
    this.isPlain = this.#gone.size === 0 && new Set(all.map(({ slot }) => slot)).size === all.length
  }

  /** The value at a key, or the texts that make it up. */
  valuesAt(doc: Backend, parent: string, key: string | number): readonly Value[] {
    const values = doc.getAll(parent, key).filter(([type, id]) => type !== 'text' || !this.#gone.has(id))
    const oldOf = (value: Value | undefined): string | undefined =>
      value?.[0] === 'text' ? this.#conversions.get(value[1])?.old : undefined
    const old = oldOf(values.at(-1))
    return old === undefined ? values.slice(-1) : values.filter((value) => oldOf(value) === old)
  }

  /** The content of an object. @param onGone - Hears of the keys that are left out, the last one first. */
  read(doc: Backend, object: string, isList: boolean, onGone?: (object: string, key: string | number) => void): unknown {
    const keys = isList ? Array.from({ length: doc.length(object) }, (_, index) => index) : doc.keys(object)
    const entries = keys.toReversed().flatMap((key) => {
      const values = this.valuesAt(doc, object, key)
      const [type, content] = values.at(-1) ?? []
      if (type === undefined) onGone?.(object, key)
      if (type === undefined) return []
      if (type === 'text') return [[key, values.length > 1 ? this.#textOf(values) : doc.text(content)] as const]
      const isObject = type === 'map' || type === 'list'
      return [[key, isObject ? this.read(doc, content, type === 'list', onGone) : JSON.parse(String(content))] as const]
    })
    return isList ? entries.map(([, value]) => value).toReversed() : Object.fromEntries(entries.toReversed())
  }

  /** Does what `updateText` would do to the merged text. */
  update(doc: Backend, values: readonly Value[], value: string): void {
    const visible = this.#merge(values)
    const { deleted, inserted } = differences(visible.map((character) => character.value).join(''), value)
    // Going backwards keeps the indexes of the earlier characters valid.
    for (const [at, { index, text, value: character }] of [...visible.entries()].toReversed()) {
      if (inserted.has(at)) doc.splice(text, index + character.length, 0, inserted.get(at))
      if (deleted.has(at)) doc.splice(text, index, character.length)
    }
    doc.splice(String(values.at(-1)?.[1]), 0, 0, inserted.get(-1) ?? '')
  }

  #textOf(values: readonly Value[]): string {
    return this.#merge(values).reduce((all, { value }) => all + value, '')
  }

  /** Orders the characters as Automerge does: each stands behind the one that it was typed after, the latest first. */
  #merge(values: readonly Value[]): readonly VisibleCharacter[] {
    const texts = values.map(([, id]) => String(id))
    const head: Character = { value: '', id: '', texts: [], isDeleted: true, followers: [] }
    const byId = new Map<string, Character>([['_head', head]])
    const old: Character[] = []
    for (const { actor, bytes, startOp, conversion } of this.#accepted) {
      let oldCount = 0
      const oldLength = Array.from(conversion?.old ?? '').length
      for (const [at, { obj, elemId = '', insert, value = '' }] of unpackChange(bytes).ops.entries()) {
        const id = `${startOp + at}@${actor}`
        const before = byId.get(elemId)
        if (!texts.includes(obj) || before === undefined) continue
        if (!insert) {
          before.isDeleted = true
          before.texts = before.texts.filter((text) => text !== obj)
          continue
        }
        const isOld = conversion?.text === obj && oldCount < oldLength
        const known = isOld ? old[oldCount] : undefined
        const character = known ?? { value, id: isOld ? OLDEST : id, texts: [], isDeleted: false, followers: [] }
        if (known === undefined) before.followers.push(character)
        if (isOld) old[oldCount++] = character
        character.texts.push(obj)
        byId.set(id, character)
      }
    }
    const visible: VisibleCharacter[] = []
    const lengths = new Map<string, number>()
    for (let stack = [head], next = stack.pop(); next !== undefined; next = stack.pop()) {
      const { value } = next
      const text = next.texts.at(-1) ?? ''
      if (!next.isDeleted) visible.push({ value, text, index: lengths.get(text) ?? 0 })
      for (const each of next.texts) lengths.set(each, (lengths.get(each) ?? 0) + value.length)
      for (const follower of next.followers.toSorted(byAge)) stack.push(follower)
    }
    return visible
  }
}

const byAge = (one: Character, other: Character): number =>
  Number.parseInt(one.id, 10) - Number.parseInt(other.id, 10) || (one.id < other.id ? -1 : 1)

/** Which characters `updateText` deletes, and what it inserts behind each. They are counted from 0, and -1 is the start. */
function differences(
  old: string,
  value: string,
): { readonly deleted: ReadonlySet<number>; readonly inserted: ReadonlyMap<number, string> } {
  const doc = Automerge.getBackend(Automerge.init())
  try {
    const text = doc.putObject('_root', 'text', old)
    doc.commit()
    doc.updateText(text, value)
    const binary = doc.commit() ? doc.getLastLocalChange() : null
    const { ops = [], startOp = 0 } = binary ? Automerge.decodeChange(binary) : {}
    const deleted = new Set<number>()
    const inserted = new Map<number, string>()
    // The text is operation 1, and its characters follow. A new character stands where the one before it does.
    const places = new Map<number, number>()
    for (const [at, operation] of ops.entries()) {
      const counter = Number.parseInt(String(Reflect.get(operation, 'elemId')), 10) || 1
      const place = places.get(counter) ?? counter - 2
      if (operation.action === 'del') deleted.add(place)
      else inserted.set(place, (inserted.get(place) ?? '') + String(operation.value))
      places.set(startOp + at, place)
    }
    return { deleted, inserted }
  } finally {
    doc.free()
  }
}
