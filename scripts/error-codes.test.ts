// Tests that the README of each package lists all its error codes, with cause and remedy, and none that no longer exists.
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { publishable, root } from './workspace.mjs'

const CODE = /'(ERR_[A-Z0-9]+(?:_[A-Z0-9]+)+)'/g
const ROW = /^\|[ \t]*`(ERR_[A-Z0-9_]+)`[ \t]*\|[ \t]*[^\s|].*\|[ \t]*[^\s|].*\|[ \t]*$/gm

/** Interfaces whose error codes start with the name of the interface, by the package that implements them. */
const SEAMS: Readonly<Record<string, readonly string[]>> = {
  '@dwcp/machines': ['MACHINE'],
  '@dwcp/migration': ['OWNERSHIP'],
  '@dwcp/wasm': ['WORKLOAD'],
}

/** Codes of Node.js that the source catches, and never throws. */
const OF_NODE = ['ERR_SCRIPT_EXECUTION_TIMEOUT']

const all = publishable()
const declared = new Map(all.map(({ name, directory }) => [name, codesIn(join(directory, 'src'))]))

test.each(all)('the README of $name has a row with code, cause and remedy for each of its error codes', ({ name, directory }) => {
  const readme = join(directory, 'README.md')
  const text = existsSync(readme) ? readFileSync(readme, 'utf8') : ''
  const rows = new Set([...text.matchAll(ROW)].map(([, code]) => code))
  expect(ownCodes(name, directory).filter((code) => !rows.has(code))).toEqual([])
})

test.each(all)('the README of $name lists no error code that no source knows', ({ directory }) => {
  const readme = join(directory, 'README.md')
  const text = existsSync(readme) ? readFileSync(readme, 'utf8') : ''
  const known = new Set([...declared.values()].flatMap((codes) => [...codes]))
  expect([...text.matchAll(ROW)].map(([, code]) => code ?? '').filter((code) => !known.has(code))).toEqual([])
})

test('an application can import the codes of the facade and of migrations, every one', () => {
  const files = [
    'dwcp/src/errors.ts',
    'migration/src/errors.ts',
    'wasm/src/errors.ts',
    'machines/src/errors.ts',
    'hde/src/errors.ts',
    'acp/src/wal/wal.ts',
    'acp/src/kv/kv-error.ts',
    'amst/src/errors.ts',
    'security/src/errors.ts',
  ]
  const listed = files.flatMap((file) => codesOf(join(root, 'packages', file)))
  const used = ['@dwcp/core', '@dwcp/machines', '@dwcp/migration', '@dwcp/wasm'].flatMap((name) => [...(declared.get(name) ?? [])])
  expect(used.filter((code) => !listed.includes(code) && !OF_NODE.includes(code))).toEqual([])
})

/** A code belongs to the package whose short name it carries. The codes of an interface belong to the package that implements it. */
function ownCodes(name: string, directory: string): readonly string[] {
  const short = name.replace('@dwcp/', '').split('-')[0]?.toUpperCase() ?? ''
  const prefixes = [short, ...(SEAMS[name] ?? [])].map((prefix) => `ERR_${prefix}_`)
  return [...codesIn(join(directory, 'src'))].filter((code) => prefixes.some((prefix) => code.startsWith(prefix))).sort()
}

function codesIn(folder: string): ReadonlySet<string> {
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter(
    (file) => file.endsWith('.ts') && !file.endsWith('.test.ts'),
  )
  return new Set(files.flatMap((file) => codesOf(join(folder, file))))
}

function codesOf(file: string): readonly string[] {
  return [...readFileSync(file, 'utf8').matchAll(CODE)].map(([, code]) => code ?? '')
}
