// Tests the command with the rules of Windows and macOS, on the file system of this host.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { parsePlace } from '../src/commands/backup/backup-command.ts'
import { runLocked } from '../src/commands/group/lock-command.ts'
import { parseLocation } from '../src/commands/transfer/location.ts'
import type { ControlCaller } from '../src/connection/call.ts'
import { stateDirectory } from '../src/connection/state-directory.ts'
import { createProgram } from '../src/program.ts'
import { missingAddonText } from '../src/terminal/missing-addon.ts'

const { platform } = process
const imitate = (value: string): void => void Object.defineProperty(process, 'platform', { value })
const dwcp = (...words: readonly string[]): Promise<unknown> => createProgram('0').parseAsync(words, { from: 'user' })
let home: string

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'dwcp-systems-'))
  vi.stubEnv('XDG_STATE_HOME', home)
  imitate('win32')
})
afterEach(() => {
  imitate(platform)
  vi.unstubAllEnvs()
  vi.restoreAllMocks()
  rmSync(home, { recursive: true })
})

test.each(['win32', 'darwin'])('on %s a node does not get the directory of a name in another case', (name) => {
  imitate(name)
  mkdirSync(stateDirectory('Shop'), { recursive: true })
  expect(() => stateDirectory('shop')).toThrow('would open that of the node Shop: choose another, or give --dir')
  expect(stateDirectory('Shop')).toBe(join(home, 'dwcp', 'Shop'))
  imitate('linux')
  expect(stateDirectory('shop')).toBe(join(home, 'dwcp', 'shop'))
})

test('only Windows refuses a backslash in the path of a server, and a device as the place of backups', () => {
  expect(() => parseLocation('dwcp://nas/a\\b')).toThrow('write / between names')
  expect(() => parsePlace('nul')).toThrow('for devices')
  expect(parsePlace('/BACKUP~1')).toBe('/BACKUP~1')
  imitate('linux')
  expect(parseLocation('dwcp://nas/a\\b').path).toBe('a\\b')
  expect(parsePlace('/nul')).toBe('/nul')
})

test('a wildcard is explained', async () => {
  await expect(dwcp('send', '\\\\?\\C:\\a', 'ph\\*.txt', 'dwcp://127.0.0.1/')).rejects.toThrow(/^ph\\\*\.txt: .* expand no wildcards/)
})

test('a batch file that cannot be run under a lock gets its remedy', async () => {
  const caller: ControlCaller = { call: async () => undefined, close: () => undefined }
  await expect(runLocked(caller, { name: 'job', ttlMs: 1000 }, [join(home, 'job.bat')])).rejects.toThrow('write cmd /c before')
})

test('init prints steps that cmd.exe takes', async () => {
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true)
  await dwcp('init', join(home, 'my app'))
  expect(write.mock.calls.map(([text]) => text).join('')).toContain(`  cd "${join(home, 'my app')}"\n  npm run dev\n`)
})

test('a missing addon is called usual', () => {
  expect(missingAddonText({ kind: 'js', reason: 'libc=glibc', isAddonMissing: true })).toMatch(/^no addon\. .* usual on Windows$/)
})
