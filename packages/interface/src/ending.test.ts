import { expect, test } from 'vitest'
import { decodeEnding, type EndCause, encodeEnding, LOST_WITH_PROCESS } from './ending.ts'

/** What released nodes have stored. */
const RELEASED: readonly (readonly [string, EndCause])[] = [
  ['ended by its operator', 'ordered'],
  ['its spec was deleted', 'ordered'],
  ['finished with the test', 'ordered'],
  ['finished', 'finished'],
  ['the guest has shut down', 'exited'],
  ['QEMU was told to end', 'exited'],
  ['failed: unreachable', 'failed'],
  ['could not begin: the disk is full', 'not-started'],
  [LOST_WITH_PROCESS, 'lost'],
  ['ended with its node', 'node-closed'],
  ['"b" was declared dead by "a"', 'node-dead'],
  ['it was handed over to the cluster paris', 'handed-over'],
]

test.each(RELEASED)('"%s" has the cause %s, and is written and shown as released nodes do', (text, cause) => {
  const ending = decodeEnding(text)
  expect(ending).toMatchObject({ cause, reason: text })
  expect(encodeEnding(cause, ending.detail)).toBe(text)
})

test('no text changes the cause with which it was stored', () => {
  const texts = ['', 'exited: x', 'x\nfinished', ...RELEASED.map(([text]) => text)]
  for (const [, cause] of RELEASED) for (const text of texts) expect(decodeEnding(encodeEnding(cause, text)).cause, text).toBe(cause)
})
