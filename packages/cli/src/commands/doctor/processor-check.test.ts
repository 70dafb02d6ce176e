import { expect, test } from 'vitest'
import { findReach } from './processor-check.ts'

const node = (id: string, more?: object) => ({
  id,
  kinds: ['wasm', 'qemu'],
  ...(more && { traits: { qemu: { tcg: 'aes', type: 'new', types: 'old new', ...more } } }),
})
const INTEL = { kvm: 'aes', vendor: 'GenuineIntel' }

test('names the hosts between which an image moves, and leaves out those that can get none', () => {
  const others = [{ id: 'programs' }, { ...node('rented'), domain: 'untrusted' as const }]
  expect(findReach([node('a', INTEL), node('b', INTEL), ...others])).toEqual({
    status: 'ok',
    detail: 'one that starts on a or b (KVM) gets x86-64-v2,+aes, and moves between a, b',
  })
  expect(findReach(others)).toBeUndefined()
})

test.each([
  [{ ...INTEL, vendor: 'AuthenticAMD' }, 'its processor is AuthenticAMD, not GenuineIntel'],
  [{}, 'it has no KVM'],
  [{ ...INTEL, type: 'old', types: 'old' }, 'its QEMU lacks the machine type new'],
  [{ problem: 'QEMU is missing' }, 'QEMU is missing'],
])('says why it cannot move to a host with %j', (traits, why) => {
  expect(findReach([node('a', INTEL), node('b', traits)])).toMatchObject({
    status: 'warning',
    detail: expect.stringContaining(`on a (KVM) gets x86-64-v2,+aes, and runs there, not to b (${why})`),
  })
})

test('says which node keeps new images at the base processor', () => {
  expect(findReach([node('a', INTEL), node('b')])?.detail).toMatch(/gets x86-64-v2, .*nothing is known of the processor of b$/)
})
