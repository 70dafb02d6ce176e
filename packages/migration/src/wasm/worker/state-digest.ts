import type { Digest } from '@dwcp/interface'
import type { Hash } from '@dwcp/native-rdma/hash'
import { batchesOf, PAGE_BYTES, pageRange } from '../page-lists.js'
import { createPageTree } from '../page-tree.js'
import { encodeHostState } from './host-state.js'
import type { Program } from './program.js'

/**
 * The digest of all state that follows from a program's inputs: memory, globals, random generator, requests and answers. What belongs
 * to one host (its speed, and requests that no slice has seen yet) is left out, so that a replay arrives at the same digest. This
 * hashes the whole memory.
 */
export function stateDigest(program: Program, hash: Hash): Digest {
  const { buffer } = program.memory
  const tree = createPageTree(hash, [{ pageBytes: PAGE_BYTES, lengthBytes: buffer.byteLength, maxLengthBytes: buffer.byteLength }])
  const everyPage = pageRange(0, buffer.byteLength / PAGE_BYTES)
  for (const { pages, bytes } of batchesOf(everyPage, new Uint8Array(buffer))) tree.update(0, pages, bytes)
  const state = program.state(0, 1)
  tree.opaque(encodeHostState({ ...state, mailbox: { ...state.mailbox, arrivals: [] } }))
  return tree.root()
}
