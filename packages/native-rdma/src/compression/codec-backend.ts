import type { Backend } from '../addon/addon.js'

/** Which implementation of zstd this host uses. @public */
export interface ZstdBackend extends Backend {
  /** Always true, since Node itself has zstd. */
  readonly canEncode: boolean
  /** Always true, since the zstd of Node takes a prefix. */
  readonly canEncodeWithPrefix: boolean
}

/** Options of compression that only the addon fully supports. */
export interface ZstdEffort {
  readonly tableLogMax?: number
  readonly signal?: AbortSignal | undefined
}

/** The levels of zstd. A negative one is faster, and saves less. */
export const ZSTD_LEVELS = { min: -131_072, max: 22, default: 3 } as const
export const MAX_TABLE_LOG = 22

export interface ZstdCodec {
  readonly backend: ZstdBackend
  compress(source: Uint8Array, level: number, prefix: Uint8Array, options?: ZstdEffort): Promise<Uint8Array>
  decompress(frame: Uint8Array, maxBytes: number, prefix: Uint8Array): Promise<Uint8Array>
}

export interface Lz4Codec {
  readonly backend: Backend
  compress(source: Uint8Array, prefix: Uint8Array): Promise<Uint8Array>
  /** The caller has bounded `lengthBytes` by what the block can hold. */
  decompress(block: Uint8Array, lengthBytes: number, prefix: Uint8Array): Promise<Uint8Array>
}
