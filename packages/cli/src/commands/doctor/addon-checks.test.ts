import { expect, test } from 'vitest'
import { trackingRemedy } from './addon-checks.ts'

test('a container that forbids userfaultfd is not told to install a compiler', () => {
  expect(trackingRemedy('userfaultfd is refused: Operation not permitted')).toMatch(/^allow .* seccomp/)
  expect(trackingRemedy('no asynchronous write protection (Linux 6.7 has it): Invalid argument')).not.toContain('apt-get')
  expect(trackingRemedy('no addon: DWCP_NATIVE=off', true)).toContain('apt-get')
})
