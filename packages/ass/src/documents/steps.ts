import { createHash } from 'node:crypto'
import type { AuthoredChange, RefusedChange } from './document-types.js'
import type { Edit } from './edits.js'

/** What the worker is asked to do with a document: follow its log, or make a change. */
export type Step = { readonly added: readonly AuthoredChange[]; readonly removed: readonly string[] } | { readonly edits: readonly Edit[] }

/** The document after a step. */
export interface Answer {
  readonly json: string
  readonly refused: readonly RefusedChange[]
  /** The change that the edits have made. */
  readonly made?: AuthoredChange
  /** Why the edits were not made. */
  readonly failure?: string
}

const digests = new WeakMap<Uint8Array, string>()

export function digestOf(bytes: Uint8Array): string {
  const digest = digests.get(bytes) ?? createHash('sha256').update(bytes).digest('base64url')
  digests.set(bytes, digest)
  return digest
}

export const changeId = ({ author, bytes }: AuthoredChange): string => digestOf(bytes) + author
