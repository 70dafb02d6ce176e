// What two trust stores need to find out which statements they do not share. The format is in docs/internals/wire/trust.md.

import { hash } from 'node:crypto'

/** What a peer has said of its statements. */
export interface PeerDigest {
  /** In hexadecimal digits. */
  readonly digest: string
  /** Whether it is of 3.4.0, which has one digest of all statements and no buckets. */
  readonly isFlat: boolean
  /** The sum of each bucket, if it has sent those. */
  readonly sums?: Buffer
}

const BUCKETS = 256
const SUM_BYTES = 16
const FLAT_DIGEST_BYTES = 32

const flatDigestOf = (statements: Iterable<string>): Buffer => hash('sha256', [...statements].sort().join('\n'), 'buffer')
const sumOf = (statements: Iterable<string>): Buffer => flatDigestOf(statements).subarray(0, SUM_BYTES)
const digestOf = (sums: Uint8Array): string => hash('sha256', sums, 'hex').slice(0, 2 * SUM_BYTES)
const bucketOf = (statement: string): number => hash('sha256', statement, 'buffer').readUInt8(0)

/** Reads a message of `trust-state`, whose length says what it is. Undefined if it is none. */
export function readDigest(message: Uint8Array): PeerDigest | undefined {
  const { length } = message
  if (length === BUCKETS * SUM_BYTES) return { digest: digestOf(message), isFlat: false, sums: Buffer.from(message) }
  if (length !== SUM_BYTES && length !== FLAT_DIGEST_BYTES) return undefined
  return { digest: Buffer.from(message).toString('hex'), isFlat: length === FLAT_DIGEST_BYTES }
}

/** The statements of a trust store in 256 buckets with a sum each. A new statement costs the hashing of one bucket. */
export class StatementIndex {
  #statements: readonly string[] = []
  readonly #bucketOf = new Map<string, number>()
  readonly #buckets: readonly Set<string>[] = Array.from({ length: BUCKETS }, () => new Set())
  #sums = Buffer.alloc(BUCKETS * SUM_BYTES, sumOf([]))
  #digest = digestOf(this.#sums)
  #flatDigest: string | undefined
  /** The buckets that each peer has got since the last change. */
  #sent = new WeakMap<object, Set<number>>()

  get sums(): Uint8Array {
    return this.#sums
  }

  /** The digest in the form that a peer understands. Only one of 3.4.0 costs a sort of all statements. */
  digestFor(peer: PeerDigest | undefined): string {
    if (!peer?.isFlat) return this.#digest
    this.#flatDigest ??= flatDigestOf(this.#statements).toString('hex')
    return this.#flatDigest
  }

  /** Takes the statements that the store has now. @returns the new ones, or undefined if none has come or gone. */
  update(statements: readonly string[]): readonly string[] | undefined {
    const before = this.#statements
    let same = 0
    // Admissions come at the end, so mostly nothing else is looked up.
    while (same < before.length && before[same] === statements[same]) same += 1
    this.#statements = [...statements]
    const added = [...new Set(statements.slice(same))].filter((text) => !this.#bucketOf.has(text))
    const removed = same === before.length ? [] : [...new Set(before.slice(same)).difference(new Set(statements))]
    if (added.length + removed.length === 0) return undefined
    this.#toggle([...added, ...removed])
    return added
  }

  /**
   * The statements of the buckets in which a peer differs, in the order of the store. Those of 3.4.0 differ in all.
   * @param connection - Gets each bucket once until the next change, however often it asks.
   */
  takeUnsent(connection: object, { digest, isFlat, sums }: PeerDigest): readonly string[] {
    if (digest === this.digestFor({ digest, isFlat })) return []
    const sent = this.#sent.get(connection) ?? new Set()
    const differs = (at: number): boolean => isFlat || (sums !== undefined && !sumAt(sums, at).equals(sumAt(this.#sums, at)))
    const due = new Set(this.#buckets.keys().filter((at) => !sent.has(at) && differs(at)))
    if (due.size === 0) return []
    this.#sent.set(connection, sent.union(due))
    return this.#statements.filter((text) => due.has(this.#bucketOf.get(text) ?? -1))
  }

  /** Removes those of the statements that are there, and adds the others. */
  #toggle(statements: readonly string[]): void {
    const changed = new Set<number>()
    for (const text of statements) {
      const at = bucketOf(text)
      changed.add(at)
      if (this.#bucketOf.delete(text)) this.#buckets[at]?.delete(text)
      else {
        this.#bucketOf.set(text, at)
        this.#buckets[at]?.add(text)
      }
    }
    // The former sums may still be waiting to be sent.
    this.#sums = Buffer.from(this.#sums)
    for (const at of changed) this.#sums.set(sumOf(this.#buckets[at] ?? []), at * SUM_BYTES)
    this.#digest = digestOf(this.#sums)
    this.#flatDigest = undefined
    this.#sent = new WeakMap()
  }
}

const sumAt = (sums: Buffer, at: number): Buffer => sums.subarray(at * SUM_BYTES, (at + 1) * SUM_BYTES)
