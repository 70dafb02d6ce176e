import { setTimeout as sleep } from 'node:timers/promises'
import { LinkedAbort, onAbort } from '@dwcp/base'
import { readDisks, removeBitmaps } from '../../disks/disk-bitmaps.js'
import type { DiskWrite } from './changes.js'
import { CATCH_UP_PREFIX } from './missing-writes.js'
import type { ReplicaParts } from './replica-parts.js'
import { tapWrites } from './write-tap.js'

/** One attempt to intercept all writes of a guest. */
export interface Tap {
  /** Aborts when a write may go unheard. */
  readonly signal: AbortSignal
  /** Resolves when each further write is heard, and a mark has been set. */
  readonly ready: Promise<void>
  /** Resolves when it adds nothing further to QEMU. */
  readonly settled: Promise<void>
}

interface TapOptions {
  readonly previous: Tap | undefined
  /** Whether the first answers of a guest that has just arrived wait for this tap. */
  readonly isAfterMove: boolean
  readonly closing: AbortSignal
  readonly onWrite: (write: DiskWrite, signal: AbortSignal) => Promise<void> | undefined
  readonly setMark: () => Promise<void>
}

/** Watching trims takes five commands for each disk. After a move it begins only this much later, when the first answers are out. */
const TRIMS_AFTER_MS = 1_000

export function startTap({ hold, isMoving, qemu, record: { definition } }: ReplicaParts, options: TapOptions): Tap {
  const { closing, previous, isAfterMove, onWrite, setMark } = options
  const ending = new LinkedAbort(closing)
  const { signal } = ending
  const start = async (): Promise<() => Promise<void>> => {
    await previous?.settled
    if (previous === undefined && !isAfterMove) {
      // An earlier process of this node may have left these.
      const left = [...((await readDisks(qemu.qmp, definition))[0]?.writtenBytes.keys() ?? [])]
      const ofCatchUps = left.filter((name) => name.startsWith(CATCH_UP_PREFIX))
      await removeBitmaps(qemu.qmp, definition, ofCatchUps)
    }
    const watchTrims = await tapWrites(qemu, definition, { onWrite: (write) => onWrite(write, signal), hold }, ending)
    if (!isAfterMove) await watchTrims()
    await setMark()
    return watchTrims
  }
  const started = start()
  const watchLater = async (): Promise<void> => {
    const watchTrims = await started
    if (!isAfterMove) return
    do await sleep(TRIMS_AFTER_MS, undefined, { signal, ref: false })
    while (isMoving())
    await watchTrims()
  }
  const ready = started.then(() => signal.throwIfAborted())
  ready.catch((error: unknown) => ending.abort(error))
  onAbort(signal, () => ending[Symbol.dispose]())
  // This fails only with `ready`, or when the tap has ended.
  return { signal, ready, settled: watchLater().catch(() => undefined) }
}
