import {
  chmodSync,
  closeSync,
  constants,
  fchmodSync,
  fstatSync,
  futimesSync,
  linkSync,
  lstatSync,
  lutimesSync,
  mkdirSync,
  openSync,
  readdirSync,
  readlinkSync,
  renameSync,
  rmdirSync,
  symlinkSync,
  unlinkSync,
  utimesSync,
  writeSync,
} from 'node:fs'
import { open } from 'node:fs/promises'
import { codeOf, ignoring } from '@dwcp/base'
import type { Hash } from '@dwcp/native-rdma/hash'
import { DIRECTORY_BITS, type FileEntry } from './entry.js'
import { type DirectoryNode, O_PATH, type OpenDirectories } from './open-directories.js'
import { digestAt } from './read-file.js'

const { O_CREAT, O_DIRECTORY, O_NOFOLLOW, O_RDONLY, O_TRUNC, O_WRONLY } = constants
const SMALL = Buffer.from('small')
const LINK = Buffer.from('link')
const OWNER_ONLY = 0o600
const OWNER_MAY_FILL = 0o700
const OWNER_MAY_READ = 0o400
/** Node sets times as doubles in seconds, which are exact to a microsecond at best. */
const TIME_UNIT_NS = 1000n
const TIME_UNITS_A_SECOND = 1e6

/**
 * Creates the entries of a tree. Each gets its name by one rename. The calls are synchronous, and do not wait for the disk, except `sync`.
 */
export class Placement {
  readonly #directories: OpenDirectories
  readonly #staging: DirectoryNode

  constructor(directories: OpenDirectories, staging: DirectoryNode) {
    this.#directories = directories
    this.#staging = staging
  }

