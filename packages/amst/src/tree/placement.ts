import {
  chmodSync,
  closeSync,
  constants,
  fchmodSync,
  futimesSync,
  linkSync,
  lstatSync,
  lutimesSync,
  mkdirSync,
  openSync,
  readdirSync,
  renameSync,
  rmdirSync,
  statSync,
  symlinkSync,
  unlinkSync,
  utimesSync,
  writeSync,
} from 'node:fs'
import { open } from 'node:fs/promises'
import { resolve } from 'node:path'
import { codeOf, ignoring, system } from '@dwcp/base'
import type { Hash } from '@dwcp/native-rdma/hash'
import { DIRECTORY_BITS, type FileEntry } from './entry.js'
import { readTarget, systemError } from './names.js'
import type { DirectoryNode, OpenDirectories } from './open-directories.js'
import { digestAt } from './read-file.js'
import { Spellings } from './spellings.js'

const { O_CREAT, O_DIRECTORY, O_NOFOLLOW, O_RDONLY, O_TRUNC, O_WRONLY } = constants
const SMALL = Buffer.from('small')
const LINK = Buffer.from('link')
const OWNER_ONLY = 0o600
const OWNER_MAY_FILL = 0o700
const OWNER_MAY_READ = 0o400
/** Node sets times as doubles in seconds, which are exact to a microsecond at best. */
const TIME_UNIT_NS = 1000n
const TIME_UNITS_A_SECOND = 1e6
/** On Windows, Node counts them from 1601, and misses a time by up to this many microseconds. */
const WINDOWS_TIME_ERROR = 3

/**
 * Creates the entries of a tree. Each gets its name by one rename. The calls are synchronous, and do not wait for the disk, except `sync`.
 */
export class Placement {
  readonly #directories: OpenDirectories
  readonly #staging: DirectoryNode
  readonly spellings: Spellings

  constructor(directories: OpenDirectories, staging: DirectoryNode) {
    this.#directories = directories
    this.#staging = staging
    this.spellings = new Spellings(directories)
  }

