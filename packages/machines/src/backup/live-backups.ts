import { hash, randomUUID } from 'node:crypto'
import { dirname } from 'node:path'
import { LinkedAbort, SerialQueue } from '@dwcp/base'
import type { ArchiveOptions, ArchiveSink } from '@dwcp/interface'
import { addBitmap, OWN_PREFIX, readDisks, removeBitmaps } from '../disks/disk-bitmaps.js'
import { readDrives } from '../disks/open-drives.js'
import { machineError } from '../errors.js'
import { GuestPause } from '../qemu/guest/guest-pause.js'
import { type ArchiveHead, writeArchive } from './archive-format.js'
import { type Running, readDisksAtOneMoment } from './disk-passes.js'
import { FilledSpace } from './filled-space.js'
import { describeMachine, readNamedFile } from './named-files.js'

/** Begins the name of a bitmap that records the writes since a whole backup. */
const SINCE = `${OWN_PREFIX}since-`
/** Each of them is updated by every write. So many schedules can build on theirs. */
const MAX_STATES = 4
/** Begins the name of the one bitmap that records the writes since the last snapshot. */
const SINCE_SNAPSHOT = `${OWN_PREFIX}snapshot-`

/** Takes the archives of one running machine, one at a time. */
export class LiveBackups {
  /** Present while the guest stands still for the last pass, or for other work. It resolves when that is over. */
  holding: Promise<void> | undefined
  readonly #id: string
  readonly #machine: () => Running
  readonly #isMoving: () => boolean
  readonly #turns = new SerialQueue()
  /** What the whole archives of this process hold, by their bitmaps. */
  readonly #filled = new Map<string, FilledSpace>()
  #interrupted = new AbortController()

  constructor(id: string, machine: () => Running, isMoving: () => boolean) {
    this.#id = id
    this.#machine = machine
    this.#isMoving = isMoving
  }

  take(sink: ArchiveSink, { signal, ...options }: ArchiveOptions): Promise<void> {
    const interrupted = this.#interrupted.signal
    return this.#turns.run(async () => {
      const machine = this.#machine()
      using ending = new LinkedAbort(signal, interrupted, machine.qemu.qmp.closed)
      ending.signal.throwIfAborted()
      if (this.#isMoving()) throw isMoving()
      await this.#take(machine, sink, { ...options, signal: ending.signal }).catch((error: unknown) =>
        Promise.reject(ending.signal.reason ?? error),
      )
    })
  }

  /** Ends the backups that were asked for until now. A move goes first, since its host may be about to fail. */
  giveWay(): Promise<void> {
    this.#interrupted.abort(isMoving())
    this.#interrupted = new AbortController()
    return this.#turns.idle()
  }

  /** Does other work while the guest stands still, between two backups. @returns false if it is moving, or `isBusy` says so */
  hold(work: () => Promise<void>, isBusy: () => boolean): Promise<boolean> {
    return this.#turns.run(async () => {
      if (this.#isMoving() || isBusy()) return false
      await this.#whileStopped(work)
      return true
    })
  }

  async #whileStopped(work: () => Promise<void>): Promise<void> {
    const { files, qemu } = this.#machine()
    const pause = new GuestPause(qemu, files, '')
    const holding = pause.during(work)
    this.holding = holding.catch(() => undefined)
    try {
      await holding
    } finally {
      this.holding = undefined
      await pause.close()
    }
  }

  async #take(machine: Running, sink: ArchiveSink, { signal, since: wanted, use }: ArchiveOptions): Promise<void> {
    const { definition, files, qemu } = machine
    const disks = await readDisks(qemu.qmp, definition)
    const added = await addedDrives(machine, this.#id)
    const described = await describeMachine(files, { id: this.#id, definition, use }, disks)
    const [prefix, maxStates] = use === 'snapshot' ? [SINCE_SNAPSHOT, 1] : [SINCE, MAX_STATES]
    // The bitmap's name covers the files and the sizes, so after a change of those the next archive is whole.
    const bitmapOf = (state: string): string => prefix + hash('sha256', JSON.stringify([state, described.files, described.disks]))
    const isKnown = wanted !== undefined && disks.length > 0 && disks.every(({ writtenBytes }) => writtenBytes.has(bitmapOf(wanted)))
    // A whole backup that was asked for as changes is stored as a delta, on which no later one builds.
    const isBuiltOn = use === undefined ? wanted === undefined : use === 'snapshot'
    const state = isBuiltOn && disks.length > 0 ? randomUUID() : undefined
    if (state !== undefined) await addBitmap(qemu.qmp, definition, bitmapOf(state))
    const head: ArchiveHead = {
      ...described,
      leftOut: [...described.leftOut, ...added],
      isOff: false,
      state,
      ...(isKnown && { since: wanted, files: [] }),
    }
    const whileStopped = (work: () => Promise<void>): Promise<void> => this.#whileStopped(work)
    const writing = { threads: 0, signal }
    const batches = readDisksAtOneMoment(machine, { disks, since: isKnown ? bitmapOf(wanted) : undefined, whileStopped, writing, signal })
    const filled = (isKnown ? this.#filled.get(bitmapOf(wanted))?.copy() : undefined) ?? FilledSpace.before(head.disks, isKnown)
    const former = [...(disks[0]?.writtenBytes.keys() ?? [])].filter((name) => name.startsWith(prefix))
    let unused = state === undefined ? [] : [bitmapOf(state)]
    try {
      await sink(
        writeArchive(head, (file) => readNamedFile(dirname(definition.file), file, writing), filled.sift(batches), writing),
        signal,
      )
      if (state === undefined) return
      this.#filled.set(bitmapOf(state), filled)
      unused = former.slice(maxStates - 1)
      for (const name of unused) this.#filled.delete(name)
    } finally {
      // A sink that has failed may have left the passes unfinished.
      await batches.return()
      if (!qemu.qmp.closed.aborted) await removeBitmaps(qemu.qmp, definition, unused)
    }
  }
}

/**
 * Names the drives that the guest writes to and that were added through a monitor.
 * @throws `ERR_MACHINE_DISKS` if one has taken the place of a disk, as an external snapshot does, since that disk is then out of date
 */
async function addedDrives({ definition, qemu }: Running, id: string): Promise<readonly string[]> {
  const drives = await readDrives(qemu.qmp, definition)
  const written = drives.flatMap(({ image, isReadOnly, kind }) => (kind === 'other' && !isReadOnly ? [image.filename] : []))
  if (written.length > 0 && drives.filter(({ kind }) => kind === 'disk').length < definition.disks.length)
    throw machineError('ERR_MACHINE_DISKS', `it writes to ${written.join(' and ')} in the place of a disk: merge that with block-commit`)
  const added = written.filter((path) => !definition.args.some((argument) => argument.includes(path)))
  return added.map((path) => `the drive ${path} of ${id}, which is not among its "disks"`)
}

const isMoving = (): Error => machineError('ERR_MACHINE_STATE', 'it is being sent to another node')
