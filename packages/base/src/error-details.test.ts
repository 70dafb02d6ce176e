import { DwcpError } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { detailsOf } from './error-details.ts'

test('details that are no JSON or too long are left out, and the others stay', () => {
  const circle: Record<string, unknown> = {}
  circle['self'] = circle
  const details = { circle, big: 1n, none: undefined, long: 'x'.repeat(16_379), refused: { a: 'full' } }
  expect(detailsOf(new DwcpError('ERR_X', '', { details }))).toEqual({ refused: { a: 'full' } })
  expect(detailsOf(new DwcpError('ERR_X', '', { details: { long: 'x'.repeat(16_378) } }))).toHaveProperty('long')
})

test('the details of another error say what it was', () => {
  expect(detailsOf(new RangeError('too large'))).toEqual({ reason: 'bad-argument' })
  expect(detailsOf(Object.assign(new Error('full'), { code: 'ENOSPC', path: '/data' }))).toEqual({ causeCode: 'ENOSPC' })
  expect(detailsOf('thrown text')).toEqual({})
})
