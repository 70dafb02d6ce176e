import { ByteReader, ByteWriter } from '@dwcp/base'
import type { ClassMigration } from '@dwcp/interface'

const CUSTOM = 0
const IMPORTS = 2
const MEMORY = 5
const EXPORTS = 7
const DATA = 11
const PROGRAM_EXPORTS = ['memory', 'init', 'step', 'busy', 'full', 'leave', 'enter', 'rewind', 'steadyTimers']
const SLEEPER_EXPORTS = [...PROGRAM_EXPORTS, 'serve', 'fire', 'due', 'steps', 'eraseFree', 'size', 'split']
/** Nodes that do not know migrations refuse a module with an export of such a name, and show the name. */
const MIGRATIONS_EXPORT = '$dwcp.migrations need a node that is newer than 3.2'
/** Fewer zeros than this do not pay for the head of another segment. */
const GAP_WORDS = 16

interface Description {
  /** The hash of the user's files. */
  readonly source: string
  readonly importsEnv: boolean
  /** Whether each object gets a heap of its own. */
  readonly sleeps: boolean
  /** Whether it has the part that asks its node's OpenSSL. */
  readonly importsCrypto?: boolean
  /** The hash of all that can run while an object is carried into a class that sleeps. */
  readonly entry?: string | undefined
  /** Whether the class says that it comes before the first migration. */
  readonly hasEmptyList?: boolean
  readonly migrations: readonly ClassMigration[]
  /** The options of `crypto.subtle` that the code names and that older builds have ignored. */
  readonly subtle: readonly string[]
  /** The class's list of that name. By it a node also knows a build that carries its variables. */
  readonly acceptedChanges: readonly string[]
}

/** The engine with this memory as its data, with only the exports of a program, and with the sections that describe a class. */
export function writeModule(engine: Uint8Array, memory: Buffer, description: Description): Uint8Array {
  const { source, importsEnv, sleeps, entry, hasEmptyList = false, migrations, subtle, acceptedChanges } = description
  const module = new ByteWriter().raw(engine.subarray(0, 8))
  const section = (id: number, content: Uint8Array): unknown => module.varint(id).varint(content.length).raw(content)
  const pages = memory.length / 65_536
  const sections = readerOf(engine.subarray(8))
  while (!sections.isAtEnd) {
    const id = sections.varint()
    const content = sections.take(sections.varint())
    if (id === MEMORY) section(id, new ByteWriter().varint(1).varint(0).varint(pages).finish())
    else if (id === IMPORTS) section(id, importsFor(content, description))
    else if (id === EXPORTS) section(id, onlyExports(sleeps ? SLEEPER_EXPORTS : PROGRAM_EXPORTS, content, migrations.length > 0))
    else section(id, id === DATA ? segments(memory) : content)
  }
  const described = {
    'dwcp.env': { isImported: importsEnv },
    'dwcp.program': { format: 1, source, subtle, entry, hasEmptyList, acceptedChanges },
  }
  for (const [name, content] of Object.entries({ ...(migrations.length > 0 && { 'dwcp.migrations': migrations }), ...described }))
    section(CUSTOM, Buffer.concat([Uint8Array.of(name.length), Buffer.from(name + JSON.stringify(content))]))
  return module.finish()
}

function readerOf(bytes: Uint8Array): ByteReader {
  return new ByteReader(bytes, (reason) => new Error(`the engine is damaged (${reason}); install @dwcp/program again`))
}

/**
 * A sleeper imports `sleep` in the place of `wake`, which marks it. A class that never calls `crypto` gets another function of that type in
 * its place, so that it also runs on nodes of 3.4.0.
 */
function importsFor(content: Uint8Array, { importsCrypto, sleeps }: Description): Uint8Array {
  let imports = Buffer.from(content).toString('latin1')
  if (sleeps) imports = imports.replace('\u0004wake', '\u0005sleep')
  if (!importsCrypto) imports = imports.replace('\u0006crypto', '\u0007receive')
  return Buffer.from(imports, 'latin1')
}

function onlyExports(names: readonly string[], content: Uint8Array, hasMigrations: boolean): Uint8Array {
  const all = readerOf(content)
  const kept = new ByteWriter().varint(names.length + Number(hasMigrations))
  for (let left = all.varint(); left > 0; left--) {
    const name = all.take(all.varint())
    const kind = all.varint()
    const index = all.varint()
    if (names.includes(Buffer.from(name).toString())) kept.varint(name.length).raw(name).varint(kind).varint(index)
    if (hasMigrations && Buffer.from(name).toString() === 'leave') kept.text(MIGRATIONS_EXPORT).varint(kind).varint(index)
  }
  return kept.finish()
}

function segments(memory: Buffer): Uint8Array {
  const words = new Uint32Array(memory.buffer)
  const all = new ByteWriter()
  let count = 0
  for (let start = 0; start < words.length; start++) {
    if (words[start] === 0) continue
    let end = start + 1
    for (let probe = end; probe < words.length && probe - end < GAP_WORDS; probe++) if (words[probe] !== 0) end = probe + 1
    // The offset is a signed number, here always in five bytes.
    const offset = [0, 7, 14, 21].map((shift) => (((4 * start) >> shift) & 127) | 128)
    all
      .raw(Uint8Array.of(0, 0x41, ...offset, start >> 26, 0x0b))
      .varint(4 * (end - start))
      .raw(memory.subarray(4 * start, 4 * end))
    count++
    start = end
  }
  return new ByteWriter().varint(count).raw(all.finish()).finish()
}
