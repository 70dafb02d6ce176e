import type { Digest, StateChunk } from '@dwcp/interface'
import type { PageImage, PageRegion } from '@dwcp/native-rdma/internal/codec'
import { fitsRegions } from './layout.js'

/** How many of the first pages of a workload are compared with each baseline. They are taken at even distances. */
const SAMPLE_PAGES = 256

/** A copy of a baseline that both sides hold. It stays unchanged when the original is evicted. */
export interface Candidate {
  readonly digest: Digest
  readonly image: PageImage
}

/** The baselines that an image may start from: one of the same workload, or several of other workloads. */
export interface Candidates {
  readonly all: readonly Candidate[]
  /** The baseline of the same workload. It is used whatever the pages are. */
  readonly own: Candidate | undefined
}

/**
 * Returns the baseline that contains most of these pages, at any address, among those that fit the regions. Equal pages are often at
 * the same address in both. It returns undefined for a chunk of another kind, and then the image starts empty.
 */
export async function chooseBaseImage(
  candidates: readonly Candidate[],
  chunk: StateChunk,
  layout: readonly PageRegion[],
): Promise<Candidate | undefined> {
  if (chunk.kind !== 'pages') return undefined
  const pageBytes = layout[chunk.region]?.pageBytes ?? 1
  const sample = sampleOf(chunk.bytes, chunk.pages.length, pageBytes)
  let best: { readonly candidate: Candidate; readonly known: number } | undefined
  for (const candidate of candidates.filter(({ image }) => fitsRegions(image, layout))) {
    const known = await candidate.image.countKnown(sample, pageBytes)
    if (known > (best?.known ?? 0)) best = { candidate, known }
  }
  return best?.candidate
}

function sampleOf(bytes: Uint8Array, count: number, pageBytes: number): Uint8Array {
  const taken = Math.min(SAMPLE_PAGES, count)
  const sample = new Uint8Array(taken * pageBytes)
  for (let index = 0; index < taken; index += 1) {
    const page = Math.floor((index * count) / taken)
    sample.set(bytes.subarray(page * pageBytes, (page + 1) * pageBytes), index * pageBytes)
  }
  return sample
}
