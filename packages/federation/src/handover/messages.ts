// What the source of a hand-over says to its target. Each message is an object, whose receipt is the answer
// (docs/internals/wire/handover.md).
import { ByteReader, ByteWriter, LinkedAbort, readStreamLimited } from '@dwcp/base'
import type { Control } from '@dwcp/control'
import type { DurableOptions, FleetMigrationReport } from '@dwcp/core'
import { DwcpError, type MessageTransport, type NodeId, type ObjectProgress } from '@dwcp/interface'
import * as v from 'valibot'
import { federationError } from '../errors.js'
import type { Parts } from '../parts.js'

export const CHANNEL = 'handover.1'
/** A body must have room for the largest program. */
const MAX_BODY_BYTES = 64 << 20
/** How long a paused workload waits for one step of its hand-over. */
export const STEP_TIMEOUT_MS = 5000

const Count = v.pipe(v.number(), v.safeInteger(), v.minValue(0))
const Size = v.exactOptional(v.number())
const Durable = v.object({ takeOverMs: Size, replayMs: Size, logBytes: Size, whenFewer: v.exactOptional(v.picklist(['go on', 'wait'])) })
const attempt = v.pipe(v.string(), v.uuid())
const Head = v.variant('kind', [
  v.object({ kind: v.literal('admit'), attempt, papers: v.unknown(), durable: Durable }),
  v.object({ kind: v.literal('checkpoint'), attempt }),
  v.object({ kind: v.literal('records'), attempt, first: Count, isLast: v.boolean() }),
  v.object({ kind: v.literal('ask'), attempt, workload: v.string() }),
])

export type Attempt = Parameters<Control['handOvers']['offer']>[1]

/** What goes along with a workload: its spec, its tenant, its identity and its program. */
export type Manifest = Awaited<ReturnType<Control['handOvers']['papers']>>

/** What a hand-over has measured. */
export type Figures = Pick<FleetMigrationReport, 'epoch' | 'pausedMs' | 'rawBytes' | 'wireBytes'>

export type Message = { readonly attempt: string } & (
  | { readonly kind: 'admit'; readonly papers: unknown; readonly durable: DurableOptions }
  | { readonly kind: 'checkpoint' }
  | { readonly kind: 'records'; readonly first: number; readonly isLast: boolean }
  | { readonly kind: 'ask'; readonly workload: string }
)
type Body = AsyncIterable<Uint8Array> | readonly Uint8Array[]

export const malformed = (why: string): Error => federationError('ERR_FEDERATION_PROTOCOL', `a message of a hand-over is malformed: ${why}`)

export const refusal = (message: string): DwcpError => new DwcpError('ERR_CONTROL_HAND_OVER', message)

export const noAnswer = (timeoutMs: number): Error => new Error(`there was no answer for ${timeoutMs / 1000} s`)

/** Aborts when the time for one step is over, or the federation closes. */
export const stepLimit = ({ clock, closing }: Pick<Parts, 'clock' | 'closing'>): LinkedAbort =>
  new LinkedAbort(closing).abortAfter(clock, STEP_TIMEOUT_MS, () => noAnswer(STEP_TIMEOUT_MS))

/** @returns how many bytes were sent. */
export async function sendMessage(
  transport: MessageTransport,
  to: NodeId,
  [message, body = []]: readonly [Message, Body?],
  options: { readonly signal: AbortSignal; readonly onProgress?: (progress: ObjectProgress) => void },
): Promise<number> {
  const head = new ByteWriter().text16(JSON.stringify(message)).finish()
  const object = Symbol.asyncIterator in body ? { stream: joined(head, body) } : Buffer.concat([head, ...body])
  return (await transport.sendObject(to, CHANNEL, object, { class: 'migration', ...options })).lengthBytes
}

/** The object is verified only when its body has been read to the end. */
export async function readMessage(stream: AsyncIterable<Uint8Array>): Promise<readonly [Message, AsyncIterable<Uint8Array>]> {
  const pieces = stream[Symbol.asyncIterator]()
  let start = Buffer.alloc(0)
  while (start.length < 2 || start.length < 2 + start.readUInt16BE()) {
    const { done, value } = await pieces.next()
    if (done) throw malformed('it ends early')
    start = Buffer.concat([start, value])
  }
  const end = 2 + start.readUInt16BE()
  const head = v.safeParse(v.pipe(v.string(), v.parseJson(), Head), start.toString('utf8', 2, end))
  if (!head.success) throw malformed(head.issues[0].message)
  return [head.output, joined(start.subarray(end), { [Symbol.asyncIterator]: () => pieces })]
}

export const readBody = (body: AsyncIterable<Uint8Array>): Promise<Uint8Array> =>
  readStreamLimited(body, 'a message of a hand-over', { maxBytes: MAX_BODY_BYTES })

export function encodeRecords(records: readonly Uint8Array[]): Uint8Array {
  const writer = new ByteWriter()
  for (const record of records) writer.varint(record.length).raw(record)
  return writer.finish()
}

/** The records are copies, since they stay in memory and each goes to a worker. */
export function decodeRecords(bytes: Uint8Array): readonly Uint8Array[] {
  const reader = new ByteReader(bytes, malformed)
  const records = new Array<Uint8Array>()
  while (!reader.isAtEnd) records.push(new Uint8Array(reader.take(reader.varint())))
  return records
}

async function* joined(first: Uint8Array, rest: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  yield first
  yield* rest
}
