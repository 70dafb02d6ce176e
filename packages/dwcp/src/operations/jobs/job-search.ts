// Finds the jobs of other nodes, and ends those whose node has died.
import { disposable, LinkedAbort, sleep, unlessAborted, unlessLate } from '@dwcp/base'
import { DwcpError, type NodeId } from '@dwcp/interface'
import * as v from 'valibot'
import type { FleetRequest } from '../../fleet/fleet-messages.js'
import { lossOf } from '../../jobs/incidents.js'
import { digestIn, type JobOutcome, type JobRecord, JobRecordSchema } from '../../jobs/job-types.js'
import type { Operation, OperationParts } from '../entry/operation.js'

/** In a fleet of up to this many other nodes, all are asked. A larger one relies on gossip, and on the node that has the workload. */
const MAX_ASKED = 16
/** How long a search waits for a node that counts as alive. */
const ASK_MS = 1000
/** A node that has just started has heard of the living ones after this time. */
const STARTED_MS = 10_000
/** How long a node that has restarted waits for the others, which may have ended its jobs meanwhile. */
const REJOIN_MS = 3000
/** How long an order waits before it asks again for a key that another order has claimed. */
const CLAIMED_MS = 50
/** Null says that another order has claimed the key. */
const Records = v.nullable(v.array(JobRecordSchema))
type Answer = readonly JobRecord[] | null

/** The end of a job of which nothing is proven. */
function interruption({ node, operation }: JobRecord): JobOutcome {
  const message = `${node} has died or stopped answering during "${operation}", which may have been carried out in part or in full`
  return { state: 'interrupted', error: { code: 'ERR_CORE_INTERRUPTED', message, details: { node } } }
}

/** The end of a job that has provably had no effect. @param effect - Completes "so …". */
export function failure({ node }: JobRecord, effect: string): JobOutcome {
  const message = `${node} has died or stopped answering, so ${effect}`
  return { state: 'failed', error: { code: 'ERR_CORE_INTERRUPTED', message, retryable: true, details: { node } } }
}

export const unknownJob = (): DwcpError =>
  new DwcpError('ERR_CORE_UNKNOWN_JOB', 'no node that answers knows that job: "dwcp jobs" lists those of the last day')

/** What one node asks the others about jobs, and what it decides in the place of a dead one. */
export class JobSearch {
  readonly #parts: OperationParts
  readonly #entryOf: (operation: string) => Operation | undefined
  readonly #startedMs: number
  readonly #settling = new Map<string, Promise<void>>()
  /** The keys of the orders that this node has been given and not finished, by the digests in their ids. */
  readonly #claims = new Map<string, { isAsking: boolean; isLost: boolean }>()
  /** When this node first listed each loss that is not proven. */
  #suspectedMs = new Map<string, number>()

  constructor(parts: OperationParts, entryOf: (operation: string) => Operation | undefined) {
    this.#parts = parts
    this.#entryOf = entryOf
    this.#startedMs = parts.context.clock.monotonicMs()
  }

  /** Whether jobs may be left to another node. The word of one outside the trusted domain does not count. */
  takesJobs(node: NodeId): boolean {
    return this.#parts.fleet.view.supports(node, 'jobs') && !this.#parts.context.domains.isUntrusted(node)
  }

