// Backups in a plain directory. docs/internals/wire/backup.md describes the files.
import { hash } from 'node:crypto'
import { open, readdir, rm, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { ageMsOf, asError, ignoring, isSystemError, makeDirectory, messageOf, readFileLimited, renameOver, syncDirectory } from '@dwcp/base'
import type { BackupAccess } from '@dwcp/core'
import { createDeltaEncoder } from '@dwcp/core/delta'
import { isDwcpError, type StoredBytes } from '@dwcp/interface'
import { controlError } from '../errors.js'
import { BackupKey, encryptedLength, openContent } from './encryption.js'
import { ID, type Manifest, openManifest, type Part, storedName, timeOf, uncover } from './manifest.js'
import { closing, digestText, drain, readPieces, STEP_BYTES, sayingWhere, sync, Tally, type Watch, written } from './pieces.js'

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

export const fileOf = (name: string): string => (name.includes('/') ? `workload-${hash('sha256', name).slice(0, 32)}` : name)
export const damaged = (id: string, why: unknown): Error =>
  controlError('ERR_CONTROL_BACKUP_DAMAGED', `the backup ${id} is damaged or incomplete: ${messageOf(why)}`, { backup: id })

/** The backups of a directory, sorted by their names. */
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

/** Says which file of a backup or of its bases is missing or has the wrong length. Only `unpack` verifies what is in them. */
export async function whyIncomplete(root: string, { id, parts }: Manifest): Promise<string | undefined> {
  const files: [path: string, bytes: number | undefined][] = []
  const lengths = new Map<string, ReadonlyMap<string, number>>()
  for (const { base, name, storedBytes } of parts) {
    files.push([join(id, fileOf(name) + (base === undefined ? '' : '.delta')), storedBytes])
    if (base === undefined) continue
    // A delta needs only the file of its base, and not the manifest.
    if (!lengths.has(base))
      lengths.set(
        base,
        new Map((await readManifest(root, base).catch(() => undefined))?.parts.map((part) => [part.name, part.storedBytes])),
      )
    files.push([join(base, fileOf(name)), lengths.get(base)?.get(name)])
  }
  for (const [path, bytes] of files) {
    const { size } = (await stat(join(root, path)).catch(() => undefined)) ?? {}
    if (size === undefined) return `the file ${path} is missing`
    if (size !== (bytes ?? size)) return `the file ${path} has ${size} bytes in place of ${bytes}`
  }
  return undefined
}

/** The key of the backup after `last`. That backup is its `base` only if both have the same passphrase, or none. */
export async function keyAfter(
  root: string,
  last: string | undefined,
  passphraseFile: string | undefined,
): Promise<{ readonly key: BackupKey | undefined; readonly base: string | undefined }> {
  const former = last === undefined ? undefined : await readManifest(root, last).catch(() => undefined)
  if (passphraseFile === undefined) return { key: undefined, base: former?.encrypted ? undefined : last }
  const key = former?.encrypted && (await BackupKey.of(passphraseFile, former.encrypted.salt))
  return former && key && (await uncover(former, key)) ? { key, base: last } : { key: await BackupKey.of(passphraseFile), base: undefined }
}

/** The bases on which the backup after `last` builds, by the stored names of its parts. */
export async function basesAfter(root: string, last: string | undefined, nowMs: number): Promise<ReadonlyMap<string, string>> {
  const former = last === undefined ? undefined : await readManifest(root, last).catch(() => undefined)
  if (former === undefined || (await whyIncomplete(root, former)) !== undefined) return new Map()
  // A part whose last delta has saved less than half is written whole again, and an empty one is no base.
  const worthy = former.parts.filter(({ base, bytes, storedBytes }) => (base === undefined ? bytes > 0 : storedBytes <= bytes / 2))
  const bases = worthy.map(({ base = former.id, name }) => [name, base] as const)
  return new Map(bases.every(([, base]) => ageMsOf(Date.parse(timeOf(base)), nowMs) < BASE_MS) ? bases : [])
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
  /** Encrypts each part. `last` must have the same key. */
  readonly key?: BackupKey | undefined
  readonly watch: Watch
}

/** A backup that is being written. It has a hidden name until it is complete, and disposal deletes it unless it is. */
export class Draft implements AsyncDisposable {
  readonly key: BackupKey | undefined
  readonly #root: string
  readonly #path: string
  readonly #bases: Map<string, string>
  readonly #signal: AbortSignal
  readonly #sha256OfFile: Hashing['sha256OfFile']
  readonly #watch: Watch

  private constructor(
    root: string,
    path: string,
    bases: ReadonlyMap<string, string>,
    { key, sha256OfFile, signal, watch }: Hashing & Pick<DraftOptions, 'key' | 'watch'>,
  ) {
    this.key = key
    this.#watch = watch
    this.#root = root
    this.#path = path
    this.#bases = new Map(bases)
    this.#sha256OfFile = sha256OfFile
    this.#signal = signal
  }

  static async begin(
    root: string,
    { key, last, sha256OfFile, watch, writer }: DraftOptions,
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
    return new Draft(root, path, await watch(basesAfter(root, last, nowMs)), { key, sha256OfFile, signal, watch })
  }

  /** Writes a part, whole for now. @param read - Gets the bytes as they pass, and must take them all, or else their file. */
  async add(name: string, bytes: StoredBytes | Iterable<Uint8Array>, read: (bytes: StoredBytes) => Promise<void> = drain): Promise<Part> {
    const { key } = this
    const stored = storedName(name, key)
    const path = join(this.#path, fileOf(stored))
    const piped = key === undefined && 'writeTo' in bytes && bytes.writeTo ? await this.#addPiped(name, path, bytes.writeTo) : undefined
    if (piped !== undefined) return this.#watch(read(readPieces(path)), 'transfer', `reading ${name}`).then(() => piped)
    const tally = new Tally(this.#signal)
    await read(written(path, tally.count(bytes), { isKept: !this.#bases.has(stored), key, watch: this.#watch }))
    return { name, bytes: tally.bytes, digest: tally.digest(), storedBytes: this.#storedBytes(tally) }
  }

  /** The whole part on which that of this name would build. One that `verify` finds damaged is no base any more. */
  async baseOf(name: string, verify: (id: string, part: Part) => Promise<unknown>): Promise<Part | undefined> {
    const stored = storedName(name, this.key)
    const base = this.#bases.get(stored)
    if (base === undefined) return undefined
    try {
      const cover = await this.#watch(readManifest(this.#root, base))
      const part = (this.key ? await uncover(cover, this.key) : cover)?.parts.find((one) => one.name === name)
      if (part === undefined) throw damaged(base, `it has no ${name}`)
      await this.#watch(verify(base, part), 'transfer', `verifying the base of ${name}`)
      return part
    } catch (error) {
      if (!isDwcpError(error, 'ERR_CONTROL_BACKUP_DAMAGED')) throw error
      this.#bases.delete(stored)
      return undefined
    }
  }

  /** Replaces a part by its delta, unless it is small and that saves little, and puts it on stable storage. */
  async pack(part: Part): Promise<Part> {
    const { key } = this
    const stored = storedName(part.name, key)
    const file = fileOf(stored)
    const base = this.#bases.get(stored)
    const signal = this.#signal
    const watch = this.#watch
    const whole = join(this.#path, file)
    const delta = join(this.#path, `${file}.delta`)
    if (part.baseDigest !== undefined) {
      await watch(renameOver(whole, delta).then(() => sync(delta)))
      return { ...part, base }
    }
    await using former = base === undefined ? undefined : await watch(openContent(join(this.#root, base, file), key)).catch(() => undefined)
    const tally = new Tally(signal)
    if (former !== undefined) {
      await using next = await watch(openContent(whole, key))
      const pieces = createDeltaEncoder({ level: 'fast' }).encode(next, { base: former, signal, lends: true })
      await watch(
        drain(written(delta, tally.count(pieces), { isKept: true, key, watch })),
        'transfer',
        `comparing ${part.name} with its base`,
      )
    }
    const isDelta = former !== undefined && (tally.bytes <= part.bytes / 2 || part.bytes > STEP_BYTES)
    await watch(rm(isDelta ? whole : delta, { force: true }))
    await watch(sync(isDelta ? delta : whole))
    return isDelta ? { ...part, base, storedBytes: this.#storedBytes(tally) } : part
  }

  async commit(id: string, manifest: string): Promise<void> {
    await drain(written(join(this.#path, MANIFEST), [Buffer.from(manifest)], { watch: this.#watch }))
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

  #storedBytes({ bytes }: Tally): number {
    return this.key === undefined ? bytes : encryptedLength(bytes)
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

async function* watchEach<T>(values: AsyncIterable<T>, watch: Watch): AsyncIterable<T> {
  const iterator = values[Symbol.asyncIterator]()
  try {
    for (let next = await watch(iterator.next()); !next.done; next = await watch(iterator.next())) yield next.value
  } finally {
    await iterator.return?.()
  }
}
