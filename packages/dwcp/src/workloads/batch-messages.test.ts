import { systemClock } from '@dwcp/interface'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { beginCalls, beginResults, readCalls, readResults, writeCall, writeResult } from './batch-messages.js'
import { BatchStream } from './batch-stream.js'
import type { Call, Result } from './batch-types.js'

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

test('calls and results have the bytes that the wire format names, and are read back', () => {
  const call: Call = { sequence: 300, lane: 2, order: 1, isRepeated: true, tenant: 't', traceparent: undefined, payload: Uint8Array.of(9) }
  const calls = beginCalls('i', 'w')
  writeCall(calls, call)
  expect(hex(calls.view())).toBe('0001690177ac0202010301740109')
  expect(readCalls(calls.finish())).toEqual({ instance: 'i', workload: 'w', calls: [call] })

  const results: Result[] = [
    { kind: 'answer', sequence: 1, payload: Uint8Array.of(9) },
    { kind: 'refused', sequence: 2, code: 'E', message: 'm' },
    { kind: 'returned', sequence: 3 },
    { kind: 'interrupted', sequence: 4 },
    { kind: 'held', sequence: 5 },
  ]
  const batch = beginResults('w')
  for (const result of results) writeResult(batch, result)
  expect(hex(batch.view())).toBe('0001770100010902010145016d00030204030505')
  expect(readResults(batch.finish())).toEqual({ workload: 'w', results })
})

test('any bytes are read or refused with a RangeError', async () => {
  const stream = new BatchStream({ send: () => true, isOpen: () => true }, systemClock)
  await fc.assert(
    fc.property(fc.uint8Array({ max: 5, maxLength: 30 }), (bytes) => {
      for (const read of [readCalls, readResults, (part: Uint8Array) => stream.receive(part)]) {
        try {
          read(bytes)
        } catch (error) {
          expect(error).toBeInstanceOf(RangeError)
        }
      }
    }),
  )
})

test('the parts of two messages are never joined, and a whole that is too long is refused at its first part', () => {
  const parts: Uint8Array[] = []
  const stream = new BatchStream({ send: (part) => parts.push(part) > 0, isOpen: () => true }, systemClock)
  for (const filler of [2, 3, 4]) stream.send(new Uint8Array(600_000).fill(filler))
  const received = parts.filter((_, at) => at !== 1 && at !== 2).flatMap((part) => stream.receive(part) ?? [])
  expect(received.map((message) => [message.length, message[0], message.at(-1)])).toEqual([[600_000, 4, 4]])
  expect(() => stream.receive(Uint8Array.of(1, 1, 0x80, 0x80, 0x80, 0x10, 0))).toThrow('are allowed')
})
