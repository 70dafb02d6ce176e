// Tests the arrows of the architecture: which package may import which, and through which entry.
import { readdirSync, readFileSync } from 'node:fs'
import { builtinModules } from 'node:module'
import { dirname, join, relative } from 'node:path'
import ts from 'typescript'
import { describe, expect, test } from 'vitest'
import { packages } from './workspace.mjs'

const NATIVE = '@dwcp/native-rdma'
const INTERFACE = '@dwcp/interface'
/** Every package but the interface may use this one. It is bundled, so no published package depends on it. */
const BASE = '@dwcp/base'
const TABLE = '@dwcp/table'
const DRIVERS = ['@dwcp/machines', '@dwcp/wasm']
const COMPONENTS = ['@dwcp/amst', '@dwcp/hde', '@dwcp/pba', '@dwcp/ass', '@dwcp/acp', '@dwcp/itp', '@dwcp/migration', ...DRIVERS]
/** Entries of `@dwcp/migration` re-export the names of the drivers that its README shows. */
const RE_EXPORTED = [...DRIVERS, '@dwcp/wasm/durable', '@dwcp/wasm/host']

/** What the sources of a package may import from its siblings. A package that is not listed may import nothing. */
const MAY_IMPORT: Readonly<Record<string, readonly string[]>> = {
  [INTERFACE]: [],
  [BASE]: [INTERFACE],
  [NATIVE]: [INTERFACE],
  [TABLE]: [INTERFACE],
  '@dwcp/security': [INTERFACE, `${NATIVE}/lock`],
  '@dwcp/amst': [INTERFACE, `${NATIVE}/socket`, `${NATIVE}/hash`, `${NATIVE}/stream`, `${NATIVE}/lock`],
  '@dwcp/hde': [INTERFACE, `${NATIVE}/chunk`, `${NATIVE}/codec`, `${NATIVE}/delta`, `${NATIVE}/hash`, `${NATIVE}/lock`],
  '@dwcp/migration': [INTERFACE, `${NATIVE}/memory`, `${NATIVE}/lock`, `${NATIVE}/pipe`, ...RE_EXPORTED],
  '@dwcp/machines': [INTERFACE, `${NATIVE}/memory`, `${NATIVE}/hash`, `${NATIVE}/pipe`],
  '@dwcp/wasm': [INTERFACE, `${NATIVE}/memory`, `${NATIVE}/hash`, `${NATIVE}/pipe`],
  '@dwcp/pba': [INTERFACE, TABLE],
  '@dwcp/ass': [INTERFACE],
  '@dwcp/acp': [INTERFACE, `${NATIVE}/file`, `${NATIVE}/lock`],
  '@dwcp/itp': [INTERFACE, TABLE],
  '@dwcp/program': [INTERFACE],
  '@dwcp/client': [INTERFACE],
  '@dwcp/compliance': [INTERFACE],
  '@dwcp/sim': [INTERFACE],
  '@dwcp/core': [
    INTERFACE,
    '@dwcp/client',
    '@dwcp/client/transport',
    '@dwcp/program',
    NATIVE,
    '@dwcp/security',
    ...COMPONENTS,
    '@dwcp/acp/swim',
    '@dwcp/amst/sessions',
    '@dwcp/migration/durable',
    '@dwcp/migration/host',
    '@dwcp/wasm/durable',
    '@dwcp/wasm/host',
    '@dwcp/pba/advisor',
    '@dwcp/program/wire',
    '@dwcp/security/reputation',
    '@dwcp/hde/delta',
    '@dwcp/itp/optimal',
    '@dwcp/itp/trace',
  ],
  '@dwcp/telemetry': [INTERFACE, '@dwcp/core', '@dwcp/core/samples'],
  '@dwcp/control': [
    INTERFACE,
    '@dwcp/core',
    '@dwcp/core/consensus',
    '@dwcp/core/delta',
    '@dwcp/core/machines',
    '@dwcp/core/placement',
    '@dwcp/core/samples',
    '@dwcp/core/security',
    '@dwcp/program',
    '@dwcp/program/wire',
  ],
  '@dwcp/cloud': [INTERFACE, '@dwcp/control', '@dwcp/core', '@dwcp/core/security'],
  '@dwcp/federation': [INTERFACE, '@dwcp/control', '@dwcp/core', '@dwcp/core/consensus', '@dwcp/core/security', '@dwcp/core/transfer'],
  '@dwcp/gateway': [
    INTERFACE,
    '@dwcp/client',
    '@dwcp/client/transport',
    '@dwcp/core',
    '@dwcp/core/consensus',
    '@dwcp/core/samples',
    '@dwcp/core/transfer',
    '@dwcp/program',
    '@dwcp/program/wire',
  ],
  '@dwcp/cli': [
    INTERFACE,
    NATIVE,
    `${NATIVE}/socket`,
    `${NATIVE}/stream`,
    '@dwcp/core',
    '@dwcp/core/consensus',
    '@dwcp/core/delta',
    '@dwcp/core/forecast',
    '@dwcp/core/machines',
    '@dwcp/core/placement',
    '@dwcp/core/samples',
    '@dwcp/core/security',
    '@dwcp/core/transfer',
    '@dwcp/cloud',
    '@dwcp/control',
    '@dwcp/control/client',
    '@dwcp/federation',
    '@dwcp/gateway',
    '@dwcp/gateway/client',
    '@dwcp/telemetry',
    '@dwcp/program',
    '@dwcp/program/wire',
  ],
}

