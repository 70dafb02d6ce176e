import type * as Codec from '@dwcp/native-rdma/codec'
import type * as Delta from '@dwcp/native-rdma/internal/delta'
import { vi } from 'vitest'
import type * as Hde from '../../src/index.ts'
import type * as DiskStore from '../../src/store/disk-store.ts'

/** The backends: the addon, and the JavaScript code with Node's own zstd. */
export type Backend = 'native' | 'js'

export const BACKENDS: readonly Backend[] = ['native', 'js']

/** The packages, loaded again with one backend. Errors are recognised by their brand, because each load has classes of its own. */
export interface Modules {
  readonly backend: Backend
  readonly hde: typeof Hde
  readonly codec: typeof Codec
  readonly delta: typeof Delta
  readonly diskStore: typeof DiskStore
}

/** Loads the packages with a backend. Modules are reset first, because the first use decides which backend is used. */
export async function modulesOn(backend: Backend): Promise<Modules> {
  vi.resetModules()
  vi.stubEnv('DWCP_NATIVE', backend === 'native' ? '' : 'off')
  const hde = await import('../../src/index.ts')
  const diskStore = await import('../../src/store/disk-store.ts')
  const codec = await import('@dwcp/native-rdma/codec')
  const delta = await import('@dwcp/native-rdma/internal/delta')
  const { kind, reason } = delta.deltaBackend()
  if (kind !== (backend === 'native' ? 'native' : 'js')) {
    // Without the addon, the JavaScript code is tested against itself. This is an error only in CI.
    if (process.env['CI'] === 'true') throw new Error(`no ${backend} backend here: ${reason}`)
    process.stderr.write(`TESTS OF THE ${backend.toUpperCase()} BACKEND RUN ON ${kind}: ${reason}\n`)
  }
  return { backend, hde, codec, delta, diskStore }
}
