import { randomInt } from 'node:crypto'
import type { CommandId } from '@dwcp/interface'

/** The result of an applied command, for when the command is repeated. */
export interface RememberedResult {
  readonly index: number
  readonly result: Uint8Array
}

/** How many results are remembered, so that a repeated command is not applied again. All members remember the same ones. */
const COUNT_MAX = 65_536
const RESULT_BYTES_MAX = 67_108_864

/** The offsets of the fields of a record. The id is followed by the result. `earlier` is the record before it in the same bucket. */
const FIELD = { earlier: 0, hash: 4, index: 8, idBytes: 16, resultBytes: 20, id: 24 } as const
const NONE = -1
const BYTES_PER_BUCKET = 64
const SEED = randomInt(2 ** 32)

/**
 * The results of the latest commands, as a hash table over one array of records. In a `Map` each would be several objects that live just
 * long enough to be copied by the garbage collector.
 *
 * Records are only appended. A full array is replaced by a new one without the forgotten records, so a reader of the old one is not disturbed.
 */
export class RememberedResults {
  #records = new Records(0)
  /** The newest record of each bucket. */
  #buckets = new Int32Array(1).fill(NONE)
  #start = 0
  #end = 0
  #count = 0
  #resultBytes = 0
  /** The index of the last command whose result was forgotten. */
  forgottenIndex: number

  constructor(forgottenIndex = 0) {
    this.forgottenIndex = forgottenIndex
  }

  get(id: CommandId): Uint8Array | undefined {
    const records = this.#records
    const hash = hashOf(id)
    const { fields } = records
    for (let at = this.#buckets[hash % this.#buckets.length] ?? NONE; at >= this.#start; at = fields.getInt32(at + FIELD.earlier))
      if (fields.getInt32(at + FIELD.hash) === hash && records.idAt(at) === id) return new Uint8Array(records.resultAt(at))
    return undefined
  }

  /** Copies the result, and forgets the oldest ones as far as the limits call for it. */
  add(id: CommandId, index: number, result: Uint8Array): void {
    // A character takes at most three bytes.
    this.#reserve(FIELD.id + 3 * id.length + result.length)
    const records = this.#records
    const at = this.#end
    const { bytes, fields } = records
    const idBytes = bytes.write(id, at + FIELD.id)
    bytes.set(result, at + FIELD.id + idBytes)
    fields.setInt32(at + FIELD.hash, hashOf(id))
    fields.setFloat64(at + FIELD.index, index)
    fields.setInt32(at + FIELD.idBytes, idBytes)
    fields.setInt32(at + FIELD.resultBytes, result.length)
    this.#link(at)
    this.#end = records.after(at)
    this.#count += 1
    this.#resultBytes += result.length
    for (; this.#count > COUNT_MAX || this.#resultBytes > RESULT_BYTES_MAX; this.#start = records.after(this.#start)) {
      this.#count -= 1
      this.#resultBytes -= fields.getInt32(this.#start + FIELD.resultBytes)
      this.forgottenIndex = fields.getFloat64(this.#start + FIELD.index)
    }
  }

  /** The results at the time of the call, the oldest first. */
  entries(): Iterable<readonly [CommandId, RememberedResult]> {
    return this.#records.between(this.#start, this.#end)
  }

  #reserve(bytes: number): void {
    if (this.#end + bytes <= this.#records.bytes.length) return
    const kept = this.#records.bytes.subarray(this.#start, this.#end)
    const records = new Records(Math.ceil(1.5 * (kept.length + bytes)))
    records.bytes.set(kept)
    this.#records = records
    this.#buckets = new Int32Array(Math.min(2 * COUNT_MAX, Math.ceil(records.bytes.length / BYTES_PER_BUCKET))).fill(NONE)
    this.#start = 0
    this.#end = kept.length
    for (let at = 0; at < this.#end; at = records.after(at)) this.#link(at)
  }

  #link(at: number): void {
    const { fields } = this.#records
    const bucket = fields.getInt32(at + FIELD.hash) % this.#buckets.length
    fields.setInt32(at + FIELD.earlier, this.#buckets[bucket] ?? NONE)
    this.#buckets[bucket] = at
  }
}

class Records {
  readonly bytes: Buffer
  readonly fields: DataView

  constructor(lengthBytes: number) {
    this.bytes = Buffer.alloc(lengthBytes)
    this.fields = new DataView(this.bytes.buffer)
  }

  after(at: number): number {
    return this.#idEnd(at) + this.fields.getInt32(at + FIELD.resultBytes)
  }

  idAt(at: number): CommandId {
    return this.bytes.toString('utf8', at + FIELD.id, this.#idEnd(at))
  }

  resultAt(at: number): Uint8Array {
    return this.bytes.subarray(this.#idEnd(at), this.after(at))
  }

  *between(start: number, end: number): Generator<readonly [CommandId, RememberedResult], void, undefined> {
    for (let at = start; at < end; at = this.after(at))
      yield [this.idAt(at), { index: this.fields.getFloat64(at + FIELD.index), result: this.resultAt(at) }]
  }

  #idEnd(at: number): number {
    return at + FIELD.id + this.fields.getInt32(at + FIELD.idBytes)
  }
}

/** A number below 2^31. The seed differs between processes, so that nobody can choose ids that share a bucket. */
function hashOf(id: CommandId): number {
  let hash = SEED
  for (let at = 0; at < id.length; at += 1) {
    hash = Math.imul(hash ^ id.charCodeAt(at), 0x9e37_79b1)
    hash ^= hash >>> 15
  }
  return hash >>> 1
}
