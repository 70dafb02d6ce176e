// All classes of one version of DWCP have the same code, and differ only in their data. V8 compiles equal bytes once for the whole
// process, for as long as any thread holds the result. So a class is compiled without its data, which is then written from outside.

import { unsupported } from '../errors.js'
import { compile, type EngineInstance, engine, type Imports } from './engine-types.js'
import type { CheckedModule } from './module-check.js'
import { SECTION, type Section } from './module-layout.js'
import { PATCHED_MEMORY, patchModule } from './module-patch.js'

/** The module of a class without its data. */
export interface ClassEngine {
  /** The compiled module. */
  readonly engine: object
  readonly engineBytes: Uint8Array
}

/** An instance of any module. Only that of a class has `code`. */
export interface ProgramInstance extends EngineInstance {
  readonly code?: ClassEngine
}

const I32_CONST = 0x41

/** The engine that this thread has used last, with all that it was made from. It has code only, and nothing of any class. */
let last: { readonly code: ClassEngine; readonly sections: readonly Buffer[]; readonly maximumPages: number } | undefined

const isOfEngine = ({ id }: Section): boolean => id !== SECTION.custom && id !== SECTION.data
/** The patch writes the section of the memory anew. */
const isCompared = (section: Section): boolean => isOfEngine(section) && section.id !== SECTION.memory

/** The patched module without its data, and with one page of memory. */
export function engineBytesOf(module: CheckedModule): Uint8Array<ArrayBuffer> {
  const sections = module.layout.sections.filter(isOfEngine)
  return patchModule({ ...module, initialPages: 1, layout: { ...module.layout, sections } }, { restore: false })
}

/** Writes the data of a class into a memory of its initial size. @throws `ERR_MIGRATION_UNSUPPORTED` */
export function writeData({ layout }: CheckedModule, memory: Uint8Array): void {
  for (const { offset, bytes } of layout.data) {
    if (offset[0] !== I32_CONST) throw unsupported('its data has no fixed place')
    const atBytes = offset.subarray(1, -1).reduceRight((at, byte) => 128 * at + (byte & 127), 0)
    memory.set(bytes, atBytes)
  }
}

/** @param restore - Leaves the data out, since the whole memory comes from elsewhere. @throws what the engine throws. */
export function instantiate(module: CheckedModule, imports: Imports, restore: boolean): ProgramInstance {
  if (!isLaidOutAsClass(module)) return new engine.Instance(compile(patchModule(module, { restore })), imports)
  const code = engineOf(module)
  const { exports } = new engine.Instance(code.engine, imports)
  const memory = exports[PATCHED_MEMORY]
  if (memory instanceof engine.Memory) {
    memory.grow(module.initialPages - 1)
    if (!restore) writeData(module, new Uint8Array(memory.buffer))
  }
  return { exports, code }
}

function engineOf(module: CheckedModule): ClassEngine {
  const { layout, maximumPages } = module
  const sections = layout.sections.filter(isCompared)
  const isSame = (known: Buffer, at: number): boolean => {
    const section = sections[at]
    return section !== undefined && known[0] === section.id && known.subarray(1).equals(section.bytes)
  }
  if (last?.maximumPages === maximumPages && last.sections.length === sections.length && last.sections.every(isSame)) return last.code
  const engineBytes = engineBytesOf(module)
  const code = { engine: compile(engineBytes), engineBytes }
  last = { code, maximumPages, sections: sections.map(({ bytes, id }) => Buffer.concat([Uint8Array.of(id), bytes])) }
  return code
}

/** Any module may have the section of a class, so this also checks that its code can do without the data segments. */
function isLaidOutAsClass({ initialPages, layout, source }: CheckedModule): boolean {
  const isCounted = layout.sections.some(({ id }) => id === SECTION.dataCount)
  return source !== undefined && initialPages > 0 && !isCounted && layout.data.every(({ offset }) => offset[0] === I32_CONST)
}
