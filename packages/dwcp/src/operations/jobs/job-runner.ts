import { randomUUID } from 'node:crypto'
import { detailsOf, disposable, isRecord, LinkedAbort, messageOf, onAbort, unlessAborted, withoutUndefined } from '@dwcp/base'
import { DwcpError, isDwcpError, type NodeId } from '@dwcp/interface'
import type { FleetRequest } from '../../fleet/fleet-messages.js'
import { digestIn, digestOf, type JobFacts, type JobOutcome, type JobRecord, type JobTicket, jobId } from '../../jobs/job-types.js'
import { RETRY_MS } from '../../limits.js'
import type { Carrier, Operation, OperationContext, OperationParts } from '../entry/operation.js'
import { JobSearch, unknownJob } from './job-search.js'

type Context = OperationContext<object>
type Work = Parameters<Carrier['here']>[0]
type Follower = Pick<Context, 'emit' | 'isFollowed' | 'signal'>

/** A job that this process carries out. */
interface Running {
  readonly ticket: JobTicket
  readonly cancel: (reason: unknown) => void
  readonly followers: Set<Follower['emit']>
  /** Settles as its handler has, once that is recorded. */
  readonly done: Promise<unknown>
  progress?: object
}

/** How many jobs a node carries out at a time for the fleet's own users, and for each tenant. */
const MAX_RUNNING = { fleet: 1024, tenant: 32 } as const
const MESSAGE_LENGTH_MAX = 4096
/** An order that fails with one of these may have been carried out. */
const IN_DOUBT = ['ERR_CORE_NO_ANSWER', 'ERR_MIGRATION_OUTCOME_UNKNOWN', 'ERR_OWNERSHIP_OUTCOME_UNKNOWN']

/** The digest in the id of the job that a caller has ordered with a key. */
export const digestOfKey = ({ user }: Pick<Context, 'user'>, key: string): string => digestOf('key', user, key)

const runners = new WeakMap<object, JobRunner>()

/** The runner of the node that has these parts. */
export function runnerOf({ context }: OperationParts): JobRunner {
  const runner = runners.get(context)
  if (runner === undefined) throw new DwcpError('ERR_CORE_BUSY', `${context.options.id} is starting`, { retryable: true })
  return runner
}

/** Carries out the jobs of one node, and follows and cancels those of all nodes. */
export class JobRunner {
  readonly search: JobSearch
  readonly entryOf: (operation: string) => Operation | undefined
  readonly #parts: OperationParts
  /** By the digests in their ids. */
  readonly #running = new Map<string, Running>()

