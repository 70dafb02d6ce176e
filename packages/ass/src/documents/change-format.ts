// A change travels as a version byte and the deflated JSON of its operations. Automerge's own format lets a few bytes stand for millions
// of operations, so its decoder never sees the bytes of a peer.

import { createHash } from 'node:crypto'
import { deflateRawSync, inflateRawSync } from 'node:zlib'
import { codeOf } from '@dwcp/base'
import * as v from 'valibot'
import { isKey, isWellFormed } from './edits.js'

/** An operation of Automerge. Maps are addressed by `key`, lists and texts by `elemId`. `pred` names the operations that it replaces. */
export interface Operation {
  readonly action: 'set' | 'del' | 'makeMap' | 'makeList' | 'makeText'
  readonly obj: string
  readonly key?: string
  readonly elemId?: string
  readonly insert?: boolean
  /** One character in a text. Elsewhere it is the JSON of a string, a number, a boolean or null. */
  readonly value?: string
  readonly pred: readonly string[]
}

export interface Change {
  readonly actor: string
  readonly seq: number
  readonly startOp: number
  readonly deps: readonly string[]
  readonly ops: readonly Operation[]
}

const VERSION = 1
const MAX_PACKED_BYTES = 60_000
const MAX_JSON_BYTES = 4 * 2 ** 20

const matching = (pattern: RegExp) => v.pipe(v.string(), v.regex(pattern))
const setOf = (item: v.GenericSchema<string>) =>
  v.pipe(
    v.array(item),
    v.check((items) => new Set(items).size === items.length),
  )
const COUNTER = v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(2 ** 30))
const OPERATION_ID = matching(/^[1-9]\d{0,8}@[0-9a-f]{32}$/)
const OPERATION = v.pipe(
  v.strictObject({
    action: v.picklist(['set', 'del', 'makeMap', 'makeList', 'makeText']),
    obj: v.union([OPERATION_ID, v.literal('_root')]),
    key: v.exactOptional(v.pipe(v.string(), v.check(isKey))),
    elemId: v.exactOptional(v.union([OPERATION_ID, v.literal('_head')])),
    insert: v.exactOptional(v.boolean()),
    value: v.exactOptional(v.pipe(v.string(), v.check(isWellFormed))),
    pred: setOf(OPERATION_ID),
  }),
  v.check(({ key, elemId }) => (key === undefined) !== (elemId === undefined)),
  v.check(({ action, value }) => (action === 'set') === (value !== undefined)),
)
const CHANGE = v.strictObject({
  actor: matching(/^[0-9a-f]{32}$/),
  seq: COUNTER,
  startOp: COUNTER,
  deps: setOf(matching(/^[0-9a-f]{64}$/)),
  ops: v.pipe(v.array(OPERATION), v.nonEmpty()),
})

/** The first half of each actor of a node. It keeps other nodes from using up that actor's sequence numbers. */
export function actorPrefix(author: string): string {
  return createHash('sha256').update(author).digest('hex').slice(0, 16)
}

export function packChange({ actor, seq, startOp, deps, ops }: Readonly<Record<keyof Change, unknown>>): Uint8Array {
  return new Uint8Array(Buffer.concat([Uint8Array.of(VERSION), deflateRawSync(JSON.stringify({ actor, seq, startOp, deps, ops }))]))
}

/** @throws An error that says why the bytes are no change. */
export function unpackChange(bytes: Uint8Array): Change & { readonly jsonBytes: number } {
  if (bytes.length > MAX_PACKED_BYTES) throw new Error(`the change has more than ${MAX_PACKED_BYTES} bytes`)
  if (bytes[0] !== VERSION) throw new Error('the change has an unknown format')
  const { json, jsonBytes } = inflate(bytes.subarray(1))
  const parsed = v.safeParse(CHANGE, json, { abortEarly: true })
  if (!parsed.success) throw new Error(`the change is malformed at "${v.getDotPath(parsed.issues[0])?.slice(0, 80) ?? ''}"`)
  return { ...parsed.output, jsonBytes }
}

function inflate(bytes: Uint8Array): { readonly json: unknown; readonly jsonBytes: number } {
  try {
    const text = inflateRawSync(bytes, { maxOutputLength: MAX_JSON_BYTES })
    return { json: JSON.parse(text.toString()), jsonBytes: text.length }
  } catch (cause) {
    throw new Error(
      codeOf(cause) === 'ERR_BUFFER_TOO_LARGE' ? `the change unpacks to more than ${MAX_JSON_BYTES} bytes` : 'the change is damaged',
      {
        cause,
      },
    )
  }
}
