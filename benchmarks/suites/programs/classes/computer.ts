const nextRandom = (former: number): number => (former * 48_271) % 2_147_483_647

/** Computes without waiting. Node runs the same file, and both must get the same results. */
// oxlint-disable-next-line import/no-default-export -- A program is the default export of its file.
export default class Computer {
  /** Makes objects, sorts them, and writes and reads them as JSON. */
  sort(count: number): string | undefined {
    let random = 1
    const records = Array.from({ length: count }, (_, id) => ({ id, key: `k${(random = nextRandom(random))}` }))
    const text = JSON.stringify(records.sort((one, other) => (one.key < other.key ? -1 : 1)))
    const read: typeof records = JSON.parse(text)
    return read[count >> 1]?.key
  }

  /** Mixes integers in a loop, which a compiler does best. */
  mix(count: number): number {
    let hash = 0
    for (let step = 0; step < count; step++) hash = (Math.imul(hash ^ step, 0x9e3779b1) + (hash >>> 15)) | 0
    return hash
  }
}
