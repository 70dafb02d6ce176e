import { PIPE_EXTENSION, REPLICA_EXTENSION } from '@dwcp/base/moves'
import type { Lanes, NodeId, Workload, WorkloadManifest } from '@dwcp/interface'
import type { MigrationContext } from './migration-context.js'
import { isDurable } from './migration-messages.js'
import { openPeerLanes } from './peer-pipe.js'
import type { HeldStates } from './prepare-target.js'

interface WantedLanes {
  readonly workload: Workload
  readonly manifest: WorkloadManifest
  readonly to: NodeId
  readonly migration: string
}

/** The smallest workload that gets lanes. The session carries a smaller one in less time than lanes take to open. */
const LEAST_BYTES = 8 << 20
/** The rate that one lane can pack. Further lanes would fill the queue of a slow link, in which the guest's answers wait too. */
const LANE_BYTES_PER_SECOND = 25e6

/** The lanes of one migration. They are opened while the target prepares, if the link is known by then. */
export class OutgoingLanes implements Disposable {
  /** Whether the lanes could be opened as soon as the link was known. */
  readonly opensEarly: Promise<boolean>
  readonly #context: MigrationContext
  readonly #wanted: WantedLanes
  #opening: Promise<Lanes | undefined> | undefined
  /** Whether the link is too slow for lanes, unless the target has the workload's disks. */
  #needsReplica = false
  #isOver = false

  /** Call this when the target has been asked to prepare. @param classified - Resolves when the link has been measured. */
  constructor(context: MigrationContext, wanted: WantedLanes, classified: Promise<unknown>) {
    this.#context = context
    this.#wanted = wanted
    // Only `take` logs a failure, since a target that has no pipe refuses the lanes too.
    this.opensEarly = classified.then(async () => !this.#isOver && (await this.#open()) !== undefined).catch(() => false)
  }

  /** Returns undefined if this host, the workload, the link or the target leaves the pages to the session. */
  async take({ baselines, extensions }: HeldStates): Promise<Lanes | undefined> {
    if (!extensions.includes(PIPE_EXTENSION)) return undefined
    try {
      const lanes = await this.#open()
      // Only an encoder makes deltas against a baseline.
      return this.#needsReplica && (!extensions.includes(REPLICA_EXTENSION) || baselines.length > 0) ? undefined : lanes
    } catch (error) {
      const { to, workload } = this.#wanted
      this.#context.logger.warn(
        { workload: workload.id, to, error },
        'no lanes could be opened; the pages go through the session, which is slower',
      )
      return undefined
    }
  }

  [Symbol.dispose](): void {
    this.#isOver = true
    this.#opening?.then((lanes) => lanes?.[Symbol.dispose]()).catch(() => undefined)
  }

  #open(): Promise<Lanes | undefined> {
    const { manifest, migration, to, workload } = this.#wanted
    const open = async (): Promise<Lanes | undefined> => {
      const isLarge = manifest.regions.reduce((sum, { lengthBytes }) => sum + lengthBytes, 0) >= LEAST_BYTES
      const isWayBack = this.#context.pipedFrom.get(workload) === to
      const mayHaveReplica = isDurable(manifest) && workload.timing !== undefined
      this.#needsReplica = !this.#context.usesPipe(to, isWayBack)
      const usesPipe = (): boolean => this.#context.usesPipe(to, isWayBack, mayHaveReplica)
      const most = this.#needsReplica ? Math.ceil((this.#context.rateOf(to) ?? 1) / LANE_BYTES_PER_SECOND) : Number.POSITIVE_INFINITY
      return isLarge && usesPipe() && (await workload.canPipe?.())
        ? openPeerLanes({ ...this.#context, usesPipe }, to, { name: migration, class: 'migration', most })
        : undefined
    }
    this.#opening ??= open()
    return this.#opening
  }
}
