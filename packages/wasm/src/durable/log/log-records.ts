import type { LogPosition, LogRecord } from '@dwcp/interface'

export const BATCH_BYTES: number = 1 << 20
/** What a record takes in a message beside its data, generously. */
const FRAMING_BYTES = 32

/** The last position of each term in a log. It searches by halves, since it is asked several times a second and logs are long. */
export function endsOf(checkpoint: LogPosition, records: readonly LogPosition[]): readonly LogPosition[] {
  const between = (first: number, last: number): readonly LogPosition[] => {
    const { index, term } = records[first] ?? checkpoint
    if (term === (records[last] ?? checkpoint).term) return []
    const middle = Math.floor((first + last) / 2)
    return middle === first ? [{ index, term }] : [...between(first, middle), ...between(middle, last)]
  }
  const { index, term } = records.at(-1) ?? checkpoint
  return [...between(-1, records.length - 1), { index, term }]
}

/** The index up to which two logs are known to be equal, or -1. */
export function commonIndex(ours: readonly LogPosition[], theirs: readonly LogPosition[]): number {
  return Math.max(-1, ...ours.map(({ index, term }) => Math.min(index, theirs.find((end) => end.term === term)?.index ?? -1)))
}

/** The first of these records, and those that fit into 1 MiB with it. */
export function firstBatch(records: readonly LogRecord[]): readonly LogRecord[] {
  let bytes = 0
  const over = records.findIndex(({ data }) => {
    bytes += FRAMING_BYTES + data.length
    return bytes > BATCH_BYTES
  })
  return records.slice(0, over < 0 ? records.length : Math.max(1, over))
}

export const bytesOf = (records: readonly LogRecord[]): number => records.reduce((sum, { data }) => sum + data.length, 0)
