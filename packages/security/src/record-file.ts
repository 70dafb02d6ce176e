import { createHash, randomUUID } from 'node:crypto'
import { closeSync, constants, fstatSync, lstatSync, openSync, readFileSync, type Stats, statSync } from 'node:fs'
import { chmod, readdir, rmdir } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { checkObject, checkString, isSystemError, makeDirectory, system } from '@dwcp/base'
import { type Clock, isDwcpError, systemClock } from '@dwcp/interface'
import { lockDirectory } from '@dwcp/native-rdma/lock'
import * as v from 'valibot'
import { type Disk, nodeDisk, type OpenFile } from './disk.js'
import { securityError } from './errors.js'

export interface RecordKind<T> {
  /** The file's name. It is also in the file's first line, so that one record cannot be used in place of another. */
  readonly name: string
  readonly schema: v.GenericSchema<unknown, T>
}

const VERSION = 1
const FILE_BYTES_MAX = 64 << 20
const DRAFT_SUFFIX = '.draft'
const OTHERS_ACCESS = 0o077
const OTHERS_WRITE_ACCESS = 0o022
const LOCK_WAIT_MS = 10_000
const LOCK_PAUSE_MS = 20
/** Stands for the content of a file that is to be removed. */
const REMOVED = Buffer.alloc(0)

/**
 * Reads `<directory>/<kind.name>`. Its first line has the kind, the version and the SHA-256 of the rest, which is JSON.
 * @returns undefined if there is no such file.
 * @throws `ERR_SECURITY_UNSAFE_FILE` if other users can read or replace it; `ERR_SECURITY_CORRUPT`.
 */
export function readRecord<T>(source: RecordSource, kind: RecordKind<T>): T | undefined {
  const path = join(source.directory, kind.name)
  const bytes = readBytes(source, kind)
  if (bytes === undefined) return undefined
  const lineEnd = bytes.indexOf(0x0a)
  const body = bytes.subarray(lineEnd + 1)
  if (lineEnd < 0 || bytes.toString('latin1', 0, lineEnd) !== headOf(kind.name, body)) {
    throw corrupt(path, 'it is cut short, was altered, or is of another version')
  }
  return parseBody(path, kind, body)
}

/** The content of a record's file, if there is one. @throws `ERR_SECURITY_UNSAFE_FILE`; `ERR_SECURITY_CORRUPT` if it is too large. */
export const readBytes = ({ directory, staged }: RecordSource, { name }: RecordKind<unknown>): Buffer | undefined =>
  staged?.get(name) ?? readSafely(directory, join(directory, name))

/** Parses JSON whose digest was right. @throws `ERR_SECURITY_CORRUPT` */
export function parseBody<T>(path: string, kind: RecordKind<T>, body: Buffer): T {
  try {
    return v.parse(kind.schema, JSON.parse(body.toString('utf8')))
  } catch (error) {
    // The error is not attached as the cause, because its message may quote the file's secrets.
    const wrong = error instanceof v.ValiError ? `${v.getDotPath(error.issues[0]) ?? 'it'} is not what belongs there` : 'it is no JSON'
    throw corrupt(path, wrong)
  }
}

/**
 * Replaces a record atomically, and resolves when it is on stable storage. The caller must hold the directory's lock.
 * @throws RangeError for a value that {@link readRecord} would refuse; `ERR_SECURITY_LIMIT`.
 */
export async function writeRecord<T>(place: RecordDirectory, kind: RecordKind<T>, value: T): Promise<void> {
  await putFile(place, kind, encodeRecord(kind, value))
}

/** The content of the file that holds `value`. @throws as {@link writeRecord} */
export function encodeRecord<T>(kind: RecordKind<T>, value: T): Buffer {
  const { issues } = v.safeParse(kind.schema, value)
  if (issues) throw new RangeError(`${v.getDotPath(issues[0])} has a value that the file "${kind.name}" cannot hold`)
  const body = Buffer.from(`${JSON.stringify(value, null, 1)}\n`)
  if (body.byteLength > FILE_BYTES_MAX) {
    throw securityError('ERR_SECURITY_LIMIT', `${kind.name} would grow past ${FILE_BYTES_MAX} bytes`)
  }
  return Buffer.concat([Buffer.from(`${headOf(kind.name, body)}\n`), body])
}

