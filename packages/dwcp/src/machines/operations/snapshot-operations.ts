import { messageOf, withoutUndefined } from '@dwcp/base'
import { DwcpError, isDwcpError, type NodeId, uidOfDisks, type WorkloadId } from '@dwcp/interface/internal'
import * as v from 'valibot'
import { isRevoked } from '../../certificates/revoked.js'
import type { CopyFinding } from '../../durable/copy-types.js'
import { askEach } from '../../fleet/ask-each.js'
import type { NodeDisks } from '../../fleet/disk-records.js'
import type { JobKind, JobOutcome, JobRecord } from '../../jobs/job-types.js'
import { MACHINE_KIND } from '../../kinds/kind-names.js'
import { findOwner, hereOrNamesake } from '../../operations/entry/forwarding.js'
import {
  DEPLOY,
  type JobRules,
  type OperationContext,
  type OperationParts,
  type Operations,
  operation,
  VIEW,
} from '../../operations/entry/operation.js'
import { Count, Flag, ReadProgress, Text } from '../../operations/entry/schemas.js'
import { runnerOf } from '../../operations/jobs/job-runner.js'
import { failure } from '../../operations/jobs/job-search.js'
import { callAsTenant } from '../../rulebook.js'
import { requireExpected } from '../../workload-uids.js'
import { stepOn } from './snapshot-steps.js'
import {
  findSnapshot,
  isOfMachine,
  ownSnapshots,
  type PlacedSnapshot,
  snapshotError,
  snapshotInWords,
  surveySnapshots,
} from './snapshot-survey.js'

const MAX_SNAPSHOTS = 64
/** No quota bounds the disks of a tenant, so its snapshots are few. */
const MAX_SNAPSHOTS_OF_TENANT = 8
export const SnapshotName: v.GenericSchema<string> = v.pipe(
  v.string(),
  v.regex(/^\w[\w.-]{0,63}$/, 'it may have up to 64 letters, digits, dots, hyphens and underscores'),
)
const Chosen = v.object({ workload: Text, name: SnapshotName, on: v.optional(Text) })
const Notes = v.array(v.string())
const Listed = v.object({
  workload: Text,
  uid: v.optional(Text),
  name: Text,
  node: Text,
  time: Text,
  storedBytes: Count,
  description: v.optional(v.string()),
  isOfFormerDisks: v.boolean(),
  problem: v.optional(v.string()),
  stays: v.optional(v.string()),
})

