import { unsupported } from '../errors.js'
import { scanBody, scanExpression, valueType } from './instruction-scan.js'
import { ModuleReader } from './module-reader.js'

export const SECTION = {
  custom: 0,
  type: 1,
  import: 2,
  function: 3,
  table: 4,
  memory: 5,
  global: 6,
  export: 7,
  start: 8,
  element: 9,
  code: 10,
  data: 11,
  dataCount: 12,
} as const

const ORDER: readonly number[] = [1, 2, 3, 4, 5, 6, 7, 8, 9, 12, 10, 11]

/** All classes of one version of DWCP have the same code, so the last sections of about that size that have passed are not scanned again. */
const REMEMBERED = { sections: 2, leastBytes: 256 << 10, mostBytes: 4 << 20 } as const

let scannedCode: readonly Buffer[] = []

export interface Section {
  readonly id: number
  /** The content, without number and length. */
  readonly bytes: Uint8Array
}

export interface Import {
  readonly module: string
  readonly name: string
  /** The types of parameters and results, for example `i32,i32->i32`. */
  readonly signature: string
}

export interface Export {
  readonly kind: 'function' | 'table' | 'memory' | 'global'
  readonly index: number
}

export interface Global {
  readonly type: string
  readonly mutable: boolean
}

export interface DataSegment {
  /** The kind of the segment: 0 has an offset in memory 0, 1 is passive. */
  readonly flag: number
  /** The offset expression; empty for passive segments. */
  readonly offset: Uint8Array
  readonly bytes: Uint8Array
}

/** What a module declares, read once and kept for the checks and the patch. */
export interface ModuleLayout {
  readonly sections: Section[]
  readonly signatures: string[]
  readonly imports: Import[]
  /** The signatures of the functions that are defined here. Their indices follow those of the imported functions. */
  readonly functions: string[]
  readonly globals: Global[]
  readonly exports: Map<string, Export>
  readonly memories: { readonly initialPages: number; readonly maximumPages: number | undefined }[]
  startFunction: number | undefined
  readonly data: DataSegment[]
}

export interface ReadOptions {
  /** Skips the bodies of the functions, which take nearly all the time. It is only for a module that has passed the check before. */
  readonly skipsCode?: boolean
}

/** Reads a binary in one pass, and checks all lengths. Throws `ERR_MIGRATION_UNSUPPORTED` for what a state transfer cannot carry. */
export function readModule(bytes: Uint8Array, { skipsCode = false }: ReadOptions = {}): ModuleLayout {
  const reader = new ModuleReader(bytes)
  if (bytes.subarray(0, 8).join() !== '0,97,115,109,1,0,0,0') throw reader.error('it does not begin with "\\0asm" and version 1')
  reader.take(8)
  const layout: ModuleLayout = {
    sections: [],
    signatures: [],
    imports: [],
    functions: [],
    globals: [],
    exports: new Map(),
    memories: [],
    startFunction: undefined,
    data: [],
  }
  let rank = -1
  while (!reader.isAtEnd) {
    const id = reader.u8()
    const content = reader.section(reader.index())
    const section = content.bytes.subarray(content.offset, content.endOffset)
    layout.sections.push({ id, bytes: section })
    if (id === SECTION.custom) continue
    const here = ORDER.indexOf(id)
    if (here < 0) throw unsupported(id === 13 ? 'it uses exception handling, whose state cannot be carried' : `unknown section ${id}`)
    if (here <= rank) throw content.error(`section ${id} is repeated or out of order`)
    rank = here
    if (id === SECTION.code && (skipsCode || scannedCode.some((known) => known.equals(section)))) continue
    readSection(id, content, layout)
    content.end()
    if (id === SECTION.code && section.length >= REMEMBERED.leastBytes && section.length <= REMEMBERED.mostBytes)
      scannedCode = [Buffer.from(section), ...scannedCode].slice(0, REMEMBERED.sections)
  }
  return layout
}

function readSection(id: number, reader: ModuleReader, layout: ModuleLayout): void {
  if (id === SECTION.start) {
    layout.startFunction = reader.index()
    return
  }
  if (id === SECTION.dataCount) {
    reader.index()
    return
  }
  const count = reader.count()
  for (let i = 0; i < count; i++) READ_ITEM[id]?.(reader, layout)
}

