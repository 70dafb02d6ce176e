import { unlessAborted, withoutUndefined } from '@dwcp/base'
import { DwcpError, type NodeId, uidOfDisks, type WorkloadId } from '@dwcp/interface/internal'
import * as v from 'valibot'
import { Epoch, type Origin } from '../../fleet/fleet-messages.js'
import { NEWS_WAIT_MS } from '../../limits.js'
import { deriveStatus, LOST_IN_WORDS, statusInWords, type WorkloadStatus } from '../../workloads/workload-status.js'
import { DryRunSchema, isDryRun } from './dry-run.js'
import { EXPECTATIONS, expectationsFor, withoutExpectations } from './expectations.js'
import { type Carrier, type Operation, type OperationContext, operationError } from './operation.js'

interface Namesake {
  readonly node: NodeId
  readonly uid?: string
  readonly isOff?: boolean
}

const Subject = v.object({ workload: v.string(), epoch: v.optional(Epoch), ...EXPECTATIONS })

/** Carries an operation out here, unless it names another `epoch` than its workload has. @throws `ERR_OWNERSHIP_EPOCH` */
export async function handleAsOwner(entry: Operation, args: unknown, context: OperationContext<object>): Promise<unknown> {
  const { epoch, workload = '' } = entry.forwarding === undefined ? {} : v.parse(Subject, args)
  const now = context.runtime.ownership.known(workload)?.epoch
  if (epoch === undefined || epoch === now) return entry.handle(args, context)
  throw new DwcpError('ERR_OWNERSHIP_EPOCH', `the command is for epoch ${epoch} of ${workload}, which has moved or begun anew since`, {
    details: { workload, reason: 'other-epoch' },
  })
}

/** Carries out an order that is no job. */
const plainCarrier = ({ events }: Operation, context: OperationContext<object>): Carrier => ({
  here: (work) => work(context),
  there(node, request) {
    const { emit, fleet, isFollowed, signal } = context
    return fleet.calls.call(node, request, signal, isFollowed && events ? emit : undefined)
  },
})

/** Carries an operation out here, or has the owner of its workload do it. */
export async function forwardOrHandle(
  entry: Operation,
  args: unknown,
  { origin, ...context }: OperationContext<object> & { readonly origin: Origin },
  carrier: Carrier = plainCarrier(entry, context),
): Promise<unknown> {
  const { forwarding } = entry
  const job = isDryRun(args) ? undefined : entry.job
  if (forwarding === undefined) return job?.route?.(args, context, carrier) ?? carrier.here((own) => entry.handle(args, own))
  const { fleet, node, signal } = context
  context.context.closing.throwIfAborted()
  const { epoch, ...expected } = v.parse(Subject, args)
  const { workload } = expected
  const owner =
    context.runtime.table.has(workload) || forwarding.needsNoOwner?.(workload, context)
      ? await hereOrNamesake(workload, { ...context, expected }, forwarding.isForOff)
      : ((await forwarding.inPlaceOfOwner?.(workload, context)) ??
        (await unlessAborted(signal, findOwner(workload, { ...context, expected }, forwarding.isForOff))))
  let result: unknown
  if (owner === node.id) result = await carrier.here((own) => handleAsOwner(entry, args, own))
  else {
    const order = withoutExpectations(args)
    const request = await forwarding.request(order, context, owner)
    const added = { ...newArgumentsFor(entry, order), ...(await expectationsFor(owner, expected, context)) }
    result = await carrier.there(owner, { ...added, ...request, ...withoutUndefined({ epoch }), ...origin })
    if (!v.is(entry.preview !== undefined && isDryRun(args) ? DryRunSchema : entry.result, result))
      throw operationError(`${owner} has answered "${request.kind}" in a form that this node does not know`)
  }
  if (isDryRun(args)) return result
  await fleet.view.until(() => forwarding.isPublished?.(result, { ...context, owner, workload }) ?? true, NEWS_WAIT_MS)
  return result
}

/** What a request gains if the call has `newArguments`: those, and the demand that the owner knows them. */
function newArgumentsFor({ newArguments = [] }: Operation, args: unknown): object {
  const given = Object.entries(args ?? {}).filter(([name, value]) => newArguments.includes(name) && value !== undefined && value !== false)
  return given.length === 0 ? {} : { ...Object.fromEntries(given), isStrict: true }
}

/** The node for an order whose name a workload of this node has: this one, unless the order expects a namesake on another. */
export async function hereOrNamesake(workload: WorkloadId, context: OperationContext, isForOff = false): Promise<NodeId> {
  const { expectedNode, uid } = context.expected ?? {}
  if ((uid ?? expectedNode) === undefined) return context.node.id
  return meantOf(await findNamesakes(workload, context), context, isForOff) ?? context.node.id
}

