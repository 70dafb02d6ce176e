import { readFile } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { initializeWasm } from '@automerge/automerge/slim'
import { ByteReader, ByteWriter } from '@dwcp/base'

const HEADER_BYTES = 8
const MEMORY_SECTION = 5
const HAS_MAXIMUM = 1
const PAGE_BYTES = 65_536
const MAX_PAGES = 65_536

/** Loads Automerge with a memory that cannot grow past `memoryBytes`. A worker's `resourceLimits` do not cover WebAssembly memory. */
export async function loadAutomerge(memoryBytes: number): Promise<void> {
  const module = await readFile(createRequire(import.meta.url).resolve('@automerge/automerge/automerge.wasm'))
  await initializeWasm(withMemoryLimit(module, memoryBytes))
}

/** Writes a maximum into the declaration of a WebAssembly module's only memory. */
function withMemoryLimit(module: Uint8Array, memoryBytes: number): Uint8Array {
  const reader = new ByteReader(module, (reason) => new Error(`the memory of Automerge cannot be limited: ${reason}`), HEADER_BYTES)
  while (reader.u8() !== MEMORY_SECTION) reader.take(reader.varint())
  const start = reader.offset
  const end = reader.varint() + reader.offset
  if (reader.varint() !== 1 || reader.u8() > HAS_MAXIMUM) throw reader.error('it is not one plain memory')
  const maxPages = Math.min(MAX_PAGES, Math.floor(memoryBytes / PAGE_BYTES))
  const section = new ByteWriter().varint(1).u8(HAS_MAXIMUM).varint(reader.varint()).varint(maxPages).finish()
  return Buffer.concat([module.subarray(0, start), Uint8Array.of(section.length), section, module.subarray(end)])
}
