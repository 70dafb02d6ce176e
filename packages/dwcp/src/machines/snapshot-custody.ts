import { randomUUID } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import type { OwnedMap } from '@dwcp/ass'
import { messageOf, SerialQueue, sleep, unlessAborted } from '@dwcp/base'
import {
  type Clock,
  isDwcpError,
  type Logger,
  type NodeId,
  type Snapshot,
  type SnapshotFile,
  type SnapshotStore,
  type StoredBytes,
  uidOfDisks,
  type WorkloadId,
} from '@dwcp/interface/internal'
import type { Migrator } from '@dwcp/migration'
import * as v from 'valibot'
import type { Activity } from '../activity.js'
import type { NodeDisks } from '../fleet/disk-records.js'
import type { FleetCalls } from '../fleet/fleet-calls.js'
import { type HeldSnapshots, RecordSchema } from '../fleet/fleet-messages.js'
import type { FleetView } from '../fleet/fleet-view.js'
import { whyIneligible } from '../fleet/node-filter.js'
import { MACHINE_KIND } from '../kinds/kind-names.js'
import type { Kinds } from '../kinds/kinds.js'
import { RETRY_MS, VERIFY_BYTES_PER_SECOND } from '../limits.js'
import type { PeerDomains } from '../links/peer-domains.js'
import type { Rulebook } from '../rulebook.js'
import type { ReportedProblem } from '../workloads/health-types.js'

interface Moves {
  readonly migrator: Pick<Migrator, 'isBusy'>
  readonly clock: Clock
}

interface CustodyParts extends Moves {
  readonly options: { readonly id: NodeId; readonly verifyBytesPerSecond?: number | undefined }
  readonly activity: Activity
  readonly kinds: Kinds
  readonly domains: PeerDomains
  readonly rules: Pick<Rulebook, 'whyNotOn'>
  readonly closing: AbortSignal
  readonly logger: Logger
}

/** What it needs of the fleet, which in turn publishes its records. */
interface Fleet {
  readonly view: FleetView
  readonly calls: FleetCalls
  readonly disks: { newest(): readonly NodeDisks[] }
  readonly publisher: { publish(): void }
}

/** The snapshots of one machine that belong on another node. */
interface Transfer {
  readonly workload: WorkloadId
  readonly to: NodeId
  readonly names: readonly string[]
}

/** Why a transfer has not been made. */
interface Obstacle {
  readonly transfer: Transfer
  /** Undefined while the machine may just have moved on, of which this node would hear soon. */
  readonly reason: string | undefined
  /** Whether it lasts until an operator acts. */
  readonly isProblem: boolean
  readonly failures: number
  readonly retryAtMs: number
}

/** The pauses between two looks at where the machines are, and between two rounds over the files. */
const PAUSE_MS = { follow: 1000, files: 15_000 } as const
/** The pause after a transfer has failed, which doubles each time. */
const BACKOFF_MS = { first: 2000, most: 300_000 } as const
/** A transfer that has failed so often is a problem, whatever the cause. */
const FAILURES_MAX = 5
/** So often a transfer fails without a word if its machine is no longer where it was to go. */
const QUIET_FAILURES = 2
/** How long both nodes have a snapshot, so that an order which has just asked them for it still finds it. */
const OVERLAP_MS = 1000
/** How long a drain waits to hear that the target of a move has the disks. */
const NEWS_MS = 5000
const Accepted = v.object({ kept: v.array(v.string()) })

/** Holds a stream back while a workload moves from or to this node. */
export async function* afterMoves(bytes: StoredBytes, { clock, migrator }: Moves, signal: AbortSignal): AsyncGenerator<Uint8Array> {
  for await (const piece of bytes) {
    while (migrator.isBusy()) await sleep(clock, RETRY_MS, signal)
    yield piece
  }
}

/** Whether a snapshot was taken of these disks, or of those that they replace. */
export const belongsTo = ({ identity, workload }: Pick<Snapshot, 'identity' | 'workload'>, disks: NodeDisks): boolean =>
  disks.id === workload && (uidOfDisks(disks) === uidOfDisks({ identity }) || disks.replaces.includes(identity))

/**
 * Looks after the snapshots on this node: it verifies them, and hands them to the node that has their machine. It stores nothing, since
 * each step can be repeated. After a crash both nodes may have a snapshot, and the next transfer only verifies it and deletes it here.
 */
export class SnapshotCustody {
  readonly #parts: CustodyParts
  readonly #store: SnapshotStore | undefined
  readonly #looks = new SerialQueue()
  readonly #transfers = new SerialQueue()
  readonly #obstacles = new Map<WorkloadId, Obstacle>()
  #fleet: Fleet | undefined
  #snapshots: readonly Snapshot[] = []
  /** Until the files are read, and on a node that has lost its driver, these are the records of its former process. */
  #records: readonly HeldSnapshots[]