function meantOf(namesakes: readonly Namesake[], { expected, node }: OperationContext, isForOff: boolean): NodeId | undefined {
  const { expectedNode, uid } = expected ?? {}
  const isMeant = (one: Namesake): boolean =>
    (uid ?? expectedNode) === undefined ? one.node === node.id : (uid ?? one.uid) === one.uid && (expectedNode ?? one.node) === one.node
  const [meant, ...others] = namesakes.filter(isMeant)
  return meant !== undefined && others.length === 0 && (isForOff || !meant.isOff) ? meant.node : undefined
}

/** @throws `ERR_CORE_UNKNOWN_WORKLOAD` */
export async function findOwner(workload: WorkloadId, context: OperationContext, isForOff = false): Promise<NodeId> {
  const { disks, names, view } = context.fleet
  const unknown = (reason: string, message: string, known?: Pick<WorkloadStatus, 'status'>): DwcpError =>
    new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', message, { details: { workload, reason, ...(known && { status: known.status }) } })
  const namesakes = await findNamesakes(workload, context)
  if (namesakes.length > 1) {
    const meant = meantOf(namesakes, context, isForOff)
    if (meant !== undefined) return meant
    const offOn = meantOf(namesakes, context, true)
    if (offOn !== undefined) throw unknown('off', `${workload} on ${offOn} is off, and its namesake is not meant. Start it first`)
    const nodes = namesakes.map(({ isOff, node }) => (isOff ? `${node}, where it is off,` : node)).join(' and ')
    throw unknown('ambiguous', `${nodes} each have a workload named ${workload}: run the command on the right one, or name its uid`)
  }
  const found = (await names.find(workload)) ?? (isForOff ? await disks.findOff(workload) : undefined)
  if (found !== undefined) return found.node
  // An owner that cannot load a workload does not list it, and still takes `end` and `revive` for it.
  const { ended, keepers, owner } = context.runtime.ownership.known(workload) ?? {}
  if (owner !== undefined && ended === undefined && keepers !== undefined && view.unloadedOn(owner, workload) && view.isAlive(owner))
    return owner
  const off = context.fleet.statuses.off().find(({ id }) => id === workload)
  if (off !== undefined)
    throw unknown('off', `no node of the fleet runs ${workload}: it ${statusInWords(off.status)}, on ${off.node}. Start it first`, off)
  const last = context.runtime.table.location(workload)?.owner ?? view.workloadsOfGone().find(({ id }) => id === workload)?.node
  const [known] = context.fleet.statuses.known(workload)
  const fate = context.runtime.ownership.known(workload)?.ended
  if (known?.status === 'lost') throw unknown('lost', `${workload} is ${LOST_IN_WORDS}`, known)
  if (last === undefined && fate !== undefined) throw unknown('ended', `no node of the fleet runs ${workload} any more: ${fate}`, known)
  if (last === undefined || view.isMember(last)) throw unknown('missing', `no node of the fleet runs ${workload}`, known)
  const status = deriveStatus({ state: 'moved', isOwnerSilent: true })
  const message = `${workload} ${statusInWords(status)}: it was on ${last}, which is gone`
  throw new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', message, { details: { workload, node: last, status, reason: 'unreachable' } })
}

/** Fleets that have become one may each have used a name, and an order must not hit the wrong workload. Machines that are off count too. */
async function findNamesakes(
  workload: WorkloadId,
  { fleet: { calls, disks, view }, context }: OperationContext,
): Promise<readonly Namesake[]> {
  if (context.group !== undefined) return []
  const listed = view.workloads().filter(({ id }) => id === workload)
  const off = disks
    .heardOf(workload)
    .newest.filter((one) => one.isOff && !listed.some(({ node, uid }) => node === one.node || uid === uidOfDisks(one)))
    .map((one) => ({ node: one.node, uid: uidOfDisks(one), isOff: true }))
  const running = listed.filter(({ migration }) => migration === undefined || off.length > 0)
  if (running.length + off.length < 2) return []
  const isThere = async (node: NodeId): Promise<boolean> =>
    calls.call(node, { kind: 'find', workload, isStarting: false }).then(
      (epoch) => v.is(Epoch, epoch),
      () => true,
    )
  const answers = await Promise.all(running.map(({ node }) => isThere(node)))
  return [...running.filter((_, at) => answers[at]), ...off]
}
