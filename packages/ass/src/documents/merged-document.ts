import { randomBytes } from 'node:crypto'
import * as Automerge from '@automerge/automerge/slim'
import { asError, messageOf } from '@dwcp/base'
import { actorPrefix, type Change, packChange, unpackChange } from './change-format.js'
import { type Backend, ConvertedTexts, conversionIn, convert } from './converted-texts.js'
import type { AuthoredChange, RefusedChange } from './document-types.js'
import { type Edit, isObject } from './edits.js'
import { type Candidate, History, type Selection } from './history.js'
import { type Answer, changeId, type Step } from './steps.js'

type Doc = Automerge.Doc<Record<string, unknown>>
type Outcome = Pick<Answer, 'made' | 'failure'>

/** A node stops writing at half of the limits, which leaves room for what others have written at the same time. */
const WRITABLE_RATIO = 0.5
/** A string takes an operation for each character as a text, and only one as a plain value. Texts get this many operations extra. */
const TEXT_OPERATIONS = 50_000
const WRITABLE_OPERATIONS = 100_000 + TEXT_OPERATIONS
/** The longest string that becomes a text, in each attempt to make a change fit. */
const TEXT_LENGTHS = [Infinity, 256, -1]
/** A larger change would hardly fit once it is packed, and finding that out takes long. */
const MAX_OPERATIONS = 20_000

/** One document in the worker. An error of Automerge is no roll-back, so changes are only ever applied to a copy. */
export class MergedDocument {
  readonly #self: string
  readonly #history = new History()
  /** A string says why the change is malformed. */
  readonly #changes = new Map<string, { readonly author: string; readonly parsed: Candidate | string }>()
  #selection: Selection = this.#history.select([])
  #texts = new ConvertedTexts([])
  #doc: Doc = Automerge.init()
  /** It is drawn anew at each start, so that a node that has lost its disk repeats no sequence number. */
  #actor: string | undefined

  constructor(self: string) {
    this.#self = self
  }

