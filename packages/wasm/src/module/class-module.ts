// What a node reads from a module without loading it, above all from one that was built from a class (docs/internals/wasm-abi.md).

import { ByteWriter, checkBytes, checkString } from '@dwcp/base'
import { type ClassMigration, nodeRequestHead } from '@dwcp/interface/internal'
import * as v from 'valibot'
import { FIRST_FUNCTIONS } from './host-functions.js'
import { SECTION } from './module-layout.js'
import { ModuleReader } from './module-reader.js'

/**
 * What {@link moduleTraits} finds.
 *
 * @public
 */
export interface ModuleTraits {
  /** Whether it has an import that the first versions of DWCP do not offer. */
  readonly hasLaterImports: boolean
  /** The hash of the user's code, if the module was built from a class. */
  readonly source: string | undefined
  /** Is set for a class whose objects have heaps of their own. */
  readonly sleeps?: boolean
  /** Is set for a module that lets its node sign and verify. A node of 3.4.0 cannot run it. */
  readonly importsCrypto?: boolean
  /** Is set for a class that has numbered migrations. They are in their order. */
  readonly migrations?: readonly ClassMigration[]
}

const MigrationList = v.array(
  v.object({
    number: v.number(),
    digest: v.string(),
    replaces: v.array(v.string()),
    hasDown: v.boolean(),
    exactDigest: v.optional(v.string()),
    usesOtherCode: v.optional(v.boolean()),
  }),
)
const HEAD_BYTES = 8
const CLASS_SECTION = 'dwcp.program'
/**
 * The first byte of the requests that only its node may send to a class: `!`.
 *
 * @public
 */
export const NODE_REQUEST_BYTE = 0x21
/** The names under which a class is told of its traps begin with this. */
export const NOTICE_CLIENT = '!trapped-'

/**
 * Reads the imports and the section `dwcp.program` of a module. Bytes that are no module have no traits.
 *
 * @public
 */
export function moduleTraits(module: Uint8Array): ModuleTraits {
  checkBytes('module', module)
  try {
    const section = new TextDecoder().decode(customSection(module, CLASS_SECTION))
    const imports = importsOf(module)
    const source = /"source":\s*"([\da-f]{64})"/.exec(section)?.[1]
    const migrations = customSection(module, 'dwcp.migrations')
    return {
      hasLaterImports: imports.some((name) => !FIRST_FUNCTIONS.has(name)),
      source,
      ...(imports.includes('sleep') && { sleeps: true }),
      ...(imports.includes('crypto') && { importsCrypto: true }),
      ...(migrations && { migrations: v.parse(MigrationList, JSON.parse(new TextDecoder().decode(migrations))) }),
    }
  } catch {
    // Loading the module says what is wrong with it.
    return { hasLaterImports: false, source: undefined }
  }
}

/**
 * The content of a module's first custom section with this name, as a view of `module`.
 *
 * @public
 * @throws `ERR_MIGRATION_UNSUPPORTED` if the module is malformed.
 */
export function customSection(module: Uint8Array, name: string): Uint8Array | undefined {
  checkBytes('module', module)
  checkString('name', name)
  for (const content of sectionsOf(module, SECTION.custom)) if (content.name() === name) return content.rest()
  return undefined
}

/**
 * A module with only the imports and the custom sections of DWCP, for which {@link moduleTraits} gives the same. It has the module's
 * digest in a section too, so that two outlines are equal only if their modules are.
 */
export function outlineOf(module: Uint8Array, digest: string): Uint8Array {
  const own = new ByteWriter().text('digest').text(digest).finish()
  const outline = new ByteWriter().raw(module.subarray(0, HEAD_BYTES)).u8(SECTION.custom).varint(own.length).raw(own)
  for (const id of [SECTION.import, SECTION.custom])
    for (const section of sectionsOf(module, id)) {
      const content = module.subarray(section.offset, section.offset + section.leftBytes)
      if (id === SECTION.import || section.name().startsWith('dwcp.')) outline.u8(id).varint(content.length).raw(content)
    }
  return new Uint8Array(outline.finish())
}

/** The request that gives a revived class the note with which it has failed. */
export const trapNotice = (note: string): Uint8Array => Buffer.from(`${nodeRequestHead('trapped')}\0${note}`)

/** The request that tells a class how far to make way for an upgrade. It holds for a second. */
export const drainNotice = (stage: 1 | 2): Uint8Array => Buffer.from(nodeRequestHead('drain', stage))

/** The version of the ABI that a module needs. */
export function abiOf(module: Uint8Array): '1' | '2' | '3' | '4' | '5' {
  const { hasLaterImports, importsCrypto, migrations, sleeps } = moduleTraits(module)
  return importsCrypto ? '5' : migrations ? '4' : sleeps ? '3' : hasLaterImports ? '2' : '1'
}

function importsOf(module: Uint8Array): string[] {
  const [imports] = sectionsOf(module, SECTION.import)
  const names = new Array<string>()
  for (let left = imports?.count() ?? 0; imports && left > 0; left--) {
    imports.name()
    const name = imports.name()
    imports.u8()
    imports.index()
    names.push(name)
  }
  return names
}

function* sectionsOf(module: Uint8Array, wanted: number): Generator<ModuleReader> {
  const reader = new ModuleReader(module)
  for (reader.take(HEAD_BYTES); !reader.isAtEnd;) {
    const id = reader.u8()
    const content = reader.section(reader.index())
    if (id === wanted) yield content
  }
}

const describedBy = (module: Uint8Array): string => new TextDecoder().decode(customSection(module, CLASS_SECTION))

/** The hash of all that can run while an object is carried into a class that sleeps. Builds of 3.3.0 and before have none. */
export const entryDigestOf = (module: Uint8Array): string | undefined => /"entry":"([\da-f]+)"/.exec(describedBy(module))?.[1]

/** Whether a class has `static migrations = {}`, and so says that it comes before the first. */
export const hasEmptyList = (module: Uint8Array): boolean => describedBy(module).includes('"hasEmptyList":true')

/** Whether 3.3.0 or a later version has built a class. An older build has no migrations, whatever its source says. */
export const knowsMigrations = (module: Uint8Array): boolean => describedBy(module).includes('"subtle":')

/** Whether a version after 3.4.0 has built a class, whose runtime takes the news of changed variables. */
export const knowsVariables = (module: Uint8Array): boolean => describedBy(module).includes('"acceptedChanges":')

/** The libraries that a class lists in `static acceptedChanges`. */
export const acceptedChangesOf = (module: Uint8Array): string[] =>
  /"acceptedChanges":\[(.*?)\]/.exec(describedBy(module))?.[1]?.match(/[^",]+/g) ?? []

export const importsEnv = (module: Uint8Array): boolean =>
  /"isImported":\s*true/.test(new TextDecoder().decode(customSection(module, 'dwcp.env')))
