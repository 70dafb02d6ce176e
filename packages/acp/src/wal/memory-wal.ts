import { checkObject } from '@dwcp/base'
import { checkOrder, type LogEntry, type LogId, type LogSnapshot, nameOf, type Wal, type WalLog, walError } from './wal.js'

/** The content of a write-ahead log in memory, see {@link createMemoryWal}. */
export type MemoryWalDisk = Map<string, MemoryLog>

/** One log of a {@link createMemoryWal}. */
export interface MemoryLog {
  readonly id: LogId
  ballot: Uint8Array | undefined
  snapshot: LogSnapshot | undefined
  entries: LogEntry[]
}

/**
 * Creates a write-ahead log in memory. It is for tests, and for groups whose members never stop all at once.
 *
 * @param disk - The content of an earlier log, to continue from it.
 */
export function createMemoryWal(disk: MemoryWalDisk = new Map()): Wal {
  checkObject('disk', disk, 'get', 'set')
  const logs = new Map<string, WalLog>()
  let isClosed = false
  const checkOpen = (): void => {
    if (isClosed) throw walError('ERR_ACP_WAL_CLOSED', 'the write-ahead log was closed')
  }
  const close = async (): Promise<void> => {
    isClosed = true
  }
  return {
    log(id) {
      const name = nameOf(id)
      const log = logs.get(name) ?? memoryLog(disk, name, id, checkOpen)
      logs.set(name, log)
      return log
    },
    logs: () => [...disk.values()].map(({ id }) => id),
    close,
    [Symbol.asyncDispose]: close,
  }
}

function memoryLog(disk: MemoryWalDisk, name: string, id: LogId, checkOpen: () => void): WalLog {
  const present = (): MemoryLog => disk.get(name) ?? { id, ballot: undefined, snapshot: undefined, entries: [] }
  return {
    async recover() {
      checkOpen()
      const { ballot, snapshot, entries } = present()
      return { ballot, isBallotKnown: true, snapshot, entries: [...entries], unknownFrom: undefined }
    },
    async write({ ballot, snapshot, entries = [] }) {
      checkOpen()
      const log = present()
      const behind = snapshot ? entriesBehind(log, snapshot) : log.entries
      const start = (snapshot ?? log.snapshot)?.index ?? 0
      checkOrder(entries, start, behind.at(-1)?.index ?? start)
      const [first] = entries
      // The array is changed in place, so that a write to a long log takes no longer.
      if (first) behind.length = Math.max(0, first.index - (behind[0] ?? first).index)
      for (const entry of entries) behind.push({ ...entry, data: new Uint8Array(entry.data) })
      log.entries = behind
      if (snapshot) log.snapshot = snapshot
      if (ballot) log.ballot = new Uint8Array(ballot)
      disk.set(name, log)
    },
    async store(pieces) {
      checkOpen()
      const kept: Uint8Array[] = []
      for await (const piece of pieces) kept.push(new Uint8Array(piece))
      return {
        lengthBytes: kept.reduce((sum, { length }) => sum + length, 0),
        async *read() {
          yield* kept
        },
        async discard() {},
      }
    },
    async remove() {
      checkOpen()
      disk.delete(name)
    },
  }
}

function entriesBehind({ snapshot: former, entries }: MemoryLog, { index, term }: LogSnapshot): LogEntry[] {
  if (former && index < former.index) throw walError('ERR_ACP_WAL_GAP', `a snapshot at ${index} is older than the one at ${former.index}`)
  const known = former?.index === index ? former : entries.find((entry) => entry.index === index)
  return known?.term === term ? entries.filter((entry) => entry.index > index) : []
}
