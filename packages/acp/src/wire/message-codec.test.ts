import { readFile } from 'node:fs/promises'
import { IS_WHOLE } from '@dwcp/sim'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { configurationFrom, NO_MEMBERS, stateOf } from '../raft/configuration.ts'
import type { Entry } from '../raft/entry.ts'
import type { Content, Message } from '../raft/message.ts'
import { decodeMessage, encodeMessage } from './message-codec.ts'

const page = await readFile(new URL('../../../../docs/internals/wire/acp.md', import.meta.url), 'utf8')
const envelope = { cluster: Uint8Array.from({ length: 16 }, (_, n) => n), epoch: 1 }
const said = (content: Content, term = 7): Message => ({ from: 'a', to: 'b', term, ...content })
const configuration = configurationFrom({ ...stateOf(NO_MEMBERS), incoming: ['a', 'b', 'c'], learners: ['d'] })
const command = new TextEncoder().encode('hello')
const entries: readonly Entry[] = [
  { index: 5, term: 6, payload: { kind: 'command', command } },
  { index: 6, term: 7, payload: { kind: 'empty' } },
  { index: 7, term: 7, payload: { kind: 'configuration', configuration: stateOf(configuration) } },
  { index: 8, term: 7, payload: { kind: 'admission', admissionNumber: 9 } },
  {
    index: 9,
    term: 7,
    payload: { kind: 'seal', next: stateOf(configurationFrom({ ...stateOf(NO_MEMBERS), incoming: ['d'] })), reason: 'all' },
  },
]

const messages: Readonly<Record<string, Content>> = {
  vote: { kind: 'vote', lastIndex: 4, lastTerm: 6, isPreVote: true, isTransfer: false },
  'vote reply': { kind: 'vote-reply', isPreVote: false, isGranted: true },
  append: { kind: 'append', previousIndex: 4, previousTerm: 6, commitIndex: 3, entries },
  'append reply': { kind: 'append-reply', index: 7 },
  'append reply by a newcomer': { kind: 'append-reply', index: 7, admissionNumber: 9 },
  'append rejected': { kind: 'append-rejected', previousIndex: 4, hintIndex: 2, hintTerm: 1 },
  heartbeat: { kind: 'heartbeat', round: 2 ** 33, commitIndex: 3 },
  'heartbeat reply': { kind: 'heartbeat-reply', round: 9 },
  snapshot: { kind: 'snapshot', snapshot: { index: 7, term: 7, configuration } },
  'timeout now': { kind: 'timeout-now' },
  call: { kind: 'call' },
  feed: {
    kind: 'feed',
    leader: 'c',
    round: 9,
    isBeat: true,
    isAsking: false,
    dueIndex: 3,
    share: { first: 'b', last: 'e', feeders: ['b'] },
    previousIndex: 4,
    previousTerm: 6,
    entries: entries.slice(0, 1),
  },
  'feed snapshot': { kind: 'feed-snapshot', snapshot: { index: 7, term: 7, configuration } },
  follow: {
    kind: 'follow',
    round: 9,
    commitIndex: 4,
    lastIndex: 5,
    lastTerm: 6,
    isFed: true,
    isServed: false,
    isHidden: true,
    deputy: 'd',
    silent: ['e'],
    admissionNumbers: [8],
  },
}

test.each(Object.entries(messages))(
  '"%s" has the bytes that docs/internals/wire/acp.md shows, and is read back from them',
  (name, content) => {
    const bytes = encodeMessage(envelope, said(content))
    expect(page).toContain(`| ${name} | \`${Buffer.from(bytes).toString('hex')}\` |`)
    expect(decodeMessage(bytes, 'a', 'b')).toEqual({ envelope, message: said(content) })
  },
)

test.each(Object.entries(messages))('"%s" that was cut anywhere, or has more, is refused', (_, content) => {
  const bytes = encodeMessage(envelope, said(content))
  for (let end = 0; end < bytes.byteLength; end += 1)
    expect(() => decodeMessage(bytes.subarray(0, end), 'a', 'b')).toThrow(expect.objectContaining({ code: 'ERR_ACP_MALFORMED' }))
  expect(() => decodeMessage(Uint8Array.of(...bytes, 0), 'a', 'b')).toThrow(expect.objectContaining({ code: 'ERR_ACP_MALFORMED' }))
})

test('any bytes are one message, which has no other form, or are refused with a code', async () => {
  const seeds = Object.values(messages).map((content) => encodeMessage(envelope, said(content)))
  await fc.assert(
    fc.property(fc.constantFrom(...seeds), fc.array(fc.tuple(fc.nat(200), fc.nat(255)), { maxLength: 4 }), (seed, changes) => {
      const bytes = Uint8Array.from(seed)
      for (const [at, value] of changes) if (at < bytes.byteLength) bytes[at] = value
      let decoded: ReturnType<typeof decodeMessage>
      try {
        decoded = decodeMessage(bytes, 'a', 'b')
      } catch (error) {
        expect(error).toMatchObject({ code: expect.stringMatching(/^ERR_ACP_(MALFORMED|CONFIGURATION_INVALID)$/) })
        return
      }
      expect(encodeMessage(decoded.envelope, decoded.message)).toEqual(bytes)
    }),
    { numRuns: IS_WHOLE ? 3000 : 1000 },
  )
})

test('a cluster has a name of 16 bytes, and a member one of 65,535 at most', () => {
  expect(() => encodeMessage({ cluster: new Uint8Array(15), epoch: 0 }, said({ kind: 'timeout-now' }))).toThrow(RangeError)
  const long = configurationFrom({ ...stateOf(NO_MEMBERS), incoming: ['x'.repeat(65_536)] })
  expect(() => encodeMessage(envelope, said({ kind: 'snapshot', snapshot: { index: 1, term: 1, configuration: long } }))).toThrow(
    RangeError,
  )
})