/** Removes a record's file, if there is one. The caller must hold the directory's lock. */
export async function removeRecord(place: RecordDirectory, kind: RecordKind<unknown>): Promise<void> {
  if (revisionOf(place, kind) !== '') await putFile(place, kind, REMOVED)
}

/** Appends to a record's file, and resolves when that is on stable storage. The caller must hold the directory's lock. */
export async function appendToRecord({ directory, disk }: RecordDirectory, { name }: RecordKind<unknown>, bytes: Buffer): Promise<void> {
  await writeSynced(await disk.append(join(directory, name)), bytes)
  // The file may be new, or of a writer that died before this step.
  await disk.syncDirectory(directory)
}

async function putFile(place: RecordDirectory, { name }: RecordKind<unknown>, bytes: Buffer): Promise<void> {
  if (place.staged) place.staged.set(name, bytes)
  else await replaceFiles(place, new Map([[name, bytes]]))
}

async function writeSynced(file: OpenFile, bytes: Buffer): Promise<void> {
  try {
    await file.write(bytes)
    await file.sync()
  } finally {
    await file.close()
  }
}

/** All files are written before the first one is replaced, so that a full disk changes none of them. */
async function replaceFiles({ directory, disk }: RecordDirectory, files: ReadonlyMap<string, Buffer>): Promise<void> {
  const suffix = `${randomUUID()}${DRAFT_SUFFIX}`
  const draftOf = (name: string): string => join(directory, `.${name}.${suffix}`)
  try {
    for (const [name, bytes] of files) if (bytes !== REMOVED) await writeSynced(await disk.create(draftOf(name)), bytes)
    for (const [name, bytes] of files) {
      await (bytes === REMOVED ? disk.remove(join(directory, name)) : disk.rename(draftOf(name), join(directory, name)))
      await disk.syncDirectory(directory)
    }
  } catch (error) {
    for (const name of files.keys()) await disk.remove(draftOf(name)).catch(() => undefined)
    throw error
  }
}

/** Identifies the present version of the record's file. The text differs after each change, and is '' if there is no file. */
export function revisionOf({ directory, staged }: RecordSource, { name }: RecordKind<unknown>): string {
  const bytes = staged?.get(name)
  if (bytes !== undefined) return bytes.toString('latin1', 0, bytes.indexOf(0x0a))
  const stat = statSync(join(directory, name), { bigint: true, throwIfNoEntry: false })
  return stat === undefined ? '' : `${stat.ino} ${stat.mode} ${stat.size} ${stat.mtimeNs} ${stat.ctimeNs}`
}

export function hasRecord(directory: string, kind: RecordKind<unknown>, { staged }: RecordOptions = {}): boolean {
  checkString('directory', directory)
  return revisionOf({ directory, staged }, kind) !== ''
}

/** A directory of records that are only read. */
export interface RecordSource {
  readonly directory: string
  /** The files that {@link inOneStep} has not written yet, by their names. */
  readonly staged?: Map<string, Buffer> | undefined
}

/** A directory of records, and the file operations that write them. */
export interface RecordDirectory extends RecordSource {
  readonly disk: Disk
}

/** Options of every function that opens such a directory. */
export interface RecordOptions {
  readonly clock?: Clock
  /** @internal Lets tests simulate a crash. */
  readonly disk?: Disk
  /** @internal Set by {@link inOneStep}. */
  readonly staged?: Map<string, Buffer>
}

/** Checks the arguments and the directory, which is created by the first writer. */
export function openRecordDirectory(directory: string, options: RecordOptions): RecordDirectory {
  checkString('directory', directory)
  if (directory === '') throw new RangeError('directory must not be empty')
  checkObject('options', options)
  if (options.clock !== undefined) checkObject('clock', options.clock, 'nowMs')
  checkDirectory(directory)
  // The application may change its directory while this one is open.
  return { directory: resolve(directory), disk: options.disk ?? nodeDisk, staged: options.staged }
}

/**
 * Runs `work` with the directory's lock, so that nobody else in this or another process changes its records. A missing directory is
 * created, and only its owner has access.
 * @throws `ERR_SECURITY_LOCKED`, `retryable`, if the lock is not free within 10 s.
 */