  constructor(parts: CustodyParts, published: OwnedMap<unknown>) {
    this.#parts = parts
    this.#store = parts.kinds.find(MACHINE_KIND)?.archives?.snapshots
    this.#records = [...published.entries()].flatMap(({ key, owner, value }) => {
      if (owner !== parts.options.id || !key.startsWith('snapshots/')) return []
      const { output, success } = v.safeParse(RecordSchema, value)
      return success && 'snapshots' in output ? [output.snapshots] : []
    })
  }

  start(fleet: Fleet): void {
    const { verifyBytesPerSecond = VERIFY_BYTES_PER_SECOND } = this.#parts.options
    this.#fleet = fleet
    if (this.#store === undefined) return
    void this.#repeat(PAUSE_MS.files, () => this.look())
    if (this.#store.care === undefined) return
    void this.#repeat(PAUSE_MS.follow, () => this.#follow(false))
    if (verifyBytesPerSecond > 0) void this.#repeat(PAUSE_MS.files, () => this.#verify(verifyBytesPerSecond))
  }

  records(): readonly HeldSnapshots[] {
    return this.#records
  }

  problems(): readonly ReportedProblem[] {
    const damaged = [
      ...Map.groupBy(
        this.#snapshots.filter(({ problem }) => problem !== undefined),
        ({ workload }) => workload,
      ),
    ]
    return [
      ...damaged.map(([workload, all]) => ({
        workload,
        message: `snapshots of ${workload} are damaged, so take a new one, and delete ${all.map(({ name }) => name).join(', ')} with --on ${this.#parts.options.id}: ${all[0]?.problem}`,
      })),
      ...[...this.#obstacles].flatMap(([workload, { isProblem, reason }]) =>
        isProblem ? [{ workload, message: `snapshots of ${workload} stay here, since ${reason}` }] : [],
      ),
    ].map((problem) => ({ kind: 'snapshot', ...problem }))
  }

  /** Says why a snapshot of this node has not followed its machine. Undefined if it has, or is on its way. */
  whyStays({ name, workload }: Snapshot): string | undefined {
    const obstacle = this.#obstacles.get(workload)
    return obstacle?.transfer.names.includes(name) ? obstacle.reason : undefined
  }

  /** Lists the files again, and publishes what has changed. */
  look(): Promise<void> {
    return this.#looks.run(async () => {
      if (this.#store === undefined) return
      const all = [...(await this.#store.list())]
      // Only its head says whose a file is, so one that cannot be read is found only by the name of its machine.
      for (const { workload } of this.#records)
        if (!all.some((one) => one.workload === workload)) all.push(...(await this.#store.list(workload)))
      const former = this.#records
      this.#snapshots = all
      this.#records = [...Map.groupBy(all, ({ workload }) => workload)].map(([workload, own]) => ({
        workload,
        names: own.map(({ name }) => name),
        takenMs: own.map(({ takenMs }) => takenMs),
      }))
      if (!isDeepStrictEqual(former, this.#records)) this.#fleet?.publisher.publish()
    })
  }

  /** Tries each transfer now, and waits for them until `signal` aborts. @returns the machines of which snapshots are left here */
  async drain(
    moved: readonly { readonly workload: WorkloadId; readonly to: NodeId }[],
    signal: AbortSignal,
  ): Promise<readonly WorkloadId[]> {
    const isHeard = ({ to, workload }: (typeof moved)[number]): boolean =>
      !this.#records.some((one) => one.workload === workload) || this.#due().some((one) => one.workload === workload && one.to === to)
    const follow = async (): Promise<void> => {
      await this.look()
      await this.#fleet?.view.until(() => moved.every(isHeard), NEWS_MS)
      await this.#follow(true)
    }
    // What has not left is reported.
    await unlessAborted(signal, follow()).catch(() => undefined)
    return this.#records.map(({ workload }) => workload)
  }

  async #repeat(intervalMs: number, round: () => Promise<void>): Promise<void> {
    const { activity, closing, logger } = this.#parts
    const pause = activity.pauses(intervalMs, closing)
    while (!closing.aborted) {
      await round().catch((error: unknown) => logger.debug({ error }, 'the snapshots could not be read'))
      await pause(this.#records.length > 0)
    }
  }

  async #verify(bytesPerSecond: number): Promise<void> {
    const { clock, closing, logger } = this.#parts
    const pace = (bytes: number): Promise<void> => sleep(clock, (1000 * bytes) / bytesPerSecond, closing)
    await this.#looks.idle()
    for (const { workload } of this.#records) {
      await this.#store?.care
        ?.verify(workload, pace, closing)
        .catch((error: unknown) => logger.debug({ workload, error }, 'snapshots could not be verified'))
      const isNews = (one: Snapshot): boolean => !this.#snapshots.some((known) => isDeepStrictEqual(known, one))
      if ((await this.#store?.list(workload))?.some(isNews)) await this.look()
    }
  }

  /** A damaged snapshot stays, and so does one of a deleted machine. */
  #due(): readonly Transfer[] {
    if (this.#snapshots.length === 0) return []
    const newest = Map.groupBy(this.#fleet?.disks.newest() ?? [], ({ id }) => id)
    return [...Map.groupBy(this.#snapshots, ({ workload }) => workload)].flatMap(([workload, own]) => {
      const home = newest.get(workload)?.find((disks) => own.some((one) => belongsTo(one, disks)))
      if (home === undefined || home.node === this.#parts.options.id) return []
      const names = own.flatMap((one) => (one.problem === undefined && belongsTo(one, home) ? [one.name] : []))
      return names.length === 0 ? [] : [{ workload, to: home.node, names }]
    })
  }

  #follow(isUrgent: boolean): Promise<void> {
    const { clock, migrator } = this.#parts
    return this.#transfers.run(async () => {
      const due = this.#due().map(({ workload }) => workload)
      for (const workload of this.#obstacles.keys()) if (!due.includes(workload)) this.#obstacles.delete(workload)
      for (const workload of due) {
        // The transfer before it may have taken hours.
        const transfer = this.#due().find((one) => one.workload === workload)
        if (transfer === undefined || (migrator.isBusy() && !isUrgent)) continue
        const { failures, retryAtMs } = this.#attemptsOf(transfer)
        const refusal = this.#whyNotTo(transfer)
        if (refusal !== undefined) this.#note({ transfer, reason: refusal, isProblem: false, failures: 0, retryAtMs: 0 })
        else if (isUrgent || clock.monotonicMs() >= retryAtMs) await this.#transfer(transfer, failures)
      }
    })
  }

  /** How often this very transfer has failed, and when it may be tried again. Another target or other snapshots start from zero. */
  #attemptsOf(transfer: Transfer): Pick<Obstacle, 'failures' | 'retryAtMs'> {
    const obstacle = this.#obstacles.get(transfer.workload)
    return obstacle && isDeepStrictEqual(obstacle.transfer, transfer) ? obstacle : { failures: 0, retryAtMs: 0 }
  }

  #whyNotTo({ to, workload }: Transfer): string | undefined {
    const { domains, rules } = this.#parts
    const member = this.#fleet?.view.member(to)
    if (member?.state !== 'alive') return `${to} does not answer`
    const node = { ...member, isUntrusted: domains.isUntrusted(to) }
    const why = whyIneligible(node, { kind: MACHINE_KIND, domain: 'trusted' }) ?? rules.whyNotOn(workload, to)
    return why && `${to} may not have them: ${why}`
  }

  async #transfer(transfer: Transfer, failures: number): Promise<void> {
    const { clock, closing, logger } = this.#parts
    const { names, to, workload } = transfer
    const left = new Set(names)
    const give = async (files: readonly SnapshotFile[], signal: AbortSignal): Promise<readonly string[]> => {
      const order = { step: 'accept', workload, from: this.#parts.options.id, files }
      const { kept } = v.parse(
        Accepted,
        await this.#fleet?.calls.call(to, { kind: 'snapshot-step', workload, ticket: randomUUID(), order }, signal),
      )
      for (const name of names) if (!files.some((file) => file.name === name && !kept.includes(file.state))) left.delete(name)
      await sleep(clock, OVERLAP_MS, signal)
      return kept
    }
    const fail = (failed: Transfer, reason: string | undefined, isProblem: boolean): void => {
      const retryAtMs = clock.monotonicMs() + Math.min(BACKOFF_MS.first * 2 ** failures, BACKOFF_MS.most)
      this.#note({ transfer: failed, reason, isProblem, failures: failures + 1, retryAtMs })
    }
    try {
      await this.#store?.care?.handOver(workload, names, give, closing)
      if (left.size > 0)
        fail({ ...transfer, names: [...left] }, `${to} has another snapshot named ${[...left].join(', ')}: delete one of the two`, true)
      else this.#obstacles.delete(workload)
      if (left.size < names.length) logger.info({ workload, to }, 'snapshots have followed their machine')
    } catch (error) {
      closing.throwIfAborted()
      const hasMovedOn = isDwcpError(error, 'ERR_MACHINE_STATE') || (isDwcpError(error) && error.details['reason'] === 'moved')
      const reason = hasMovedOn && failures < QUIET_FAILURES ? undefined : `${to} has not taken them: ${messageOf(error)}`
      fail(transfer, reason, isDwcpError(error, 'ERR_MACHINE_NO_ROOM') || failures >= FAILURES_MAX)
    }
    await this.look()
  }

  #note(obstacle: Obstacle): void {
    const { isProblem, reason, transfer } = obstacle
    const { workload } = transfer
    // A problem is logged as that.
    if (!isProblem && reason !== undefined && this.#obstacles.get(workload)?.reason !== reason)
      this.#parts.logger.warn({ workload, reason }, 'snapshots stay on this node for now, although their machine has left')
    this.#obstacles.set(workload, obstacle)
  }
}
