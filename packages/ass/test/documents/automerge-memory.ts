import { vi } from 'vitest'
import { loadAutomerge } from '../../src/documents/bounded-automerge.ts'

export interface Memory {
  readonly buffer: ArrayBuffer
  grow(pages: number): number
}

let loading: Promise<Memory> | undefined

/** Loads Automerge with a limit of 1 GiB. A process can do that once, and may run several test files. */
export function automergeMemory(): Promise<Memory> {
  loading ??= (async () => {
    using instantiate = vi.spyOn(Reflect.get(globalThis, 'WebAssembly'), 'instantiate')
    await loadAutomerge(2 ** 30)
    return instantiate.mock.settledResults[0]?.value.instance.exports.memory
  })()
  return loading
}
