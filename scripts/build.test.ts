// Tests how a build learns its commit.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { commitOf } from './build.mjs'
import { capture } from './workspace.mjs'

test('a build names its commit, says if tracked files differ from it, and never names that of a repository further up', () => {
  const cwd = mkdtempSync(join(tmpdir(), 'dwcp-commit-'))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  const git = (...words: string[]): string => capture('git', ['-c', 'user.name=a', '-c', 'user.email=a@a.example', ...words], { cwd })
  git('init')
  expect(commitOf(cwd)).toBeUndefined()
  writeFileSync(join(cwd, 'tracked'), 'a')
  git('add', 'tracked')
  git('commit', '--no-gpg-sign', '--message', 'first')
  const commit = git('rev-parse', 'HEAD').slice(0, 8)
  writeFileSync(join(cwd, 'package-lock.json'), '{}')
  expect(commitOf(cwd)).toBe(commit)
  writeFileSync(join(cwd, 'tracked'), 'b')
  expect(commitOf(cwd)).toBe(`${commit}.changed`)
  mkdirSync(join(cwd, 'unpacked'))
  expect(commitOf(join(cwd, 'unpacked')) ?? '').not.toContain(commit)
})