/** The operations on the snapshots of machines. Any node takes them, and has the nodes with the disks and the snapshots do the work. */
export const SNAPSHOT_OPERATIONS: Operations = {
  'snapshot.take': operation({
    summary:
      'Takes a snapshot of the disks of a virtual machine, whose guest keeps running. It is stored on the node of the machine, with only what has changed since the last one there. `name` defaults to the time. Events `{ readBytes }` show the progress.',
    ...DEPLOY,
    tenants: 'confined',
    args: v.object({ workload: Text, name: v.optional(SnapshotName), description: v.optional(v.pipe(v.string(), v.maxLength(256))) }),
    expects: 'by itself',
    job: { ...onMachine('snapshot.take', 'snapshot'), settle: settleTake },
    result: v.object({ ...Listed.entries, notes: Notes }),
    events: ReadProgress,
    handle: ({ description, name, workload }, context) =>
      confined(workload, context, () => take({ workload, description, name: name ?? nameOfTime(context.context.clock.nowMs()) }, context)),
  }),

  'snapshot.list': operation({
    summary:
      'Lists the snapshots of one virtual machine or of all, the oldest first, and with `isLocal` only those on this node. `stays` says why one has not followed its machine, and `unanswered` has the nodes that have not said what they have.',
    ...VIEW,
    tenants: 'confined',
    args: v.object({ workload: v.optional(Text), isLocal: Flag }),
    result: v.object({ snapshots: v.array(Listed), unanswered: v.array(Text) }),
    async handle({ isLocal, workload }, context) {
      const tenant = context.role && context.tenant
      const survey = (): ReturnType<typeof surveySnapshots> => surveySnapshots(workload, context, isLocal)
      const { snapshots, unanswered } = await (workload === undefined ? survey() : confined(workload, context, survey))
      const own = snapshots.filter((one) => tenant === undefined || one.workload.startsWith(`${tenant}/`)).map(listed)
      return { snapshots: tenant === undefined ? own : own.map(withoutPaths), unanswered }
    },
  }),

  'snapshot.restore': operation({
    summary:
      'Gives a virtual machine the disks of a snapshot, and loses what it has written since. One that runs has its plug pulled when they are whole, and boots from them. `on` chooses among snapshots of one name. Events `{ readBytes }` show the progress.',
    ...DEPLOY,
    tenants: 'confined',
    audited: ['workload', 'name', 'on'],
    args: Chosen,
    expects: 'by itself',
    job: onMachine('snapshot.restore', 'restore'),
    result: v.object({ node: Text, time: Text, isRunning: v.boolean(), notes: Notes }),
    events: ReadProgress,
    preview: (args, context) =>
      confined(args.workload, context, async () => {
        const { machine, snapshot } = await planRestore(args, context)
        const power = machine.isOff ? 'It stays off' : 'Its plug would be pulled, and it would boot from them'
        return [`${args.workload} on ${machine.node} would get the disks of ${snapshotInWords(snapshot)}. ${power}`]
      }),
    handle: (args, context) =>
      confined(args.workload, context, async () => {
        const { name, workload } = args
        const { machine, snapshot } = await planRestore(args, context)
        const order = { step: 'restore', workload, name, from: snapshot.node, uid: uidOfDisks(machine) } as const
        const { isRunning = false, notes } = await stepOn(machine.node, order, context, context.emit)
        if (!machine.isOff && !isRunning)
          throw snapshotError(workload, 'not-started', notes.at(-1) ?? `${workload} has its disks, but is off`)
        return { node: machine.node, time: listed(snapshot).time, isRunning, notes }
      }),
  }),

  'snapshot.delete': operation({
    summary: 'Deletes a snapshot of a virtual machine. Its other snapshots stay whole. `on` chooses among snapshots of one name.',
    ...DEPLOY,
    tenants: 'confined',
    args: Chosen,
    expects: 'by itself',
    result: v.object({ node: Text, notes: Notes }),
    preview: (args, context) =>
      confined(args.workload, context, async () => [`${snapshotInWords(await findExpected(args, context))} would be deleted`]),
    handle: (args, context) => confined(args.workload, context, async () => remove(await findExpected(args, context), args.on, context)),
  }),

  'snapshot.clone': operation({
    summary:
      'Makes the virtual machine `as` from the snapshot `name` of another, or from its present disks, and starts it. It gets these `ports` or else free ones on loopback, and an identity of its own for cloud-init. Events `{ readBytes }` show the progress.',
    ...DEPLOY,
    audited: ['workload', 'name', 'on', 'as', 'ports'],
    args: v.object({
      workload: Text,
      as: v.pipe(v.string(), v.regex(/^\w[\w./-]{0,127}$/, 'it may have up to 128 letters, digits and any of . / - _')),
      name: v.optional(SnapshotName),
      on: v.optional(Text),
      ports: v.optional(v.pipe(v.array(v.pipe(v.string(), v.maxLength(64))), v.maxLength(32))),
    }),
    expects: 'by itself',
    job: onMachine('snapshot.clone', 'clone'),
    result: v.object({ node: Text, isRunning: v.boolean(), notes: Notes }),
    events: ReadProgress,
    async handle({ as, name, on, ports, workload }, context) {
      const snapshot = name === undefined ? undefined : await findToCopy('clone', { workload, name, on }, context)
      // The machine's node has its definition. A snapshot outlives that node.
      const node = await findMachine(workload, context).then(
        ({ node: home }) => (context.fleet.view.knows(home) ? home : (snapshot?.node ?? home)),
        (error: unknown) => (context.expected === undefined ? snapshot?.node : undefined) ?? Promise.reject(error),
      )
      const order = { step: 'clone', workload, as, name, ports, from: snapshot?.node ?? node } as const
      const { isRunning = false, notes } = await stepOn(node, order, context, context.emit)
      return { node, isRunning, notes }
    },
  }),
}

/** Those that are jobs, and that other nodes pass on to the node of the machine. */
export const SNAPSHOT_JOBS: Operations = Object.fromEntries(Object.entries(SNAPSHOT_OPERATIONS).filter(([, { job }]) => job !== undefined))

