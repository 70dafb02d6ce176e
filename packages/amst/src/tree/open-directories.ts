import { closeSync, constants, openSync } from 'node:fs'

/** A directory, described by its path down from an open root. */
export interface DirectoryNode {
  readonly parent: DirectoryNode | undefined
  readonly name: Buffer
}

const { O_DIRECTORY, O_NOFOLLOW } = constants
/** Linux's flag to open a directory without the right to read it. Node has no constant for it. */
export const O_PATH = 0o10_000_000
/** How many directories are kept open, not counting the roots. This is more than the greatest depth, so that a whole path stays open. */
const OPEN_MAX = 256

/**
 * Opens directories one step at a time, each from the open descriptor of the one above. So a path never leads through a symbolic link,
 * even if someone moves or replaces directories meanwhile. Linux only: `/proc/self/fd/N/name` does what `openat` does in C.
 */
export class OpenDirectories implements Disposable {
  readonly #roots = new Map<DirectoryNode, number>()
  readonly #open = new Map<DirectoryNode, number>()

  /** Opens a root. Symbolic links in its path are followed, because the caller has chosen it. */
  addRoot(path: string | Buffer): DirectoryNode {
    const node = { parent: undefined, name: Buffer.alloc(0) }
    this.#roots.set(node, openSync(path, O_PATH | O_DIRECTORY))
    return node
  }

  /**
   * Returns a path to `name` in the directory; '.' is the directory itself. Use it at once: opening other directories may invalidate it.
   */
  path(node: DirectoryNode, name: Buffer | '.'): Buffer {
    const directory = `/proc/self/fd/${this.#descriptor(node)}`
    return name === '.' ? Buffer.from(directory) : Buffer.concat([Buffer.from(`${directory}/`), name])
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
