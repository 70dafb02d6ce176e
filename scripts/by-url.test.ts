// Tests what npm reads of the root's package.json when an application installs this repository by its URL. check:pack tests the
// installation itself.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { publishable, readJson, root } from './workspace.mjs'

const manifest = readJson(join(root, 'package.json'))

test('depends on what the published packages need of others, in the same versions', () => {
  const needed = publishable().flatMap((one) => Object.entries(one.manifest.dependencies ?? {}))
  expect(manifest.dependencies).toEqual(Object.fromEntries(needed.filter(([name]) => !name.startsWith('@dwcp/'))))
})

test('lets npm link each other package beside the facade, so that an application can import it by its name', () => {
  const others = publishable().flatMap(({ name }) => (name === '@dwcp/core' ? [] : [[name, `file:dist/node_modules/${name}`]]))
  expect(manifest.optionalDependencies).toEqual(Object.fromEntries(others))
})

test('has versions that npm understands, and the ones of the catalog', () => {
  const versions: Record<string, string> = { ...manifest.dependencies, ...manifest.devDependencies }
  expect(Object.values(versions).filter((version) => /^(workspace|catalog|link):/.test(version))).toEqual([])
  const [, catalog = ''] = /^catalog:\n((?: {2}.+\n)+)/m.exec(readFileSync(join(root, 'pnpm-workspace.yaml'), 'utf8')) ?? []
  const entries = [...catalog.matchAll(/^ {2}'?([^':]+)'?: (.+)$/gm)].map(([, name = '', version]) => [name, version])
  expect(entries).toContainEqual(['vitest', versions['vitest']])
  expect(entries.filter(([name = '', version]) => versions[name] !== undefined && versions[name] !== version)).toEqual([])
})
