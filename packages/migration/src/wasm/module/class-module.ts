// What a node knows of the modules that are built from classes (docs/reference/wasm-abi.md).
import { checkBytes, checkString } from '@dwcp/base'
import { SECTION } from './module-layout.js'
import { ModuleReader } from './module-reader.js'

const HEAD_BYTES = 8
const CLASS_SECTION = 'dwcp.program'
/** The first byte of the requests that only its node may send to a class: `!`. */
export const NODE_REQUEST_BYTE = 0x21
/** The client under whose name a class is told of its trap. */
export const NOTICE_CLIENT = '!trapped'

/**
 * The content of a module's first custom section with this name, as a view of `module`.
 *
 * @public
 * @throws `ERR_MIGRATION_UNSUPPORTED` if the module is malformed.
 */
export function customSection(module: Uint8Array, name: string): Uint8Array | undefined {
  checkBytes('module', module)
  checkString('name', name)
  const reader = new ModuleReader(module)
  for (reader.take(HEAD_BYTES); !reader.isAtEnd; ) {
    const id = reader.u8()
    const content = reader.section(reader.index())
    if (id === SECTION.custom && content.name() === name) return content.rest()
  }
  return undefined
}

/** The hash of the user's code, if the module was built from a class. */
export function classSource(module: Uint8Array): string | undefined {
  const section = customSection(module, CLASS_SECTION)
  return section && /"source":\s*"([\da-f]{64})"/.exec(new TextDecoder().decode(section))?.[1]
}

/** The request that gives a revived class the note with which it has failed. */
export const trapNotice = (note: string): Uint8Array => Buffer.from(`!["trapped"]\0${note}`)