export async function withLock<T>({ directory, disk, staged }: RecordDirectory, work: () => Promise<T>): Promise<T> {
  if (staged) return work()
  const isNew = await makeDirectory(directory, 0o700)
  if (isNew) await chmod(directory, 0o700)
  checkDirectory(directory)
  try {
    await using _lock = await waitForLock(directory, systemClock)
    // Temporary files of a process that died while writing are removed, since they may contain keys.
    for (const name of await readdir(directory)) if (name.endsWith(DRAFT_SUFFIX)) await disk.remove(join(directory, name))
    return await work()
  } catch (error) {
    // This removes only an empty directory.
    if (isNew) await rmdir(directory).catch(() => undefined)
    throw error
  }
}

/**
 * Runs `work` with the directory's lock, and writes nothing unless all of it succeeds. It must open the directory with the options that it
 * is given. The files are then replaced in the order in which it has first written them, so a crash leaves the first ones changed.
 */
export async function inOneStep<T>(directory: string, options: RecordOptions, work: (options: RecordOptions) => Promise<T>): Promise<T> {
  const place = openRecordDirectory(directory, options)
  if (place.staged) return work(options)
  return withLock(place, async () => {
    const staged = new Map<string, Buffer>()
    const result = await work({ ...options, staged })
    await replaceFiles(place, staged)
    return result
  })
}

async function waitForLock(directory: string, clock: Clock): Promise<AsyncDisposable> {
  const endMs = clock.monotonicMs() + LOCK_WAIT_MS
  // The loop runs until the lock is free or the deadline has passed.
  for (;;) {
    try {
      return await lockDirectory(directory, 'ERR_SECURITY_LOCKED')
    } catch (error) {
      if (!isDwcpError(error, 'ERR_SECURITY_LOCKED')) throw error
      if (clock.monotonicMs() > endMs) throw securityError('ERR_SECURITY_LOCKED', error.message, { retryable: true, cause: error })
    }
    await new Promise((done) => setTimeout(done, LOCK_PAUSE_MS))
  }
}

function readSafely(directory: string, path: string): Buffer | undefined {
  checkDirectory(directory)
  let file: number
  try {
    file = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
  } catch (error) {
    if (isSystemError(error, 'ENOENT')) return undefined
    if (isSystemError(error, 'ELOOP')) throw unsafe(path, 'it is a symbolic link: put the file itself there')
    throw error
  }
  try {
    const stat = fstatSync(file)
    if (!stat.isFile()) throw unsafe(path, 'it is no regular file')
    checkOwner(path, stat)
    if (allows(stat, OTHERS_ACCESS))
      throw unsafe(path, `its mode is ${octal(stat.mode)}: chmod 600 it, and replace the keys if others read it`)
    if (stat.size > FILE_BYTES_MAX) throw corrupt(path, `its ${stat.size} bytes are past ${FILE_BYTES_MAX}`)
    return readFileSync(file)
  } finally {
    closeSync(file)
  }
}

function checkDirectory(directory: string): void {
  const stat = lstatSync(directory, { throwIfNoEntry: false })
  if (stat === undefined) return
  if (!stat.isDirectory()) throw unsafe(directory, 'it is no directory, or a symbolic link to one')
  checkOwner(directory, stat)
  if (allows(stat, OTHERS_WRITE_ACCESS)) throw unsafe(directory, `others may write to it (mode ${octal(stat.mode)}): chmod 700 it`)
}

function checkOwner(path: string, { uid }: Stats): void {
  const own = process.geteuid?.()
  if (own !== undefined && uid !== own && uid !== 0) throw unsafe(path, `it belongs to user ${uid} and this process is user ${own}`)
}

/** The access lists of Windows are not checked. */
const allows = ({ mode }: Stats, access: number): boolean => system().hasModes && (mode & access) !== 0

const octal = (mode: number): string => (mode & 0o7777).toString(8).padStart(3, '0')

const unsafe = (path: string, why: string): Error => securityError('ERR_SECURITY_UNSAFE_FILE', `${path} is not used: ${why}`)

export const corrupt = (path: string, why: string, remedy = 'restore it from a backup'): Error =>
  securityError('ERR_SECURITY_CORRUPT', `${path} cannot be used: ${why}: ${remedy}`)

/** What stands before `body` in a file: the kind, the version and the digest. */
export const headOf = (name: string, body: Uint8Array): string =>
  `dwcp-${name} ${VERSION} sha-256:${createHash('sha256').update(body).digest('hex')}`
