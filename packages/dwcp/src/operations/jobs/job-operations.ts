import { LinkedAbort, unlessLate, withoutUndefined } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import * as v from 'valibot'
import { digestIn, JOB_KINDS, JOB_STATES, type Job, type JobRecord, JobRecordSchema } from '../../jobs/job-types.js'
import { Name } from '../../links/message-parser.js'
import { ROLES } from '../../node/operation-types.js'
import { DEPLOY, type OperationContext, type Operations, operation, operationError, VIEW } from '../entry/operation.js'
import { Described, JobKey, Text } from '../entry/schemas.js'
import { digestOfKey, runnerOf } from './job-runner.js'
import { unknownJob } from './job-search.js'

/** How long a question waits for the outcome of a job whose node has died. It then shows the job as running. */
const SETTLE_MS = 2000
/** How long a cancellation waits for the end of its job. */
const CANCEL_MS = 10_000
/** Gossip has spread the end of a job after this time, so a node no longer tells it when it is asked for its latest ones. */
const RECENT_MS = 30_000
/** The records of an answer must fit into one message. */
const ANSWER_LENGTH_MAX = 256 << 10

const Chosen = v.object({ id: v.optional(Text), key: JobKey, workload: v.optional(Text) })
const Records = v.array(JobRecordSchema)
const About = v.object({ record: JobRecordSchema })

/** The operations on the jobs of the fleet. */
export const JOB_OPERATIONS: Operations = {
  'jobs.list': operation({
    summary:
      'Lists the jobs and the incidents of the fleet, the newest first. Without `limit` it gives 100, and it gives all that run in any case.',
    ...VIEW,
    tenants: 'confined',
    args: v.object({
      workload: v.optional(Text),
      node: v.optional(Text),
      kind: v.optional(v.picklist(JOB_KINDS)),
      state: v.optional(v.picklist(JOB_STATES)),
      limit: v.optional(v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(10_000))),
    }),
    result: v.object({ jobs: v.array(Described('Job')) }),
    async handle({ kind, limit = 100, node, state, workload }, context) {
      const { search } = runnerOf(context)
      const told = await search.survey()
      const isWanted = (one: JobRecord): boolean =>
        maySee(one, context) &&
        one.workload === (workload ?? one.workload) &&
        one.node === (node ?? one.node) &&
        one.kind === (kind ?? one.kind)
      const all = await current([...context.context.jobs.all(), ...search.suspectedLosses()].filter(isWanted), told, context)
      const sorted = all.filter((one) => one.state === (state ?? one.state)).toSorted((one, other) => other.startedMs - one.startedMs)
      return { jobs: sorted.filter((one, at) => at < limit || one.state === 'running').map((one) => shown(one, context)) }
    },
  }),

  'jobs.get': operation({
    summary: 'Gives the job with this `id`, or the one that the caller has ordered with this `key`. With `workload` it must be about that.',
    ...VIEW,
    tenants: 'confined',
    args: Chosen,
    result: Described('Job'),
    handle: async (chosen, context) => shown(await find(chosen, context), context),
  }),

  'jobs.wait': operation({
    summary: 'Gives a job when it has ended, in whichever way. Events tell its progress, as its own operation does.',
    ...VIEW,
    tenants: 'confined',
    args: Chosen,
    result: Described('Job'),
    events: v.looseObject({}),
    async handle(chosen, context: OperationContext<object>) {
      const record = await find(chosen, context)
      const emit = (event: object): void => void (shown({ ...record, progress: {} }, context).progress && context.emit(event))
      return shown(record.state === 'running' ? await runnerOf(context).follow(record.id, { ...context, emit }) : record, context)
    },
  }),

  'jobs.cancel': operation({
    summary:
      'Tells a job to give up, and gives it when it has ended, or after 10 s. Its state says whether that was too late. The caller needs the role that ordering it needs.',
    ...DEPLOY,
    tenants: 'confined',
    args: Chosen,
    result: Described('Job'),
    async handle(chosen, context) {
      const { role, signal, tenant, user = 'an operator' } = context
      const { clock, jobs } = context.context
      const record = await find(chosen, context)
      const needed = runnerOf(context).entryOf(record.operation ?? '')?.role ?? 'admin'
      if (role !== undefined && (ROLES.indexOf(role) < ROLES.indexOf(needed) || (tenant ?? record.tenant) !== record.tenant))
        throw new DwcpError('ERR_CORE_DENIED', `only a caller who may order the job ${record.id} may cancel it`)
      await runnerOf(context).cancel(record.id, new DwcpError('ERR_CORE_CANCELLED', `the job was cancelled by ${user}`))
      using limit = new LinkedAbort(signal).abortAfter(clock, CANCEL_MS, () => undefined)
      const ended = runnerOf(context).follow(record.id, { signal: limit.signal, isFollowed: false, emit: () => undefined })
      return shown(await ended.catch(() => jobs.get(record.id) ?? record), context)
    },
  }),
}