  /** Checks whether a file is already here. @throws the system's error; `EISDIR` if a directory that is not empty has that name. */
  check(node: DirectoryNode, { name, sizeBytes, mtimeNs, mode, digest }: FileEntry): 'have' | 'want' | 'compare' {
    const found = lstatSync(this.#directories.path(node, name), { bigint: true, throwIfNoEntry: false })
    if (found?.isDirectory() && readdirSync(this.#directories.path({ parent: node, name }, '.')).length > 0) throw systemError('EISDIR')
    if (!found?.isFile() || found.size !== BigInt(sizeBytes)) return 'want'
    if (digest) return 'compare'
    if (!isSameTime(found.mtimeNs, mtimeNs)) return 'want'
    if (Number(found.mode & 0o777n) !== mode) this.#setAttributes(node, name, mode, mtimeNs)
    return 'have'
  }

  /** Compares the content of a file with the sender's digest. If it matches, the file gets the sender's permissions and time. */
  async compare(node: DirectoryNode, entry: FileEntry, hash: Hash, signal: AbortSignal): Promise<boolean> {
    const { name, sizeBytes, mode, mtimeNs, digest } = entry
    const digestNow = (): Promise<Uint8Array> => digestAt(this.#directories.path(node, name), sizeBytes, hash, signal)
    let found = await digestNow().catch(noneWhereRefused)
    // The file may be unreadable even for its owner, as it is at the sender.
    if (!found && this.#letOwnerRead(node, name)) found = await digestNow()
    if (!found || !digest || Buffer.compare(found, digest) !== 0) return false
    const now = lstatSync(this.#directories.path(node, name), { bigint: true })
    if (Number(now.mode & 0o777n) !== mode || !isSameTime(now.mtimeNs, mtimeNs)) this.#setAttributes(node, name, mode, mtimeNs)
    return true
  }

  placeSmall(node: DirectoryNode, { name, mode, mtimeNs }: FileEntry, parts: readonly Uint8Array[]): void {
    const path = this.#directories.path(this.#staging, SMALL)
    const fd = openSync(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW, OWNER_ONLY)
    try {
      // This ends, because each call writes at least one byte or throws.
      for (const part of parts) for (let done = 0; done < part.byteLength; ) done += writeSync(fd, part, done)
      const seconds = secondsOf(mtimeNs)
      fchmodSync(fd, mode)
      futimesSync(fd, seconds, seconds)
    } finally {
      closeSync(fd)
    }
    this.#rename(SMALL, node, name)
  }

  /** Moves a complete file from the folder of incomplete files to its place. */
  placeStaged(node: DirectoryNode, { name, mode, mtimeNs }: FileEntry, staged: string): void {
    this.#setAttributes(this.#staging, Buffer.from(staged), mode, mtimeNs)
    this.#rename(Buffer.from(staged), node, name)
  }

  /** Whether the folder of incomplete files has a complete file of that name. */
  isStaged(staged: string, sizeBytes: number): boolean {
    const found = lstatSync(this.#directories.path(this.#staging, Buffer.from(staged)), { throwIfNoEntry: false })
    return found?.isFile() === true && found.size === sizeBytes
  }

  symlink(node: DirectoryNode, name: Buffer, target: Buffer, mtimeNs: bigint): void {
    const path = this.#directories.path(node, name)
    if (readLink(path)?.equals(target) !== true) {
      this.#clearLink()
      symlinkSync(target, this.#directories.path(this.#staging, LINK))
      this.#rename(LINK, node, name)
    }
    const seconds = secondsOf(mtimeNs)
    lutimesSync(this.#directories.path(node, name), seconds, seconds)
  }

  /** Creates a hard link. @throws `EMLINK` if the other is not a regular file. */
  link(node: DirectoryNode, name: Buffer, other: { readonly node: DirectoryNode; readonly name: Buffer }): void {
    const found = lstatSync(this.#directories.path(node, name), { throwIfNoEntry: false })
    const target = this.#directories.path(other.node, other.name)
    const meant = lstatSync(target)
    if (!meant.isFile()) throw systemError('EMLINK')
    // The link exists already. Renaming one name of a file to another does nothing, and would leave the temporary name behind.
    if (found && found.dev === meant.dev && found.ino === meant.ino) return
    this.#clearLink()
    linkSync(target, this.#directories.path(this.#staging, LINK))
    this.#rename(LINK, node, name)
  }

  /** Enters a directory of the tree. It replaces a file or link of its name, as a file would. */
  placeDirectory(parent: DirectoryNode, node: DirectoryNode): boolean {
    try {
      return this.enterDirectory(node)
    } catch (error) {
      if (codeOf(error) !== 'ENOTDIR') throw error
      unlinkSync(this.#directories.path(parent, node.name))
      return this.enterDirectory(node)
    }
  }

  /** Creates a directory, or makes an existing one writable for its owner. @returns whether it is new, and so empty. */
  enterDirectory(node: DirectoryNode, mode: number = OWNER_MAY_FILL): boolean {
    const { parent, name } = node
    if (!parent) return false
    try {
      mkdirSync(this.#directories.path(parent, name), mode)
      return true
    } catch (error) {
      if (codeOf(error) !== 'EEXIST') throw error
    }
    const path = this.#directories.path(parent, name)
    const found = lstatSync(path)
    if (!found.isDirectory()) throw systemError('ENOTDIR')
    // An earlier run may already have given the directory its final permissions.
    if ((found.mode & OWNER_MAY_FILL) !== OWNER_MAY_FILL) this.finishDirectory(node, (found.mode & DIRECTORY_BITS) | OWNER_MAY_FILL)
    return false
  }

  /** Gives a directory its permissions, and its final time when nothing more is put into it. */
  finishDirectory(node: DirectoryNode, mode: number, mtimeNs?: bigint): void {
    const path = this.#directories.path(node, '.')
    chmodSync(path, mode)
    if (mtimeNs !== undefined) setTimes(path, mtimeNs)
  }

  /** Puts the names in a directory on disk, so that they survive a power failure. */
  async sync(node: DirectoryNode): Promise<void> {
    await using file = await open(this.#directories.path(node, '.'), O_RDONLY | O_DIRECTORY)
    await file.sync()
  }

  #setAttributes(node: DirectoryNode, name: Buffer, mode: number, mtimeNs: bigint): void {
    this.#withFile(node, name, (path) => {
      chmodSync(path, mode)
      setTimes(path, mtimeNs)
    })
  }

  /** Makes a file readable for its owner. @returns false if it belongs to another user. Such a file can only be replaced. */
  #letOwnerRead(node: DirectoryNode, name: Buffer): boolean {
    try {
      this.#withFile(node, name, (path, mode) => chmodSync(path, mode | OWNER_MAY_READ))
      return true
    } catch (error) {
      noneWhereRefused(error)
      return false
    }
  }

  /**
   * Calls `use` with a path that always leads to this very file, even if its name is given to another one meanwhile, and with its
   * permissions.
   */
  #withFile(node: DirectoryNode, name: Buffer, use: (path: string, mode: number) => void): void {
    const fd = openSync(this.#directories.path(node, name), O_PATH | O_NOFOLLOW)
    try {
      const found = fstatSync(fd)
      if (!found.isFile()) throw systemError('ENOTSUP')
      use(`/proc/self/fd/${fd}`, found.mode & 0o777)
    } finally {
      closeSync(fd)
    }
  }

  #clearLink(): void {
    try {
      unlinkSync(this.#directories.path(this.#staging, LINK))
    } catch (error) {
      if (codeOf(error) !== 'ENOENT') throw error
    }
  }

  #rename(staged: Buffer, node: DirectoryNode, name: Buffer): void {
    const from = this.#directories.path(this.#staging, staged)
    try {
      renameOverEmpty(from, this.#directories.path(node, name))
    } catch (error) {
      unlinkSync(from)
      throw error
    }
  }
}

/** Replaces an empty directory too. One with content stays, because a transfer deletes nothing that the sender has not named. */
function renameOverEmpty(from: Buffer, to: Buffer): void {
  try {
    renameSync(from, to)
  } catch (error) {
    if (codeOf(error) !== 'EISDIR') throw error
    try {
      rmdirSync(to)
    } catch {
      throw error
    }
    renameSync(from, to)
  }
}

function readLink(path: Buffer): Buffer | undefined {
  try {
    return readlinkSync(path, { encoding: 'buffer' })
  } catch (error) {
    if (['ENOENT', 'EINVAL'].includes(codeOf(error))) return undefined
    throw error
  }
}

function setTimes(path: string | Buffer, mtimeNs: bigint): void {
  const seconds = secondsOf(mtimeNs)
  utimesSync(path, seconds, seconds)
}

/** Returns a time in seconds, as text: Node would take a negative number for the present time. */
function secondsOf(mtimeNs: bigint): string {
  const units = Number(unitsOf(mtimeNs))
  // Half a microsecond is added, away from 0: the system cuts fractions off, and a rounded double must not fall to the next lower
  // microsecond.
  return String((units + (units < 0 ? -0.5 : 0.5)) / TIME_UNITS_A_SECOND)
}

/** Rounds a time down to microseconds, also before 1970. */
const unitsOf = (timeNs: bigint): bigint => (timeNs - (((timeNs % TIME_UNIT_NS) + TIME_UNIT_NS) % TIME_UNIT_NS)) / TIME_UNIT_NS

const noneWhereRefused = ignoring('EACCES', 'EPERM')

const isSameTime = (a: bigint, b: bigint): boolean => unitsOf(a) === unitsOf(b)

const systemError = (code: string): Error => Object.assign(new Error(`${code}: something else is in the way`), { code })