  /** Begins to end the jobs that an earlier process has left. */
  constructor(parts: OperationParts, entryOf: JobRunner['entryOf']) {
    this.#parts = parts
    this.entryOf = entryOf
    this.search = new JobSearch(parts, entryOf)
    runners.set(parts.context, this)
    const { closing, jobs } = parts.context
    jobs.changes.follow((record) => record.state !== 'running' && this.#running.get(digestIn(record.id))?.cancel(errorOf(record)))
    const nobody = { signal: closing, isFollowed: false, emit: () => undefined }
    for (const { id } of jobs.leftOver) void this.search.settle(id)
    // Only the end of this node makes that fail.
    for (const record of jobs.all()) if (this.#isLeftOver(record)) this.follow(record.id, nobody).catch(() => undefined)
  }

  /** Says what a call orders. Without a key it is a new job. @param named - The arguments that may be recorded. */
  ticketFor(
    {
      args,
      key,
      kind,
      named,
      operation,
    }: Pick<JobTicket, 'kind'> & { operation: string; args: object; named: object; key?: string | undefined },
    { role, tenant, user }: Context,
  ): JobTicket {
    const workload = 'workload' in args && typeof args.workload === 'string' ? args.workload : undefined
    const id = jobId(workload, key === undefined ? digestOf(randomUUID()) : digestOfKey({ user }, key))
    const caller = withoutUndefined({ key, role, tenant: role && tenant, user, workload })
    return { id, kind, operation, args: JSON.parse(JSON.stringify(named)), digest: digestOf(operation, args, caller.tenant), ...caller }
  }

  /**
   * Gives the result of the job that the ticket's key has started before, on whichever node. Otherwise `begin` carries the order out.
   * `context.signal` cancels the job, and `left` only ends the wait for it.
   */
  async order(ticket: JobTicket, context: Context, left: AbortSignal, begin: (carrier: Carrier) => Promise<unknown>): Promise<unknown> {
    const { jobs } = this.#parts.context
    const isKnown = async (): Promise<boolean> => {
      if (ticket.key !== undefined && jobs.get(ticket.id) === undefined) await this.search.survey(ticket.id)
      return jobs.get(ticket.id) !== undefined
    }
    const claim = ticket.key === undefined ? undefined : await this.search.claim(ticket.id, left)
    if (claim === undefined && ticket.key !== undefined) return this.#resultOf(ticket, context, left)
    let isCarried = false
    const { here, there } = this.#carrier(ticket, context)
    const carry = (carried: Promise<unknown>): Promise<unknown> => {
      isCarried = true
      return carried
    }
    try {
      // The claim outlasts a caller that has left, as its order does.
      const begun = Promise.try(begin, { here: (work) => carry(here(work)), there: (...call) => carry(there(...call)) })
      return await unlessAborted(
        left,
        begun.finally(() => claim?.[Symbol.dispose]()),
      )
    } catch (error) {
      // An earlier call with this key may have been slow, and have moved the workload meanwhile.
      if (isCarried || left.aborted || !(await isKnown())) throw error
      return this.#resultOf(ticket, context, left)
    }
  }

  /** Makes a job of what an order does, here or on the node that it is for. `context.signal` cancels it. */
  #carrier(ticket: JobTicket, context: Context): Carrier {
    const { calls } = this.#parts.fleet
    const here = async (work: Work): Promise<unknown> => {
      if (this.#parts.context.jobs.get(ticket.id) === undefined) this.#start(ticket, work, context)
      return this.#resultOf(ticket, context)
    }
    const there = async (node: NodeId, request: FleetRequest): Promise<unknown> => {
      if (!this.search.takesJobs(node)) return here(({ emit, signal }) => calls.call(node, request, signal, emit))
      const { emit, isFollowed, signal } = context
      try {
        await this.search.ask(node, { ...request, job: ticket }, signal, isFollowed ? emit : undefined)
        if (this.#parts.context.jobs.get(ticket.id)?.digest !== ticket.digest) throw clash(ticket.key)
      } catch (error) {
        // The node may have died, or the cancellation been lost. Whoever has heard of the job then leads to its end.
        const mayRun = signal.aborted || isDwcpError(error, 'ERR_CORE_NO_ANSWER') || isDwcpError(error, 'ERR_CORE_CLOSED')
        if (mayRun) await this.search.survey(ticket.id)
        if (!mayRun || this.#parts.context.jobs.get(ticket.id) === undefined) throw error
      }
      return this.#resultOf(ticket, context)
    }
    return { here, there }
  }

  /** Carries out a job that another node has passed on, and gives its record at its end. */
  async answer(ticket: JobTicket, work: Work, context: Context): Promise<readonly JobRecord[]> {
    const { closing, jobs } = this.#parts.context
    const outcome = this.#carrier(ticket, {
      ...context,
      role: ticket.role,
      tenant: ticket.tenant ?? context.tenant,
      user: ticket.user,
    }).here(work)
    const error = await outcome.then(() => undefined).catch((thrown: unknown) => thrown)
    const record = jobs.get(ticket.id)
    if (record === undefined || record.digest !== ticket.digest) throw error ?? clash(ticket.key)
    if (record.state === 'running') throw closing.aborted ? closing.reason : error
    return [record]
  }

  /** Waits for the job of a ticket, and gives its result or throws its error. `context.signal` cancels it. */
  async #resultOf({ digest, id, key }: JobTicket, context: Context, left?: AbortSignal): Promise<unknown> {
    const { closing, jobs } = this.#parts.context
    const { signal } = context
    if (jobs.get(id)?.digest !== digest)
      throw new DwcpError('ERR_CORE_OPERATION', `the key "${key}" belongs to a job with another order. Nothing was done`, {
        details: { reason: 'other-order' },
      })
    const running = this.#running.get(digestIn(id))
    // The caller does not wait for another node's answer to that, and finds the outcome in the job.
    const cancel = (): void => void (closing.aborted || this.cancel(id, signal.reason).catch(() => undefined))
    using _cancel = onAbort(signal, cancel)
    if (running !== undefined) {
      using _following = this.#attach(running, context)
      return await unlessAborted(left, running.done)
    }
    using waiting = new LinkedAbort(signal, left)
    const record = await this.follow(id, { ...context, signal: waiting.signal })
    if (record.digest !== digest) throw clash(key)
    if (record.state === 'succeeded') return record.result ?? null
    throw errorOf(record, record.node === this.#parts.node.id ? {} : { node: record.node })
  }

  /** Gives a job when it has ended, and its progress until then. @throws `ERR_CORE_UNKNOWN_JOB`, `ERR_CORE_CLOSED`, `signal.reason` */
  async follow(id: string, follower: Follower): Promise<JobRecord> {
    const { closing, jobs } = this.#parts.context
    using ending = new LinkedAbort(follower.signal, closing)
    const { signal } = ending
    // Ends with the job, or with the signal.
    for (;;) {
      const record = jobs.get(id)
      const running = this.#running.get(digestIn(id))
      if (record === undefined) throw unknownJob()
      if (record.state !== 'running' && running === undefined) return record
      signal.throwIfAborted()
      if (running !== undefined) {
        using _following = this.#attach(running, follower)
        await unlessAborted(signal, Promise.allSettled([running.done]))
      } else if (this.isOrphan(record)) await unlessAborted(signal, this.search.settle(id))
      else await this.#followThere(record, { ...follower, signal })
      await jobs.untilEnded(id, RETRY_MS, signal)
    }
  }

  /** Tells a job to give up, which may be too late. @throws `ERR_CORE_NO_ANSWER`, `ERR_CORE_DENIED` */
  async cancel(id: string, reason: unknown): Promise<void> {
    const record = this.#parts.context.jobs.get(id)
    this.#running.get(digestIn(id))?.cancel(reason)
    if (record?.state !== 'running' || record.node === this.#parts.node.id || this.isOrphan(record)) return
    await this.search.ask(record.node, { kind: 'job.cancel', id, why: messageOf(reason).slice(0, MESSAGE_LENGTH_MAX) })
  }

  /** Whether a job has no end, and no process that could give it one. */
  isOrphan(record: JobRecord): boolean {
    return this.#isLeftOver(record) || (record.state === 'running' && this.search.isDead(record.node))
  }

  /** Adds the progress to the record of a job that runs here. */
  withProgress(record: JobRecord): JobRecord {
    const progress = record.state === 'running' ? this.#running.get(digestIn(record.id))?.progress : undefined
    return progress === undefined ? record : { ...record, progress: JSON.parse(JSON.stringify(progress)) }
  }

  /** Resolves when the jobs of this process have ended, and their ends are recorded. */
  async idle(): Promise<void> {
    await Promise.allSettled([...this.#running.values()].map(({ done }) => done))
  }

  #isLeftOver({ id, node, state }: JobRecord): boolean {
    return state === 'running' && node === this.#parts.node.id && !this.#running.has(digestIn(id))
  }

  /** The record goes along, since a node that has restarted may have lost it. Gossip may bring the end sooner than an answer. */
  async #followThere(record: JobRecord, { emit, isFollowed, signal }: Follower): Promise<void> {
    const { jobs } = this.#parts.context
    using asking = new LinkedAbort(signal)
    const answered = this.search.ask(record.node, { kind: 'job.wait', record }, asking.signal, isFollowed ? emit : undefined)
    let isOver = false
    void Promise.allSettled([answered]).then(() => (isOver = true))
    const isDone = (): boolean => isOver || signal.aborted || jobs.get(record.id)?.state !== 'running' || this.isOrphan(record)
    while (!isDone()) await jobs.untilEnded(record.id, RETRY_MS, signal)
    asking.abort()
  }

  #attach({ followers, progress }: Running, { emit }: Follower): Disposable {
    if (progress !== undefined) emit(progress)
    followers.add(emit)
    return disposable(() => void followers.delete(emit))
  }

  #start(ticket: JobTicket, work: Work, context: Context): void {
    const { clock, closing, jobs } = this.#parts.context
    const { id: node } = this.#parts.node
    closing.throwIfAborted()
    const most = ticket.tenant === undefined ? MAX_RUNNING.fleet : MAX_RUNNING.tenant
    if ([...this.#running.values()].filter((one) => one.ticket.tenant === ticket.tenant).length >= most)
      throw new DwcpError('ERR_CORE_BUSY', `${node} carries out ${most} such jobs already: wait until one has ended`, { retryable: true })
    let record: JobRecord = { ...ticket, node, state: 'running', startedMs: clock.nowMs() }
    const abort = new AbortController()
    const { signal } = abort
    const emit = (event: object): void => {
      running.progress = event
      for (const follower of running.followers) follower(event)
    }
    const note = async (facts: JobFacts): Promise<void> => {
      signal.throwIfAborted()
      record = { ...record, facts, revision: (record.revision ?? 0) + 1 }
      const { witness, ...others } = facts
      const told = witness && this.search.ask(witness, { kind: 'job.witness', record }, signal)
      const [, heard] = await Promise.allSettled([jobs.write(record), told])
      signal.throwIfAborted()
      // The step itself says best what is wrong with that node.
      if (heard.status === 'rejected') await note(others)
    }
    // A prepared move still listens to its signal when its job has ended.
    let isOver = false
    const cancel = (reason: unknown): void => void (isOver || abort.abort(reason))
    const end = async (outcome: JobOutcome): Promise<void> => {
      isOver = true
      const ended = { ...record, ...outcome, endedMs: clock.nowMs() }
      const isSuccess = outcome.state === 'succeeded'
      const witness = isSuccess ? record.facts?.witness : undefined
      // A source that was frozen takes a failover to its target for its own move. The witness knows better, unless it is gone.
      if (witness !== undefined) await this.search.ask(witness, { kind: 'job.witness', record: ended }).catch(() => undefined)
      const { state } = jobs.get(ticket.id) ?? record
      if (state === 'running' || (isSuccess && state === 'interrupted')) return jobs.write(ended)
      if (state !== 'interrupted' || outcome.state === 'interrupted') return
      // This node was only frozen or cut off, and may prove what the others could not. Otherwise their word stands.
      const settled = this.entryOf(ticket.operation ?? '')?.job?.settle?.(record, this.#parts)
      const proven = await settled?.catch(() => undefined)
      if (proven !== undefined) await jobs.end(record, proven)
    }
    const run = async (): Promise<unknown> => {
      await jobs.write(record)
      try {
        signal.throwIfAborted()
        const result = await work({ ...context, signal, emit, send: async (event) => emit(event), isFollowed: true, note })
        await end({ state: 'succeeded', ...(isRecord(result) && { result }) })
        const overruled = jobs.get(ticket.id)
        if (overruled?.state === 'failed') throw errorOf(overruled)
        return result
      } catch (error) {
        // What a closing node has broken off is settled as if it had died.
        if (!closing.aborted) await end(outcomeOf(error, signal))
        throw error
      } finally {
        this.#running.delete(digestIn(ticket.id))
      }
    }
    const running: Running = { ticket, cancel, followers: new Set(), done: run() }
    // Its record has the error.
    running.done.catch(() => undefined)
    this.#running.set(digestIn(ticket.id), running)
  }
}

function outcomeOf(error: unknown, signal: AbortSignal): JobOutcome {
  const { code, retryable } = isDwcpError(error) ? error : { code: 'ERR_WORKLOAD_FAILED', retryable: false }
  const told = { code, retryable, message: messageOf(error).slice(0, MESSAGE_LENGTH_MAX), details: detailsOf(error) }
  if (IN_DOUBT.includes(code)) return { state: 'interrupted', error: told }
  const cancellation: unknown = signal.aborted ? signal.reason : isDwcpError(error, 'ERR_CORE_CANCELLED') && error
  if (cancellation === false) return { state: 'failed', error: told }
  return { state: 'cancelled', error: { code: 'ERR_CORE_CANCELLED', message: messageOf(cancellation).slice(0, MESSAGE_LENGTH_MAX) } }
}

/** Nodes that could not ask each other have started two jobs with one key, and the record of the other one counts. */
function clash(key: string | undefined): DwcpError {
  const message = `another order has started a job with the key "${key}" at the same time. This one may have been carried out too`
  return new DwcpError('ERR_CORE_INTERRUPTED', message)
}

function errorOf({ error, id, state }: JobRecord, added: object = {}): DwcpError {
  const { code = 'ERR_CORE_CANCELLED', details, message = `the job ${id} has ${state}`, retryable = false } = error ?? {}
  return new DwcpError(code, message, { retryable, details: { ...added, ...details } })
}
