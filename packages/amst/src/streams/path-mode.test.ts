import { expect, test } from 'vitest'
import { AgreedMode, type SessionMode } from './path-mode.js'

test.each([
  ['auto', 'auto', 'auto'],
  ['auto', 'datacenter', 'datacenter'],
  ['hybrid', 'datacenter', 'hybrid'],
  ['internet', 'datacenter', 'internet'],
  ['internet', 'hybrid', 'internet'],
] as const)('where one end says %s and the other %s, it is %s at both', (one, other, agreed) => {
  const a = new AgreedMode()
  const b = new AgreedMode()
  const ofA = a.setLocal(one)
  const ofB = b.setLocal(other)
  if (ofA) b.setRemote(ofA)
  if (ofB) a.setRemote(ofB)
  expect([a.mode, b.mode]).toEqual([agreed, agreed])
  expect([a.setLocal(one), b.setLocal(other)]).toEqual([undefined, undefined])
})

test('an unknown mode is refused', () => {
  const mode = new AgreedMode()
  for (const body of [[], [4], [255], [1, 0]]) {
    expect(() => mode.setRemote(Uint8Array.from(body))).toThrow(expect.objectContaining({ code: 'ERR_AMST_PROTOCOL' }))
  }
  expect(() => mode.setLocal('moon' as SessionMode)).toThrow(RangeError)
  expect(mode.mode).toBe('auto')
})
