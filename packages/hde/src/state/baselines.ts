import type { Digest } from '@dwcp/interface'
import type { PageImage } from '@dwcp/native-rdma/internal/codec'

/** This is added to the size of each baseline, so that the limit also bounds the number of empty ones. */
const BASELINE_FIXED_BYTES = 4096

interface Baseline {
  readonly workload: string
  readonly digest: Digest
  readonly image: PageImage
  /** How often the baseline was stored or looked up. */
  uses: number
  /** The value of `#age` when this baseline was last used. */
  usedAt: number
}

/**
 * Keeps images under their digests, within a limit of bytes and a number for each workload. Pages that several images share count once.
 * The baseline of least value is evicted first, as in docs/internals/wire/chunks.md. Its value is uses × bytes / unshared bytes, plus the
 * value of the last evicted baseline at the time of its last use (GreedyDual-Size with frequency, Cherkasova 1998).
 */
export class Baselines {
  readonly #limitBytes: number
  readonly #perWorkload: number
  readonly #siblings: number
  /** The baselines, oldest first. */
  readonly #kept = new Map<string, Baseline>()
  #bytes = 0
  /** The value of the baseline that was evicted last. */
  #age = 0

  /** @param siblings - How many baselines of other workloads a workload may use. */
  constructor(limitBytes: number, perWorkload: number, siblings: number) {
    this.#limitBytes = limitBytes
    this.#perWorkload = perWorkload
    this.#siblings = siblings
  }

  /**
   * Takes ownership of `image`: nobody may write to it any more. It is closed when it is evicted.
   *
   * @returns whether it is kept. It is not if it alone exceeds the limit, and then the caller still owns it.
   */
  keep(workload: string, digest: Digest, image: PageImage): boolean {
    const key = keyOf(workload, digest)
    this.#drop(key)
    if (BASELINE_FIXED_BYTES + image.lengthBytes > this.#limitBytes) return false
    this.#kept.set(key, { workload, digest, image, uses: 1, usedAt: this.#age })
    this.#bytes += BASELINE_FIXED_BYTES + image.keep()
    for (const former of this.own(workload).slice(this.#perWorkload)) this.#drop(keyOf(workload, former))
    while (this.#bytes > this.#limitBytes) this.#drop(this.#leastWorth(key))
    return true
  }

  has(workload: string, digest: Digest): boolean {
    return this.#kept.has(keyOf(workload, digest))
  }

  /** Finds a baseline of this workload, or one of another workload that this one may use. */
  find(workload: string, digest: Digest): PageImage | undefined {
    const found = this.#kept.get(keyOf(workload, digest)) ?? this.#siblingsOf(workload).find((kept) => kept.digest === digest)
    if (found === undefined) return undefined
    found.uses += 1
    found.usedAt = this.#age
    return found.image
  }

  /** Returns the baselines of this workload, newest first. */
  own(workload: string): readonly Digest[] {
    return this.#newestFirst()
      .filter((kept) => kept.workload === workload)
      .map((kept) => kept.digest)
  }

  /** Returns the baselines of this workload, newest first, then the newest ones of other workloads that it may use. */
  list(workload: string): readonly Digest[] {
    return [...new Set([...this.own(workload), ...this.#siblingsOf(workload).map((kept) => kept.digest)])]
  }

  delete(workload: string, digest: Digest): void {
    this.#drop(keyOf(workload, digest))
  }

  forget(workloads: ReadonlySet<string>): void {
    for (const [key, { workload }] of this.#kept) if (workloads.has(workload)) this.#drop(key)
  }

  get lengthBytes(): number {
    return this.#bytes
  }

  close(): void {
    for (const key of [...this.#kept.keys()]) this.#drop(key)
  }

  /** Returns the key of the baseline of least value, except `but`, which is returned only if it is alone. */
  #leastWorth(but: string): string {
    let least = but
    let leastWorth = Number.POSITIVE_INFINITY
    for (const [key, kept] of this.#kept) {
      const worth = key === but ? Number.POSITIVE_INFINITY : worthOf(kept)
      if (worth >= leastWorth) continue
      least = key
      leastWorth = worth
    }
    this.#age = Math.max(this.#age, Math.min(leastWorth, Number.MAX_VALUE))
    return least
  }

  /** Returns the newest baseline of each other workload, newest first. */
  #siblingsOf(workload: string): readonly Baseline[] {
    const newest = new Map<string, Baseline>()
    for (const kept of this.#newestFirst()) if (!newest.has(kept.workload)) newest.set(kept.workload, kept)
    newest.delete(workload)
    return [...newest.values()].slice(0, this.#siblings)
  }

  #newestFirst(): readonly Baseline[] {
    return [...this.#kept.values()].toReversed()
  }

  #drop(key: string): void {
    const found = this.#kept.get(key)
    if (found === undefined) return
    this.#kept.delete(key)
    this.#bytes -= BASELINE_FIXED_BYTES + found.image.unkeep()
    found.image.close()
  }
}

function worthOf({ image, uses, usedAt }: Baseline): number {
  const ownBytes = image.unkeep()
  image.keep()
  return usedAt + (uses * image.lengthBytes) / Math.max(1, ownBytes)
}

function keyOf(workload: string, digest: Digest): string {
  return `${digest} ${workload}`
}
