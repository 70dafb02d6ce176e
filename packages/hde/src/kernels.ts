import { type Hash, loadHash } from '@dwcp/native-rdma/hash'
import { codecBackend, loadPageImages, type PageImages } from '@dwcp/native-rdma/internal/codec'

/** What encoders and decoders run on. */
export interface Kernels {
  readonly hash: Pick<Hash, 'xxh3_128' | 'hashPages'>
  readonly images: PageImages
  /** The backend for each purpose, and why it was chosen. */
  readonly backends: Readonly<Record<'zstd' | 'lz4' | 'hash' | 'pages', string>>
}

/** The {@link Kernels} with a hash that also takes streams. */
export interface DeltaKernels extends Kernels {
  readonly hash: Hash
}

/** Loads the fastest kernels that this host can run. It is asynchronous because the hash may be WebAssembly. */
export async function loadKernels(): Promise<DeltaKernels> {
  const hash = await loadHash()
  const images = loadPageImages(hash)
  const { zstd, lz4 } = codecBackend()
  return {
    hash,
    images,
    backends: {
      zstd: `${zstd.kind}: ${zstd.reason}`,
      lz4: `${lz4.kind}: ${lz4.reason}`,
      hash: `${hash.backend.kind}: ${hash.backend.reason}`,
      pages: `${images.backend.kind}: ${images.backend.reason}`,
    },
  }
}

let loading: Promise<DeltaKernels> | undefined

/** Loads the kernels at the first call. All callers share them. */
export function deltaKernelsOnce(): Promise<DeltaKernels> {
  loading ??= loadKernels()
  return loading
}
