import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { asError, codeOf, isAddressInUse, isSystemError, messageOf } from './error-text.ts'

test('an error of another realm is an error', () => {
  const foreign: unknown = runInNewContext('Object.assign(new RangeError("taken"), { code: "EADDRINUSE" })')
  expect([codeOf(foreign), messageOf(foreign), isSystemError(foreign, 'EADDRINUSE')]).toEqual(['EADDRINUSE', 'taken', true])
  expect(isAddressInUse(new Error('around it', { cause: foreign }))).toBe(true)
  expect(asError(foreign)).toBe(foreign)
  expect(codeOf({ code: 'ENOENT' })).toBe('ERR_UNKNOWN')
})
