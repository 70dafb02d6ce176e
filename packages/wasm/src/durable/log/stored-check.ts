// Checks the files of a program's last checkpoint, while further checkpoints change them.
import { subtle } from 'node:crypto'
import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import { PAGE_BYTES, PIPED_PAGES } from '@dwcp/base/moves'
import type { CopyCheck, CopyVerdict } from '@dwcp/interface'
import type { Hash } from '@dwcp/native-rdma/hash'
import { copyRuns } from '@dwcp/native-rdma/internal/pipe'
import { invalidState, wasmError } from '../../errors.js'
import { moduleBytesOf, readModuleFile } from '../../module/module-files.js'
import { type CheckpointState, decodeParts, type ImageLayout } from './checkpoint-format.js'
import { isDamage, reasonOf } from './disk-health.js'
import { Image, memoryStartOf } from './image.js'
import { MemoryDigest } from './memory-digest.js'
import { isWorthPiping } from './piped-pages.js'
import type { StoredSnapshot } from './write-ahead-log.js'

/** The last checkpoint on a disk. */
export interface Stored {
  readonly state: CheckpointState
  readonly image: ImageLayout
  readonly snapshot: StoredSnapshot
  /** The digest of the memory that the snapshot's pages change. Undefined if the image is the whole checkpoint. */
  readonly base: string | undefined
  /** Whether this checkpoint has brought its module. After a restart that is not known, and a keeper refuses it without one. */
  readonly hasModule?: boolean
}

export type PageWatcher = (pages: Uint32Array, bytes: Uint8Array) => void

/** What a check uses of a disk. */
export interface StoredFiles {
  readonly directory: string
  current(): Stored
  /** Runs a task while the image does not change. */
  inTurn<Result>(task: () => Promise<Result>): Promise<Result>
  /** Each of them hears of pages before they are written to the image. */
  readonly watchers: Set<PageWatcher>
}

const HASH_BYTES = 16
const ATTEMPTS = 3

export const namesOf = ({ name, moduleName }: ImageLayout): readonly string[] => (moduleName === undefined ? [name] : [name, moduleName])

/** @returns when a file was last written. @throws damage if one is gone or cut */
export async function requireFiles(directory: string, { base, image, snapshot }: Stored): Promise<number> {
  const [file, module] = await Promise.all(namesOf(image).map((name) => stat(join(directory, name))))
  // A new image ends with its state.
  const leastBytes = memoryStartOf(image.moduleBytes) + image.memoryBytes + (base === undefined ? 1 : 0)
  if (file === undefined || file.size < leastBytes) throw invalidState(`${join(directory, image.name)} is cut`)
  const { moduleName = '' } = image
  if (module !== undefined && module.size < moduleBytesOf(moduleName)) throw invalidState(`${join(directory, moduleName)} is cut`)
  return Math.max(file.mtimeMs, (await snapshot.requireFile?.()) ?? 0)
}

/** Compares each byte that a recovery would use with its checksum. @throws damage, also if a new image has replaced this one meanwhile */
async function requireBytes(files: StoredFiles, hash: Hash, { pace, signal }: CopyCheck): Promise<void> {
  const digest = new MemoryDigest(hash)
  /** The pages whose place in the image no longer counts, since a later checkpoint has them. */
  const replaced = new Set<number>()
  const watcher: PageWatcher = (pages, bytes) => {
    for (const page of pages) replaced.add(page)
    digest.update(pages, bytes)
  }
  const readSnapshot = async (stored: Stored, onBytes?: CopyCheck['pace']): Promise<void> => {
    try {
      for await (const part of decodeParts(stored.snapshot.read({ lends: true }))) {
        // The next checkpoint has put these pages into the image, and the watcher has seen them.
        if (files.current() !== stored) return
        if (part.kind === 'pages') watcher(part.pages, part.bytes)
        if (part.kind === 'pages') await onBytes?.(part.bytes.length)
      }
    } catch (error) {
      if (files.current() === stored || !isDamage(error)) throw error
    }
  }
  const takeHashes = async (pages: Uint32Array, hashes: Uint8Array): Promise<void> => {
    for (let first = 0, end = 0; first < pages.length; first = ++end) {
      while (end < pages.length && !replaced.has(pages[end] ?? 0)) end++
      if (end > first) digest.set(pages.subarray(first, end), hashes.subarray(first * HASH_BYTES, end * HASH_BYTES))
    }
    await pace(pages.length * PAGE_BYTES)
  }
  try {
    const first = await files.inTurn(async () => {
      signal.throwIfAborted()
      files.watchers.add(watcher)
      return files.current()
    })
    const { image } = first
    await readSnapshot(first, pace)
    await using file = await Image.open(files.directory, image, 'r')
    const laterModule = image.moduleName === undefined ? undefined : await readModuleFile(join(files.directory, image.moduleName))
    for await (const part of file.read(image.memoryBytes, laterModule, () => (isWorthPiping(image.memoryBytes) ? PIPED_PAGES : 0))) {
      if (part.kind === 'pages') await takeHashes(part.pages, hash.hashPages(part.bytes, PAGE_BYTES))
      if (part.kind === 'piped' && part.local !== undefined)
        for await (const run of copyRuns(part.local.source, undefined, { pages: part.local.pages, threads: 1, signal }))
          await takeHashes(run.pages, run.hashes)
      if (part.kind !== 'module') continue
      const sha256 = Buffer.from(await subtle.digest('SHA-256', part.module.slice())).toString('hex')
      if (!first.state.program.startsWith(`sha-256:${sha256}`)) throw invalidState('its module has changed')
      await pace(part.module.length)
    }
    await files.inTurn(async () => {
      const last = files.current()
      if (last !== first) await readSnapshot(last)
      if (last.base === undefined) await file.readState()
      if (digest.of(last.state.memoryBytes) !== last.state.memoryDigest)
        throw invalidState(`the memory in ${join(files.directory, image.name)} does not have the digest of its checkpoint`)
    })
  } finally {
    files.watchers.delete(watcher)
  }
}

/** Checks the last checkpoint of a disk. What fails because a later one has replaced its files is tried again. */
export async function verifyStored(files: StoredFiles, hash: Hash, check: CopyCheck): Promise<CopyVerdict> {
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const stored = files.current()
    let isRead = false
    try {
      const writtenMs = await requireFiles(files.directory, stored)
      if (check.depth === 'files') return { writtenMs }
      isRead = true
      await requireBytes(files, hash, check)
      return { writtenMs, verifiedMs: Date.now() }
    } catch (error) {
      if (!isDamage(error)) throw error
      const now = files.current()
      if (isRead ? String(namesOf(now.image)) === String(namesOf(stored.image)) : now === stored) return { fault: reasonOf(error) }
    }
  }
  throw wasmError('ERR_WORKLOAD_STATE', 'its files were replaced during each attempt to check them')
}
