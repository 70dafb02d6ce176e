// What the owner and the replicas of a machine each find out about their own disks, and what they ask each other.

import { stat } from 'node:fs/promises'
import { isUint8Array } from 'node:util/types'
import { isRecord, isSystemError, messageOf } from '@dwcp/base'
import { Count, Reason } from '@dwcp/base/moves'
import { isDwcpError } from '@dwcp/interface'
import { loadHash } from '@dwcp/native-rdma/hash'
import * as v from 'valibot'
import { Hints } from '../../move/reuse/hints.js'
import { runTool } from '../../qemu/host.js'
import type { MachineFiles } from '../../qemu/machine-files.js'
import type { DiskRange, NbdClient } from '../../qemu/stream/nbd-client.js'
import { type DiskWrite, MAX_WRITE_BYTES } from './changes.js'
import { dataRangesOf, readRange } from './disk-blocks.js'

/** Disks are compared in chunks of this length. */
export const CHUNK_BYTES: number = MAX_WRITE_BYTES
/** How much of a disk one question about the chunks with data covers. */
export const WINDOW_BYTES: number = 256 * CHUNK_BYTES
/** The most bytes of a disk that fit into an answer. */
export const PIECE_BYTES: number = 32 << 10
/** In the background, the tables of a disk image are checked only this often, since that starts a process. */
const TABLES_MS = 600_000
const TABLE_ATTEMPTS = 3
/** The exit codes of `qemu-img check` for an image that cannot be opened, and for a corrupt one. Leaked clusters do no harm. */
const CORRUPT_EXITS: readonly unknown[] = [1, 2]

const rangeUpTo = (maxBytes: number) => ({ disk: Count, offsetBytes: Count, lengthBytes: v.pipe(Count, v.maxValue(maxBytes)) })

/** A question about a part of one disk. */
export type Reading = DiskRange & { readonly step: 'chunks' | 'digest' | 'bytes'; readonly disk: number }
/** What an owner asks a replica during a comparison: docs/internals/wire/durable-machines.md. */
export type CheckQuestion =
  | Reading
  | { readonly step: 'exists' }
  | { readonly step: 'begin'; readonly isOrdered: boolean }
  | { readonly step: 'end'; readonly fault?: string | undefined }

export const CheckQuestionSchema: v.GenericSchema<unknown, CheckQuestion> = v.variant('step', [
  v.object({ step: v.literal('chunks'), ...rangeUpTo(WINDOW_BYTES) }),
  v.object({ step: v.literal('digest'), ...rangeUpTo(CHUNK_BYTES) }),
  v.object({ step: v.literal('bytes'), ...rangeUpTo(PIECE_BYTES) }),
  v.object({ step: v.literal('exists') }),
  v.object({ step: v.literal('begin'), isOrdered: v.boolean() }),
  v.object({ step: v.literal('end'), fault: v.optional(Reason) }),
])

/** An answer has the field that its question names, or the `fault` that was found instead. */
export interface CheckAnswer {
  readonly chunks?: readonly number[] | undefined
  readonly digest?: string | undefined
  /** Beside `digest`: the one on which all copies agreed when this replica was the owner, if nothing was written there since. */
  readonly agreed?: string | undefined
  /** Beside `digest`: the checksums that this replica has of the chunk's pages and sectors. */
  readonly pageSums?: Uint8Array | undefined
  readonly sectorSums?: Uint8Array | undefined
  readonly bytes?: Uint8Array | undefined
  readonly exists?: boolean | undefined
  readonly fault?: string | undefined
}

const Bytes = v.optional(v.custom<Uint8Array>(isUint8Array))
export const CheckAnswerSchema: v.GenericSchema<unknown, CheckAnswer> = v.object({
  chunks: v.optional(v.array(Count)),
  digest: v.optional(v.string()),
  agreed: v.optional(v.string()),
  pageSums: Bytes,
  sectorSums: Bytes,
  bytes: Bytes,
  exists: v.optional(v.boolean()),
  fault: v.optional(Reason),
})

/** Names the chunk of a disk that has this byte. */
export const keyOf = (disk: number, offsetBytes: number): number => Math.floor(offsetBytes / CHUNK_BYTES) * 256 + disk

/** Says in a message which chunk a place lies in. */
export const placeInWords = ({ disk, offsetBytes }: DiskWrite): string =>
  `the MiB at byte ${offsetBytes - (offsetBytes % CHUNK_BYTES)} of disk ${disk}`