/** Reads one item of a section that has several. */
const READ_ITEM: Readonly<Record<number, (reader: ModuleReader, layout: ModuleLayout) => unknown>> = {
  [SECTION.type]: (reader, { signatures }) => signatures.push(signature(reader)),
  [SECTION.import]: (reader, layout) => layout.imports.push(readImport(reader, layout)),
  [SECTION.function]: (reader, layout) => layout.functions.push(signatureOf(reader, layout)),
  [SECTION.table]: readTable,
  [SECTION.memory]: (reader, { memories }) => memories.push(readLimits(reader, 'memory')),
  [SECTION.global]: (reader, { globals }) => {
    globals.push({ type: valueType(reader), mutable: reader.flag() })
    scanExpression(reader)
  },
  [SECTION.export]: readExport,
  [SECTION.element]: readElement,
  [SECTION.code]: readCode,
  [SECTION.data]: (reader, { data }) => data.push(readData(reader)),
}

function signature(reader: ModuleReader): string {
  const form = reader.u8()
  if (form !== 0x60) throw unsupported('it declares types other than functions, which the garbage collector of the engine would own')
  const parameters = valueTypes(reader)
  return `${parameters}->${valueTypes(reader)}`
}

function valueTypes(reader: ModuleReader): string {
  const types: string[] = []
  for (let left = reader.count(); left > 0; left--) types.push(valueType(reader))
  return types.join()
}

function signatureOf(reader: ModuleReader, layout: ModuleLayout): string {
  const found = layout.signatures[reader.index()]
  if (found === undefined) throw reader.error('a function has a type that is not declared')
  return found
}

function readImport(reader: ModuleReader, layout: ModuleLayout): Import {
  const module = reader.name()
  const name = reader.name()
  const kind = reader.u8()
  if (kind !== 0) {
    const what = ['function', 'table', 'memory', 'global', 'tag'][kind] ?? `kind ${kind}`
    throw unsupported(`it imports a ${what} (${module}.${name}), whose state would be left behind; define it in the module`)
  }
  return { module, name, signature: signatureOf(reader, layout) }
}

function readLimits(reader: ModuleReader, what: string): ModuleLayout['memories'][number] {
  const flags = reader.u8()
  if ((flags & 0x02) !== 0) throw unsupported(`its ${what} is shared between threads`)
  if ((flags & 0x04) !== 0) throw unsupported(`its ${what} has 64-bit addresses`)
  if (flags > 1) throw unsupported(`its ${what} has the unknown limits 0x${flags.toString(16)}`)
  return { initialPages: reader.index(), maximumPages: flags === 1 ? reader.index() : undefined }
}

function readTable(reader: ModuleReader): void {
  const type = reader.u8()
  if (type !== 0x70 && type !== 0x6f) throw unsupported(`a table holds the unknown type 0x${type.toString(16)}`)
  readLimits(reader, 'table')
}

function readExport(reader: ModuleReader, layout: ModuleLayout): void {
  const name = reader.name()
  const kind = (['function', 'table', 'memory', 'global'] as const)[reader.u8()]
  if (kind === undefined) throw unsupported(`it exports something unknown as "${name}"`)
  if (layout.exports.has(name)) throw reader.error(`two exports are called "${name}"`)
  layout.exports.set(name, { kind, index: reader.index() })
}

/** https://webassembly.github.io/spec/core/binary/modules.html#element-section */
function readElement(reader: ModuleReader): void {
  const flag = reader.index()
  if (flag > 7) throw unsupported(`an element segment of the unknown kind ${flag}`)
  const active = (flag & 1) === 0
  const explicit = (flag & 2) !== 0
  const expressions = (flag & 4) !== 0
  if (active && explicit) reader.index()
  if (active) scanExpression(reader)
  if (!active || explicit) reader.u8()
  for (let left = reader.count(); left > 0; left--) {
    if (expressions) scanExpression(reader)
    else reader.index()
  }
}

function readCode(reader: ModuleReader): void {
  const body = reader.section(reader.index())
  for (let left = body.count(); left > 0; left--) {
    body.index()
    valueType(body)
  }
  scanBody(body)
}

function readData(reader: ModuleReader): DataSegment {
  const flag = reader.index()
  if (flag > 1) throw unsupported('it has data for a memory other than the first')
  const start = reader.offset
  if (flag === 0) scanExpression(reader)
  const offset = reader.bytes.subarray(start, reader.offset)
  return { flag, offset, bytes: reader.take(reader.index()) }
}
