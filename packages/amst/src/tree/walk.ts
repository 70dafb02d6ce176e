import { type BigIntStats, lstatSync, readdirSync } from 'node:fs'
import { codeOf } from '@dwcp/base'
import { directoryModeOf, type FileEntry, stateOf, TARGET_BYTES_MAX, type TreeEntry } from './entry.js'
import { isStaging, NAME_BYTES_MAX, readTarget, systemError } from './names.js'
import type { DirectoryNode, OpenDirectories } from './open-directories.js'

/** A file or directory at the top of a tree: `name` in the directory `node`. */
export interface TreeRoot {
  readonly node: DirectoryNode
  readonly name: Buffer
}

/** A file, with its attributes at the time when it was listed. */
export interface ListedFile {
  readonly node: DirectoryNode
  readonly name: Buffer
  /** The path from the tree's root. */
  readonly path: Buffer
  readonly stats: BigIntStats
}

export type Walked =
  | { readonly kind: 'entry'; readonly entry: Exclude<TreeEntry, FileEntry> }
  | { readonly kind: 'file'; readonly entry: FileEntry; readonly file: ListedFile }
  | { readonly kind: 'failed'; readonly path: Buffer; readonly code: string }

interface Level {
  /** The directory's path from the tree's root, whose own path is undefined. */
  readonly path: Buffer | undefined
  readonly roots: readonly TreeRoot[]
  next: number
}

/** Returns everything in a directory, as the top of a tree. */
export const rootsIn = (directories: OpenDirectories, node: DirectoryNode): readonly TreeRoot[] =>
  readdirSync(directories.path(node, '.'), { encoding: 'buffer' }).map((name) => ({ node, name }))

/**
 * Lists the tree. The content of a directory follows it, in the order of the names' bytes, and ends with `up`. Symbolic links are not
 * followed.
 */
export function* walk(directories: OpenDirectories, roots: readonly TreeRoot[]): Generator<Walked, void, undefined> {
  const linked = new Map<string, { readonly path: Buffer; left: number }>()
  const levels: Level[] = [{ path: undefined, roots: inOrder(roots), next: 0 }]
  // Each round handles one name, or leaves a directory.
  for (let level = levels.at(-1); level; level = levels.at(-1)) {
    const root = level.roots[level.next]
    if (!root) {
      levels.pop()
      if (level.path) yield { kind: 'entry', entry: { kind: 'up' } }
      continue
    }
    level.next += 1
    const { node, name } = root
    if (isStaging(name)) continue
    const path = level.path ? Buffer.concat([level.path, Buffer.from('/'), name]) : name
    try {
      // Windows and macOS allow 255 characters, which can be more bytes than a manifest has room for.
      if (name.byteLength > NAME_BYTES_MAX) throw systemError('ENAMETOOLONG')
      const stats = lstatSync(directories.path(node, name), { bigint: true })
      const { mode, mtimeNs } = stateOf(stats)
      if (stats.isFile()) {
        const first = stats.nlink > 1n ? otherName(linked, stats, path) : undefined
        // If the first name is too long for a manifest, the link is sent as a file of its own.
        if (first && first.byteLength <= TARGET_BYTES_MAX) yield { kind: 'entry', entry: { kind: 'link', name, target: first } }
        else {
          const entry: FileEntry = { kind: 'file', name, mode, mtimeNs, sizeBytes: Number(stats.size), isLinked: stats.nlink > 1n }
          yield { kind: 'file', entry, file: { node, name, path, stats } }
        }
      } else if (stats.isDirectory()) {
        const inside = { parent: node, name }
        const below = rootsIn(directories, inside)
        yield { kind: 'entry', entry: { kind: 'directory', name, mode: directoryModeOf(stats), mtimeNs } }
        levels.push({ path, roots: inOrder(below), next: 0 })
      } else if (stats.isSymbolicLink()) {
        const target = readTarget(directories.path(node, name))
        yield { kind: 'entry', entry: { kind: 'symlink', name, mtimeNs, target } }
      } else yield { kind: 'failed', path, code: 'ERR_AMST_PATH' }
    } catch (error) {
      yield { kind: 'failed', path, code: codeOf(error) }
    }
  }
}

/** Returns the path under which the same file was listed before, if it was. */
function otherName(linked: Map<string, { readonly path: Buffer; left: number }>, stats: BigIntStats, path: Buffer): Buffer | undefined {
  const key = `${stats.dev}:${stats.ino}`
  const former = linked.get(key)
  if (!former) {
    linked.set(key, { path, left: Number(stats.nlink) - 1 })
    return undefined
  }
  former.left -= 1
  if (former.left === 0) linked.delete(key)
  return former.path
}

const inOrder = (roots: readonly TreeRoot[]): readonly TreeRoot[] => roots.toSorted((a, b) => Buffer.compare(a.name, b.name))
