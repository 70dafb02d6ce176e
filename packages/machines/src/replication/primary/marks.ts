// A mark is a bitmap in the owner's QEMU. It has all that the guest has written since a replica's copy got that mark.
import { randomBytes } from 'node:crypto'
import { knownStates, readDisks, removeBitmaps } from '../../disks/disk-bitmaps.js'
import type { MachineDefinition } from '../../qemu/definition.js'
import type { Qmp } from '../../qemu/qmp.js'

/** A mark has the form of a state that a move can build on. This prefix tells it from the digest of a transfer. */
const MARK_PREFIX = 'xxh3-128:00000000'
const MAX_REMEMBERED_REPLICAS = 8

export const newMark = (): string => `${MARK_PREFIX}${randomBytes(12).toString('hex')}`

/** The last mark of each replica, also of one that is away. */
export class ReplicaMarks {
  readonly #marks = new Map<string, string>()

  remember(replica: string, mark: string): void {
    this.#marks.delete(replica)
    this.#marks.set(replica, mark)
    for (const oldest of [...this.#marks.keys()].slice(0, -MAX_REMEMBERED_REPLICAS)) this.#marks.delete(oldest)
  }

  /** Removes all marks from a QEMU but the two newest, and those that a replica has. */
  async prune(qmp: Qmp, definition: MachineDefinition): Promise<void> {
    const marks = knownStates(await readDisks(qmp, definition)).filter((state) => state.startsWith(MARK_PREFIX))
    const used = [...this.#marks.values()]
    await removeBitmaps(
      qmp,
      definition,
      marks.slice(2).filter((mark) => !used.includes(mark)),
    )
  }
}