/** The part of each chunk that a write changes, without its bytes. */
export function* piecesOf({ disk, lengthBytes, offsetBytes }: DiskWrite): Generator<DiskWrite> {
  const endBytes = offsetBytes + lengthBytes
  for (let at = offsetBytes; at < endBytes; at += CHUNK_BYTES - (at % CHUNK_BYTES))
    yield { disk, offsetBytes: at, lengthBytes: Math.min(endBytes - at, CHUNK_BYTES - (at % CHUNK_BYTES)) }
}

/** Whether the disk itself has failed, and was not only full. After that, the page cache may have what the disk lacks. */
export const isInputOutputError = (error: unknown): boolean => isDwcpError(error) && error.details['isInputOutputError'] === true

/** Reads from a disk what a question asks for. A digest comes with its `bytes`, which are too many for a message. */
export async function readDisk(client: NbdClient, reading: Reading, files: MachineFiles): Promise<CheckAnswer> {
  const { disk, lengthBytes, offsetBytes, step } = reading
  try {
    if (step === 'chunks') {
      const chunks: number[] = []
      for await (const chunk of dataRangesOf(client, offsetBytes, offsetBytes + lengthBytes, CHUNK_BYTES)) chunks.push(chunk.offsetBytes)
      return { chunks }
    }
    const bytes = await readRange(client, reading)
    if (step === 'bytes') return { bytes }
    await Hints.of(files, disk).recordBytes(offsetBytes, bytes)
    return { bytes, digest: Buffer.from(await (await loadHash()).xxh3_128Async(bytes)).toString('base64') }
  } catch (error) {
    if (!isInputOutputError(error)) throw error
    return { fault: `disk ${disk} cannot be read from byte ${offsetBytes} on` }
  }
}

/** Watches the files of a copy while a QEMU has them open. That would go on using a file that was deleted or cut. */
export class FileWatch {
  /** When a disk was last written. */
  writtenMs = 0
  readonly #files: MachineFiles
  readonly #seen = new Map<string, { readonly ino: number; readonly size: number }>()
  #tablesMs = Number.NEGATIVE_INFINITY

  constructor(files: MachineFiles) {
    this.#files = files
  }

  /** Finds a file that is gone, cut or replaced. Only a cut one no longer gives what was written to it, to whoever has it open. */
  async scan(): Promise<{ readonly fault: string; readonly isCut?: boolean } | undefined> {
    const paths = await this.#files.readRecord().then(
      ({ definition }) => this.#files.disksOf(definition),
      (error: unknown) => (isSystemError(error, 'EMFILE', 'ENFILE', 'ENOMEM') ? Promise.reject(error) : undefined),
    )
    if (paths === undefined) return { fault: `machine.json in ${this.#files.directory} is gone or damaged` }
    for (const path of paths) {
      const seen = this.#seen.get(path)
      const now = await stat(path).catch((error: unknown) => (isSystemError(error, 'ENOENT') ? undefined : Promise.reject(error)))
      if (now === undefined) return { fault: `${path} is gone` }
      if (now.ino !== (seen ?? now).ino) return { fault: `${path} was replaced by another file` }
      // An image only grows.
      if (now.size < (seen ?? now).size) return { fault: `${path} is cut`, isCut: true }
      this.#seen.set(path, { ino: now.ino, size: now.size })
      this.writtenMs = Math.max(this.writtenMs, now.mtimeMs)
    }
    return undefined
  }

  /** Finds damage in the tables of the images, which QEMU has cached and a reader of the disk therefore does not meet. */
  async checkTables(isOrdered: boolean): Promise<string | undefined> {
    if (!isOrdered && performance.now() < this.#tablesMs + TABLES_MS) return undefined
    this.#tablesMs = performance.now()
    for (const path of await this.#files.definedDisks()) {
      const fault = await whyCorrupt(path)
      if (fault !== undefined) return fault
    }
    return undefined
  }
}

/** Checks the tables of a disk image. */
export async function whyCorrupt(path: string): Promise<string | undefined> {
  // The image is opened without its base, whose file is not part of the copy.
  const image = `json:${JSON.stringify({ driver: 'qcow2', backing: null, file: { driver: 'file', filename: path } })}`
  for (let attempt = 0; attempt < TABLE_ATTEMPTS; attempt++) {
    const before = await stat(path)
    try {
      await runTool('qemu-img', ['check', '-U', '-q', image])
      return undefined
    } catch (error) {
      if (!isDwcpError(error, 'ERR_MACHINE_QEMU') || !isRecord(error.cause) || !CORRUPT_EXITS.includes(error.cause['code']))
        return undefined
      // Tables that were written during the check may only have been read at different moments.
      if ((await stat(path)).mtimeMs === before.mtimeMs)
        return `${path} is corrupt (${messageOf(error).split('\n')[0]?.replaceAll(image, 'it').slice(0, 200)})`
    }
  }
  return undefined
}