  /** Asks a node, and takes the records with which it answers. */
  async ask(node: NodeId, request: FleetRequest, signal?: AbortSignal, onEvent?: (event: object) => void): Promise<Answer> {
    const records = v.parse(Records, await this.#parts.fleet.calls.call(node, request, signal, onEvent))
    for (const record of records ?? []) this.#parts.context.jobs.hear(record, node)
    return records
  }

  /** Asks the other nodes for one job, or for their latest ones, since gossip may be a moment old. Never rejects. */
  async survey(id?: string): Promise<readonly JobRecord[]> {
    return (await this.#survey(id)).flatMap((records) => records ?? [])
  }

  /**
   * Keeps other orders from starting the job of a key, until the result is disposed. They may be for other workloads, on other nodes.
   * @returns undefined if that job exists
   */
  async claim(id: string, signal: AbortSignal): Promise<Disposable | undefined> {
    const { clock, closing, jobs } = this.#parts.context
    const key = digestIn(id)
    while (jobs.get(id) === undefined) {
      closing.throwIfAborted()
      if (this.#claims.has(key)) await this.#survey(id)
      else {
        const claim = { isAsking: true, isLost: false }
        this.#claims.set(key, claim)
        const isFree = !(await this.#survey(id, true)).includes(null) && !claim.isLost && jobs.get(id) === undefined
        claim.isAsking = false
        if (isFree) return disposable(() => void this.#claims.delete(key))
        this.#claims.delete(key)
      }
      if (jobs.get(id) === undefined) await sleep(clock, CLAIMED_MS, signal)
    }
    return undefined
  }

  /** Whether another node may claim a key. Of two nodes that ask at the same time, the one with the smaller name gets it. */
  yieldsTo(node: NodeId, id: string): boolean {
    const claim = this.#claims.get(digestIn(id))
    if (claim === undefined) return true
    if (!claim.isAsking || node > this.#parts.node.id) return false
    claim.isLost = true
    return true
  }

  async #survey(id: string | undefined, isClaiming = false): Promise<readonly Answer[]> {
    const { clock, jobs } = this.#parts.context
    const { view } = this.#parts.fleet
    const others = view.alive().filter((node) => this.takesJobs(node))
    const busy = new Set((id === undefined ? jobs.all() : [jobs.get(id)]).map((one) => one?.state === 'running' && one.node))
    const asked = others.length <= MAX_ASKED ? others : others.filter((node) => busy.has(node))
    const request = { kind: 'job.find', ...(id !== undefined && { id, isClaiming }) } as const
    const answers = await Promise.all(asked.map((node) => unlessLate(clock, ASK_MS, this.ask(node, request))))
    return answers.map((records = [], at) => records?.filter(({ node }) => node === asked[at]) ?? null)
  }

  /** Whether this node may take another for dead. It must not while it is itself cut off, or has only just started. */
  isDead(node: NodeId): boolean {
    const { context, fleet } = this.#parts
    const { view } = fleet
    if (node === context.options.id || view.isMember(node)) return false
    if (view.member(node) === undefined && context.clock.monotonicMs() - this.#startedMs < STARTED_MS) return false
    if (context.group !== undefined) return context.group.group.status().leader !== undefined
    return 2 * (view.count('alive') + 1) >= view.count() + 1
  }

  /** Tries once to end a job that no process carries out any more. Never rejects. */
  settle(id: string): Promise<void> {
    const { closing, logger } = this.#parts.context
    const settle = (): Promise<void> =>
      unlessAborted(closing, this.#settle(id))
        .catch((error: unknown) => logger.debug({ job: id, error }, 'a job cannot be ended yet'))
        .finally(() => this.#settling.delete(digestIn(id)))
    return this.#settling.getOrInsertComputed(digestIn(id), settle)
  }

  /** The workloads that had their only state on a node that is gone. They are lost, unless that node is only cut off. */
  suspectedLosses(): readonly JobRecord[] {
    const { context, fleet, runtime } = this.#parts
    const losses = fleet.view.workloadsOfGone().flatMap(({ durable, epoch, id: workload, node, outlivesNode, uid }) => {
      const known = runtime.ownership.known(workload)
      const isPast = known?.owner === node ? known.ended !== undefined : (known?.epoch ?? 0) > epoch
      if (durable || outlivesNode || isPast || fleet.view.holders(workload).length > 0 || !this.isDead(node)) return []
      const why = `${workload} is lost with ${node}, unless that node is only cut off`
      const loss = lossOf({ epoch, owner: node, workload }, why, context.group ? undefined : uid)
      const atMs = this.#suspectedMs.get(loss.id) ?? context.clock.nowMs()
      return context.jobs.get(loss.id) ? [] : [{ ...loss, state: 'interrupted', startedMs: atMs, endedMs: atMs } as const]
    })
    this.#suspectedMs = new Map(losses.map(({ id, startedMs }) => [id, startedMs]))
    return losses
  }

  async #settle(id: string): Promise<void> {
    const { context, fleet, node } = this.#parts
    const { clock, closing, jobs, network } = context
    if (jobs.get(id)?.node === node.id && network.peers.nodes().length > 0)
      await fleet.view.until(() => fleet.view.count('alive') > 0, Math.max(0, this.#startedMs + REJOIN_MS - clock.monotonicMs()))
    await this.survey(id)
    // A node that is back may prove what others could only call interrupted.
    const openRecord = (): JobRecord | undefined => {
      const known = jobs.get(id)
      if (known?.state === 'interrupted') return jobs.leftOver.find((one) => one.id === known.id && one.startedMs === known.startedMs)
      return known?.state === 'running' ? known : undefined
    }
    const record = openRecord()
    if (record === undefined) return
    const { witness = node.id } = record.facts ?? {}
    if (witness !== node.id) {
      using limit = new LinkedAbort(closing).abortAfter(clock, STARTED_MS, () => new Error(`${witness} does not answer`))
      if (fleet.view.isMember(witness)) return void (await this.ask(witness, { kind: 'job.settle', record }, limit.signal))
      // The job's own node or its witness will know the outcome when it is back, so others wait for as long as the fleet lists those.
      const isAwaited = record.node !== node.id && [record.node, witness].some((one) => fleet.view.member(one) !== undefined)
      if (isAwaited || !this.isDead(witness)) return
    }
    const outcome = (await this.#entryOf(record.operation ?? '')?.job?.settle?.(record, this.#parts)) ?? interruption(record)
    if (openRecord() !== undefined && jobs.get(id)?.state !== outcome.state) await jobs.end(record, outcome)
  }
}
