import { OwnTime } from '@dwcp/base'
import { isDwcpError } from '@dwcp/interface'
import { ManualClock, SeededRandom } from '@dwcp/sim'
import { expect, it } from 'vitest'
import { type Claim, decodeMessage, encodeMessage, type SwimMessage } from '../../src/swim/messages.js'
import { Swim } from '../../src/swim/swim.js'
import { SWIM_DEFAULTS } from '../../src/swim/tuning.js'
import { IS_WHOLE, SEED } from './simulated-fleet.js'

const profile = { address: 'h:1', region: 'eu', metadata: Uint8Array.of(7) }
const signature = Uint8Array.of(0xee)
const claim: Claim = { kind: 'claim', id: 'a', incarnation: 300, instance: 5, hasLeft: false, ...profile, signature }
const VECTORS: readonly (readonly [string, SwimMessage])[] = [
  ['00 0001 00000002 00', { kind: 'ping', sequence: 1, digest: 2, isReliable: false }],
  ['01 0001 00000002 01', { kind: 'ack', sequence: 1, digest: 2, isReliable: true }],
  ['02 0001 0161', { kind: 'ping-request', sequence: 1, target: 'a' }],
  ['03 0001', { kind: 'relaying', sequence: 1 }],
  ['04 0001', { kind: 'relayed-ack', sequence: 1 }],
  ['05 01 00000009', { kind: 'digests', digests: [9] }],
  ['06 020100 01 0161ac02', { kind: 'versions', wanted: [true, false], versions: [{ id: 'a', incarnation: 300 }] }],
  ['07 01 0161ac02 00 00000005 00 03683a31 026575 0107 01ee', { kind: 'rumours', rumours: [claim] }],
  [
    '07 01 0161ac02 01 0162 01 01ee',
    { kind: 'rumours', rumours: [{ kind: 'accusation', id: 'a', incarnation: 300, accuser: 'b', isWitness: true, signature }] },
  ],
  ['08', { kind: 'refusal' }],
]

it.each(VECTORS)('writes and reads %s, and refuses each part of it', (hex, message) => {
  const bytes = encodeMessage('f', message)
  expect(Buffer.from(bytes).toString('hex')).toBe(`010166${hex.replaceAll(' ', '')}`)
  expect(decodeMessage(bytes)).toEqual({ fleet: 'f', message })
  for (let length = 0; length < bytes.length; length += 1) expect(() => decodeMessage(bytes.subarray(0, length))).toThrow('cannot be read')
})

it.each<[number, (length: number) => Claim[]]>([
  [32, (length) => Array.from({ length }, () => claim)],
  [255, (length) => [{ ...claim, id: 'a'.repeat(length) }]],
  [1024, (length) => [{ ...claim, metadata: new Uint8Array(length) }]],
  [4096, (length) => [{ ...claim, signature: new Uint8Array(length) }]],
])('reads a field at its limit of %i, and refuses a longer one', (most, rumours) => {
  const read = (length: number) => decodeMessage(encodeMessage('f', { kind: 'rumours', rumours: rumours(length) }))
  expect(read(most).message.kind).toBe('rumours')
  expect(() => read(most + 1)).toThrow(`past ${most}`)
})

it('refuses mutated messages as malformed, or answers them with readable ones', { timeout: 600_000 }, () => {
  const random = new SeededRandom(SEED)
  const below = (bound: number) => random.uint32() % bound
  const clock = new ManualClock()
  const swim = new Swim('b', { time: new OwnTime(clock), profile, incarnation: 1, seed: 1, tuning: { ...SWIM_DEFAULTS, membersMax: 20 } })
  const samples = VECTORS.map(([, message]) => encodeMessage('f', message))
  let answers = 0
  for (let round = 0; round < (IS_WHOLE ? 1_000_000 : 5000); round += 1) {
    const bytes = [...(samples[round % samples.length] as Uint8Array)]
    for (let edits = 1 + below(2); edits > 0; edits -= 1)
      bytes.splice(below(bytes.length), below(4) === 0 ? below(3) : 1, ...(below(8) === 0 ? [] : [below(2) === 0 ? below(4) : below(256)]))
    try {
      const admitted = swim.admit('a', decodeMessage(Uint8Array.from(bytes)).message)
      if (admitted) swim.receive('a', admitted)
    } catch (error) {
      if (!isDwcpError(error, 'ERR_ACP_MALFORMED')) throw error
    }
    clock.pass(20)
    swim.tick()
    for (const output of swim.drain())
      if (output.kind === 'send' && decodeMessage(encodeMessage('f', output.message)).fleet === 'f') answers += 1
  }
  expect(answers).toBeGreaterThan(100)
})
