import { ignoring } from '@dwcp/base'
import { amstError } from '../errors.js'
import type { TreeAnswers } from './answer.js'
import type { DirectoryNode } from './open-directories.js'
import type { Placement } from './placement.js'

/** A directory of an arriving tree, until everything in it has arrived. */
export class TreeLevel {
  readonly node: DirectoryNode
  readonly parent: TreeLevel | undefined
  /** The root of the tree. */
  readonly top: TreeLevel
  readonly attributes: { readonly mode: number; readonly mtimeNs: bigint } | undefined
  /** The path from the tree's root, whose own path is undefined. */
  readonly path: Buffer | undefined
  /** How many files and directories in it are still incomplete. */
  pending = 0
  /** Whether the manifest has listed everything in it. */
  isListed = false
  /** Whether the directory was just created, so that none of its files can exist. */
  isNew = false
  /** Whether the directory could not be created, so that everything in it is skipped. */
  isSkipped = false
  /** How deep the manifest is now below this skipped directory. */
  skippedDepth = 0
  #lastName: Buffer | undefined

  constructor(node: DirectoryNode, parent: TreeLevel | undefined, attributes: TreeLevel['attributes']) {
    this.node = node
    this.parent = parent
    this.top = parent?.top ?? this
    this.attributes = attributes
    this.path = parent?.pathOf(node.name)
  }

  pathOf(name: Buffer): Buffer {
    return this.path ? Buffer.concat([this.path, Buffer.from('/'), name]) : name
  }

  /** Checks that names arrive in the order of their bytes, which also excludes duplicates. @throws `ERR_AMST_PROTOCOL` */
  checkOrder(name: Buffer): void {
    if (this.#lastName && Buffer.compare(this.#lastName, name) >= 0)
      throw amstError('ERR_AMST_PROTOCOL', 'the names in a manifest are not in order')
    this.#lastName = name
  }
}

const SYNCS_AT_ONCE = 8
const SYNCS_WAITING = 1024

/** Gives directories their permissions and times once they are complete, and puts their names on disk. */
export class FinishedDirectories {
  readonly #placement: Placement
  readonly #answers: TreeAnswers
  #unsynced: DirectoryNode[] = []

  constructor(placement: Placement, answers: TreeAnswers) {
    this.#placement = placement
    this.#answers = answers
  }

  /** Whether so many directories wait to be put on disk that it is time for {@link FinishedDirectories.sync}. */
  get isFull(): boolean {
    return this.#unsynced.length > SYNCS_WAITING
  }

  /** Finishes a directory if nothing in it is pending, and then those above it for which the same holds. */
  finishIfComplete(level: TreeLevel): void {
    for (let at: TreeLevel | undefined = level; at?.parent && at.isListed && at.pending === 0; at = at.parent) {
      const { attributes, node, isSkipped } = at
      try {
        if (attributes && !isSkipped) {
          this.#placement.finishDirectory(node, attributes.mode, attributes.mtimeNs)
          this.#unsynced.push(node)
        }
      } catch (error) {
        this.#answers.addError(0, at.path ?? Buffer.alloc(0), error)
      }
      at.parent.pending -= 1
    }
  }

  async sync(): Promise<void> {
    const nodes = this.#unsynced
    this.#unsynced = []
    const next = async (): Promise<void> => {
      // Several of these loops take directories from the same list.
      // One that is unreadable even for its owner, as it is at the sender, cannot be opened.
      for (let node = nodes.pop(); node; node = nodes.pop()) await this.#placement.sync(node).catch(ignoring('EACCES'))
    }
    await Promise.all(Array.from({ length: SYNCS_AT_ONCE }, next))
  }
}
