// Refuses a change with which a program written against a release would no longer compile: every export must still be there, take what it
// took and give what it gave. `--write COMMIT` saves what this checkout has built as a release.
import { dirname, join } from 'node:path'
import ts from 'typescript'
import { readReleased, releases, writeReleased } from './released-types.mjs'
import { publishable, root, typedEntries } from './workspace.mjs'

const OPTIONS = {
  module: ts.ModuleKind.NodeNext,
  target: ts.ScriptTarget.ES2022,
  strict: true,
  skipLibCheck: true,
  noEmit: true,
  types: ['node'],
  typeRoots: [join(root, 'node_modules', '@types')],
}

/** The compiler relates no two generic mapped types that rename their keys, even if they read alike. So these exports are given a class. */
const GENERIC_EXPORTS = new Map([
  ['@dwcp/program', 'program'],
  ['@dwcp/core/program', 'program'],
  ['@dwcp/core/testing', 'testProgram'],
  ['@dwcp/gateway/client', 'connect'],
])

/**
 * `WorkloadStatusName` was released with the notice that later versions may add values. A release is compared as if it had these too, so
 * any other change of the list is still refused.
 */
const withLaterStatuses = (text) => text.replace(/(?<=const WORKLOAD_STATUSES: readonly \[)(?!\s*"lost")/, '"lost",')

/** `Kv` has private members, so a program can only pass on one of today's. The comparison drops those, and would miss its later methods. */
const withLaterMethods = (text) => text.replace(/(?<=declare class Kv implements AsyncDisposable \{)/, ' renewLock: any; releaseLock: any;')

/** No user doc has shown these, and they served only replicas from before the last release. */
const REMOVED = ['UpgradeOptions.hasOlderKeeper', 'UpgradeOptions.hasKeeperOfPresentSettings']

const [flag, commit] = process.argv.slice(2)
if (flag === '--write') writeReleased(OPTIONS, commit)
else for (const release of releases()) check(release)

/**
 * Whether a package takes a node or a control plane as an argument. Only DWCP makes those, and a program has one version of all packages,
 * so it passes on today's. What they offer is compared in their own entries.
 */
function isPassedOn(specifier, from) {
  return (
    ['@dwcp/core', '@dwcp/control'].includes(specifier) && /\/(cloud|control|federation|gateway|telemetry)\//.test(from.slice(root.length))
  )
}

function check(release) {
  const place = join(root, 'released')
  const { files, entries: then } = readReleased(release, place)
  for (const [file, text] of files) files.set(file, withLaterMethods(withLaterStatuses(text)))
  const now = new Map(publishable().flatMap((one) => typedEntries(one).map(({ specifier, file }) => [specifier, file])))
  const faults = [...then.keys()].filter((specifier) => !now.has(specifier)).map((specifier) => `${specifier} can no longer be imported`)
  const checks = [...then.keys()]
    .filter((specifier) => now.has(specifier))
    .map((specifier, at) => ({ specifier, file: join(place, `${at}.ts`) }))
  for (const { specifier, file } of checks) {
    const lines = [`import type * as now from '${now.get(specifier)}'`, `import type * as then from '${then.get(specifier)}'`]
    const generic = GENERIC_EXPORTS.get(specifier)
    // An earlier release may have the entry without that export.
    const isDeclared = generic !== undefined && new RegExp(`\\b${generic}\\b`).test(files.get(then.get(specifier)))
    const compared = isDeclared ? comparisonWithClass(generic) : ['export const released: typeof then = today']
    files.set(file, [...lines, 'declare const today: typeof now', ...compared].join('\n'))
  }
  const resolve = (specifier, from) => {
    const isReleased = from.startsWith(place)
    if (specifier.startsWith('/')) return specifier
    if (specifier.startsWith('@dwcp/')) return (isReleased && !isPassedOn(specifier, from) ? then : now).get(specifier)
    return isReleased && specifier.startsWith('.') ? join(dirname(from), specifier.replace(/\.js$/, '.d.ts')) : undefined
  }
  const program = ts.createProgram({ rootNames: checks.map(({ file }) => file), options: OPTIONS, host: hostOf(files, resolve) })
  for (const { specifier, file } of checks) {
    const today = exportsOf(program, now.get(specifier))
    for (const [name, properties] of exportsOf(program, then.get(specifier))) {
      const found = today.get(name)
      const gone = found === undefined ? [name] : properties.filter((one) => !found.includes(one)).map((one) => `${name}.${one}`)
      faults.push(...gone.filter((one) => !REMOVED.includes(one)).map((one) => `${specifier} no longer has ${one}`))
    }
    const diagnostics = program.getSemanticDiagnostics(program.getSourceFile(file))
    faults.push(...diagnostics.map(({ messageText }) => `${specifier}: ${ts.flattenDiagnosticMessageText(messageText, '\n')}`))
  }
  for (const fault of faults) console.error(`check:released: since ${release}, ${fault}`)
  if (faults.length > 0) process.exitCode = 1
  else console.log(`check:released: programs written against ${release} compile with all ${checks.length} entries`)
}

/** Returns the lines that compare an entry whose export `name` takes a class as its type argument. */
function comparisonWithClass(name) {
  return [
    `export const released: Omit<typeof then, '${name}'> = today`,
    'interface Sample { count: number; add(amount: number): number; later(): Promise<string>; _hidden(): void }',
    `export const withClass: typeof then.${name}<Sample> = today.${name}<Sample>`,
  ]
}

/**
 * Returns each exported name with the properties of its type. They are compared by name, because the compiler would refuse a property that
 * is gone only in an object literal.
 */
function exportsOf(program, file) {
  const checker = program.getTypeChecker()
  const source = program.getSourceFile(file)
  if (source === undefined) throw new Error(`${file} is not there: build first (pnpm build)`)
  const exported = checker.getExportsOfModule(checker.getSymbolAtLocation(source))
  return new Map(
    exported.map((symbol) => {
      const properties = checker.getPropertiesOfType(checker.getDeclaredTypeOfSymbol(aliased(checker, symbol)))
      return [symbol.name, properties.map(({ name }) => name)]
    }),
  )
}

function aliased(checker, symbol) {
  return symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol
}

/**
 * Makes a compiler host that reads the release from memory, and classes without their private members, which would make any two of them
 * differ.
 */
function hostOf(files, resolve) {
  const host = ts.createCompilerHost(OPTIONS)
  host.fileExists = (path) => files.has(path) || ts.sys.fileExists(path)
  host.readFile = (path) => {
    const text = files.get(path) ?? ts.sys.readFile(path)
    return path.startsWith(root) && path.endsWith('.d.ts') ? text?.replace(/^\s+(#private|private .*);$/gm, '') : text
  }
  host.getSourceFile = (path, version) => {
    const text = host.readFile(path)
    return text === undefined ? undefined : ts.createSourceFile(path, text, version)
  }
  host.resolveModuleNameLiterals = (literals, from, _redirect, options) =>
    literals.map(({ text }) => {
      const file = resolve(text, from)
      if (file === undefined) return ts.resolveModuleName(text, from, options, host)
      return { resolvedModule: { resolvedFileName: file, extension: ts.Extension.Dts } }
    })
  return host
}
