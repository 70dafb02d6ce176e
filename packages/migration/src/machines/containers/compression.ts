import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { pipeline, Readable } from 'node:stream'
import { createGunzip } from 'node:zlib'
import { messageOf } from '@dwcp/base'
import { isDwcpError, type WorkloadImage } from '@dwcp/interface'
import { machineError } from '../errors.js'
import { badImage } from './archive.js'

const MAGIC = { gzip: '1f8b', zstd: '28b52ffd', xz: 'fd377a585a00' } as const

/** The first bytes say how a file is compressed. Tools often get its media type wrong. */
export async function compressionOf(file: WorkloadImage): Promise<string | undefined> {
  let start = ''
  for await (const piece of file.stream()) {
    start += Buffer.from(piece.subarray(0, 6)).toString('hex')
    if (start.length >= 12) break
  }
  return Object.entries(MAGIC).find(([, magic]) => start.startsWith(magic))?.[0]
}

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
    failure ??= isDwcpError(error) ? error : badImage(`${what} is damaged: ${messageOf(error)}`, error)
  }
  if (failure !== undefined) throw failure
}

async function* filtered(input: Readable, program: string): AsyncGenerator<Uint8Array> {
  const child = spawn(program, ['-dc'], { stdio: ['pipe', 'pipe', 'ignore'] })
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