/** A job runs on the node of its machine. Without such a node it runs here, where the handler says best what is wrong. */
function onMachine(name: `snapshot.${string}`, kind: JobKind): JobRules<{ readonly workload: WorkloadId }> {
  return {
    kind,
    async route(args, context, { here, there }) {
      const { node, principal } = context
      const { workload } = args
      const home = await findHome(workload, { ...context, expected: args }).catch(() => node.id)
      if (home === node.id || !runnerOf(context).search.takesJobs(home)) return here(async (own) => SNAPSHOT_JOBS[name]?.handle(args, own))
      return there(home, { ...withoutUndefined({ ...args, onBehalfOf: principal }), workload, kind: name })
    },
  }
}

/** A snapshot is there whole or not at all, so the node that was storing it knows the outcome when it is back. */
async function settleTake(record: JobRecord, parts: OperationParts): Promise<JobOutcome | undefined> {
  const { facts: { snapshot: name } = {}, node, workload = '' } = record
  if (node !== parts.node.id || name === undefined) return undefined
  const taken = (await ownSnapshots(workload, parts)).find((one) => one.name === name)
  if (taken === undefined) return failure(record, `no snapshot of ${workload} was taken`)
  return { state: 'succeeded', result: { ...listed({ ...taken, node, holders: [node], isOfFormerDisks: false }), notes: [] } }
}

/** Says what {@link deleteSnapshots} would do. */
export async function previewSnapshotDeletion(workload: WorkloadId, context: OperationContext): Promise<readonly string[]> {
  const { snapshots } = await surveySnapshots(workload, context)
  return snapshots.map((one) => `${snapshotInWords(one)} would be deleted`)
}

/**
 * Deletes all snapshots of a machine on the nodes that answer.
 * @param homes - The nodes that have had its newest disks. Snapshots may be on their way there.
 * @returns them, each with the reason if it is still there
 */
export async function deleteSnapshots(
  workload: WorkloadId,
  homes: readonly NodeId[],
  context: OperationContext,
): Promise<readonly { readonly name: string; readonly node: NodeId; readonly reason?: string | undefined }[]> {
  const { snapshots } = await surveySnapshots(workload, context)
  const reasons = new Map<NodeId, string | undefined>()
  for (const node of new Set([...snapshots.flatMap(({ holders }) => holders), ...(snapshots.length > 0 ? homes : [])]))
    reasons.set(node, await stepOn(node, { step: 'delete', workload }, context).then(() => undefined, messageOf))
  return snapshots.flatMap(({ holders, name }) => holders.map((node) => ({ name, node, reason: reasons.get(node) })))
}

/** Has each node read its snapshots of one machine, or of all. */
export async function verifySnapshots(wanted: WorkloadId | undefined, context: OperationContext): Promise<readonly CopyFinding[]> {
  const { view } = context.fleet
  const published = view.snapshots().filter((one) => one.workload === (wanted ?? one.workload))
  const { snapshots, unanswered } = await surveySnapshots(wanted, context)
  const held = snapshots.flatMap(({ holders, workload }) => holders.map((node) => ({ node, workload })))
  const verifyOn = async (node: NodeId, workloads: ReadonlySet<WorkloadId>): Promise<readonly CopyFinding[]> => {
    const findings: CopyFinding[] = []
    for (const workload of workloads) {
      try {
        if (unanswered.includes(node)) throw new Error('it does not answer')
        const { notes } = await stepOn(node, { step: 'verify', workload }, context)
        findings.push(...notes.map((reason) => ({ workload, node, outcome: 'bad', reason }) as const))
      } catch (error) {
        context.signal.throwIfAborted()
        findings.push({ workload, node, outcome: 'not verified', reason: `its snapshots were not read: ${messageOf(error)}` })
      }
    }
    return findings
  }
  const byNode = Map.groupBy([...held, ...published.filter(({ node }) => unanswered.includes(node))], ({ node }) => node)
  return (await askEach([...byNode], ([node, own]) => verifyOn(node, new Set(own.map(({ workload }) => workload))))).flat()
}

