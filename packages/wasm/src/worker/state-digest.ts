import { BATCH_PAGES, PAGE_BYTES, pageRange } from '@dwcp/base/moves'
import type { Digest } from '@dwcp/interface'
import type { Hash } from '@dwcp/native-rdma/hash'
import { createPageTree } from '../page-tree.js'
import { encodeHostState } from './host-state.js'
import type { Program } from './program.js'

/**
 * The digest of all state that follows from a program's inputs: memory, globals, random generator, requests and answers. What belongs
 * to one host (its speed, requests that no slice has seen yet, and the used keys and forgotten clients with their times of day) is left
 * out, so that a replay arrives at the same digest. This hashes the whole memory.
 */
export function stateDigest(program: Program, hash: Hash): Digest {
  const { lengthBytes } = program.pages
  const tree = createPageTree(hash, [{ pageBytes: PAGE_BYTES, lengthBytes, maxLengthBytes: lengthBytes }])
  const count = lengthBytes / PAGE_BYTES
  const spare = new ArrayBuffer(BATCH_PAGES * PAGE_BYTES)
  for (let first = 0; first < count; first += BATCH_PAGES) {
    const pages = pageRange(first, Math.min(BATCH_PAGES, count - first))
    tree.update(0, pages, program.pages.read(pages, spare))
  }
  const state = program.state(0, 1)
  tree.opaque(encodeHostState({ ...state, mailbox: { ...state.mailbox, arrivals: [], usedKeys: [], forgotten: undefined } }))
  return tree.root()
}
