import type { Pbft } from '../../pbft/pbft.js'
import type { Entry, SnapshotMark } from '../../raft/entry.js'
import { walError } from '../../wal/wal.js'
import { headOf } from '../state/machine-state.js'
import type { PbftHost } from './pbft-host.js'
import { manifestOf, StateTransfer } from './state-transfer.js'

/** A state up to this size is stored at every place for a snapshot. One that is twice as large is stored at every second, and so on. */
const SMALL_STATE_BYTES = 134_217_728

/** Takes snapshots where all members of a PBFT group do, and fetches one when this member lags too far behind. */
export class PbftSnapshots implements Disposable {
  readonly #core: Pbft
  readonly #host: PbftHost
  readonly #transfer: StateTransfer
  /** The snapshots that wait for a stable checkpoint. */
  readonly #waiting = new Set<SnapshotMark>()
  #isFetching = false

  constructor(core: Pbft, host: PbftHost) {
    this.#core = core
    this.#host = host
    this.#transfer = new StateTransfer(host)
  }

  /** Which of the waiting snapshots may replace the log now. */
  get mayCompact(): string {
    return [...this.#waiting].flatMap((mark) => (this.#core.mayCompact(mark) ? [mark.index] : [])).join()
  }

  applied({ index, payload }: Entry): void {
    const point = payload.kind === 'empty' ? this.#core.takePoint(index) : undefined
    const { snapshots } = this.#host
    if (point === undefined || snapshots.isPaused) return
    const every = 2 ** Math.max(0, Math.ceil(Math.log2((snapshots.stored?.state.lengthBytes ?? 0) / SMALL_STATE_BYTES)))
    if (point.number % every !== 0) return
    const { mark } = point
    let digest = ''
    snapshots.take(mark, {
      prepare: async ({ state }) => {
        digest = (await manifestOf(state)).digest
        this.#waiting.add(mark)
        await this.#host.waitUntil(() => this.#core.mayCompact(mark)).catch(() => undefined)
        this.#waiting.delete(mark)
      },
      write: async (snapshot) => {
        // The wait also ends when the disk is full.
        if (!this.#core.mayCompact(mark)) throw walError('ERR_ACP_WAL_FULL', 'there is no space for the checkpoint of a snapshot')
        await this.#host.records.compact(snapshot)
      },
      installed: () => this.#core.compact({ mark, digest }),
    })
  }

  review(): void {
    if (!this.#isFetching) this.#fetchIfWanted().catch((error: unknown) => this.#host.fail(error))
  }

  [Symbol.dispose](): void {
    this.#transfer[Symbol.dispose]()
  }

  async #fetchIfWanted(): Promise<void> {
    const core = this.#core
    const { logger } = this.#host
    const wanted = core.wantedSnapshot
    if (wanted === undefined) return
    const own = core.origins.get(core.id)
    if (!core.isBegun && own !== undefined && wanted.sources.some((member) => (core.origins.get(member) ?? own) !== own))
      logger.warn(
        { members: wanted.sources },
        'this member has another history than the quorum that has begun the epoch, and takes their state',
      )
    this.#isFetching = true
    try {
      const state = await this.#transfer
        .fetch(wanted)
        .catch((error: unknown) => logger.debug({ error: String(error) }, 'a state was not fetched'))
      if (state === undefined) return
      const [{ mark }, { digest }] = await Promise.all([headOf(state), manifestOf(state)])
      this.#host.offer({ mark, state })
      this.#host.step(() => core.restore({ mark, digest }))
    } finally {
      this.#isFetching = false
    }
  }
}
