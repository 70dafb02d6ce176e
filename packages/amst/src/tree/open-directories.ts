import { closeSync, constants, fstatSync, lstatSync, openSync, realpathSync } from 'node:fs'
import { sep, toNamespacedPath } from 'node:path'
import { system } from '@dwcp/base'
import { systemError } from './names.js'

/** A directory, described by its path down from an open root. */
export interface DirectoryNode {
  readonly parent: DirectoryNode | undefined
  readonly name: Buffer
}

/** Gives paths into directories, none of which leads through a symbolic link. */
export interface OpenDirectories extends Disposable {
  /** Opens a root. Symbolic links in its path are followed, because the caller has chosen it. */
  addRoot(path: string | Buffer): DirectoryNode
  /**
   * Returns a path to `name` in the directory; '.' is the directory itself. Use it at once: opening other directories may invalidate it.
   */
  path(node: DirectoryNode, name: Buffer | '.'): Buffer
  /** Calls `use` with a path to a regular file, and with its permissions. @throws `ENOTSUP` for anything else. */
  withFile(node: DirectoryNode, name: Buffer, use: (path: Buffer, mode: number) => void): void
}

/** Chooses the safest way that this system has. */
export const openDirectories = (): OpenDirectories => (system().isLinux ? new HeldDirectories() : new CheckedDirectories())

const { O_DIRECTORY, O_NOFOLLOW } = constants
/** Linux's flag to open a directory without the right to read it. Node has no constant for it. */
const O_PATH = 0o10_000_000
/** How many directories are kept open, not counting the roots. This is more than the greatest depth, so that a whole path stays open. */
const OPEN_MAX = 256
const SEPARATOR = Buffer.from(sep)

/**
 * Opens directories one step at a time, each from the open descriptor of the one above. So a path never leads through a symbolic link,
 * even if someone moves or replaces directories meanwhile. Linux only: `/proc/self/fd/N/name` does what `openat` does in C.
 */
class HeldDirectories implements OpenDirectories {
  readonly #roots = new Map<DirectoryNode, number>()
  readonly #open = new Map<DirectoryNode, number>()

  addRoot(path: string | Buffer): DirectoryNode {
    const node = { parent: undefined, name: Buffer.alloc(0) }
    this.#roots.set(node, openSync(path, O_PATH | O_DIRECTORY))
    return node
  }

  path(node: DirectoryNode, name: Buffer | '.'): Buffer {
    const directory = `/proc/self/fd/${this.#descriptor(node)}`
    return name === '.' ? Buffer.from(directory) : Buffer.concat([Buffer.from(`${directory}/`), name])
  }

  /** The path always leads to this very file, even if its name is given to another one meanwhile. */
  withFile(node: DirectoryNode, name: Buffer, use: (path: Buffer, mode: number) => void): void {
    const fd = openSync(this.path(node, name), O_PATH | O_NOFOLLOW)
    try {
      const found = fstatSync(fd)
      if (!found.isFile()) throw systemError('ENOTSUP')
      use(Buffer.from(`/proc/self/fd/${fd}`), found.mode & 0o777)
    } finally {
      closeSync(fd)
    }
  }

  [Symbol.dispose](): void {
    for (const fd of [...this.#open.values(), ...this.#roots.values()]) closeSync(fd)
    this.#open.clear()
    this.#roots.clear()
  }

  #descriptor(wanted: DirectoryNode): number {
    const way: DirectoryNode[] = []
    let node: DirectoryNode | undefined = wanted
    while (node && this.#known(node) === undefined) {
      way.push(node)
      node = node.parent
    }
    let fd = node && this.#known(node)
    if (fd === undefined) throw new TypeError('the directory is below no root of these')
    for (const next of way.toReversed()) {
      fd = openSync(Buffer.concat([Buffer.from(`/proc/self/fd/${fd}/`), next.name]), O_PATH | O_DIRECTORY | O_NOFOLLOW)
      this.#open.set(next, fd)
      this.#closeOldest()
    }
    if (node) this.#touch(node)
    return fd
  }

  #known(node: DirectoryNode): number | undefined {
    return this.#roots.get(node) ?? this.#open.get(node)
  }

  /** Moves the directory to the end of the map, whose order is the order of use. */
  #touch(node: DirectoryNode): void {
    const fd = this.#open.get(node)
    if (fd === undefined) return
    this.#open.delete(node)
    this.#open.set(node, fd)
  }

  #closeOldest(): void {
    for (const [node, fd] of this.#open) {
      if (this.#open.size <= OPEN_MAX) return
      this.#open.delete(node)
      closeSync(fd)
    }
  }
}

export function depthOf(node: DirectoryNode): number {
  let depth = 0
  for (let at = node.parent; at; at = at.parent) depth += 1
  return depth
}

/**
 * Reaches directories by their paths, on systems where Node cannot open a name relative to a descriptor. Each call checks anew that every
 * step from the root is a real directory, and no symbolic link or junction. No peer can change that before the path is used, because peers
 * are served by this thread. A local program that may write into the tree can, in the moment between the check and the use.
 */
class CheckedDirectories implements OpenDirectories {
  readonly #roots = new Map<DirectoryNode, Buffer>()

  addRoot(path: string | Buffer): DirectoryNode {
    const node = { parent: undefined, name: Buffer.alloc(0) }
    // Without its prefix, which Node adds only to strings, a path on Windows has at most 260 characters.
    this.#roots.set(node, Buffer.from(toNamespacedPath(realpathSync(path.toString()))))
    return node
  }

  path(node: DirectoryNode, name: Buffer | '.'): Buffer {
    const steps: Buffer[] = []
    let top = node
    for (; top.parent; top = top.parent) steps.unshift(top.name)
    let path = this.#roots.get(top)
    if (!path) throw new TypeError('the directory is below no root of these')
    for (const step of steps) {
      path = joined(path, step)
      if (!lstatSync(path).isDirectory()) throw systemError('ENOTDIR')
    }
    return name === '.' ? path : joined(path, name)
  }

  withFile(node: DirectoryNode, name: Buffer, use: (path: Buffer, mode: number) => void): void {
    const path = this.path(node, name)
    const found = lstatSync(path)
    if (!found.isFile()) throw systemError('ENOTSUP')
    use(path, found.mode & 0o777)
  }

  [Symbol.dispose](): void {
    this.#roots.clear()
  }
}

/** The path of a file system's root ends with a separator already. */
const joined = (directory: Buffer, name: Buffer): Buffer =>
  Buffer.concat(directory.at(-1) === SEPARATOR[0] ? [directory, name] : [directory, SEPARATOR, name])
