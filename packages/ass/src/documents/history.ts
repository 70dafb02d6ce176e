// Decides which changes make up a document. The result depends only on the set of changes, never on the order of their arrival:
// each is judged by its own ancestors, and changes that exclude each other are taken in one fixed order.
import { type Change, type Operation, unpackChange } from './change-format.js'
import { isWellFormed, MAX_DEPTH } from './edits.js'

/** A well-formed change. Its operations stay packed, so that refused changes take little memory. */
export interface Candidate extends Omit<Change, 'ops'> {
  readonly id: string
  readonly hash: string
  readonly bytes: Uint8Array
  readonly operationCount: number
  readonly jsonBytes: number
  readonly conversion?: Conversion | undefined
}

/** A text that was made from a string, or at a free key. */
export interface Conversion {
  readonly text: string
  /** The object and the key or item. */
  readonly slot: string
  readonly old: string
  /** The operation that had stored the string. */
  readonly replaces: string | undefined
}

export interface Selection {
  /** The changes of the document by their hashes, each after its ancestors. */
  readonly accepted: ReadonlyMap<string, Candidate>
  /** Why the others are left out, by their ids. */
  readonly reasons: ReadonlyMap<string, string>
  readonly operations: number
  /** The share that is used of the tightest of the other limits. */
  readonly usedRatio: number
}

/** What later operations may need to know of an earlier one. `slot` is the key or the list element that it wrote. */
interface Written extends Pick<Operation, 'action' | 'obj'> {
  readonly slot: string
  readonly depth: number
}

interface Checked {
  readonly bit: bigint
  /** The bits of the change and of all its ancestors. */
  readonly past: bigint
  readonly written: readonly Written[]
}

/** These are no options, because all replicas must use the same. Automerge never forgets history, and slows down with each actor. */
const LIMITS = { changes: 20_000, operations: 200_000, actors: 1000, jsonBytes: 48 * 2 ** 20 }
const ROOT: Written = { action: 'makeMap', obj: '', slot: '', depth: 0 }

export class History {
  readonly #verdicts = new WeakMap<Candidate, Checked | string>()
  readonly #bits = new Map<string, bigint>()

  /** Leaves a change out from now on, with all that builds on it. */
  refuse(change: Candidate, reason: string): void {
    this.#verdicts.set(change, reason)
  }

  select(candidates: readonly Candidate[]): Selection {
    const accepted = new Map<string, Candidate>()
    const reasons = new Map<string, string>()
    const chains = new Map<string, Candidate[]>()
    let used = { operations: 0, jsonBytes: 0, ratio: 0 }
    const accept = (change: Candidate): string | undefined => {
      const parents = change.deps.flatMap((hash) => accepted.get(hash) ?? [])
      if (parents.length < change.deps.length) return 'the change builds on one that is missing or refused'
      const chain = chains.get(change.actor) ?? []
      if (change.seq <= chain.length) return 'the author has made another change with the same sequence number'
      if (change.seq > chain.length + 1) return 'the change skips a sequence number'
      const operations = used.operations + change.operationCount
      const jsonBytes = used.jsonBytes + change.jsonBytes
      const actors = chains.size + (chain.length === 0 ? 1 : 0)
      const ratio = Math.max((accepted.size + 1) / LIMITS.changes, actors / LIMITS.actors, jsonBytes / LIMITS.jsonBytes)
      if (ratio > 1 || operations > LIMITS.operations) return 'the history of the document is full'
      const verdict = this.#verdicts.get(change) ?? this.#check(change, parents, chains)
      this.#verdicts.set(change, verdict)
      if (typeof verdict === 'string') return verdict
      used = { operations, jsonBytes, ratio }
      chain.push(change)
      chains.set(change.actor, chain)
      accepted.set(change.hash, change)
      return undefined
    }
    for (const change of candidates.toSorted((a, b) => a.startOp - b.startOp || (a.id < b.id ? -1 : 1))) {
      const reason = accept(change)
      if (reason !== undefined) reasons.set(change.id, reason)
    }
    return { accepted, reasons, operations: used.operations, usedRatio: used.ratio }
  }

  #check(change: Candidate, parents: readonly Candidate[], chains: ReadonlyMap<string, readonly Candidate[]>): Checked | string {
    const past = parents.reduce((bits, parent) => bits | (this.#checked(parent)?.past ?? 0n), 0n)
    const ancestor = (other: Candidate | undefined): Checked | undefined => {
      const checked = other && this.#checked(other)
      return checked !== undefined && ((past >> checked.bit) & 1n) === 1n ? checked : undefined
    }
    const nextOp = parents.reduce((next, parent) => Math.max(next, parent.startOp + parent.operationCount), 1)
    if (change.startOp !== nextOp) return 'the change does not continue the numbering of its ancestors'
    if (change.seq > 1 && !ancestor(chains.get(change.actor)?.at(-1))) return "the change does not build on its author's previous one"

    const written: Written[] = []
    const find = (id: string): Written | undefined => {
      if (id === '_root') return ROOT
      const [digits, actor = ''] = id.split('@')
      const counter = Number(digits)
      if (actor === change.actor && counter >= change.startOp) return written[counter - change.startOp]
      const source = chains.get(actor)?.findLast(({ startOp }) => startOp <= counter)
      return source && ancestor(source)?.written[counter - source.startOp]
    }
    for (const operation of unpackChange(change.bytes).ops) {
      const result = checkOperation(operation, `${change.startOp + written.length}@${change.actor}`, find)
      if (typeof result === 'string') return `the change ${result}`
      written.push(result)
    }
    const bit = this.#bits.get(change.hash) ?? BigInt(this.#bits.size)
    this.#bits.set(change.hash, bit)
    return { bit, past: past | (1n << bit), written }
  }

  #checked(change: Candidate): Checked | undefined {
    const verdict = this.#verdicts.get(change)
    return typeof verdict === 'string' ? undefined : verdict
  }
}

function checkOperation(operation: Operation, id: string, find: (id: string) => Written | undefined): Written | string {
  const { action, obj, key, elemId, insert = false, value, pred } = operation
  const parent = find(obj)
  if (!parent?.action.startsWith('make')) return 'writes to an object that does not exist'
  const isText = parent.action === 'makeText'
  if (parent.depth >= MAX_DEPTH && !isText) return `nests more than ${MAX_DEPTH} levels`
  if (parent.action === 'makeMap' ? key === undefined || insert : key !== undefined) return 'mistakes the type of an object'
  const isCharacter = insert && typeof value === 'string' && /^.$/su.test(value)
  if (isText && action !== 'del' && !isCharacter) return 'puts something other than characters into a text'
  if (!isText && value !== undefined && !isPlainValue(value)) return 'writes a malformed value'
  const isAt = (otherId: string, slot: string): boolean => {
    const other = find(otherId)
    return other?.obj === obj && other.slot === slot && other.action !== 'del'
  }
  if (elemId !== undefined && !(elemId === '_head' ? insert : isAt(elemId, elemId))) return 'names a list item that does not exist'
  const slot = insert ? id : (key ?? elemId ?? '')
  const mustReplace = action === 'del' || (elemId !== undefined && !insert)
  if ((mustReplace && pred.length === 0) || !pred.every((other) => isAt(other, slot))) return 'replaces a value that does not exist'
  return { action, obj, slot, depth: parent.depth + 1 }
}

function isPlainValue(json: string): boolean {
  try {
    const value: unknown = JSON.parse(json)
    return typeof value === 'string' ? isWellFormed(value) : value === null || typeof value === 'boolean' || Number.isFinite(value)
  } catch {
    return false
  }
}