/** The node of the machine is told last, whether it has the snapshot or not, since that may be on its way there. */
async function remove(
  snapshot: PlacedSnapshot,
  on: NodeId | undefined,
  context: OperationContext,
): Promise<{ readonly node: NodeId; readonly notes: readonly string[] }> {
  const { disks, view } = context.fleet
  const { holders, name, node, takenMs, workload } = snapshot
  // One of two copies may be damaged, and the other sound.
  if (on !== undefined && holders.length > 1)
    return { node: on, notes: (await stepOn(on, { step: 'delete', workload, name, takenMs }, context)).notes }
  const answers = (one: NodeId): boolean => one === context.node.id || view.isAlive(one)
  const homes = disks.newest().flatMap((one) => (one.id === workload ? [one.node] : []))
  const notes: string[] = []
  const comesBack = (one: NodeId): string => `${one} does not answer, and may have a copy of ${name}. If that comes back, delete it again`
  for (const one of [...holders.filter((each) => !homes.includes(each)), ...homes]) {
    const deleteThere = async (): Promise<unknown> =>
      notes.push(...(await stepOn(one, { step: 'delete', workload, name, takenMs }, context)).notes)
    if (holders.includes(one)) await deleteThere()
    else if (answers(one)) await deleteThere().catch(() => notes.push(comesBack(one)))
  }
  const silent = view
    .snapshots()
    .filter((one) => !holders.includes(one.node) && !answers(one.node) && !isRevoked(one.node, context.context.options))
  for (const one of silent) if (one.workload === workload && one.takenMs.includes(takenMs)) notes.push(comesBack(one.node))
  return { node, notes }
}

async function take(
  { description, name, workload }: { readonly workload: WorkloadId; readonly name: string; readonly description: string | undefined },
  context: OperationContext<{ readBytes: number }>,
): Promise<v.InferOutput<typeof Listed> & { readonly notes: readonly string[] }> {
  const machine = await findMachine(workload, context)
  const { identity, node: from } = machine
  const all = (await surveySnapshots(workload, context)).snapshots
  const snapshots = all.filter((one) => isOfMachine(one, machine) || one.holders.includes(from))
  // One node keeps a name only once, even if it is that of an earlier machine's snapshot.
  const namesake = snapshots.find((one) => one.name === name)
  if (namesake !== undefined)
    throw snapshotError(workload, 'name-taken', `there is ${snapshotInWords(namesake)}: delete it, or choose another name`)
  const most = context.role && context.tenant ? MAX_SNAPSHOTS_OF_TENANT : MAX_SNAPSHOTS
  if (snapshots.length >= most)
    throw snapshotError(workload, 'too-many', `${workload} has ${snapshots.length} snapshots, and ${most} are allowed: delete one first`)
  const { domains, rules } = context.context
  await rules.refresh(workload, context.signal)
  // A node outside the trusted domain is not asked for snapshots, so those of its machine are added where the others are.
  const takesMore = (node: NodeId): boolean =>
    node === from ||
    (domains.isUntrusted(from) && rules.whyNotOn(workload, node) === undefined && !context.fleet.view.metadata(node)?.isDraining)
  const [parent] = snapshots
    .filter((one) => isOfMachine(one, machine) && one.problem === undefined && takesMore(one.node))
    .sort((one, other) => other.usedMs - one.usedMs)
  const node = parent?.node ?? from
  // Orders that come together have all passed the count above, so the node counts again in their turns.
  const mostThere = most - snapshots.filter(({ holders }) => !holders.includes(node)).length
  const order = { step: 'take', workload, from, name, identity, description, parent: parent?.name, most: mostThere } as const
  if (node === context.node.id) await context.note({ snapshot: name })
  const { notes } = await stepOn(node, order, context, context.emit).catch((cause: unknown) => {
    // The causes speak of "it", and a silent node may have finished.
    if (!isDwcpError(cause) || context.signal.aborted || cause.code === 'ERR_CORE_NO_ANSWER') throw cause
    throw new DwcpError(cause.code, `no snapshot of ${workload} was taken: ${cause.message}`, { cause, details: { workload, node } })
  })
  // It is too late for a cancellation.
  const taken = await findSnapshot({ workload, name, on: node }, { ...context, signal: context.context.closing })
  return { ...listed({ ...taken, isOfFormerDisks: false }), notes }
}

async function planRestore(
  args: v.InferOutput<typeof Chosen>,
  context: OperationContext,
): Promise<{ readonly machine: NodeDisks; readonly snapshot: PlacedSnapshot }> {
  const { name, workload } = args
  const snapshot = await findSnapshot(args, context)
  const machine = await findMachine(workload, context).catch((cause: unknown) => {
    if (!isDwcpError(cause, 'ERR_CORE_UNKNOWN_WORKLOAD') && !isDwcpError(cause, 'ERR_CORE_DISKS')) throw cause
    const advice = `A snapshot also makes a new machine: dwcp snapshot clone ${workload} NAME --from ${name}`
    throw new DwcpError(cause.code, `${cause.message}. ${advice}`, { cause, details: { workload } })
  })
  if (isOfMachine(snapshot, machine)) return { machine, snapshot }
  const advice = `A new machine can be made from it: dwcp snapshot clone ${workload} NAME --from ${name} --on ${snapshot.node}`
  throw snapshotError(
    workload,
    'other-machine',
    `${snapshotInWords({ ...snapshot, isOfFormerDisks: true })} is not restored into this one. ${advice}`,
  )
}

