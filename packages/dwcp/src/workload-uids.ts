import { randomUUID } from 'node:crypto'
import { disposable, Notifier, unlessAborted, withoutUndefined } from '@dwcp/base'
import { DwcpError, type NodeId, type WorkloadId } from '@dwcp/interface'
import { DURABLE_LINEAGE } from '@dwcp/migration/internal/host'
import { setBounded } from './links/bounded-map.js'

/** What an order says of the workload that it means. */
export interface Expected {
  readonly workload: WorkloadId
  readonly uid?: string | undefined
  readonly expectedNode?: NodeId | undefined
}

interface UidSources {
  /** Whether the workload is of a kind that has disks. */
  readonly hasDisks: (workload: WorkloadId) => boolean
  readonly ofDisks: (workload: WorkloadId) => string | undefined
  /** Its lineage in the journal. Absent in a group. */
  readonly lineageOf: ((workload: WorkloadId) => string | undefined) | undefined
  readonly isDurable: (workload: WorkloadId) => boolean
  /** The life of its durable state, if this node can read that. */
  readonly lifeOf: (workload: WorkloadId) => string | undefined
  /** The uid that it was started with, or that its source has announced. */
  readonly announced: (workload: WorkloadId) => string | undefined
}

/**
 * Gives the uids of this node's workloads. A uid is a random name that is stored with the workload's state anyway, so the workloads of
 * 3.4.0 have one, and its nodes pass it on. Only a workload of a group that has neither disks nor a log carries its uid with its needs.
 */
export class WorkloadUids {
  readonly #sources: UidSources
  /** The last uid of each name, for a workload that has just left or ended, or whose copy can no longer be read. */
  readonly #last = new Map<WorkloadId, { readonly uid: string; readonly epoch: number }>()
  readonly #pins = new Set<{ readonly workload: WorkloadId }>()
  readonly #unpinned = new Notifier()

  constructor(sources: UidSources) {
    this.#sources = sources
  }

  /** The uid of a workload that this node owns at that epoch. Undefined while its files have not been read. */
  own(workload: WorkloadId, epoch: number): string | undefined {
    const { announced, hasDisks, isDurable, lifeOf, lineageOf, ofDisks } = this.#sources
    const ofState = (): string | undefined => (isDurable(workload) ? lifeOf(workload) : announced(workload))
    const uid = hasDisks(workload) ? ofDisks(workload) : lineageOf ? lineageOf(workload)?.replace(DURABLE_LINEAGE, '') : ofState()
    if (uid !== undefined && !hasDisks(workload)) setBounded(this.#last, workload, { uid, epoch })
    return uid ?? this.last(workload, epoch)
  }

  /** The uid that a workload without disks had when this node owned it at that epoch. */
  last(workload: WorkloadId, epoch: number): string | undefined {
    const last = this.#last.get(workload)
    return last?.epoch === epoch ? last.uid : undefined
  }

  /** Adds a uid to the needs of a workload that has no other place for one, unless they have it. */
  withUid<Needs extends { readonly uid?: string }>(needs: Needs, isStored: boolean): Needs {
    return isStored || this.#sources.lineageOf !== undefined ? needs : { uid: randomUUID(), ...needs }
  }

  /** Keeps a name from passing to another workload on this node, until the result is disposed. An order that was checked holds it. */
  pin(workload: WorkloadId): Disposable {
    const pin = { workload }
    this.#pins.add(pin)
    return disposable(() => void (this.#pins.delete(pin) && this.#unpinned.notify()))
  }

  async untilUnpinned(workload: WorkloadId, signal: AbortSignal): Promise<void> {
    while (this.#pins.values().some((pin) => pin.workload === workload)) await unlessAborted(signal, this.#unpinned.wait())
  }
}

/** @throws `ERR_OWNERSHIP_EPOCH` unless the workload is known to be the expected one, on the expected node. */
export function requireExpected(
  expected: Expected | undefined,
  { node, uid }: { readonly node: NodeId | undefined; readonly uid?: string | undefined },
): void {
  if (expected === undefined) return
  const { workload } = expected
  const refusal = (reason: string, why: string): DwcpError =>
    new DwcpError('ERR_OWNERSHIP_EPOCH', `${why}. Nothing was done`, { details: { workload, reason, ...withoutUndefined({ node, uid }) } })
  if ((expected.uid ?? uid) !== uid) {
    const now = uid === undefined ? 'no workload of that name is known to have it' : `that name now belongs to the workload ${uid}`
    throw refusal('other-uid', `the command is for ${workload} with the uid ${expected.uid}, but ${now}`)
  }
  if ((expected.expectedNode ?? node) !== node)
    throw refusal('other-node', `the command expects ${workload} on ${expected.expectedNode}, but it is on ${node ?? 'no node'}`)
}
