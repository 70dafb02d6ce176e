import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { commandLine, withPath } from './command-line.mjs'

test('the PATH keeps one name, and has the delimiter of the system', () => {
  expect(withPath({ Path: 'C:\\a;C:\\b', X: '1' }, ['C:\\bin'], 'win32')).toEqual({ PATH: 'C:\\bin;C:\\a;C:\\b', X: '1' })
  expect(withPath({ Path: 'other', PATH: '/a' }, ['/bin'], 'darwin')).toEqual({ Path: 'other', PATH: '/bin:/a' })
})

test('Windows starts a batch file through its shell, and a program directly', () => {
  const home = mkdtempSync(join(tmpdir(), 'dwcp tools-'))
  onTestFinished(() => rmSync(home, { recursive: true }))
  mkdirSync(join(home, 'first'))
  for (const name of ['turbo', 'turbo.cmd', 'pnpm.cmd', 'first/pnpm.exe']) writeFileSync(join(home, name), '')
  const env = { Path: `${join(home, 'first')};"${home}"` }
  const batch = { file: `"${join(home, 'turbo.cmd')}" "a & b" "C:\\c\\\\"`, words: [], shell: true }
  for (const command of ['turbo', join(home, 'turbo')]) expect(commandLine(command, ['a & b', 'C:\\c\\'], env, 'win32')).toEqual(batch)
  expect(commandLine('pnpm', ['"'], env, 'win32')).toEqual({ file: join(home, 'first/pnpm.exe'), words: ['"'], shell: false })
  expect(commandLine('turbo', ['"'], env, 'darwin')).toEqual({ file: 'turbo', words: ['"'], shell: false })
  for (const word of ['a"b', '%PATH%']) expect(() => commandLine('turbo', [word], env, 'win32')).toThrow('cannot be given to a batch file')
})
