import { programBytes } from '../store/stored-programs.js'
import type { Parts } from './parts.js'

/** The share of the store that the programs of former revisions may take. */
const STORE_RATIO = 1 / 8
/** An etcd does not tell its limit, so this is its default. */
const ETCD_BYTES_MAX = 2 ** 31

/** Bounds the bytes of the programs that only former revisions name. */
export class FormerPrograms {
  readonly #parts: Parts
  /** The lengths of those programs. Each is read once, since a program never changes. */
  #bytes = new Map<string, number>()

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /** Names the programs that have no room. The newest revisions of all specs come before the older ones of any, and small before large. */
  async surplus(signal: AbortSignal): Promise<ReadonlySet<string>> {
    const { contents, store } = this.#parts
    const ages = contents.formerPrograms()
    this.#bytes = new Map([...this.#bytes].filter(([digest]) => ages.has(digest)))
    if (ages.size === 0) return new Set()
    // A new leader reads one in each round, so that its decisions do not wait.
    const unread = [...ages.keys()].find((digest) => !this.#bytes.has(digest))
    if (unread !== undefined) this.#bytes.set(unread, await programBytes(store, unread))
    const { settings } = await store.use(signal, (kv, options) => kv.status(options))
    let leftBytes = STORE_RATIO * (settings?.storeBytesMax ?? ETCD_BYTES_MAX)
    const surplus = new Set<string>()
    const ageOf = (digest: string): number => ages.get(digest) ?? 0
    for (const [digest, bytes] of [...this.#bytes].sort((one, other) => ageOf(one[0]) - ageOf(other[0]) || one[1] - other[1])) {
      if (bytes > leftBytes) surplus.add(digest)
      else leftBytes -= bytes
    }
    return surplus
  }
}
