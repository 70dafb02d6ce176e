import { ByteWriter } from '@dwcp/base'
import { isDwcpError } from '@dwcp/interface'
import { SeededRandom } from '@dwcp/sim'
import { describe, expect, test } from 'vitest'
import { votersOnly } from '../pbft/data/configuration.js'
import type { Item, PbftContent, Statement } from '../pbft/data/message.js'
import type { Ballot, PbftRecord } from '../pbft/data/stored.js'
import type { Payload } from '../raft/entry.js'
import { readEntry, writeEntry } from './entry-codec.js'
import {
  decodeItems,
  decodePbftMessage,
  decodePbftRecord,
  encodeItems,
  encodePbftMessage,
  encodePbftRecord,
  readBallot,
  writeBallot,
} from './pbft-codec.js'
import { wireReader } from './wire-reader.js'

const MUTANTS = Number(process.env['DWCP_MUTATIONS'] ?? 3000) / 30
const members = ['a', 'b', 'c', 'd']
const configuration = { members, keys: ['A', 'B', 'C', 'D'], operators: ['O'], snapshotEntries: 300 }
const envelope = { epochId: 'e1'.repeat(32), configuration }
const digest = 'd2'.repeat(32)
const signature = new Uint8Array(64).fill(7)
const place = { sequence: 2 ** 40, digest }
const signed = (kind: Statement['kind']): Statement => ({ kind, signer: 'c', view: 200, ...place, signature })
const request = { statement: signed('request'), body: Uint8Array.of(1, 2, 3) }
const batch = { timeMs: 1234, requests: [request, request] }
const certificate = { view: 3, ...place, signatures: ['a', 'b', 'd'].map((signer) => ({ signer, signature })) }
const change = { statement: signed('view-change'), stable: certificate, prepared: [certificate], accepted: [{ view: 4, ...place }] }
const newView = { statement: signed('new-view'), changes: [change] }
const contradiction = [signed('prepare'), signed('prepare')] as const
const position = { view: 1, isActive: true, suspects: false, isBegun: true, executed: 40, stable: 32 }

const MESSAGES: readonly PbftContent[] = [
  { kind: 'request', request },
  { kind: 'pre-prepare', statement: signed('prepare'), batch, isFast: true },
  { kind: 'prepare', statement: signed('prepare') },
  { kind: 'commit', view: 5, ...place },
  { kind: 'checkpoint', statement: signed('checkpoint') },
  { kind: 'stable', certificate },
  { kind: 'view-change', change },
  { kind: 'new-view', newView },
  { kind: 'status', status: { ...position, snapshot: place, key: 'K', liars: ['b'], timeMs: 9, sentMs: 8, echoMs: 7 } },
  { kind: 'ask', sequence: 17 },
  { kind: 'decided', sequence: 17, digests: [digest, digest] },
  { kind: 'fetch', ...place },
  { kind: 'batch', ...place, batch },
  { kind: 'evidence', contradiction },
  { kind: 'accept', view: 5, ...place },
]
const RECORDS: readonly PbftRecord[] = [
  { kind: 'batch', ...place, batch },
  { kind: 'accepted', view: 4, ...place },
  { kind: 'decided', ...place },
  { kind: 'prepared', certificate },
  { kind: 'stable', certificate },
]
const ITEMS: readonly Item[] = [
  { kind: 'command', proposal: Uint8Array.of(9, 8) },
  { kind: 'offer', machine: 'kv', version: 3 },
  { kind: 'order', next: { members, pbft: configuration }, reason: 'why', signature },
  { kind: 'order', next: { members: ['a'], pbft: undefined }, reason: '', signature: new Uint8Array(0) },
]
const PAYLOADS: readonly Payload[] = [
  { kind: 'seal', next: votersOnly(members), reason: 'why', pbft: configuration },
  { kind: 'command', command: Uint8Array.of(1), author: 'd' },
]
const ballot: Ballot = { starts: 2, isBegun: true, view: 200, change, newView, evidence: [contradiction] }

const caseOf = (name: string, value: unknown, bytes: Uint8Array, decode: (bytes: Uint8Array) => unknown) => ({
  name,
  value,
  bytes: new Uint8Array(bytes),
  decode,
})

function entryOf(payload: Payload): Uint8Array {
  const to = new ByteWriter()
  writeEntry(to, { index: 1, term: 2, payload })
  return to.finish()
}

describe.each([
  ...MESSAGES.map((one) =>
    caseOf(`message ${one.kind}`, one, encodePbftMessage(envelope, one), (bytes) => decodePbftMessage(envelope, bytes)),
  ),
  ...RECORDS.map((one) => caseOf(`record ${one.kind}`, one, encodePbftRecord(one, members), (bytes) => decodePbftRecord(bytes, members))),
  ...ITEMS.map((one) => caseOf(`item ${one.kind}`, [one], encodeItems([one]), decodeItems)),
  ...PAYLOADS.map((one) => caseOf(`entry ${one.kind}`, one, entryOf(one), (bytes) => readEntry(wireReader(bytes), 1).payload)),
  caseOf('ballot', ballot, writeBallot(new ByteWriter(), ballot, members).finish(), (bytes) => readBallot(wireReader(bytes), members)),
])('$name', ({ bytes, decode, name, value }) => {
  const outcomeOf = (input: Uint8Array): unknown => {
    try {
      decode(input)
      return 'read'
    } catch (error) {
      return isDwcpError(error, 'ERR_ACP_MALFORMED') ? 'refused' : error
    }
  }

  test('comes back as it was, is refused wherever it is cut, and is read or refused whatever is changed', () => {
    expect(decode(bytes)).toEqual(value)
    expect(new Set(Array.from({ length: bytes.length - 1 }, (_, at) => outcomeOf(bytes.subarray(0, at + 1))))).toEqual(new Set(['refused']))
    const random = new SeededRandom(Number(process.env['DWCP_SEED'] ?? 1)).stream(name)
    const outcomes = new Set<unknown>(['read', 'refused'])
    for (let count = 0; count < MUTANTS; count += 1) {
      const mutant = bytes.slice()
      for (let left = 1 + random.below(3); left > 0; left -= 1) mutant[random.below(mutant.length)] = random.below(256)
      outcomes.add(outcomeOf(mutant))
    }
    expect([...outcomes]).toEqual(['read', 'refused'])
  })
})

test('a message has the documented bytes, and is refused in another epoch and with more bytes', () => {
  const bytes = encodePbftMessage(envelope, { kind: 'commit', view: 5, sequence: 300, digest })
  expect(Buffer.from(bytes).toString('hex')).toBe(`010203${envelope.epochId}05ac02${digest}`)
  expect(() => decodePbftMessage({ ...envelope, epochId: digest }, bytes)).toThrow('another cluster, epoch')
  expect(() => decodePbftMessage(envelope, Uint8Array.of(...bytes, 0))).toThrow(expect.objectContaining({ code: 'ERR_ACP_MALFORMED' }))
})