/** The calls with which nodes look after jobs together, by their names on the wire. Each is answered with records. */
export const JOB_PEER_OPERATIONS: Operations = {
  'job.find': operation({
    summary: 'Gives what this node knows of a job, or else its own jobs that run or have just ended. Null refuses the claim of a key.',
    right: 'deploy',
    args: v.object({ id: v.optional(Name), isClaiming: v.optional(v.boolean()) }),
    result: v.nullable(Records),
    async handle({ id, isClaiming }, context) {
      const { clock, jobs } = context.context
      const isClaim = isClaiming && id !== undefined && jobs.get(id) === undefined
      if (isClaim && !runnerOf(context).search.yieldsTo(context.principal?.nodeId ?? '', id)) return null
      const isLatest = ({ endedMs, node }: JobRecord): boolean =>
        node === context.node.id && (endedMs === undefined || clock.nowMs() - endedMs < RECENT_MS)
      let length = 0
      return (id === undefined ? jobs.all().filter(isLatest).toReversed() : known(id, context))
        .map((record) => runnerOf(context).withProgress(record))
        .filter((record, at) => (length += JSON.stringify(record).length) <= ANSWER_LENGTH_MAX || at === 0)
    },
  }),

  'job.wait': operation({
    summary: 'Gives a job of this node when it has ended.',
    right: 'deploy',
    args: About,
    result: Records,
    events: v.looseObject({}),
    async handle({ record }, context: OperationContext<object>) {
      hear(record, context)
      return [await runnerOf(context).follow(record.id, context)]
    },
  }),

  'job.cancel': operation({
    summary: 'Tells a job of this node to give up.',
    right: 'deploy',
    args: v.object({ id: Name, why: v.string() }),
    result: Records,
    async handle({ id, why }, context) {
      if (context.context.jobs.get(id)?.node === context.node.id)
        await runnerOf(context).cancel(id, new DwcpError('ERR_CORE_CANCELLED', why))
      return []
    },
  }),

  'job.witness': operation({
    summary: 'Tells this node of a move to it, and of its success. The answer shows the caller if another node has ended that job.',
    right: 'deploy',
    args: About,
    result: Records,
    async handle({ record }, context) {
      const [former] = known(record.id, context)
      if (former?.state !== 'failed' || former.startedMs !== record.startedMs) hear(record, context)
      return known(record.id, context).filter(({ node, state }) => node === context.principal?.nodeId && state !== record.state)
    },
  }),

  'job.settle': operation({
    summary: 'Has the witness of a job end it, if the node of the job has restarted or is dead.',
    right: 'deploy',
    args: About,
    result: Records,
    async handle({ record }, context) {
      hear(record, context)
      const isOrphan = context.principal?.nodeId === record.node || runnerOf(context).search.isDead(record.node)
      if (isOrphan && record.facts?.witness === context.node.id) await runnerOf(context).search.settle(record.id)
      return known(record.id, context)
    },
  }),
}

async function find({ id, key, workload }: v.InferOutput<typeof Chosen>, context: OperationContext): Promise<JobRecord> {
  if ((id === undefined) === (key === undefined)) throw operationError('give either the "id" or the "key" of a job')
  const { jobs } = context.context
  const wanted = id ?? digestOfKey(context, key ?? '')
  const told = (jobs.get(wanted)?.state ?? 'running') === 'running' ? await runnerOf(context).search.survey(wanted) : []
  const [record] = await current([jobs.get(wanted) ?? []].flat(), told, context)
  const found =
    record ??
    runnerOf(context)
      .search.suspectedLosses()
      .find((one) => digestIn(one.id) === digestIn(wanted))
  if (found === undefined || !maySee(found, context) || found.workload !== (workload ?? found.workload)) throw unknownJob()
  return found
}

/** Ends the jobs whose nodes have died, and adds the progress that the others have `told`. */
async function current(records: readonly JobRecord[], told: readonly JobRecord[], context: OperationContext): Promise<JobRecord[]> {
  const orphans = records.filter((record) => runnerOf(context).isOrphan(record))
  await unlessLate(context.context.clock, SETTLE_MS, Promise.all(orphans.map(({ id }) => runnerOf(context).search.settle(id))))
  const progress = new Map(told.map((one) => [one.id, one.progress]))
  return records.map((known) => {
    const { progress: _outdated, ...record } = context.context.jobs.get(known.id) ?? known
    if (record.state !== 'running') return record
    return runnerOf(context).withProgress({ ...record, ...withoutUndefined({ progress: progress.get(record.id) }) })
  })
}

/** A caller from afar learns no path of a node, and a tenant only the course of what others have ordered for its workloads. */
function shown(record: JobRecord, context: OperationContext): Job {
  const { role, tenant } = context
  const { args, endedMs, error, id, key, kind, node, operation: name, progress, result, startedMs, state, user, workload } = record
  const course = { id, kind, state, node, args, startedMs, ...withoutUndefined({ workload, operation: name, endedMs }) }
  const isTenant = role !== undefined && tenant !== undefined
  const isForeign = isTenant && name !== undefined && record.tenant !== tenant
  const isLocal = role !== undefined && name !== undefined && runnerOf(context).entryOf(name)?.role === undefined
  const hasPath = isTenant && /(?<![\w.:/-])\//.test(error?.message ?? '')
  const isWithheld = isForeign || isLocal || hasPath
  const why = error && { code: error.code, message: isWithheld ? 'the operator of its node can see why' : error.message }
  return { ...course, ...withoutUndefined({ error: why, ...(!isForeign && { user, key, ...(!isLocal && { progress, result }) }) }) }
}

const known = (id: string, { context }: OperationContext): readonly JobRecord[] => [context.jobs.get(id) ?? []].flat()
const hear = (record: JobRecord, { context, node, principal }: OperationContext): void =>
  context.jobs.hear(record, principal?.nodeId ?? node.id)

const maySee = ({ workload }: JobRecord, { role, tenant }: OperationContext): boolean =>
  role === undefined || tenant === undefined || workload?.startsWith(`${tenant}/`) === true
