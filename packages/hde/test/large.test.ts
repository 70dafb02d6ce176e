import { mkdtemp, open, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { IS_WHOLE } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { createDeltaDecoder, createDeltaEncoder, fileBase } from '../src/index.ts'
import { noise } from './support.ts'

const MIB = 2 ** 20
/** The length of the base and of the object. It is more than a window, and more than 4 GiB in the long form of the test. */
const LARGE_MIB = Number(process.env['DWCP_LARGE_MIB'] ?? (IS_WHOLE ? 320 : 264))
const PIECE_BYTES = 2 * MIB
const SHIFT_BYTES = 12_345
/** The memory limit: a window, a block, three times a block for its streams, and an index. See README § Files and other bytes. */
const MEMORY_BYTES = 1_408 * MIB

/** Writes a sparse file. It has random pieces every 512 MiB and at its end, moved by `shift` bytes. */
async function writeSparse(path: string, lengthBytes: number, shift: number): Promise<void> {
  const file = await open(path, 'w')
  try {
    await file.truncate(lengthBytes)
    for (let at = 0; at < lengthBytes - 2 * PIECE_BYTES; at += 512 * MIB)
      await file.write(noise(at / MIB, PIECE_BYTES), 0, PIECE_BYTES, at + shift)
    await file.write(noise(1, PIECE_BYTES), 0, PIECE_BYTES, lengthBytes - PIECE_BYTES)
  } finally {
    await file.close()
  }
}

/** Returns the most memory that this process has ever used. */
const peakBytes = (): number => process.resourceUsage().maxRSS * 1024

test('objects and bases of any size are described in bounded memory, and come back', { timeout: 60_000 + LARGE_MIB * 200 }, async ({
  onTestFinished,
}) => {
  // Other test files have run in this process. Neither their peak nor what they still hold counts.
  const mostBytes = Math.max(peakBytes(), process.memoryUsage.rss() + MEMORY_BYTES)
  const folder = await mkdtemp(join(tmpdir(), 'dwcp-large-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  const before = join(folder, 'before')
  const after = join(folder, 'after')
  await writeSparse(before, LARGE_MIB * MIB, 0)
  await writeSparse(after, LARGE_MIB * MIB + 7, SHIFT_BYTES)
  await using base = await fileBase(before)
  await using object = await fileBase(after)
  const stream: Uint8Array[] = []
  for await (const frame of createDeltaEncoder({ level: 'fast' }).encode(object, { base })) stream.push(frame)
  // The stream is short, so every piece was found in the base although it has moved.
  expect(Buffer.concat(stream).length).toBeLessThan(MIB)
  let at = 0
  for await (const part of createDeltaDecoder().decode(Buffer.concat(stream), { base })) {
    const same = Buffer.compare(part, await object.read(at, part.length)) === 0
    expect(same, `the part at ${at}`).toBe(true)
    at += part.length
  }
  expect(at).toBe(LARGE_MIB * MIB + 7)
  if (process.platform === 'linux') expect(peakBytes()).toBeLessThanOrEqual(mostBytes)
})