  /** Checks whether a file is already here. @throws the system's error; `EISDIR` if a directory that is not empty has that name. */
  check(node: DirectoryNode, { name, sizeBytes, mtimeNs, mode, digest }: FileEntry): 'have' | 'want' | 'compare' {
    this.spellings.check(node, name)
    const found = lstatSync(this.#directories.path(node, name), { bigint: true, throwIfNoEntry: false })
    if (found?.isDirectory() && readdirSync(this.#directories.path({ parent: node, name }, '.')).length > 0) throw systemError('EISDIR')
    if (!found?.isFile() || found.size !== BigInt(sizeBytes)) return 'want'
    if (digest) return 'compare'
    if (!isSameTime(found.mtimeNs, mtimeNs)) return 'want'
    if (!isSameMode(found.mode, mode)) this.#setAttributes(node, name, mode, mtimeNs)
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
    if (!isSameMode(now.mode, mode) || !isSameTime(now.mtimeNs, mtimeNs)) this.#setAttributes(node, name, mode, mtimeNs)
    return true
  }

  placeSmall(node: DirectoryNode, { name, mode, mtimeNs }: FileEntry, parts: readonly Uint8Array[]): void {
    const path = this.#directories.path(this.#staging, SMALL)
    const fd = openSync(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW, OWNER_ONLY)
    try {
      // This ends, because each call writes at least one byte or throws.
      for (const part of parts) for (let done = 0; done < part.byteLength;) done += writeSync(fd, part, done)
      const seconds = secondsOf(mtimeNs)
      if (system().hasModes) fchmodSync(fd, mode)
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

  /** Whether a link to the target cannot be made yet. Windows must be told whether it leads to a directory, which may still be to come. */
  lacksKindOf(node: DirectoryNode, target: Buffer): boolean {
    return system().hasWindowsNames && this.#kindOf(node, target) === undefined
  }

  symlink(node: DirectoryNode, name: Buffer, target: Buffer, mtimeNs: bigint): void {
    this.spellings.check(node, name)
    const path = this.#directories.path(node, name)
    if (!lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() || !readTarget(path).equals(target)) {
      this.#clearLink()
      const kind = system().hasWindowsNames ? this.#kindOf(node, target) : undefined
      symlinkSync(target, this.#directories.path(this.#staging, LINK), kind ?? 'file')
      this.#rename(LINK, node, name)
    }
    const seconds = secondsOf(mtimeNs)
    lutimesSync(this.#directories.path(node, name), seconds, seconds)
  }

  /** Creates a hard link. @throws `EMLINK` if the other is not a regular file. */
  link(node: DirectoryNode, name: Buffer, other: { readonly node: DirectoryNode; readonly name: Buffer }): void {
    this.spellings.check(node, name)
    this.spellings.check(other.node, other.name)
    // The numbers of files on Windows have more digits than a double.
    const found = lstatSync(this.#directories.path(node, name), { bigint: true, throwIfNoEntry: false })
    const target = this.#directories.path(other.node, other.name)
    const meant = lstatSync(target, { bigint: true })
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
    this.spellings.check(parent, name)
    try {
      mkdirSync(this.#directories.path(parent, name), mode)
      this.spellings.add(parent, name)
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
    setMode(path, mode)
    if (mtimeNs !== undefined) setTimes(path, mtimeNs)
  }

  /** Puts the names in a directory on disk, so that they survive a power failure. */
  async sync(node: DirectoryNode): Promise<void> {
    if (!system().syncsDirectories) return
    await using file = await open(this.#directories.path(node, '.'), O_RDONLY | O_DIRECTORY)
    await file.sync()
  }

  #setAttributes(node: DirectoryNode, name: Buffer, mode: number, mtimeNs: bigint): void {
    this.#directories.withFile(node, name, (path) => {
      setMode(path, mode)
      setTimes(path, mtimeNs)
    })
  }

  /** Makes a file readable for its owner. @returns false if it belongs to another user. Such a file can only be replaced. */
  #letOwnerRead(node: DirectoryNode, name: Buffer): boolean {
    try {
      this.#directories.withFile(node, name, (path, mode) => setMode(path, mode | OWNER_MAY_READ))
      return true
    } catch (error) {
      noneWhereRefused(error)
      return false
    }
  }

  #kindOf(node: DirectoryNode, target: Buffer): 'dir' | 'file' | undefined {
    const found = statSync(resolve(this.#directories.path(node, '.').toString(), target.toString()), { throwIfNoEntry: false })
    return found && (found.isDirectory() ? 'dir' : 'file')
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
      // Checked again, because the other spelling may have arrived since this file was listed.
      this.spellings.check(node, name)
      renameOverEmpty(from, this.#directories.path(node, name))
    } catch (error) {
      unlinkSync(from)
      throw error
    }
    this.spellings.add(node, name)
  }
}

/** Replaces an empty directory too. One with content stays, because a transfer deletes nothing that the sender has not named. */
function renameOverEmpty(from: Buffer, to: Buffer): void {
  try {
    renameSync(from, to)
  } catch (error) {
    // Windows says EPERM for a directory, and also for a link to one.
    const found = codeOf(error) === 'EPERM' && system().hasWindowsNames ? lstatSync(to, { throwIfNoEntry: false }) : undefined
    if (found?.isSymbolicLink()) unlinkSync(to)
    else if (codeOf(error) === 'EISDIR' || found?.isDirectory()) removeEmpty(to)
    else throw error
    renameSync(from, to)
  }
}

function removeEmpty(directory: Buffer): void {
  try {
    rmdirSync(directory)
  } catch {
    throw systemError('EISDIR')
  }
}

/** Windows would only mark a file as read-only, and then refuse to replace it. */
function setMode(path: Buffer, mode: number): void {
  if (system().hasModes) chmodSync(path, mode)
}

const isSameMode = (found: bigint, mode: number): boolean => !system().hasModes || Number(found & 0o777n) === mode

function setTimes(path: Buffer, mtimeNs: bigint): void {
  const seconds = secondsOf(mtimeNs)
  utimesSync(path, seconds, seconds)
}

/** Returns a time in seconds, as text: Node would take a negative number for the present time. */
function secondsOf(mtimeNs: bigint): string {
  const units = Number(unitsOf(mtimeNs))
  // Only a whole second is exact as a double. Another time gets half a microsecond more, or it could be rounded to the one before.
  return String((units + (units % TIME_UNITS_A_SECOND === 0 ? 0 : 0.5)) / TIME_UNITS_A_SECOND)
}

/** Rounds a time down to microseconds, also before 1970. */
const unitsOf = (timeNs: bigint): bigint => (timeNs - (((timeNs % TIME_UNIT_NS) + TIME_UNIT_NS) % TIME_UNIT_NS)) / TIME_UNIT_NS

const noneWhereRefused = ignoring('EACCES', 'EPERM')

const isSameTime = (a: bigint, b: bigint): boolean =>
  Math.abs(Number(unitsOf(a) - unitsOf(b))) <= (system().hasWindowsNames ? WINDOWS_TIME_ERROR : 0)