/** Private packages that tests may use as well. */
const FOR_TESTS = ['@dwcp/compliance', '@dwcp/sim', '@dwcp/sim/lan', '@dwcp/sim/nat', '@dwcp/sim/process']
/** A hand-over is tested with a class and with its callers. Only a pipe fills or counts what it carries. */
const FOR_OWN_TESTS: Readonly<Record<string, readonly string[]>> = {
  '@dwcp/hde': [`${NATIVE}/pipe`],
  '@dwcp/core': [`${NATIVE}/pipe`],
  '@dwcp/gateway': ['@dwcp/core/manage', '@dwcp/core/testing'],
  '@dwcp/cli': ['@dwcp/core/manage'],
  '@dwcp/cloud': ['@dwcp/core/samples'],
  '@dwcp/federation': ['@dwcp/core/samples', '@dwcp/gateway', '@dwcp/program'],
}

const all = packages()

describe.each(all)('$name', ({ name, directory, manifest }) => {
  const allowed = MAY_IMPORT[name]
  const imports = importsOf(directory).filter(({ specifier }) => !specifier.startsWith(BASE) || name === INTERFACE)

  test('has its place in the list of arrows', () => {
    expect(allowed).toBeDefined()
  })

  test('imports from its siblings only what the arrows allow', () => {
    const refused = imports.filter(({ specifier, isTest }) => {
      if (!specifier.startsWith('@dwcp/') || specifier === name || specifier.startsWith(`${name}/`)) return false
      // Whoever may import an entry may import its internal names too.
      const entry = specifier.replace('/internal', '')
      return !allowed?.includes(entry) && !(isTest && [...FOR_TESTS, ...(FOR_OWN_TESTS[name] ?? [])].includes(entry))
    })
    expect(refused.map(inWords)).toEqual([])
  })

  test('imports a sibling only through an entry that the sibling exports', () => {
    const inner = imports.filter(({ specifier }) => {
      const sibling = all.find((one) => specifier === one.name || specifier.startsWith(`${one.name}/`))
      return sibling !== undefined && !Object.hasOwn(sibling.manifest.exports, `.${specifier.slice(sibling.name.length)}`)
    })
    expect(inner.map(inWords)).toEqual([])
  })

  test('has no relative import that leaves the package', () => {
    const outside = imports.filter(({ file, specifier }) => {
      return specifier.startsWith('.') && relative(directory, join(directory, dirname(file), specifier)).startsWith('..')
    })
    expect(outside.map(inWords)).toEqual([])
  })

  test('declares as dependencies only siblings that the arrows allow', () => {
    const own = (group: 'dependencies' | 'peerDependencies' | 'optionalDependencies'): string[] => Object.keys(manifest[group] ?? {})
    const declared = [...own('dependencies'), ...own('peerDependencies'), ...own('optionalDependencies')]
    const siblings = declared.filter((one) => one.startsWith('@dwcp/'))
    expect(siblings.filter((one) => !allowed?.some((entry) => entry === one || entry.startsWith(`${one}/`)))).toEqual([])
  })
})

test('no component imports another one, by the list itself', () => {
  for (const component of COMPONENTS) {
    const entries = MAY_IMPORT[component]?.filter((entry) => component !== '@dwcp/migration' || !RE_EXPORTED.includes(entry))
    expect(entries?.filter((entry) => ![INTERFACE, TABLE].includes(entry) && !entry.startsWith(`${NATIVE}/`))).toEqual([])
  }
})

test('only the entries of @dwcp/migration name a driver', () => {
  const directory = all.find(({ name }) => name === '@dwcp/migration')?.directory ?? ''
  const ofDrivers = importsOf(directory).filter(({ specifier, isTest }) => !isTest && RE_EXPORTED.includes(specifier))
  expect([...new Set(ofDrivers.map(({ file }) => dirname(file)))]).toEqual(['src'])
})

test('@dwcp/interface does no I/O: its sources import nothing, not even from Node', () => {
  const directory = all.find(({ name }) => name === INTERFACE)?.directory ?? ''
  const foreign = importsOf(directory).filter(({ specifier, isTest }) => !isTest && !specifier.startsWith('./'))
  expect(foreign.map(inWords)).toEqual([])
})

test('modules of Node are imported by their node: names', () => {
  const bare = all
    .flatMap(({ directory }) => importsOf(directory))
    .filter(({ specifier }) => builtinModules.includes(specifier) && !specifier.startsWith('node:'))
  expect(bare.map(inWords)).toEqual([])
})

interface Import {
  readonly file: string
  readonly specifier: string
  readonly isTest: boolean
}

function importsOf(directory: string): readonly Import[] {
  return ['src', 'test', 'training'].flatMap((folder) => {
    return filesUnder(join(directory, folder)).flatMap((path) => {
      const file = relative(directory, path)
      const isTest = folder === 'test' || /\.test\.[cm]?ts$/.test(file)
      const { importedFiles } = ts.preProcessFile(readFileSync(path, 'utf8'), true, true)
      return importedFiles.map(({ fileName }) => ({ file, specifier: fileName, isTest }))
    })
  })
}

function filesUnder(directory: string): readonly string[] {
  try {
    return readdirSync(directory, { recursive: true, encoding: 'utf8' })
      .filter((name) => /\.[cm]?[jt]s$/.test(name))
      .map((name) => join(directory, name))
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return []
    throw error
  }
}

function inWords({ file, specifier }: Import): string {
  return `${file} imports ${specifier}`
}
