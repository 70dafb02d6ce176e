// Tests house rules that no linter has: what an index may hold, names that say nothing, and which folder may import which.
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import ts from 'typescript'
import { afterAll, expect, test } from 'vitest'
import { packages, root } from './workspace.mjs'

const SAYS_NOTHING = /(^|[/-])(utils?|helpers?|common|misc|shared|manager|service|impl)\.ts$/

const MOST_SOURCES = 30
const MOST_LINES = 450
/** A node that starts loads the operations, which stand above it. */
const LOADS_UPWARDS = 'load-operations.ts'
const ROW = /^\| `([a-z0-9/-]+)\/` \|/gm

const all = packages()

/** Returns the folders of a package in the order of its README. Each may import those above it. */
function foldersOf(directory: string): readonly string[] {
  const readme = join(directory, 'README.md')
  return [...(existsSync(readme) ? readFileSync(readme, 'utf8') : '').matchAll(ROW)].map(([, folder]) => folder ?? '')
}

function sourcesOf(directory: string): readonly string[] {
  const files = readdirSync(join(directory, 'src'), { recursive: true, encoding: 'utf8' })
  return files.filter((file) => file.endsWith('.ts') && !file.endsWith('.test.ts'))
}

const withFolders = all.filter(({ directory }) => foldersOf(directory).length > 0)

test('packages that name their folders are there', () => expect(withFolders.length).toBeGreaterThanOrEqual(3))

test.each(withFolders)('the README of $name names each folder', ({ directory }) => {
  const named = new Set(sourcesOf(directory).map(dirname))
  named.delete('.')
  expect([...named].sort()).toEqual(foldersOf(directory).toSorted())
})

test.each(withFolders)('folders of $name import only those above them', ({ directory }) => {
  const folders = foldersOf(directory)
  /** A file that lies directly in `src/` has no row, so whoever imports it imports what it does. */
  const targetsOf = (file: string): readonly string[] =>
    ts
      .preProcessFile(readFileSync(join(directory, 'src', file), 'utf8'))
      .importedFiles.filter(({ fileName }) => fileName.startsWith('.'))
      .map(({ fileName }) => join(dirname(file), fileName).replace(/\.js$/, '.ts'))
      .flatMap((target) => (dirname(target) === '.' && target !== LOADS_UPWARDS ? targetsOf(target) : [target]))
  const faults = sourcesOf(directory).flatMap((file) => {
    const from = folders.indexOf(dirname(file))
    if (from < 0) return []
    return targetsOf(file)
      .filter((target) => folders.indexOf(dirname(target)) > from)
      .map((target) => `${file} imports ${target}`)
  })
  expect(faults).toEqual([])
})

test('programs and machines in core do not import each other', () => {
  const importsOf = (kind: string): readonly string[] => {
    const directory = join(root, 'packages/dwcp/src', kind)
    const files = readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.ts'))
    return files.flatMap((file) =>
      ts.preProcessFile(readFileSync(join(directory, file), 'utf8')).importedFiles.map(({ fileName }) => fileName),
    )
  }
  expect(importsOf('programs').filter((one) => one.includes('../machines/'))).toEqual([])
  expect(importsOf('machines').filter((one) => one.includes('../programs/'))).toEqual([])
})

test.each(all)('the index of $name holds only re-exports, by name', ({ directory }) => {
  const path = join(directory, 'src', 'index.ts')
  const source = ts.createSourceFile(path, readFileSync(path, 'utf8'), ts.ScriptTarget.ES2022)
  const others = source.statements.filter((statement) => {
    return !(ts.isExportDeclaration(statement) && statement.exportClause !== undefined && ts.isNamedExports(statement.exportClause))
  })
  expect(others.map((statement) => statement.getText(source))).toEqual([])
})

test.each(all)('no source file of $name has a name that says nothing', ({ directory }) => {
  const files = readdirSync(join(directory, 'src'), { recursive: true, encoding: 'utf8' })
  expect(files.filter((file) => SAYS_NOTHING.test(file))).toEqual([])
})

// Sizes only warn, because a limit makes people split what belongs together. `.ci/run` repeats these lines in its summary.
afterAll(() => {
  const files = all.flatMap(({ directory }) => sourcesOf(directory).map((file) => relative(root, join(directory, 'src', file))))
  for (const [folder, { length }] of Map.groupBy(files, (file) => dirname(file))) {
    if (length > MOST_SOURCES && !folder.endsWith('/src'))
      console.log(`warning: ${folder} has ${length} source files, more than ${MOST_SOURCES}`)
  }
  // An index is a list of names, which cannot be split.
  for (const file of files.filter((one) => !one.endsWith('/src/index.ts'))) {
    const { length } = readFileSync(join(root, file), 'utf8').split('\n')
    if (length > MOST_LINES) console.log(`warning: ${file} has ${length} lines, more than ${MOST_LINES}`)
  }
})
