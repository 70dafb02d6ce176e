// What the migration of a durable workload sends of its log, as opaque chunks. docs/internals/wire/durable.md describes each byte.
import { ByteReader, ByteWriter } from '@dwcp/base'
import type { LogPosition, LogRecord, StateChunk } from '@dwcp/interface'
import { invalidState } from '../../errors.js'
import { opaqueParts } from '../../state-parts.js'
import type { Failures } from '../../worker/recorder.js'
import { decodeLogEnd } from './checkpoint-format.js'

export type LogEndState = LogPosition & Failures

export type LogPart =
  /** The pages that were sent so far are the memory at `end`. */
  | { readonly kind: 'checkpoint'; readonly end: LogEndState; readonly memoryDigest: string; readonly host: Uint8Array }
  /** They follow the checkpoint, or the records before. */
  | { readonly kind: 'records'; readonly records: readonly LogRecord[] }
  | { readonly kind: 'end'; readonly end: LogEndState }

const KINDS = ['checkpoint', 'records', 'end'] as const

export function* logChunks(part: LogPart): Iterable<StateChunk> {
  const to = new ByteWriter().u8(KINDS.indexOf(part.kind))
  if (part.kind === 'records') for (const { data, index, term } of part.records) to.varint(index).varint(term).varint(data.length).raw(data)
  else to.text(JSON.stringify(part.end))
  if (part.kind === 'checkpoint') to.text16(part.memoryDigest).raw(part.host)
  for (const bytes of opaqueParts('log', to.finish())) yield { kind: 'opaque', bytes }
}

/** @throws `ERR_MIGRATION_STATE_INVALID` */
export function decodeLogPart(bytes: Uint8Array): LogPart {
  const from = new ByteReader(bytes, (reason) => invalidState(`a part of its log cannot be read (${reason})`))
  const kind = KINDS[from.u8()]
  if (kind === undefined) throw from.error('this version does not know its kind')
  if (kind === 'records') {
    const records: LogRecord[] = []
    while (!from.isAtEnd) records.push({ index: from.varint(), term: from.varint(), data: from.take(from.varint()) })
    return { kind, records }
  }
  const end = decodeLogEnd(from.take(from.varint()))
  return kind === 'end' ? { kind, end } : { kind, end, memoryDigest: from.text16(), host: from.rest() }
}
