import { expect, test } from 'vitest'
import { CryptoResults, MAX_RESULT_BYTES } from './crypto-results.js'
import { decodeRecord, withResults } from './record-format.js'

const INPUT = { slice: 0, nowMs: 0, budget: 1, requests: [] }
const signing = (): Buffer => Buffer.from(`["sign","P-256","private","${Buffer.alloc(32, 1).toString('base64')}","SHA-256"]\0`)

test('a replayed slice gets the signatures of its first run, and the next one new ones', () => {
  const results = new CryptoResults()
  const slice = (recorded: readonly Uint8Array[] = []) => {
    results.begin(recorded)
    const given = [signing(), signing()].map((request) => request.toString('hex', 0, results.answer(request)))
    return { given, recorded: results.end(INPUT).cryptoResults }
  }
  const first = slice()
  expect(slice(first.recorded)).toEqual(first)
  expect(new Set([...first.given, ...slice().given]).size).toBe(4)
  results.answer(signing())
  results.begin([])
  expect(results.end(INPUT)).toBe(INPUT)
})

test('the results of one slice have a limit', () => {
  const results = new CryptoResults()
  results.begin(Array.from({ length: MAX_RESULT_BYTES / 256 }, () => new Uint8Array(255)))
  for (let call = 0; call < MAX_RESULT_BYTES / 256; call++) results.answer(new Uint8Array(255))
  expect(() => results.answer(new Uint8Array(0))).toThrow('bytes of signatures without waiting')
})

test('a record gives its results to its last slice, and is refused if it is cut', () => {
  const cryptoResults = [Uint8Array.of(1), new Uint8Array(0)]
  const record = withResults(Uint8Array.of(11, 1, 4, 2, 4, 9, 9, 9, 9), cryptoResults)
  expect([...record.subarray(0, 6)]).toEqual([12, 2, 1, 1, 0, 11])
  const inputs = [
    { ticks: 1, budget: 1, requests: [] },
    { ticks: 2, budget: 1, requests: [], cryptoResults },
  ]
  expect(decodeRecord(record)).toEqual({ kind: 'slices', inputs, check: Uint8Array.of(9, 9, 9, 9), hasLaterRules: true })
  for (let length = 0; length < 10; length++) expect(() => decodeRecord(record.subarray(0, length))).toThrow('cannot be read')
})
