import { ByteWriter } from '@dwcp/base'
import { expect, test } from 'vitest'
import { decodeRecord, RECORD_KINDS, writeInput } from './record-format.ts'

const CHECK = Uint8Array.of(1, 2, 3, 4)
const requestsOf = (count: number) =>
  Array.from({ length: count }, (_, at) => ({ client: `é${at}`, sequence: 2 ** 52 + at, payload: new Uint8Array(at) }))

test('a record gives its slices back, with any number of requests and any budget', () => {
  const inputs = [0, 1, 2, 3, 4, 200].flatMap((count) =>
    [1, 2 ** 31 - 1].map((budget) => ({ ticks: count * 2 ** 30, budget, requests: requestsOf(count) })),
  )
  const record = new ByteWriter().u8(RECORD_KINDS.slices)
  for (const input of inputs) writeInput(record, input)
  expect(decodeRecord(record.raw(CHECK).finish())).toEqual({ kind: 'slices', inputs, check: CHECK })
})
