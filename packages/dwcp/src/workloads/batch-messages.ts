// The form in which a client has many requests open. docs/internals/wire/requests.md describes each byte.
import { createHash } from 'node:crypto'
import { ByteReader, ByteWriter } from '@dwcp/base'
import type { NodeId, WorkloadId } from '@dwcp/interface'
import { CLIENT_NAME_PREFIX } from '../links/link-monitor.js'
import type { Call, Calls, Result, Results } from './batch-types.js'

export const CALLS_CHANNEL = 'workload/calls'
export const RESULTS_CHANNEL = 'workload/results'
export const MAX_NAME_LENGTH = 256

/** The kinds by their numbers on the wire, of which 4 is no longer sent. */
const RESULT_KINDS = ['answer', 'refused', 'returned', 'interrupted', undefined, 'held'] as const
const FLAGS = { repeated: 1, tenant: 2, traceparent: 4, named: 8 } as const
/** The first byte of a message that is no part of a longer one. */
const WHOLE = 0
/** No request has this sequence. A mark follows it. */
const MARK = 0

/** The name whose lanes a client uses. It includes the authenticated name, so that nobody can ask on the lanes of another. */
export function laneOwner(name: NodeId, instance: string): string {
  return CLIENT_NAME_PREFIX + createHash('sha256').update(`${instance} ${name}`).digest('base64url').slice(0, 16)
}

/** The name whose lanes a named caller uses. It is no client's, since no instance has a space. */
export const namedLaneOwner = (name: string): string => laneOwner(name, ' ')

export function beginCalls(instance: string, workload: WorkloadId): ByteWriter {
  return new ByteWriter().u8(WHOLE).text(instance).text(workload)
}

/** Adds how far a durable workload has come to a batch of calls or results. */
export const withMark = (to: ByteWriter, mark: string | undefined): ByteWriter => (mark === undefined ? to : to.varint(MARK).text(mark))

export function writeCall(to: ByteWriter, { sequence, lane, order, isRepeated, tenant, traceparent, named, payload }: Call): void {
  to.varint(sequence).varint(lane).varint(order)
  const labels = (tenant === undefined ? 0 : FLAGS.tenant) | (traceparent === undefined ? 0 : FLAGS.traceparent)
  to.u8((isRepeated ? FLAGS.repeated : 0) | labels | (named === undefined ? 0 : FLAGS.named))
  if (tenant !== undefined) to.text(tenant)
  if (traceparent !== undefined) to.text(traceparent)
  if (named !== undefined) to.text(named.name).varint(named.sequence)
  to.varint(payload.length).raw(payload)
}

/** The payloads are views of the message. @throws RangeError */
export function readCalls(message: Uint8Array): Calls {
  const from = readerOf(message)
  const instance = readText(from, MAX_NAME_LENGTH)
  const workload = readText(from, MAX_NAME_LENGTH)
  if (workload === '' || instance.includes(' ')) throw from.error('the workload has no name, or the instance has a space')
  const calls: Call[] = []
  let mark: string | undefined
  while (!from.isAtEnd) {
    const sequence = from.varint()
    if (sequence === MARK) {
      mark = readText(from, MAX_NAME_LENGTH)
      continue
    }
    const lane = from.varint()
    const order = from.varint()
    const flags = from.u8()
    if (flags >= 2 * FLAGS.named) throw from.error(`the flags ${flags} are not known`)
    const tenant = flags & FLAGS.tenant ? readText(from, MAX_NAME_LENGTH) : undefined
    const traceparent = flags & FLAGS.traceparent ? readText(from, MAX_NAME_LENGTH) : undefined
    const named = flags & FLAGS.named ? { name: readText(from, MAX_NAME_LENGTH), sequence: from.varint() } : undefined
    calls.push({
      sequence,
      lane,
      order,
      isRepeated: (flags & FLAGS.repeated) !== 0,
      tenant,
      traceparent,
      named,
      payload: from.take(from.varint()),
    })
  }
  return { instance, workload, calls, mark }
}

export function beginResults(workload: WorkloadId): ByteWriter {
  return new ByteWriter().u8(WHOLE).text(workload)
}

export function writeResult(to: ByteWriter, result: Result): void {
  to.varint(result.sequence).u8(RESULT_KINDS.indexOf(result.kind))
  if (result.kind === 'answer') to.varint(result.payload.length).raw(result.payload)
  // 3.4.0 reads a number after the message.
  else if (result.kind === 'refused') to.text(result.code).text(result.message).varint(0)
}

/** The payloads are views of the message. @throws RangeError */
export function readResults(message: Uint8Array): Results {
  const from = readerOf(message)
  const workload = readText(from, MAX_NAME_LENGTH)
  const results: Result[] = []
  let mark: string | undefined
  while (!from.isAtEnd) {
    const sequence = from.varint()
    if (sequence === MARK) {
      mark = readText(from, MAX_NAME_LENGTH)
      continue
    }
    const kind = RESULT_KINDS[from.u8()]
    if (kind === undefined) throw from.error('the kind of a result is not known')
    if (kind === 'answer') results.push({ sequence, kind, payload: from.take(from.varint()) })
    else if (kind === 'refused') {
      const code = readText(from, 64)
      const text = readText(from, 4096)
      from.varint()
      results.push({ sequence, kind, code, message: text })
    } else results.push({ sequence, kind })
  }
  return { workload, results, mark }
}

function readerOf(message: Uint8Array): ByteReader {
  const from = new ByteReader(message, (reason) => new RangeError(`a batch of requests cannot be read: ${reason}`))
  if (from.u8() !== WHOLE) throw from.error('its first byte is not known')
  return from
}

function readText(from: ByteReader, maxLength: number): string {
  const lengthBytes = from.varint()
  if (lengthBytes > 3 * maxLength) throw from.error(`a text has ${lengthBytes} bytes`)
  return from.utf8(lengthBytes)
}
