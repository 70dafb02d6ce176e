import { constants, type PathLike } from 'node:fs'
import { posix } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Disk } from './disk.js'
import { Inode } from './inode.js'
import { fileError } from './system-error.js'

const { O_APPEND, O_CREAT, O_EXCL, O_RDONLY, O_RDWR, O_TRUNC, O_WRONLY, S_IFDIR, S_IFREG } = constants
const ACCESS_BITS = 3
const UMASK = 0o022
const NAME_BYTES_MAX = 255

export const HOME = '/var/lib/dwcp'

interface OpenFile {
  readonly inode: Inode
  readonly flags: number
  position: number
}

/** A path, or an open descriptor. */
export type FileName = PathLike | number

/** The open files of one process, and its system calls for files. Each takes effect at once; their time is the caller's concern. */
export class FileTable {
  readonly #disk: Disk
  /** The content of a file that is not on the disk, such as those of `/proc`. */
  readonly #generated: (path: string) => Uint8Array | undefined
  readonly #open = new Map<number, OpenFile>()

  constructor(disk: Disk, generated: (path: string) => Uint8Array | undefined) {
    this.#disk = disk
    this.#generated = generated
  }

  open(path: PathLike, given: string | number = 'r', mode = 0o666): number {
    const flags = typeof given === 'number' ? given : flagsOf(given)
    let inode = this.find(path, 'open', (flags & O_CREAT) === 0)
    if (inode && flags & O_EXCL) throw fileError('EEXIST', 'open', String(path))
    if (inode?.entries && flags & ACCESS_BITS) throw fileError('EISDIR', 'open', String(path))
    if (inode && flags & O_TRUNC) this.#disk.truncate(inode, 0)
    inode ??= this.create(path, S_IFREG | mode, 'open')
    // As in Linux, the lowest free number is used again, so a descriptor that was closed may name another file.
    let fd = 20
    while (this.#open.has(fd)) fd++
    this.#disk.hold(inode, 'descriptors', 1)
    this.#open.set(fd, { inode, flags, position: 0 })
    return fd
  }

  close(fd: number): void {
    this.#disk.hold(this.#file(fd, 'close').inode, 'descriptors', -1)
    this.#open.delete(fd)
  }

  closeAll(): void {
    for (const fd of this.#open.keys()) this.close(fd)
  }

  /** @param position - Where to read; undefined for the file's own position. */
  read(fd: number, into: Uint8Array, position: number | undefined): number {
    const file = this.#file(fd, 'read', O_WRONLY)
    if (file.inode.entries) throw fileError('EISDIR', 'read')
    const count = file.inode.read(into, position ?? file.position)
    if (position === undefined) file.position += count
    return count
  }

  write(fd: number, bytes: Uint8Array, position: number | undefined): number {
    const file = this.#file(fd, 'write', O_RDONLY)
    const at = file.flags & O_APPEND ? file.inode.sizeBytes : (position ?? file.position)
    const count = this.#disk.write(file.inode, bytes, at)
    if (position === undefined) file.position = at + count
    return count
  }

  truncate(fd: number, sizeBytes = 0): void {
    this.#disk.truncate(this.#file(fd, 'ftruncate').inode, sizeBytes)
  }

  inode(name: FileName, syscall: string): Inode {
    const inode = typeof name === 'number' ? this.#file(name, syscall).inode : this.find(name, syscall, false)
    if (inode === undefined) throw fileError('ENOENT', syscall, String(name))
    return inode
  }

  /** @throws `ENOENT` if a directory on the way is missing, or the file itself and `isRequired`. */
  find(path: PathLike, syscall: string, isRequired: boolean): Inode | undefined {
    const absolute = resolvePath(path)
    const content = this.#generated(absolute)
    const inode = content ? new Inode(0, S_IFREG | 0o444, 0) : this.#disk.place(absolute, syscall).inode
    if (content) inode?.write(content, 0, Number.POSITIVE_INFINITY)
    if (inode === undefined && isRequired) throw fileError('ENOENT', syscall, String(path))
    return inode
  }

  exists(path: PathLike): boolean {
    try {
      return this.find(path, 'access', false) !== undefined
    } catch {
      return false
    }
  }

  /** @param mode - With the bits of the type. */
  create(path: PathLike, mode: number, syscall: string): Inode {
    const place = this.#disk.place(resolvePath(path), syscall)
    const inode = this.#disk.newInode(mode & ~UMASK)
    if (place.inode) throw fileError('EEXIST', syscall, String(path))
    if (Buffer.byteLength(place.name) > NAME_BYTES_MAX) throw fileError('ENAMETOOLONG', syscall, String(path))
    const lacksRoom = inode.entries && this.#disk.needsRoomForDirectories && this.#disk.freePages === 0
    if (lacksRoom || this.#disk.noNewFiles?.test(resolvePath(path))) throw fileError('ENOSPC', syscall, String(path))
    this.#disk.rename([place, inode])
    return inode
  }

  /** @returns the first directory that a recursive call has made. */
  mkdir(path: PathLike, { recursive = false, mode = 0o777 }: { recursive?: boolean; mode?: number } = {}): string | undefined {
    if (recursive && this.exists(path) && this.inode(path, 'mkdir').entries) return undefined
    const parent = posix.dirname(resolvePath(path))
    const first = recursive && !this.exists(parent) ? this.mkdir(parent, { recursive, mode }) : undefined
    this.create(path, S_IFDIR | mode, 'mkdir')
    return recursive ? (first ?? resolvePath(path)) : undefined
  }

  readdir(path: PathLike): readonly (readonly [string, Inode])[] {
    const { entries } = this.inode(path, 'scandir')
    if (entries === undefined) throw fileError('ENOTDIR', 'scandir', String(path))
    return [...entries].toSorted(([one], [other]) => (one < other ? -1 : 1))
  }

  rename(from: PathLike, to: PathLike): void {
    const source = this.#disk.place(resolvePath(from), 'rename')
    const target = this.#disk.place(resolvePath(to), 'rename')
    const refuse = (code: string): Error => fileError(code, 'rename', String(from), String(to))
    if (source.inode === undefined) throw refuse('ENOENT')
    if (source.inode === target.inode) return
    if (target.inode && !target.inode.entries !== !source.inode.entries) throw refuse(target.inode.entries ? 'EISDIR' : 'ENOTDIR')
    if (target.inode?.entries?.size) throw refuse('ENOTEMPTY')
    this.#disk.rename([target, source.inode], [source, undefined])
  }

  link(from: PathLike, to: PathLike): void {
    const inode = this.inode(from, 'link')
    const target = this.#disk.place(resolvePath(to), 'link')
    if (target.inode) throw fileError('EEXIST', 'link', String(from), String(to))
    this.#disk.rename([target, inode])
  }

  remove(path: PathLike, syscall: 'unlink' | 'rmdir'): void {
    const { entries } = this.inode(path, syscall)
    if (syscall === 'unlink' ? entries : entries?.size !== 0)
      throw fileError(syscall === 'unlink' ? 'EISDIR' : entries ? 'ENOTEMPTY' : 'ENOTDIR', syscall, String(path))
    this.#disk.rename([this.#disk.place(resolvePath(path), syscall), undefined])
  }

  /** @param refused - The kind of access with which the call is not allowed. */
  #file(fd: number, syscall: string, refused?: number): OpenFile {
    const file = this.#open.get(fd)
    if (file === undefined || (file.flags & ACCESS_BITS) === refused) throw fileError('EBADF', syscall)
    return file
  }
}

export const resolvePath = (path: PathLike): string => posix.resolve(HOME, path instanceof URL ? fileURLToPath(path) : String(path))

function flagsOf(text: string): number {
  const access = text.includes('+') ? O_RDWR : text[0] === 'r' ? O_RDONLY : O_WRONLY
  const creation = text[0] === 'r' ? 0 : O_CREAT | (text[0] === 'a' ? O_APPEND : O_TRUNC)
  return access | creation | (text.includes('x') ? O_EXCL : 0)
}
