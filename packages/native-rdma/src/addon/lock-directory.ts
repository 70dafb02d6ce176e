import { closeSync, fstatSync, openSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { link, rename, rm } from 'node:fs/promises'
import { constants } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import {
  checkString,
  isFileBusy,
  isMarkAlive,
  isSystemError,
  markProcess,
  processOfMark,
  readStartSync,
  requireSyncableFiles,
} from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import { loadAddon } from './addon.js'

/** A lock names its owner in about 60 bytes. */
const OWNER_BYTES_MAX = 1024

const MAX_ATTEMPTS = 8
/** The pause between two attempts, in which another process may finish removing a dead owner's lock. */
const RETRY_PAUSE_MS = 25

/**
 * Keeps other processes out of `directory` until the lock is disposed or this process or worker ends in whatever way. The lock is a file
 * named `lock` that the system locks (`flock`), which also works between containers. The file also names the process by its pid and
 * start time. Without the addon, and for older nodes that know only this text, the lock works only between processes that see each other's
 * pids. It can be taken on a full disk, and on a file system without hard links.
 *
 * @param code - The code of the error that is thrown when another process has the directory.
 * @throws `code`, `retryable` where the lock's owner changes too quickly; errors of the file system.
 * @example
 * ```ts
 * import { mkdtemp } from 'node:fs/promises'
 * import { tmpdir } from 'node:os'
 * import { join } from 'node:path'
 * import { lockDirectory } from '@dwcp/native-rdma/lock'
 * const directory = await mkdtemp(join(tmpdir(), 'mine-'))
 * await using _lock = await lockDirectory(directory, 'ERR_MINE_LOCKED')
 * ```
 * @public
 */
export async function lockDirectory(directory: string, code: string): Promise<AsyncDisposable> {
  checkString('directory', directory)
  checkString('code', code)
  await requireSyncableFiles()
  const mark = await markProcess()
  try {
    const release = await takeLock(directory, code, mark.text)
    return { [Symbol.asyncDispose]: () => release().finally(() => mark[Symbol.dispose]()) }
  } catch (error) {
    mark[Symbol.dispose]()
    throw error
  }
}

/** @returns the function that releases the lock. */
async function takeLock(directory: string, code: string, self: string): Promise<() => Promise<void>> {
  const path = resolve(directory, 'lock')
  const claim = resolve(directory, `lock.${self.replaceAll(' ', '_')}.${crypto.randomUUID()}`)
  let owner: string | undefined
  // A further attempt follows after a dead owner's lock was removed.
  for (let round = 0; round < MAX_ATTEMPTS; round++) {
    try {
      const file = tryCreate(path, claim, self)
      if (file !== undefined) return releaseOnce(path, claim, file)
      owner = await removeIfStale(path, `${claim}.stale`)
    } catch (error) {
      // On Windows a lock that is being removed can be neither opened nor created.
      if (!isFileBusy(error) || round === MAX_ATTEMPTS - 1) throw error
      await setTimeout(RETRY_PAUSE_MS)
      continue
    }
    if (owner === undefined) continue
    if (await isMarkAlive(owner)) {
      const text = `${directory} is in use by process ${await processOfMark(owner)}: use another directory, or end that process`
      throw new DwcpError(code, text, { details: { directory, owner } })
    }
    await setTimeout(RETRY_PAUSE_MS)
  }
  if (owner === undefined)
    throw new DwcpError(code, `${directory} changes hands too fast to be locked`, { retryable: true, details: { directory } })
  const text = `${directory} is in use by process ${owner.split(' ')[0] || '?'} of another container: use another directory, or end that process`
  throw new DwcpError(code, text, { details: { directory, owner } })
}

/**
 * The pid of the living process that has the lock of `directory`, if this process can see it. This changes nothing.
 *
 * @public
 */
export async function lockOwner(directory: string): Promise<number | undefined> {
  checkString('directory', directory)
  try {
    const text = readStartSync(join(directory, 'lock'), OWNER_BYTES_MAX)
    for (const owner of text === '' ? claimsIn(directory).values() : [text]) if (await isMarkAlive(owner)) return await processOfMark(owner)
  } catch (error) {
    if (!isSystemError(error, 'ENOENT', 'ENOTDIR')) throw error
  }
  return undefined
}

/**
 * Creates the lock. While it has no text, the name of the empty file `claim` says whose it is. That needs neither space nor hard links.
 *
 * @returns a plain descriptor, because a FileHandle closes itself when it is garbage-collected. Undefined if there is a lock already.
 */
function tryCreate(path: string, claim: string, self: string): number | undefined {
  let file: number | undefined
  let isClaimNeeded = false
  closeSync(openSync(claim, 'wx', 0o600))
  try {
    file = openSync(path, 'wx', 0o600)
    // A process that cannot see this one may have taken the new file for a dead owner's.
    if (!tryFlock(file) || !isNamed(file, path)) return undefined
    isClaimNeeded = !tryWrite(file, self)
    const held = file
    file = undefined
    return held
  } catch (error) {
    if (isSystemError(error, 'EEXIST')) return undefined
    throw error
  } finally {
    if (file !== undefined) closeSync(file)
    if (!isClaimNeeded) rmSync(claim, { force: true })
  }
}

/** @returns false if the disk is full. */
function tryWrite(file: number, text: string): boolean {
  try {
    writeFileSync(file, text)
    return true
  } catch (error) {
    if (isSystemError(error, 'ENOSPC', 'EDQUOT')) return false
    throw error
  }
}

/** The ids of files on Windows have 64 bits, which a number would round. */
const isNamed = (file: number, path: string): boolean =>
  fstatSync(file, { bigint: true }).ino === statSync(path, { bigint: true, throwIfNoEntry: false })?.ino

function releaseOnce(path: string, claim: string, file: number): () => Promise<void> {
  let release: Promise<void> | undefined
  return () => {
    release ??= rm(path, { force: true })
      .then(() => rm(claim, { force: true }))
      .finally(() => closeSync(file))
    return release
  }
}

/**
 * Locks the file for this process. @returns false if another process has it locked. Where the system cannot lock files, or without the
 * addon, it is true, and only the file's text tells whether the owner lives.
 */
function tryFlock(file: number): boolean {
  const found = loadAddon()
  return 'problem' in found || found.addon.lockFile(file) !== constants.errno.EWOULDBLOCK
}

/** @returns the living owner's text, or undefined if there is no lock any more */
async function removeIfStale(path: string, aside: string): Promise<string | undefined> {
  let file: number
  try {
    file = openSync(path, 'r+')
  } catch (error) {
    if (isSystemError(error, 'ENOENT')) return undefined
    throw error
  }
  try {
    // The owner removes its claim only after it has written the text, so the text is read last.
    const claimed = fstatSync(file).size === 0 ? await claimant(dirname(path)) : undefined
    const owner = readStartSync(file, OWNER_BYTES_MAX) || (claimed ?? '')
    if (!tryFlock(file) || (await isMarkAlive(owner))) return owner
    // Only a process that has locked the file removes it, so no two do so at once. Another process may have removed and replaced it before.
    if (isNamed(file, path)) await removeStaleLock(path, file, aside)
    return undefined
  } finally {
    closeSync(file)
  }
}

/** The living process that has a claim in the directory. The claims of others are removed. */
async function claimant(directory: string): Promise<string | undefined> {
  for (const [name, owner] of claimsIn(directory)) {
    if (await isMarkAlive(owner)) return owner
    await rm(join(directory, name), { force: true })
  }
  return undefined
}

/** The process of each claim, by the name of its file. */
function claimsIn(directory: string): ReadonlyMap<string, string> {
  const claims = readdirSync(directory).filter((name) => /^lock\.\d[^.]*\.[^.]+$/.test(name))
  return new Map(claims.map((name) => [name, name.split('.')[1]?.replaceAll('_', ' ') ?? '']))
}

/**
 * Moves a dead owner's lock aside and deletes it. If another process has replaced it by a live lock in the meantime, that one is put back.
 */
async function removeStaleLock(path: string, file: number, aside: string): Promise<void> {
  try {
    await rename(path, aside)
  } catch (error) {
    if (isSystemError(error, 'ENOENT')) return
    throw error
  }
  // Unlike a rename, a link replaces nothing. Some file systems have none.
  if (!isNamed(file, aside))
    await link(aside, path).catch((error: unknown) => (isSystemError(error, 'EEXIST') ? undefined : rename(aside, path)))
  await rm(aside, { force: true })
}
