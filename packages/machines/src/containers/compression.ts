import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { pipeline, Readable } from 'node:stream'
import { createGunzip } from 'node:zlib'
import { messageOf } from '@dwcp/base'
import { isDwcpError, type WorkloadImage } from '@dwcp/interface'
import { machineError } from '../errors.js'
import { badImage } from './archive.js'

/** The programs by the first bytes of their files. pzstd begins with a frame that is to be skipped. The header of lzma may state a size. */
const MAGIC: Readonly<Record<string, RegExp>> = {
  gzip: /^1f8b/,
  zstd: /^(28b52ffd|5.2a4d18)/,
  xz: /^(fd377a585a00|5d00.{6}((ff){8}|.{12}0000)00)/,
  bzip2: /^425a683.314159265359/,
  lz4: /^(04224d18|02214c18)/,
  lzop: /^894c5a4f000d0a/,
  lzip: /^4c5a495001/,
}
const MAGIC_BYTES = 14

/** The first bytes say how a file is compressed. Tools often get its media type wrong. */
export async function compressionOf(file: WorkloadImage): Promise<string | undefined> {
  let start = ''
  for await (const piece of file.stream()) {
    start += Buffer.from(piece.subarray(0, MAGIC_BYTES)).toString('hex')
    if (start.length >= 2 * MAGIC_BYTES) break
  }
  return compressionIn(start)
}

/** As {@link compressionOf}, for the first bytes in hexadecimal. */
export const compressionIn = (start: string): string | undefined => Object.entries(MAGIC).find(([, magic]) => magic.test(start))?.[0]

/** Gives the bytes of a file as they were before it was compressed. Node 20 has only gzip, so the host's programs do the others. */
export async function* decompressed(file: WorkloadImage, what: string): AsyncGenerator<Uint8Array> {
  const compression = await compressionOf(file)
  if (compression === undefined) return yield* file.stream()
  let failure: unknown
  const copies = async function* (): AsyncGenerator<Uint8Array> {
    try {
      // A piece is valid only until the next one is asked for.
      for await (const piece of file.stream()) yield Buffer.from(piece)
    } catch (error) {
      failure = error
    }
  }
  try {
    const input = Readable.from(copies(), { objectMode: false })
    yield* compression === 'gzip' ? pipeline(input, createGunzip({ chunkSize: 1 << 20 }), () => undefined) : filtered(input, compression)
  } catch (error) {
    // A signature behind the data cannot be told from a later part whose header is damaged.
    const why = /incorrect header check/.test(messageOf(error))
      ? 'has other bytes behind its gzip data. If those are a signature, as with OpenWrt, unpack it with gunzip first'
      : `is damaged: ${messageOf(error)}`
    failure ??= isDwcpError(error) ? error : badImage(`${what} ${why}`, error)
  }
  if (failure !== undefined) throw failure
}

async function* filtered(input: Readable, program: string): AsyncGenerator<Uint8Array> {
  const child = spawn(program, program === 'zstd' ? ['-dc', '--long=31'] : ['-dc'], { stdio: ['pipe', 'pipe', 'ignore'] })
  await once(child, 'spawn').catch((error: unknown) => {
    throw machineError('ERR_MACHINE_HOST', `the image is compressed with ${program}, and this node lacks that program: install it`, error)
  })
  const closed = once(child, 'close')
  // The program's status says what has gone wrong.
  pipeline(input, child.stdin, () => undefined)
  try {
    yield* child.stdout
    if ((await closed)[0] !== 0) throw new Error(`${program} cannot read it`)
  } finally {
    child.kill()
  }
}
