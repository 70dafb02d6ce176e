import { expect, onTestFinished, test, vi } from 'vitest'

test.each(['bun', 'deno'])('%s goes without the addon, in which it would crash', async (runtime) => {
  vi.resetModules()
  vi.stubEnv('DWCP_NATIVE', undefined)
  process.versions[runtime] = '1.0.0'
  onTestFinished(() => {
    Reflect.deleteProperty(process.versions, runtime)
    vi.unstubAllEnvs()
    vi.resetModules()
  })
  expect((await import('./addon.ts')).loadAddon()).toEqual({ problem: expect.stringContaining(runtime) })
})
