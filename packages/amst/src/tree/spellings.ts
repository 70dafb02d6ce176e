import { lstatSync, readdirSync } from 'node:fs'
import { foldName, type System, system } from '@dwcp/base'
import { keyOf, nameError } from './names.js'
import type { DirectoryNode, OpenDirectories } from './open-directories.js'

/** The names in one directory, as they are written and as the system compares them. */
interface Listing {
  readonly exact: Set<string>
  readonly folded: Set<string>
}

/** How many listings are kept. This is more than the greatest depth, so that a directory is not read again for each one in it. */
const LISTINGS_MAX = 256

/** Keeps an entry from taking the place of one with another name, on systems that take two spellings for the same file. */
export class Spellings {
  readonly #directories: OpenDirectories
  readonly #system: System = system()
  /** By the directory's path, in the order of use. */
  readonly #listings = new Map<string, Listing>()

  constructor(directories: OpenDirectories) {
    this.#directories = directories
  }

  /** @throws `ERR_AMST_NAME_TAKEN` if the name would lead to an entry that is spelled in another way. */
  check(node: DirectoryNode, name: Buffer): void {
    if (!this.#system.foldsCase) return
    const text = name.toString()
    const { exact, folded } = this.#listing(node)
    if (exact.has(text)) return
    if (folded.has(foldName(text, this.#system))) throw nameError('case', name)
    // The file system has the last word: it may fold more than the rules do, and another transfer may have added names since the listing.
    if (!lstatSync(this.#directories.path(node, name), { throwIfNoEntry: false })) return
    if (!this.#listing(node, true).exact.has(text)) throw nameError('case', name)
  }

  /** Records an entry that was just created. */
  add(node: DirectoryNode, name: Buffer): void {
    if (this.#system.foldsCase) this.#addTo(this.#listing(node), name.toString())
  }

  #listing(node: DirectoryNode, readsAgain = false): Listing {
    const path = this.#directories.path(node, '.')
    const key = keyOf(path)
    const listing = (readsAgain ? undefined : this.#listings.get(key)) ?? this.#read(path)
    this.#listings.delete(key)
    this.#listings.set(key, listing)
    const [oldest = key] = this.#listings.keys()
    if (this.#listings.size > LISTINGS_MAX) this.#listings.delete(oldest)
    return listing
  }

  #read(path: Buffer): Listing {
    const listing = { exact: new Set<string>(), folded: new Set<string>() }
    for (const name of readdirSync(path)) this.#addTo(listing, name)
    return listing
  }

  #addTo({ exact, folded }: Listing, name: string): void {
    exact.add(name)
    folded.add(foldName(name, this.#system))
  }
}
