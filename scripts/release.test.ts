// Tests what a release relies on. `npm run test:install` publishes and installs one.
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { releaseNotes } from './release/notes.mjs'
import { inOrderOfNeed } from './release/publish.mjs'
import { capture, packages, publishable, readJson, root } from './workspace.mjs'

const { version, homepage } = readJson(join(root, 'package.json'))

test('all packages have the version of the root, and the changelog has a section for it', () => {
  expect(packages().filter(({ manifest }) => manifest.version !== version)).toEqual([])
  expect(releaseNotes(readFileSync(join(root, 'CHANGELOG.md'), 'utf8'), version, homepage)).toMatch(/\w/)
})

test.each(publishable())('$name describes itself, and leaves to the packing what all packages share', ({ manifest }) => {
  expect(manifest).toMatchObject({ description: expect.any(String), keywords: expect.arrayContaining(['dwcp']), license: 'Apache-2.0' })
  expect(['bugs', 'homepage', 'publishConfig', 'repository'].filter((key) => key in manifest)).toEqual([])
})

test('the notes of a release are its section alone, with links that lead to its files', () => {
  const changelog = '# Changelog\n## 3.0.10\nlater\n## 3.0.1\n### Fixed\n[a](a.md) [b](https://b.example)\n## 3.0.0\nearlier\n'
  const notes = '### Fixed\n[a](https://a.example/blob/v3.0.1/a.md) [b](https://b.example)\n'
  expect(releaseNotes(changelog, '3.0.1', 'https://a.example')).toBe(notes)
  expect(releaseNotes(changelog, '3.0.2', 'https://a.example')).toBeUndefined()
})

test('a package is published after all that it needs', () => {
  const manifests = inOrderOfNeed(publishable().map(({ manifest }) => manifest))
  const names = manifests.map(({ name }) => name)
  expect(names).toHaveLength(publishable().length)
  for (const [at, { dependencies = {} }] of manifests.entries()) expect(names.slice(at).filter((name) => name in dependencies)).toEqual([])
})

test('nothing is published outside the workflow of the repository that the tarballs name', () => {
  const cwd = mkdtempSync(join(tmpdir(), 'dwcp-publish-'))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  mkdirSync(join(cwd, 'package'))
  writeFileSync(join(cwd, 'package', 'package.json'), JSON.stringify({ homepage: 'https://git.example/ours' }))
  capture('tar', ['-czf', 'a.tgz', 'package'], { cwd })
  // If the guard failed, npm would have no network.
  const env = { ...process.env, GITHUB_SERVER_URL: 'https://git.example', GITHUB_REPOSITORY: 'fork', npm_config_offline: 'true' }
  const ended = spawnSync(process.execPath, [join(root, 'scripts', 'release', 'publish.mjs'), cwd], { env, encoding: 'utf8' })
  expect(ended).toMatchObject({ status: 1, stderr: expect.stringContaining('only the release workflow of https://git.example/ours') })
})
