import { expect, test, vi } from 'vitest'
import { systemClock } from './clock.ts'

test('a timer without end does not fire at once', async () => {
  const endless = vi.fn<() => void>()
  using _timer = systemClock.after(Number.POSITIVE_INFINITY, endless)
  await new Promise((resolve) => setTimeout(resolve, 2))
  expect(endless).not.toHaveBeenCalled()
})
