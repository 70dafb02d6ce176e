import { createHash } from 'node:crypto'
import { createCodec, type EncodingProfile, type PageDecoder } from '@dwcp/hde'
import type { Digest, EncoderStats, StateChunk, StateCodec } from '@dwcp/interface'
import { PAGE_BYTES } from './page-sets.js'

const WORKLOAD = 'benchmark'
const SIBLING = 'sibling'
/** Pages in one chunk: 64 MiB, as a driver of virtual machines would hand memory over. */
const CHUNK_PAGES = 16_384
/** The receiver's memory is filled with this first, so that a page that is not delivered is noticed. */
const STALE = 0xa5

/** The cost of one transfer. Seconds are CPU time of all threads. */
export interface TransferCost {
  readonly wireBytes: number
  readonly encodeSeconds: number
  readonly decodeSeconds: number
  readonly pages: EncoderStats['pages']
}

/** Two codecs that hold the same earlier version of a memory, or none. */
export interface PageLink {
  /** Transfers the memory and compares the result byte by byte. */
  transfer(memory: ListedMemory): Promise<TransferCost>
}

/** The memory that a driver hands over, in chunks. */
export interface ListedMemory {
  readonly memory: Uint8Array
  readonly chunks: readonly StateChunk[]
}

/** Lists every page of the memory, as in the first round of a migration. */
export function allPages(memory: Uint8Array): ListedMemory {
  const pages = Uint32Array.from({ length: memory.length / PAGE_BYTES }, (_, index) => index)
  return { memory, chunks: [...chunksOf(memory, pages)] }
}

/** Lists the pages that differ from `before`, as in the rounds that follow. */
/** Pads both versions with zeros to whole pages and one length, because an image may have grown or end within a page. */
export function wholePages(version: Uint8Array, before: Uint8Array | undefined): readonly [Uint8Array, Uint8Array | undefined] {
  const length = Math.ceil(Math.max(version.length, before?.length ?? 0) / PAGE_BYTES) * PAGE_BYTES
  const padded = (bytes: Uint8Array): Uint8Array => {
    if (bytes.length === length) return bytes
    const longer = new Uint8Array(length)
    longer.set(bytes)
    return longer
  }
  return [padded(version), before && padded(before)]
}

/** The memory that both sides have already, if any. */
export interface HeldBefore {
  readonly before?: Uint8Array | undefined
  /** Set if that memory is of another workload, as when a machine comes to a node that holds another one. */
  readonly sibling?: true | undefined
}

/**
 * How often the frames are applied. In a migration rounds follow one another, but a single pass would depend on the caches and spare memory
 * that another contender has left.
 */
const APPLY_PASSES = 4

export async function openPageLink(profile: EncodingProfile, { before, sibling }: HeldBefore = {}): Promise<PageLink> {
  const source = createCodec({ profile: () => profile, sharedBaselines: 1 })
  const target = createCodec({ profile: () => profile, sharedBaselines: 1 })
  if (before !== undefined) await agreeOn(before, sibling === true ? SIBLING : WORKLOAD, source, target)
  return { transfer: (listed) => transfer(listed, source, target, target.baselines(WORKLOAD)) }
}

async function transfer(
  { memory, chunks }: ListedMemory,
  source: ReturnType<typeof createCodec>,
  target: ReturnType<typeof createCodec>,
  have: readonly Digest[],
): Promise<TransferCost> {
  const job = { workload: WORKLOAD, regions: regionsOf(memory) }
  const encoder = source.encoder({ ...job, have })
  try {
    const encodeCpu = cpuStopwatch()
    const frames: Uint8Array[] = []
    for (const chunk of chunks) frames.push(...(await encoder.encode(chunk)))
    const encodeSeconds = encodeCpu()
    // All passes use the same memory. Otherwise giving it back to the kernel would count in the next pass.
    const arrived = new Uint8Array(memory.length)
    let decodeSeconds = 0
    for (let pass = 0; pass < APPLY_PASSES; pass += 1) {
      // This comes before the clock starts, because page faults are the kernel's work and depend on whose memory it is.
      arrived.fill(STALE)
      decodeSeconds += (await applied(frames, target.decoder(job), arrived)) / APPLY_PASSES
      if (Buffer.compare(arrived, memory) !== 0) throw new Error('what was decoded is not what was encoded')
    }
    const wireBytes = frames.reduce((sum, frame) => sum + frame.length, 0)
    return { wireBytes, encodeSeconds, decodeSeconds, pages: encoder.stats().pages }
  } finally {
    encoder.close()
  }
}

/** Returns the CPU seconds of a decoder from its first frame to its last. */
async function applied(frames: readonly Uint8Array[], decoder: PageDecoder, memory: Uint8Array): Promise<number> {
  try {
    const cpu = cpuStopwatch()
    for (const frame of frames) await decoder.apply(frame, () => memory)
    return cpu()
  } finally {
    decoder.close()
  }
}

/** Lets both sides see `memory` once and keep it under its digest. */
async function agreeOn(memory: Uint8Array, workload: string, source: StateCodec, target: StateCodec): Promise<void> {
  const digest: Digest = `sha-256:${createHash('sha256').update(memory).digest('hex')}`
  const job = { workload, regions: regionsOf(memory) }
  const encoder = source.encoder(job)
  const decoder = target.decoder(job)
  for (const chunk of allPages(memory).chunks) for (const frame of await encoder.encode(chunk)) await decoder.decode(frame)
  encoder.close(digest)
  decoder.close(digest)
}

function regionsOf(memory: Uint8Array): [{ pageBytes: number; lengthBytes: number; maxLengthBytes: number }] {
  return [{ pageBytes: PAGE_BYTES, lengthBytes: memory.length, maxLengthBytes: memory.length }]
}

function* chunksOf(memory: Uint8Array, listed: Uint32Array): Generator<StateChunk> {
  for (let first = 0; first < listed.length; first += CHUNK_PAGES) {
    const pages = listed.slice(first, first + CHUNK_PAGES)
    yield { kind: 'pages', region: 0, pages, bytes: bytesOf(memory, pages) }
  }
}

/** Returns a view if the pages follow one another, as a driver does, and otherwise copies. */
function bytesOf(memory: Uint8Array, pages: Uint32Array): Uint8Array {
  const first = pages[0] ?? 0
  const last = pages.at(-1) ?? 0
  if (last - first === pages.length - 1) return memory.subarray(first * PAGE_BYTES, (last + 1) * PAGE_BYTES)
  const bytes = new Uint8Array(pages.length * PAGE_BYTES)
  pages.forEach((page, index) => bytes.set(memory.subarray(page * PAGE_BYTES, (page + 1) * PAGE_BYTES), index * PAGE_BYTES))
  return bytes
}

/** Measures the CPU seconds of the whole process. They include the codec's threads, and hardly anything else runs. */
export function cpuStopwatch(): () => number {
  const start = process.cpuUsage()
  return () => {
    const { user, system } = process.cpuUsage(start)
    return (user + system) / 1e6
  }
}
