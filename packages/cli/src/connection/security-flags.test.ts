import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { identityDirectory } from './security-flags.ts'

test('the user of the service needs no --identity, and keeps a default identity that it has', () => {
  const home = mkdtempSync(join(tmpdir(), 'dwcp-home-'))
  onTestFinished(() => {
    vi.unstubAllEnvs()
    rmSync(home, { recursive: true })
  })
  for (const name of ['HOME', 'XDG_STATE_HOME']) vi.stubEnv(name, home)
  mkdirSync(join(home, 'identity'))
  vi.stubEnv('USER', 'somebody')
  expect(identityDirectory({})).toBe(join(home, 'dwcp-identity'))
  vi.stubEnv('USER', 'dwcp')
  expect(identityDirectory({})).toBe(join(home, 'identity'))
  mkdirSync(join(home, 'dwcp-identity'))
  expect(identityDirectory({})).toBe(join(home, 'dwcp-identity'))
})
