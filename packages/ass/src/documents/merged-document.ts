import { randomBytes } from 'node:crypto'
import * as Automerge from '@automerge/automerge/slim'
import { asError, messageOf } from '@dwcp/base'
import { actorPrefix, type Change, packChange, unpackChange } from './change-format.js'
import type { AuthoredChange, RefusedChange } from './document-types.js'
import { type Edit, isObject } from './edits.js'
import { type Candidate, History, type Selection } from './history.js'
import { type Answer, changeId, type Step } from './steps.js'

type Doc = Automerge.Doc<Record<string, unknown>>
type Backend = ReturnType<typeof Automerge.getBackend>

/** A node stops writing at half of the limits, which leaves room for what others have written at the same time. */
const WRITABLE_RATIO = 0.5
/** A larger change would hardly fit once it is packed, and finding that out takes long. */
const MAX_OPERATIONS = 20_000

/** One document in the worker. An error of Automerge is no roll-back, so changes are only ever applied to a copy. */
export class MergedDocument {
  readonly #self: string
  readonly #history = new History()
  /** A string says why the change is malformed. */
  readonly #changes = new Map<string, { readonly author: string; readonly parsed: Candidate | string }>()
  #selection: Selection = this.#history.select([])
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
    return { ...outcome, json: JSON.stringify(toPlain(this.#doc)), refused }
  }

  #edit(edits: readonly Edit[]): Pick<Answer, 'made' | 'failure'> {
    if (this.#selection.usedRatio >= WRITABLE_RATIO) return { failure: 'its history is full: copy its content into a new document' }
    this.#actor ??= actorPrefix(this.#self) + randomBytes(8).toString('hex')
    const copy = Automerge.getBackend(this.#doc).fork(this.#actor)
    const fits = edits.every((edit) => applyEdit(copy, edit))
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
    return { ...header, id: changeId(change), hash, bytes: change.bytes, operationCount: ops.length }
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
  let [good, bad] = [0, changes.length]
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

/** Returns false if the change has become too large. */
function applyEdit(doc: Backend, edit: Edit): boolean {
  const parent = edit.path.slice(0, -1).reduce<string>((object, step) => String(doc.getWithType(object, step)?.[1]), '_root')
  const key = edit.path.at(-1) ?? ''
  const old = doc.getWithType(parent, key)
  if (edit.kind === 'delete') doc.delete(parent, key)
  else if (edit.kind === 'splice') {
    for (let count = 0; count < edit.deleteCount; count++) doc.delete(parent, key)
    edit.values.forEach((value, index) => write(doc, parent, Number(key) + index, value, true))
  } else if (typeof edit.value === 'string' && (edit.kind === 'text' || old?.[0] === 'text')) {
    const text = old?.[0] === 'text' ? old[1] : doc.putObject(parent, key, '')
    if (Math.abs(edit.value.length - doc.length(text)) > MAX_OPERATIONS) return false
    doc.updateText(text, edit.value)
  } else write(doc, parent, key, edit.value, false)
  return doc.pendingOps() <= MAX_OPERATIONS
}

/** A plain value is stored as an immutable string of JSON, because `encodeChange` alters the last digit of some numbers. */
function write(doc: Backend, parent: string, key: string | number, value: unknown, inserts: boolean): void {
  if (doc.pendingOps() > MAX_OPERATIONS) return
  if (isObject(value)) {
    const isList = Array.isArray(value)
    const empty = isList ? [] : {}
    const object = inserts ? doc.insertObject(parent, Number(key), empty) : doc.putObject(parent, key, empty)
    for (const [childKey, child] of isList ? value.entries() : Object.entries(value)) write(doc, object, childKey, child, isList)
  } else if (inserts) doc.insert(parent, Number(key), JSON.stringify(value), 'str')
  else doc.put(parent, key, JSON.stringify(value), 'str')
}

function toPlain(value: unknown): unknown {
  if (Automerge.isImmutableString(value)) return JSON.parse(value.val)
  if (Array.isArray(value)) return value.map(toPlain)
  return isObject(value) ? Object.fromEntries(Object.entries(value).map(([key, child]) => [key, toPlain(child)])) : value
}
