// Backups in a plain directory. docs/wire/backup.md describes the files.
import { createHash, hash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { type FileHandle, open, readdir, rm, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import {
  asError,
  codeOf,
  ignoring,
  isSystemError,
  makeDirectory,
  messageOf,
  readFileLimited,
  renameOver,
  syncDirectory,
  writeAll,
} from '@dwcp/base'
import type { BackupAccess } from '@dwcp/core'
import { createDeltaDecoder, createDeltaEncoder, fileBase } from '@dwcp/core/delta'
import { isDwcpError, type StoredBytes } from '@dwcp/interface'
import { controlError } from '../errors.js'
import { ID, type Manifest, openManifest, type Part, timeOf } from './manifest.js'
import type { WaitKind } from './turns.js'

type Bytes = AsyncIterable<Uint8Array>

/** Awaits a step of the work on a directory. One that hangs never fails, so somebody must be told of the wait. */
export type Watch = <T>(step: Promise<T>, kind?: WaitKind, what?: string) => Promise<T>

/** How files are hashed. */
export interface Hashing {
  /** Does it on a native thread, if the host has one. */
  readonly sha256OfFile?: BackupAccess['sha256OfFile']
  readonly signal: AbortSignal
}

const MANIFEST = 'manifest.json'
const MANIFEST_BYTES_MAX = 64 << 20
/** All files are written whole again when one base is this old, so that the deltas stay small and old backups can go. */
export const BASE_MS = 86_400_000
/** A file is synced in such steps. The log of a workload may be on the same disk, and then waits for one step at most. */
const STEP_BYTES = 4 << 20

/** The bytes of a file. Its reader may leave them to native threads. */
export const readPieces = (path: string): StoredBytes => ({
  filePath: path,
  [Symbol.asyncIterator]: () => createReadStream(path, { highWaterMark: 1 << 20 })[Symbol.asyncIterator](),
})

/**
 * Reads into two buffers in turn, since a new one for each piece keeps the garbage collector busier than the reading. One is filled while
 * the other is lent, so each piece is valid until the next.
 */
export async function* lendPieces(path: string): Bytes {
  await using file = await open(path, 'r')
  const lengthBytes = Math.min((await file.stat()).size, STEP_BYTES)
  let spare = Buffer.allocUnsafeSlow(lengthBytes)
  for (let piece = await file.read(Buffer.allocUnsafeSlow(lengthBytes)); piece.bytesRead > 0; ) {
    const next = file.read(spare)
    // It is awaited below, unless the reader stops.
    next.catch(() => undefined)
    yield piece.buffer.subarray(0, piece.bytesRead)
    spare = piece.buffer
    piece = await next
  }
}

const fileOf = (name: string): string => (name.includes('/') ? `workload-${hash('sha256', name).slice(0, 32)}` : name)
export const damaged = (id: string, why: unknown): Error =>
  controlError('ERR_CONTROL_BACKUP_DAMAGED', `the backup ${id} is damaged or incomplete: ${messageOf(why)}`, { backup: id })

/** The backups of a directory, oldest first. */
export async function idsIn(root: string): Promise<readonly string[]> {
  const names = (await readdir(root).catch(ignoring('ENOENT'))) ?? []
  return names.filter((name) => ID.test(name)).sort()
}

/** @throws `ERR_CONTROL_BACKUP_DAMAGED` */
export async function readManifest(root: string, id: string): Promise<Manifest> {
  try {
    return openManifest(await readFileLimited(join(root, id, MANIFEST), { maxBytes: MANIFEST_BYTES_MAX }), id)
  } catch (error) {
    throw damaged(id, error)
  }
}

/**
 * Verifies a part, and gives a file with its content: its own, or for a delta a new one in `scratch`. For the changes of a machine it
 * gives two: the whole archive, and the changes.
 *
 * @throws `ERR_CONTROL_BACKUP_DAMAGED`
 */
export async function unpack(root: string, id: string, part: Part, scratch: string, hashing: Hashing): Promise<readonly string[]> {
  const { signal } = hashing
  const file = fileOf(part.name)
  const path = join(part.base === undefined ? join(root, id) : scratch, file)
  const whole = join(part.base ?? id, file)
  const changes = join(id, `${file}.delta`)
  let reading = whole
  try {
    if (part.base === undefined) await verify(digestOfFile(path, hashing), part.digest)
    else if (part.baseDigest !== undefined) {
      await verify(digestOfFile(join(root, whole), hashing), part.baseDigest)
      reading = changes
      await verify(digestOfFile(join(root, changes), hashing), part.digest)
      return [join(root, whole), join(root, changes)]
    } else {
      await using base = await fileBase(join(root, whole))
      reading = changes
      const pieces = createDeltaDecoder().decode(readPieces(join(root, changes)), { base, signal })
      await verify(digestOf(written(path, pieces), signal), part.digest)
    }
    return [path]
  } catch (error) {
    if (signal.aborted || isSystemError(error, 'ENOSPC', 'EDQUOT', 'EACCES')) throw error
    // The decoder's own words speak of streams and baselines.
    if (isDwcpError(error, 'ERR_HDE_BASELINE_MISSING')) throw damaged(id, `${part.name}: ${changes} does not fit ${whole}: one has changed`)
    throw damaged(id, `${part.name}: ${reading}: ${isDwcpError(error, 'ERR_HDE_CORRUPT') ? 'it is no sound delta' : messageOf(error)}`)
  }
}

async function verify(found: Promise<string>, digest: string): Promise<void> {
  if ((await found) !== digest) throw new Error('it does not have the digest that the manifest names')
}

async function digestOfFile(path: string, { sha256OfFile, signal }: Hashing): Promise<string> {
  await using file = await open(path, 'r')
  const { size } = await file.stat()
  const sha256 = size > STEP_BYTES ? await sha256OfFile?.(file.fd, signal) : undefined
  if (sha256 === undefined) return await digestOf(lendPieces(path), signal)
  await sha256.readTo(size)
  return digestText(sha256.digest())
}

const digestText = (digest: Uint8Array): string => `sha256:${Buffer.from(digest).toString('hex')}`

async function digestOf(pieces: Bytes, signal: AbortSignal): Promise<string> {
  const tally = new Tally(signal)
  await drain(tally.count(pieces))
  return tally.digest()
}

/** Says which file of a backup or of its bases is missing or has the wrong length. Only `unpack` verifies what is in them. */
export async function whyIncomplete(root: string, { id, parts }: Manifest): Promise<string | undefined> {
  const files: [path: string, bytes: number | undefined][] = []
  const lengths = new Map<string, ReadonlyMap<string, number>>()
  for (const { base, name, storedBytes } of parts) {
    files.push([join(id, fileOf(name) + (base === undefined ? '' : '.delta')), storedBytes])
    if (base === undefined) continue
    // A delta needs only the file of its base, and not the manifest.
    if (!lengths.has(base))
      lengths.set(base, new Map((await readManifest(root, base).catch(() => undefined))?.parts.map((part) => [part.name, part.bytes])))
    files.push([join(base, fileOf(name)), lengths.get(base)?.get(name)])
  }
  for (const [path, bytes] of files) {
    const { size } = (await stat(join(root, path)).catch(() => undefined)) ?? {}
    if (size === undefined) return `the file ${path} is missing`
    if (size !== (bytes ?? size)) return `the file ${path} has ${size} bytes in place of ${bytes}`
  }
  return undefined
}

/** The bases on which the backup after `last` builds, by the names of its parts. */
export async function basesAfter(root: string, last: string | undefined, nowMs: number): Promise<ReadonlyMap<string, string>> {
  const former = last === undefined ? undefined : await readManifest(root, last).catch(() => undefined)
  if (former === undefined || (await whyIncomplete(root, former)) !== undefined) return new Map()
  // A part whose last delta has saved less than half is written whole again, and an empty one is no base.
  const worthy = former.parts.filter(({ base, bytes, storedBytes }) => (base === undefined ? bytes > 0 : storedBytes <= bytes / 2))
  const bases = worthy.map(({ base = former.id, name }) => [name, base] as const)
  return new Map(bases.every(([, base]) => nowMs - Date.parse(timeOf(base)) < BASE_MS) ? bases : [])
}

/** Those of these backups on which none builds that stays, newest first. */
export async function deletable(root: string, unwanted: readonly string[]): Promise<readonly string[]> {
  const ids = await idsIn(root)
  const kept = new Set<string | undefined>(ids)
  for (const id of unwanted) kept.delete(id)
  for (const id of ids.toReversed())
    if (kept.has(id)) for (const { base } of (await readManifest(root, id).catch(() => undefined))?.parts ?? []) kept.add(base)
  return ids.filter((id) => !kept.has(id)).toReversed()
}

interface DraftOptions extends Pick<Hashing, 'sha256OfFile'> {
  /** Tells this node from others that write here. What a killed process of it has left is deleted. */
  readonly writer: string
  /** The backup to build on. It must be of the same series, since another series may delete its backups at any time. */
  readonly last: string | undefined
  readonly watch: Watch
}

/** A backup that is being written. It has a hidden name until it is complete, and disposal deletes it unless it is. */
export class Draft implements AsyncDisposable {
  readonly #root: string
  readonly #path: string
  readonly #bases: ReadonlyMap<string, string>
  readonly #signal: AbortSignal
  readonly #sha256OfFile: Hashing['sha256OfFile']
  readonly #watch: Watch

  private constructor(
    root: string,
    path: string,
    bases: ReadonlyMap<string, string>,
    { sha256OfFile, signal, watch }: Hashing & Pick<DraftOptions, 'watch'>,
  ) {
    this.#watch = watch
    this.#root = root
    this.#path = path
    this.#bases = bases
    this.#sha256OfFile = sha256OfFile
    this.#signal = signal
  }

  static async begin(
    root: string,
    { last, sha256OfFile, watch, writer }: DraftOptions,
    nowMs: number,
    signal: AbortSignal,
  ): Promise<Draft> {
    const path = join(root, `.unfinished-${hash('sha256', writer).slice(0, 16)}`)
    await watch(rm(path, { recursive: true, force: true }))
    await watch(makeDirectory(path, 0o700)).catch((error: unknown) => {
      // A missing drive of Windows gives an error that names another path. A link to a missing disk gives ENOTDIR.
      if (!isSystemError(error, 'ENOENT', 'ENOTDIR')) throw error
      throw Object.assign(asError(error), { message: `${root} cannot be made: is its disk connected? (${messageOf(error)})` })
    })
    return new Draft(root, path, await watch(basesAfter(root, last, nowMs)), { sha256OfFile, signal, watch })
  }

  /** Writes a part, whole for now. @param read - Gets the bytes as they pass, and must take them all, or else their file. */
  async add(name: string, bytes: StoredBytes | Iterable<Uint8Array>, read: (bytes: StoredBytes) => Promise<void> = drain): Promise<Part> {
    const path = join(this.#path, fileOf(name))
    const piped = 'writeTo' in bytes && bytes.writeTo ? await this.#addPiped(name, path, bytes.writeTo) : undefined
    if (piped !== undefined) return this.#watch(read(readPieces(path)), 'transfer', `reading ${name}`).then(() => piped)
    const tally = new Tally(this.#signal)
    await read(written(path, tally.count(bytes), !this.#bases.has(name), this.#watch))
    return { name, bytes: tally.bytes, digest: tally.digest(), storedBytes: tally.bytes }
  }

  /** The whole part on which that of this name would build. */
  async baseOf(name: string): Promise<Part | undefined> {
    const base = this.#bases.get(name)
    const manifest = base === undefined ? undefined : await this.#watch(readManifest(this.#root, base)).catch(() => undefined)
    return manifest?.parts.find((part) => part.name === name)
  }

  /** Replaces a part by its delta, unless it is small and that saves little, and puts it on stable storage. */
  async pack(part: Part): Promise<Part> {
    const file = fileOf(part.name)
    const base = this.#bases.get(part.name)
    const signal = this.#signal
    const watch = this.#watch
    const whole = join(this.#path, file)
    const delta = join(this.#path, `${file}.delta`)
    if (part.baseDigest !== undefined) {
      await watch(renameOver(whole, delta).then(() => sync(delta)))
      return { ...part, base }
    }
    await using former = base === undefined ? undefined : await watch(fileBase(join(this.#root, base, file))).catch(() => undefined)
    const tally = new Tally(signal)
    if (former !== undefined) {
      await using next = await watch(fileBase(whole))
      const pieces = createDeltaEncoder({ level: 'fast' }).encode(next, { base: former, signal, lends: true })
      await watch(drain(written(delta, tally.count(pieces), true, watch)), 'transfer', `comparing ${part.name} with its base`)
    }
    const isDelta = former !== undefined && (tally.bytes <= part.bytes / 2 || part.bytes > STEP_BYTES)
    await watch(rm(isDelta ? whole : delta, { force: true }))
    await watch(sync(isDelta ? delta : whole))
    return isDelta ? { ...part, base, storedBytes: tally.bytes } : part
  }

  async commit(id: string, manifest: string): Promise<void> {
    await this.add(MANIFEST, [Buffer.from(manifest)])
    await this.#watch(sync(join(this.#path, MANIFEST)).then(() => syncDirectory(this.#path)))
    await this.#watch(renameOver(this.#path, join(this.#root, id)))
    await this.#watch(Promise.all([syncDirectory(this.#root), syncDirectory(dirname(this.#root)).catch(() => undefined)]))
  }

  /** Deletes these backups, except the bases of any that stay. The newer go first, so that none is ever left without its base. */
  async delete(unwanted: readonly string[]): Promise<void> {
    for (const id of await this.#watch(deletable(this.#root, unwanted)))
      await this.#watch(renameOver(join(this.#root, id), this.#path)).then(() => this[Symbol.asyncDispose]())
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#watch(rm(this.#path, { recursive: true, force: true }))
  }

  /** Each step is hashed while it is synced, and so before it leaves the cache. @returns undefined on a host without the addon */
  async #addPiped(name: string, path: string, writeTo: NonNullable<StoredBytes['writeTo']>): Promise<Part | undefined> {
    const file = await this.#watch(open(path, 'w+', 0o600))
    await using _closed = closing(file, this.#watch)
    const sha256 = await this.#sha256OfFile?.(file.fd, this.#signal)
    if (sha256 === undefined) return undefined
    let bytes = 0
    let syncedBytes = 0
    try {
      // Native threads receive and write, so a wait for them may also be one for the node of the workload.
      for await (bytes of watchEach(writeTo(path), (next) => this.#watch(next, 'answer', `receiving ${name}`))) {
        const isDue = !this.#bases.has(name) && bytes - syncedBytes >= STEP_BYTES
        if (isDue) syncedBytes = bytes
        const steps = await this.#watch(Promise.allSettled([sha256.readTo(bytes), isDue && file.datasync()]))
        for (const step of steps) if (step.status === 'rejected') throw step.reason
      }
    } catch (error) {
      sayingWhere(path)(error)
    }
    return { name, bytes, digest: digestText(sha256.digest()), storedBytes: bytes }
  }
}

class Tally {
  bytes = 0
  readonly #hash = createHash('sha256')
  readonly #signal: AbortSignal

  constructor(signal: AbortSignal) {
    this.#signal = signal
  }

  async *count(pieces: Bytes | Iterable<Uint8Array>): Bytes {
    for await (const piece of pieces) {
      this.#signal.throwIfAborted()
      this.#hash.update(piece)
      this.bytes += piece.length
      yield piece
    }
  }

  digest(): string {
    return digestText(this.#hash.digest())
  }
}

/** @param isKept - Whether the file will have to reach the disk. */
async function* written(path: string, pieces: Bytes, isKept = false, watch: Watch = (step) => step): Bytes {
  const file = await watch(open(path, 'w', 0o600))
  await using _closed = closing(file, watch)
  let unsyncedBytes = 0
  for await (const piece of pieces) {
    await watch(writeAll(file, piece)).catch(sayingWhere(path))
    unsyncedBytes += piece.length
    if (isKept && unsyncedBytes >= STEP_BYTES) await watch(file.datasync()).then(() => (unsyncedBytes = 0), sayingWhere(path))
    yield piece
  }
}

/** A file server may get the data only when the file is closed. */
const closing = (file: FileHandle, watch: Watch): AsyncDisposable => ({ [Symbol.asyncDispose]: () => watch(file.close()) })

async function* watchEach<T>(values: AsyncIterable<T>, watch: Watch): AsyncIterable<T> {
  const iterator = values[Symbol.asyncIterator]()
  try {
    for (let next = await watch(iterator.next()); !next.done; next = await watch(iterator.next())) yield next.value
  } finally {
    await iterator.return?.()
  }
}

async function drain(pieces: Bytes): Promise<void> {
  for await (const _ of pieces) continue
}

async function sync(path: string): Promise<void> {
  await using file = await open(path, 'r+')
  await file.sync().catch(sayingWhere(path))
}

/** The error of a write names no file. This one does, and keeps the code. */
const sayingWhere =
  (path: string) =>
  (error: unknown): never => {
    if (!isSystemError(error, 'ENOSPC', 'EDQUOT')) throw error
    const message = `the disk is full, so ${path} could not be written: free some room there (${messageOf(error)})`
    throw Object.assign(new Error(message, { cause: error }), { code: codeOf(error) })
  }
