import { expect, test, vi } from 'vitest'
import { sideBySide } from './side-by-side.mjs'
import { capture } from './workspace.mjs'

test('a job that hangs fails, its processes are named and killed, and the other jobs still count', async () => {
  using log = vi.spyOn(console, 'log').mockImplementation(() => undefined)
  const stuck = `sleep 600.${process.pid}`
  const jobs = [
    { name: 'hangs', command: ['sh', '-c', `trap '' TERM; echo begun; ${stuck}; true`] },
    { name: 'ends', command: ['true'] },
  ]
  expect(await sideBySide(jobs, 3000)).toBe(1)
  const printed = log.mock.calls.join('\n')
  expect(printed).toContain('--- hangs\nbegun')
  expect(printed).toMatch(new RegExp(`^failed: killed after [\\d:]+: ${stuck}$`, 'm'))
  expect(printed).toMatch(/^passed +ends/m)
  await expect.poll(() => capture('ps', ['-A', '-o', 'args']), { timeout: 20_000 }).not.toContain(stuck)
})