  take(step: Step): Answer {
    const outcome = 'edits' in step ? this.#edit(step.edits) : this.#update(step.added, step.removed)
    const refused = [...this.#changes].flatMap(([id, { author }]): RefusedChange[] => {
      const reason = this.#reasonAgainst(id)
      return reason === undefined ? [] : [{ author, reason }]
    })
    const value = this.#texts.isPlain ? toPlain(this.#doc) : this.#texts.read(Automerge.getBackend(this.#doc), '_root', false)
    return { ...outcome, json: JSON.stringify(value), refused }
  }

  #edit(edits: readonly Edit[]): Outcome {
    const { operations, usedRatio } = this.#selection
    if (usedRatio >= WRITABLE_RATIO || operations >= WRITABLE_OPERATIONS)
      return { failure: 'its history is full: copy its content into a new document' }
    let outcome: Outcome = {}
    const hasRoom = operations < TEXT_OPERATIONS || edits[0]?.kind === 'text'
    for (const textLength of hasRoom ? TEXT_LENGTHS : TEXT_LENGTHS.slice(-1)) {
      outcome = this.#attempt(edits, textLength)
      if (outcome.failure === undefined) break
    }
    return outcome
  }

  #attempt(edits: readonly Edit[], textLength: number): Outcome {
    this.#actor ??= actorPrefix(this.#self) + randomBytes(8).toString('hex')
    const copy = Automerge.getBackend(this.#doc).fork(this.#actor)
    // The indexes of the edits leave out what is gone.
    if (!this.#texts.isPlain) this.#texts.read(copy, '_root', false, (object, key) => copy.delete(object, key))
    const fits = edits.every((edit) => applyEdit(copy, this.#texts, edit, textLength))
    const binary = fits && copy.commit() ? copy.getLastLocalChange() : null
    copy.free()
    if (!fits) return { failure: `the change touches more than ${MAX_OPERATIONS} values and characters` }
    if (binary === null) return {}
    // The change takes the same way as those of peers, so that none is sent that they would refuse.
    const made = { author: this.#self, bytes: packChange(Automerge.decodeChange(binary)) }
    this.#update([made], [])
    const reason = this.#reasonAgainst(changeId(made))
    if (reason === undefined) return { made }
    this.#update([], [changeId(made)])
    return { failure: reason }
  }

  #update(added: readonly AuthoredChange[], removed: readonly string[]): undefined {
    for (const id of removed) this.#changes.delete(id)
    for (const change of added) this.#changes.set(changeId(change), { author: change.author, parsed: parse(change) })
    const candidates = [...this.#changes.values()].flatMap(({ parsed }) => (typeof parsed === 'string' ? [] : [parsed]))
    // Bounded by the number of changes, since each round but the last refuses one.
    for (;;) {
      const selection = this.#history.select(candidates)
      const all = [...selection.accepted.values()]
      const applied = this.#selection.accepted
      const fresh = all.filter(({ hash }) => !applied.has(hash))
      const onlyAdds = applied.size + fresh.length === all.length
      if (!onlyAdds) this.#actor = undefined
      const next = (onlyAdds ? tryOnCopy(fresh, this.#doc) : undefined) ?? tryOnCopy(all)
      if (next !== undefined) {
        Automerge.free(this.#doc)
        this.#doc = next
        this.#selection = selection
        this.#texts = new ConvertedTexts(all)
        return
      }
      this.#history.refuse(firstThatFails(all), 'the change leaves a document that cannot be loaded')
    }
  }

  #reasonAgainst(id: string): string | undefined {
    const parsed = this.#changes.get(id)?.parsed
    return typeof parsed === 'string' ? parsed : this.#selection.reasons.get(id)
  }
}

function parse(change: AuthoredChange): Candidate | string {
  try {
    const { ops, ...header } = unpackChange(change.bytes)
    if (!header.actor.startsWith(actorPrefix(change.author))) return 'the change uses the actor of another node'
    const { hash } = Automerge.decodeChange(encode({ ...header, ops }))
    return {
      ...header,
      id: changeId(change),
      hash,
      bytes: change.bytes,
      operationCount: ops.length,
      conversion: conversionIn({ ...header, ops }),
    }
  } catch (error) {
    rethrowTrap(error)
    return messageOf(error)
  }
}

function encode({ actor, seq, startOp, deps, ops }: Change): Uint8Array {
  // The declared type of `encodeChange` lacks the operations on lists.
  return Reflect.apply(Automerge.encodeChange, undefined, [{ actor, seq, startOp, deps, ops, time: 0, message: null, author: null }])
}

/** Applies changes to a copy of `base`, saves it and returns what loads from that. */
function tryOnCopy(changes: readonly Candidate[], base?: Doc): Doc | undefined {
  const copy = base === undefined ? Automerge.getBackend(Automerge.init()) : Automerge.getBackend(base).fork()
  try {
    copy.applyChanges(changes.map(({ bytes }) => encode(unpackChange(bytes))))
    return Automerge.load(copy.save())
  } catch (error) {
    rethrowTrap(error)
    return undefined
  } finally {
    copy.free()
  }
}

function firstThatFails(changes: readonly Candidate[]): Candidate {
  let good = 0
  let bad = changes.length
  while (bad - good > 1) {
    const middle = (good + bad) >> 1
    const doc = tryOnCopy(changes.slice(0, middle))
    if (doc === undefined) bad = middle
    else {
      Automerge.free(doc)
      good = middle
    }
  }
  const change = changes[good]
  if (change === undefined) throw new Error('Automerge cannot load an empty document')
  return change
}

/** Automerge traps when its memory is full. That ends the worker and refuses nothing, because other nodes may have room. */
function rethrowTrap(error: unknown): void {
  if (asError(error).name === 'RuntimeError') throw error
}

/** Makes the operations that Automerge's own draft makes for the call. Returns false if the change has become too large. */
function applyEdit(doc: Backend, texts: ConvertedTexts, edit: Edit, textLength: number): boolean {
  const fits = (addedOperations: number): boolean => doc.pendingOps() + addedOperations <= MAX_OPERATIONS
  const write = (parent: string, key: string | number, value: unknown, inserts: boolean): boolean => {
    const isText = typeof value === 'string' && value.length <= textLength
    if (!fits(isText ? 1 + value.length : 1)) return false
    if (!isText && !isObject(value)) {
      // A plain value is stored as an immutable string of JSON, because `encodeChange` alters the last digit of some numbers.
      if (inserts) doc.insert(parent, Number(key), JSON.stringify(value), 'str')
      else doc.put(parent, key, JSON.stringify(value), 'str')
      return true
    }
    const isList = Array.isArray(value)
    const start = isText ? value : isList ? [] : {}
    const object = inserts ? doc.insertObject(parent, Number(key), start) : doc.putObject(parent, key, start)
    return isText || (isList ? [...value.entries()] : Object.entries(value)).every(([step, child]) => write(object, step, child, isList))
  }

  const parent = edit.path.slice(0, -1).reduce<string>((object, step) => String(texts.valuesAt(doc, object, step)[0]?.[1]), '_root')
  const key = edit.path.at(-1) ?? ''
  if (edit.kind === 'put') return write(parent, key, edit.value, false)
  if (edit.kind === 'splice') {
    if (!fits(edit.deleteCount) || !edit.values.every((value, index) => write(parent, Number(key) + index, value, true))) return false
    for (let count = 0; count < edit.deleteCount; count++) doc.delete(parent, Number(key) + edit.values.length)
  } else if (edit.kind === 'delete') doc.delete(parent, key)
  else {
    const values = texts.valuesAt(doc, parent, key)
    const [type, content = '""'] = values[0] ?? []
    const old: unknown = type === 'text' ? '' : (JSON.parse(String(content)) ?? '')
    // A string that does not fit as a text can only be replaced.
    const start = typeof old === 'string' && old.length <= textLength ? old : undefined
    if (!fits(start?.length ?? 0)) return false
    const made = (): string => (start === undefined ? doc.putObject(parent, key, '') : convert(doc, parent, key, start))
    const text = type === 'text' ? String(content) : made()
    if (!fits(Math.abs(edit.value.length - doc.length(text)))) return false
    if (values.length > 1) texts.update(doc, values, edit.value)
    else doc.updateText(text, edit.value)
  }
  return fits(0)
}

function toPlain(value: unknown): unknown {
  if (Automerge.isImmutableString(value)) return JSON.parse(value.val)
  if (Array.isArray(value)) return value.map(toPlain)
  return isObject(value) ? Object.fromEntries(Object.entries(value).map(([key, child]) => [key, toPlain(child)])) : value
}
