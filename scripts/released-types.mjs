// Reads and writes scripts/released/: one folder for each release, with the declarations of each package in one text.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import ts from 'typescript'
import { publishable, root, typedEntries } from './workspace.mjs'

const RELEASES = join(root, 'scripts', 'released')
const ENTRY = '// entry: '
const FILE = '// file: '

/** Returns the commits of all releases. */
export function releases() {
  return readdirSync(RELEASES)
}

/** Saves the declarations that this checkout has built as those of a release. */
export function writeReleased(options, commit) {
  const folder = join(RELEASES, commit)
  mkdirSync(folder, { recursive: true })
  const printer = ts.createPrinter({ removeComments: true })
  for (const one of publishable()) {
    const own = join(one.directory, 'dist')
    const entries = typedEntries(one)
    const program = ts.createProgram({ rootNames: entries.map(({ file }) => file), options })
    const sources = program.getSourceFiles().filter(({ fileName }) => fileName.startsWith(own))
    const text = [
      `// What ${one.name} declared at commit ${commit}, without comments.`,
      ...entries.map(({ specifier, file }) => `${ENTRY}${specifier} ${relative(own, file)}`),
      ...sources.map((source) => `${FILE}${relative(own, source.fileName)}\n${printer.printFile(source).trimEnd()}`),
    ]
    writeFileSync(join(folder, `${one.folder}.txt`), `${text.join('\n')}\n`)
  }
}

/** Returns a release as files with paths in `place`, and the file of each entry. */
export function readReleased(commit, place) {
  const folder = join(RELEASES, commit)
  const files = new Map()
  const entries = new Map()
  for (const name of readdirSync(folder)) {
    const path = (file) => join(place, name.replace('.txt', ''), file)
    const [head = '', ...parts] = readFileSync(join(folder, name), 'utf8').split(`\n${FILE}`)
    for (const line of head.split('\n').filter((one) => one.startsWith(ENTRY))) {
      const [specifier = '', file = ''] = line.slice(ENTRY.length).split(' ')
      entries.set(specifier, path(file))
    }
    for (const part of parts) {
      const end = part.indexOf('\n')
      files.set(path(part.slice(0, end)), part.slice(end + 1))
    }
  }
  return { files, entries }
}