/** The `uid` of an order is that of the snapshot's machine, which may be gone. */
async function findExpected(args: v.InferOutput<typeof Chosen>, context: OperationContext): Promise<PlacedSnapshot> {
  const snapshot = await findSnapshot(args, context)
  const { newest } = context.fleet.disks.heardOf(args.workload)
  const machine = newest.find((one) => isOfMachine(snapshot, one))
  requireExpected(context.expected, { node: machine?.node, uid: uidOfDisks(machine ?? snapshot) })
  const isMeant = (args.on ?? context.expected) !== undefined || machine === undefined || machine.node === context.node.id
  if (isMeant || newest.every((one) => isOfMachine(snapshot, one))) return snapshot
  const why = `several machines are named ${args.workload}, and ${snapshotInWords(snapshot)} is of the one on ${machine.node}`
  throw snapshotError(args.workload, 'ambiguous', `${why}: name its uid, or add --on ${snapshot.node}`)
}

/** Finds a snapshot that is to be copied. That of an earlier machine of the name must be asked for with `on`. */
export async function findToCopy(
  verb: string,
  args: Parameters<typeof findSnapshot>[0],
  context: OperationContext,
): Promise<PlacedSnapshot> {
  const { on, workload } = args
  const snapshot = await findExpected(args, context)
  if (!snapshot.isOfFormerDisks || on !== undefined || context.fleet.disks.heardOf(workload).newest.length === 0) return snapshot
  const advice = `to ${verb} it all the same, add --on ${snapshot.node}`
  throw snapshotError(workload, 'other-machine', `that is ${snapshotInWords(snapshot)}: ${advice}`)
}

const findHome = (workload: WorkloadId, context: OperationContext): Promise<NodeId> =>
  (context.runtime.table.has(workload) ? hereOrNamesake : findOwner)(workload, context, true)

/** The newest disks of a machine that is on or off. */
export async function findMachine(workload: WorkloadId, context: OperationContext): Promise<NodeDisks> {
  const node = await findHome(workload, context)
  const { all } = await context.fleet.disks.survey(workload)
  const disks = all.find((one) => one.node === node && one.kind === MACHINE_KIND && (one.sizeBytes > 0 || one.isIncomplete))
  if (disks !== undefined) requireExpected(context.expected, { node, uid: uidOfDisks(disks) })
  if (disks !== undefined) return disks
  throw new DwcpError('ERR_CORE_UNSUPPORTED', `exports and snapshots are for virtual machines with disks, and ${workload} is none`, {
    details: { workload },
  })
}

/** Keeps a tenant to its own machines. */
export async function confined<T extends object>(
  workload: WorkloadId,
  { role, tenant }: OperationContext,
  call: () => Promise<T>,
): Promise<T> {
  const result = await callAsTenant(role && tenant, workload, call)
  return (role && tenant) === undefined ? result : withoutPaths(result)
}

/** These sentences may repeat an error of the node, and a tenant is not to learn its paths. */
function withoutPaths<T extends object>(result: T): T {
  const { notes, problem, stays }: { notes?: readonly string[]; problem?: string; stays?: string } = result
  const told = (text: string): string =>
    /(?<![\w.:/-])\//.test(text) ? 'a file of the node is concerned, which its operator can see' : text
  return { ...result, ...withoutUndefined({ notes: notes?.map(told), problem: problem && told(problem), stays: stays && told(stays) }) }
}

const nameOfTime = (nowMs: number): string => new Date(nowMs).toISOString().slice(0, 19).replaceAll(':', '-')

function listed({ holders: _holders, identity, takenMs, usedMs: _usedMs, ...rest }: PlacedSnapshot): v.InferOutput<typeof Listed> {
  return { ...rest, ...(identity !== '' && { uid: uidOfDisks({ identity }) }), time: new Date(takenMs).toISOString() }
}
