import { checkNumber, checkObject, checkPositive, checkString, KeyedSerialQueue, TIMER_MS_MAX, unlessAborted } from '@dwcp/base'
import { createRequestClient } from '@dwcp/base/moves'
import {
  type Clock,
  type DurableOwnership,
  DwcpError,
  type Grant,
  type Logger,
  type MessageTransport,
  type NodeId,
  type OwnershipLedger,
  silentLogger,
  systemClock,
  type WorkloadId,
} from '@dwcp/interface'
import type { FormerWorkloads } from './former-workloads.js'
import type { Journal } from './journal.js'
import { KnownRecords } from './known-records.js'
import { carriedFields, firstRecordOf, type OwnershipRecord } from './ownership-record.js'
import { OwnershipSource } from './ownership-source.js'
import { OwnershipTarget } from './ownership-target.js'
import { DURABLE_LINEAGE, describe, grantOf, type Held, requireHeld } from './workload-grant.js'

/** The journal and the transport that ownership uses, and its time limits. */
export interface JournalOwnershipOptions {
  readonly journal: Journal
  readonly transport: MessageTransport
  readonly clock?: Clock
  readonly logger?: Logger
  /** How long a transfer waits for the target's consent before the offer is withdrawn. @defaultValue 30000 */
  readonly transferTimeoutMs?: number
  /** How long the target is asked for an unknown outcome before the caller gets an error. @defaultValue 2000 */
  readonly inquiryTimeoutMs?: number
  /** The most workloads of which this node knows only that it refused them. One more makes it forget the oldest. @defaultValue 16384 */
  readonly maxRefusedUnknown?: number
  /** With this, the end of a workload is told to the node that has given it, and a reused name gets higher epochs on all nodes. */
  readonly former?: FormerWorkloads
}

/**
 * Ownership between equal nodes, each of which keeps a journal.
 *
 * A transfer is committed by one record in the *target's* journal. Before the source asks for it, its own journal says `offered`: from
 * then on it must not run the workload until the target's journal says either `held`, or that this attempt is refused for good. A
 * source that gets no answer inquires, and an inquiry refuses what was not accepted. So there is an answer whatever messages are lost,
 * and while the target does not reply, the workload runs nowhere. The proof is in docs/internals/ownership.md.
 */
export function createJournalOwnership(
  self: NodeId,
  options: JournalOwnershipOptions,
): OwnershipLedger & Pick<DurableOwnership, 'create'> & Disposable {
  checkString('self', self)
  checkObject('options', options)
  const { journal, transport, clock = systemClock, logger = silentLogger, maxRefusedUnknown: maxRefusedOnly = 16_384 } = options
  const { former, transferTimeoutMs = 30_000, inquiryTimeoutMs = 2_000 } = options
  checkObject('journal', journal, 'get', 'write')
  checkObject('transport', transport, 'send', 'receive')
  checkPositive('transferTimeoutMs', transferTimeoutMs, { max: TIMER_MS_MAX })
  checkPositive('inquiryTimeoutMs', inquiryTimeoutMs, { max: TIMER_MS_MAX })
  checkNumber('maxRefusedUnknown', maxRefusedOnly, { min: 0, max: Number.POSITIVE_INFINITY })
  const records = new KnownRecords({ journal, clock, logger, maxRefusedOnly })
  /** Runs the operations on each workload one after the other. */
  const queue = new KeyedSerialQueue<WorkloadId>()
  const target = new OwnershipTarget(self, records, queue, former)
  const requestClient = createRequestClient({
    transport,
    channel: 'ownership',
    clock,
    answer: (from, question) => target.answer(from, question),
  })
  const source = new OwnershipSource(self, { records, requestClient, logger, transferTimeoutMs, inquiryTimeoutMs })

  const writeHeld = async (held: Held): Promise<Grant> => {
    await records.write(held)
    return grantOf(self, held)
  }
  const untilLost = async ({ workload, epoch }: Grant, signal: AbortSignal | undefined): Promise<void> => {
    const isLost = (record: OwnershipRecord | undefined): boolean =>
      record === undefined || record.state === 'moved' || record.state === 'ended' || record.epoch !== epoch
    const lost = Promise.withResolvers<void>()
    using _watcher = records.watch((record) => record.workload === workload && isLost(record) && lost.resolve())
    if (isLost(records.get(workload))) lost.resolve()
    await unlessAborted(signal, lost.promise)
  }

  return {
    targetConsents: true,
    current: (workload) =>
      queue.run(workload, async () => {
        const record = records.get(workload)
        return grantOf(self, record?.state === 'offered' ? await source.settle(record) : record)
      }),
    known: (workload) => grantOf(self, records.get(workload)),
    allKnown: (owner) =>
      records
        .all()
        .flatMap((record) => grantOf(self, record) ?? [])
        .filter((grant) => owner === undefined || grant.owner === owner),
    create: (workload: WorkloadId, { durable = false }: { readonly durable?: boolean } = {}) =>
      queue.run(workload, async () => {
        const record = records.get(workload)
        if (record !== undefined && record.state !== 'ended' && record.state !== 'none') {
          throw new DwcpError('ERR_OWNERSHIP_EPOCH', `workload ${workload} exists already (${describe(record)}); choose another name`, {
            details: { workload, reason: 'name-taken' },
          })
        }
        // An order for an epoch of a former workload must not fit this one.
        const epoch = 1 + Math.max(record?.epoch ?? 0, former?.lastEpoch(workload) ?? 0)
        const first = firstRecordOf(record, { workload, lineage: `${durable ? DURABLE_LINEAGE : ''}${crypto.randomUUID()}`, epoch })
        return writeHeld({ state: 'held', ...first, active: false, attempts: 0 })
      }),
    transfer: (workload, expectEpoch, to, { signal } = {}) =>
      queue.run(workload, () => (to === self ? source.takeBack(workload, expectEpoch) : source.offer(workload, expectEpoch, to, signal))),
    awaitGrant: (workload, expected) => target.awaitGrant(workload, expected),
    activate: ({ workload, epoch }) => queue.run(workload, () => writeHeld({ ...requireHeld(records, workload, epoch), active: true })),
    /** Ends a workload that this node owns, or one whose owner has said that it has ended. */
    end: ({ epoch, owner, workload }, reason) =>
      queue.run(workload, async () => {
        const record = records.get(workload)
        const isThere = record?.state === 'moved' && record.owner === owner && record.epoch === epoch
        const ended = isThere ? record : requireHeld(records, workload, epoch)
        await records.writeEventually({ state: 'ended', ...carriedFields(ended), reason: reason.slice(0, 4096) })
        if (former === undefined || ended.state !== 'held' || !ended.active || ended.givenBy === undefined) return
        const question = { question: 'ended', workload, lineage: ended.lineage, reason: reason.slice(0, 4096) }
        // Best effort: that node asks this one before it uses the name again.
        requestClient.request(ended.givenBy, question, { timeoutMs: inquiryTimeoutMs }).catch(() => undefined)
      }),
    async *hold(grant, { signal } = {}) {
      await untilLost(grant, signal)
      const record = records.get(grant.workload)
      yield { kind: 'lost', grant, reason: record === undefined ? 'no longer in the journal' : describe(record) }
    },
    [Symbol.dispose]() {
      requestClient[Symbol.dispose]()
      records[Symbol.dispose]()
    },
  }
}
