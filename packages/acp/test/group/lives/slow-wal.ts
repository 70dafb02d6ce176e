import type { SeededRandom } from '@dwcp/sim'
import { createMemoryWal, type MemoryWalDisk, type Wal } from '../../../src/internal.ts'
import { type LogWrite, type StoredState, walError } from '../../../src/wal/wal.ts'
import type { TurnClock } from './turn-clock.ts'

/** The content of one member's disk, which outlives its process. */
export interface SlowDisk {
  readonly logs: MemoryWalDisk
  /** Deleted states. If a log still refers to one or somebody reads it, data was lost. */
  readonly discarded: WeakSet<StoredState>
}

export interface SlowWalOptions {
  /** The longest time that one disk operation takes. */
  readonly mostMs: number
  /** How often a log reports that its oldest entries keep many files in use. */
  readonly inTheWayRatio: number
  /** The share of writes that find the disk full. It then stays full for a while. */
  readonly fullRatio: number
}

const LONGEST_FULL_MS = 500

export interface SlowWal extends Wal {
  /** Acts like a killed process: nothing more is written, and no call is answered. */
  kill(): void
}

/** A write-ahead log in memory whose operations take time, so that other things happen meanwhile. */
export function createSlowWal(disk: SlowDisk, clock: TurnClock, random: SeededRandom, options: SlowWalOptions): SlowWal {
  const wal = createMemoryWal(disk.logs)
  const stored = new WeakMap<StoredState, StoredState>()
  let isKilled = false
  const pause = async (): Promise<void> => {
    await clock.wait(random.below(options.mostMs))
    if (isKilled) await new Promise(() => undefined)
  }
  let fullUntilMs = 0
  const checkSpace = (): void => {
    const nowMs = clock.monotonicMs()
    if (nowMs >= fullUntilMs && random.chance(options.fullRatio)) fullUntilMs = nowMs + random.below(LONGEST_FULL_MS)
    if (nowMs < fullUntilMs) throw walError('ERR_ACP_WAL_FULL', 'no space')
  }
  let given = 0
  let refused = 0
  /** If one write finds no space, all waiting ones are refused, too, because they may depend on it. */
  const write = (work: () => Promise<void>): Promise<void> => {
    given += 1
    const number = given
    return inOrder(() => {
      if (number <= refused) throw walError('ERR_ACP_WAL_FULL', 'no space for one before it')
      try {
        checkSpace()
      } catch (error) {
        refused = given
        throw error
      }
      return work()
    })
  }
  let last: Promise<unknown> = Promise.resolve()
  /** Runs operations one after the other, in the order of the calls. */
  const inOrder = <Result>(work: () => Promise<Result>): Promise<Result> => {
    const done = last.then(pause).then(work)
    last = done.catch(() => undefined)
    return done
  }
  const opened = (state: StoredState): StoredState => {
    const own: StoredState = {
      lengthBytes: state.lengthBytes,
      async *read() {
        for await (const piece of state.read())
          for (const half of [piece.subarray(0, piece.length / 2), piece.subarray(piece.length / 2)]) {
            await pause()
            if (disk.discarded.has(state)) throw walError('ERR_ACP_DAMAGED', 'a state was removed while it was read')
            yield half
          }
      },
      async discard() {
        await pause()
        disk.discarded.add(state)
      },
    }
    stored.set(own, state)
    return own
  }
  const own = (state: StoredState): StoredState => {
    const known = stored.get(state)
    if (!known || disk.discarded.has(known)) throw new Error('a log is to have a state that is not on its disk')
    return known
  }
  return {
    ...wal,
    log(id) {
      const log = wal.log(id)
      return {
        get isInTheWay() {
          return random.chance(options.inTheWayRatio)
        },
        recover: () =>
          inOrder(async () => {
            const found = await log.recover()
            const { snapshot } = found
            if (snapshot && disk.discarded.has(snapshot.state)) throw new Error('the state that a log has was removed')
            return { ...found, snapshot: snapshot && { ...snapshot, state: opened(snapshot.state) } }
          }),
        write: ({ snapshot, ...rest }: LogWrite) =>
          write(() => log.write({ ...rest, snapshot: snapshot && { ...snapshot, state: own(snapshot.state) } })),
        async store(pieces) {
          const whole: Uint8Array[] = []
          for await (const piece of pieces) {
            whole.push(piece)
            await pause()
            checkSpace()
          }
          return opened(
            await log.store(
              (async function* () {
                yield* whole
              })(),
            ),
          )
        },
        remove: () => write(() => log.remove()),
      }
    },
    kill: () => {
      isKilled = true
    },
  }
}
