import { every, messageOf, unlessLate, withoutUndefined } from '@dwcp/base'
import type { NodeId, WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import { membersOf } from '../certificates/group-members.js'
import { askToVerify } from '../durable/ask-to-verify.js'
import type { BackupCopy, CopiesReport, CopyFinding, CopyStatus } from '../durable/copy-types.js'
import { askEach } from '../fleet/ask-each.js'
import { namedPlaces } from '../fleet/named-places.js'
import { Name } from '../links/message-parser.js'
import type { KnownDisks } from '../machines/off-copies.js'
import { verifySnapshots } from '../machines/operations/snapshot-operations.js'
import { programOfShard } from '../workloads/shard-count.js'
import { describeDisks, unprovenOf } from './disk-copies.js'
import { DEPLOY, type OperationContext, type Operations, operation, VIEW } from './entry/operation.js'
import { Amount, Count, ReadProgress, Text } from './entry/schemas.js'

type Asker = Pick<OperationContext, 'fleet' | 'node' | 'runtime' | 'signal'>

/** So many copies or findings, with reasons of this length, fit into a message. */
const PAGE_ITEMS = 64
const REASON_CHARACTERS = 400
const PROGRESS_MS = 500
/** The control plane needs a majority for its answer, and copies are listed without one. */
const BACKUPS_MS = 3_000

const Time = v.optional(Amount)
const Copy = v.object({
  workload: Text,
  node: Text,
  role: v.picklist(['owner', 'replica', 'spare', 'off', 'equal', 'old']),
  state: v.picklist(['healthy', 'bad', 'differs', 'incomplete', 'unknown']),
  reason: v.optional(v.string()),
  ageMs: Time,
  verifiedMs: Time,
  position: v.optional(v.object({ term: Count, index: Count })),
  generation: v.optional(Count),
})
const Findings = v.array(
  v.object({ workload: Text, node: Text, outcome: v.picklist(['bad', 'differs', 'not verified']), reason: v.string() }),
)
const Page = v.object({ copies: v.array(Copy), orderedBytes: Count })
const Which = v.object({ workload: v.optional(Name) })
const REPORT = {
  copies: v.array(Copy),
  backups: v.array(
    v.object({
      place: v.string(),
      tenant: v.optional(Text),
      workload: v.optional(Text),
      node: v.optional(Text),
      ageMs: Amount,
      verifiedMs: Time,
    }),
  ),
  unanswered: v.array(v.object({ node: Text, reason: v.string() })),
}
const Maybe = v.optional(v.string())
const Overview = v.object({ backups: v.array(v.object({ kind: v.string(), place: v.string(), tenant: Maybe, succeeded: Maybe })) })

/** The copies of workloads on all nodes. No owner is needed for them. */
export const COPY_OPERATIONS: Operations = {
  'copies.list': operation({
    summary:
      'Lists each copy of a workload with its shards, of the workloads of a spec, or of all, with its node, its age and when it was last verified, and its newest backup or the last one in each place. `unanswered` has the nodes that have not said what they have.',
    ...VIEW,
    needsOneWorkload: false,
    args: Which,
    result: v.object(REPORT),
    async handle({ workload }, context) {
      const reports: CopiesReport[] = []
      for (const one of meantBy(workload, context)) reports.push(await survey(one, context))
      return joined(reports)
    },
  }),

  'copies.verify': operation({
    summary:
      'Has each node read and compare its copies now, and then does `copies.list`. `findings` says what was wrong. Events `{ readBytes }` show the progress.',
    ...DEPLOY,
    needsOneWorkload: false,
    args: Which,
    result: v.object({ ...REPORT, findings: Findings }),
    events: ReadProgress,
    async handle({ workload }, context) {
      const reports: CopiesReport[] = []
      let readBytes = 0
      for (const one of meantBy(workload, context)) {
        const earlierBytes = readBytes
        reports.push(await verify(one, context, (bytes) => context.emit({ readBytes: (readBytes = earlierBytes + bytes) })))
      }
      return { ...joined(reports), findings: reports.flatMap(({ findings = [] }) => findings) }
    },
  }),
}

export const COPY_PEER_OPERATIONS: Operations = {
  copies: operation({
    summary: 'Describes the copies on this node whose names follow `after`.',
    right: 'view',
    args: v.object({ ...Which.entries, after: v.optional(v.string()) }),
    result: Page,
    handle: async ({ after, workload }, context) => pageHere(workload, after, context),
  }),

  'verify-copies': operation({
    summary: 'Reads and compares the copies on this node.',
    right: 'deploy',
    args: Which,
    result: Findings,
    handle: ({ workload }, context) => verifyHere(workload, context),
  }),
}

/** The workloads of a spec with `count`, or a workload with its shards. Undefined stands for all that there are. */
function meantBy(name: string | undefined, { context, fleet, runtime }: OperationContext): readonly (WorkloadId | undefined)[] {
  if (name === undefined) return [undefined]
  const granted = runtime.ownership.allKnown().flatMap(({ ended, workload }) => (ended === undefined ? [workload] : []))
  const shards = [...granted, ...fleet.view.workloads().map(({ id }) => id)].filter((id) => programOfShard(id) === name)
  return context.rules.workloadsOf(name) ?? [...new Set([name, ...shards.sort()])]
}

const joined = (reports: readonly CopiesReport[]): CopiesReport => ({
  copies: reports.flatMap(({ copies }) => copies),
  backups: reports.flatMap(({ backups }) => backups),
  unanswered: [...new Map(reports.flatMap(({ unanswered }) => unanswered).map((one) => [one.node, one])).values()],
})

async function verify(workload: WorkloadId | undefined, context: OperationContext, onRead: (bytes: number) => void): Promise<CopiesReport> {
  const before = await askDisks(workload, context)
  const { copies } = await survey(workload, context, before)
  const nodes = [...new Set(copies.flatMap(({ node, state }) => (state === 'unknown' ? [] : [node])))]
  const found = await withProgress(nodes, (node) => verifyOn(node, workload, copies, context), context, onRead)
  const disks = await askDisks(workload, context)
  const report = await survey(workload, context, disks)
  const former = before.flatMap(({ all }) => all)
  const isAnyChecked = copies.some(({ state }) => state !== 'unknown')
  // Old disks and those of a machine that is not durable have no check to miss, unless they are all that was asked for.
  const isOwed = ({ role, workload: id }: CopyStatus): boolean =>
    (workload !== undefined && !isAnyChecked) ||
    (role !== 'old' &&
      (context.runtime.ownership.known(id)?.keepers !== undefined || former.some((one) => one.id === id && one.replicas !== undefined)))
  const finding = ({ node, reason = '', workload: id }: CopyStatus, outcome: CopyFinding['outcome']): CopyFinding => ({
    workload: id,
    node,
    outcome,
    reason,
  })
  const others = [
    ...disks.flatMap((known) => (known.grant?.ended === undefined ? [] : unprovenOf(known, former))),
    ...copies.flatMap((one) => (one.state === 'unknown' && isOwed(one) ? [finding(one, 'not verified')] : [])),
    ...report.copies.flatMap((one) =>
      (one.role === 'off' || one.role === 'equal') && (one.state === 'bad' || one.state === 'differs') ? [finding(one, one.state)] : [],
    ),
  ]
  // Both the owner and the keeper may have found the same fault.
  const findings = new Map([...others, ...found.flat()].map((one) => [JSON.stringify([one.workload, one.node, one.outcome]), one]))
  return { ...report, findings: [...findings.values(), ...(await verifySnapshots(workload, context))] }
}

const shortened = <Item extends { readonly reason?: string | undefined }>(item: Item): Item =>
  item.reason === undefined ? item : { ...item, reason: item.reason.slice(0, REASON_CHARACTERS) }

/** @param after - Without it, only the progress is given. */
function pageHere(workload: WorkloadId | undefined, after: string | undefined, { runtime }: Asker): v.InferOutput<typeof Page> {
  const checks = runtime.durable.current?.checks
  const copies = after === undefined ? [] : (checks?.list(workload) ?? []).filter((copy) => copy.workload > after)
  return { copies: copies.slice(0, PAGE_ITEMS).map(shortened), orderedBytes: checks?.orderedBytes ?? 0 }
}

/** If there are too many findings, those about bad copies come first. */
async function verifyHere(workload: WorkloadId | undefined, { runtime, signal }: OperationContext): Promise<readonly CopyFinding[]> {
  const findings = (await runtime.durable.current?.checks.verify(workload, signal)) ?? []
  return findings
    .toSorted((one, other) => one.outcome.localeCompare(other.outcome))
    .slice(0, PAGE_ITEMS)
    .map(shortened)
}

async function pageOn(node: NodeId, workload: WorkloadId | undefined, after: string | undefined, context: Asker) {
  if (node === context.node.id) return pageHere(workload, after, context)
  return v.parse(Page, await context.fleet.calls.call(node, { kind: 'copies', ...withoutUndefined({ workload, after }) }, context.signal))
}

/** What one node says of its copy of a workload. */
export async function copyOn(node: NodeId, workload: WorkloadId, context: Asker): Promise<CopyStatus | undefined> {
  return (await pageOn(node, workload, '', context)).copies[0]
}

export async function verifyOn(
  node: NodeId,
  workload: WorkloadId | undefined,
  copies: readonly Pick<CopyStatus, 'node' | 'workload'>[],
  context: OperationContext,
): Promise<readonly CopyFinding[]> {
  const { fleet, signal } = context
  if (node === context.node.id) return verifyHere(workload, context)
  try {
    return await askToVerify(fleet.calls, node, workload, signal)
  } catch (error) {
    signal.throwIfAborted()
    const reason = messageOf(error)
    return copies.flatMap((copy) => (copy.node === node ? [{ workload: copy.workload, node, outcome: 'not verified', reason }] : []))
  }
}

/** Has each node `check` its copies, and meanwhile tells how many bytes they have read. */
async function withProgress(
  nodes: readonly NodeId[],
  check: (node: NodeId) => Promise<readonly CopyFinding[]>,
  context: OperationContext,
  onRead: (bytes: number) => void,
): Promise<readonly (readonly CopyFinding[])[]> {
  const reading = new Set<NodeId>()
  const counts = new Map<NodeId, { readonly first: number; readonly last: number }>()
  const count = async (node: NodeId): Promise<void> => {
    const page = await pageOn(node, undefined, undefined, context).catch(() => undefined)
    if (page !== undefined) counts.set(node, { first: counts.get(node)?.first ?? page.orderedBytes, last: page.orderedBytes })
  }
  using _progress = every(context.context.clock, PROGRESS_MS, () => {
    onRead([...counts.values()].reduce((sum, { first, last }) => sum + Math.max(0, last - first), 0))
    for (const node of reading) void count(node)
  })
  return await askEach(nodes, async (node) => {
    await count(node)
    reading.add(node)
    const findings = await check(node)
    reading.delete(node)
    void count(node)
    return findings
  })
}

/** What this node has heard of the disks of each name. */
function heardDisks(workload: WorkloadId | undefined, { fleet: { disks } }: OperationContext): readonly KnownDisks[] {
  const byName = new Map<WorkloadId, KnownDisks['all']>()
  for (const one of disks.known())
    if (workload === undefined || one.id === workload) byName.set(one.id, [...(byName.get(one.id) ?? []), one])
  return [...byName].map(([id, all]) => disks.heardOf(id, all))
}

/** The same, but the nodes themselves are asked about durable workloads that are off, since a checksum may be newer than gossip. */
function askDisks(workload: WorkloadId | undefined, context: OperationContext): Promise<readonly KnownDisks[]> {
  const ask = async (known: KnownDisks): Promise<KnownDisks> =>
    known.grant?.ended !== undefined && known.all.some(({ replicas }) => replicas !== undefined)
      ? context.fleet.disks.survey(known.grant.workload)
      : known
  return Promise.all(heardDisks(workload, context).map(ask))
}

/** The nodes that are said to have a workload or its disks. It is empty if all nodes are to be asked. */
function namedHolders(workload: WorkloadId, disks: readonly KnownDisks[] | undefined, context: OperationContext): readonly NodeId[] {
  const { fleet, runtime } = context
  const places = namedPlaces(fleet.view, runtime.ownership, (id) => id === workload)
  return places === undefined
    ? []
    : [...places, ...(disks ?? heardDisks(workload, context)).flatMap(({ all }) => all)].map(({ node }) => node)
}

async function survey(workload: WorkloadId | undefined, context: OperationContext, disks?: readonly KnownDisks[]): Promise<CopiesReport> {
  const { fleet, node: self, runtime, signal } = context
  const { group } = context.context
  const isWanted = (id: WorkloadId): boolean => workload === undefined || id === workload
  const copies = new Map<string, CopyStatus>()
  const add = (copy: CopyStatus): void => {
    const key = JSON.stringify([copy.workload, copy.node])
    if (!copies.has(key)) copies.set(key, copy)
  }
  /** A node says only what its checks have found of such disks. Their role follows from those of all nodes. */
  const atRest = new Map<string, CopyStatus>()
  const unanswered = new Map<NodeId, string>()
  const ask = async (node: NodeId): Promise<void> => {
    if (node !== self.id && !fleet.view.isMember(node)) return void unanswered.set(node, 'it does not answer')
    for (let after: string | undefined = ''; after !== undefined;) {
      const page: readonly CopyStatus[] = (await pageOn(node, workload, after, context)).copies
      for (const copy of page)
        if (copy.role === 'off') atRest.set(JSON.stringify([copy.workload, node]), { ...copy, node })
        else add({ ...copy, node })
      const last: string | undefined = page[PAGE_ITEMS - 1]?.workload
      after = last !== undefined && last > after ? last : undefined
    }
  }
  const grants = runtime.ownership.allKnown().filter((grant) => grant.ended === undefined && isWanted(grant.workload))
  const members = group === undefined ? [] : membersOf(group.group)
  const nodes = new Set([self.id, ...members, ...self.fleet.nodes().map(({ id }) => id)])
  const named = workload === undefined ? [] : namedHolders(workload, disks, context)
  const asked = named.length === 0 ? nodes : nodes.intersection(new Set([self.id, ...named]))
  const [backups] = await Promise.all([
    backupsOf(workload, context),
    askEach([...asked], (node) => ask(node).catch((error: unknown) => void unanswered.set(node, messageOf(error)))),
  ])
  signal.throwIfAborted()
  const silenceOf = (node: NodeId): string | undefined =>
    asked.has(node) ? unanswered.get(node) : nodes.has(node) ? 'it was not asked' : 'it is not in the fleet'
  // Without a group, the record of a workload that has left is only history.
  for (const { keepers = [], owner, workload: id } of grants.filter((grant) => group !== undefined || grant.owner === self.id))
    for (const node of keepers) {
      const silence = silenceOf(node)
      const known =
        silence === undefined
          ? ({ state: 'bad', reason: 'its node has no copy' } as const)
          : ({ state: 'unknown', reason: silence } as const)
      add({ workload: id, node, role: node === owner ? 'owner' : 'replica', ...known })
    }
  for (const known of disks ?? heardDisks(workload, context)) {
    for (const one of known.all)
      if (one.sizeBytes > 0 || one.isIncomplete || one.damage !== undefined)
        add(describeDisks(one, known, atRest.get(JSON.stringify([one.id, one.node])), silenceOf(one.node)))
    const { ended, keepers = [], owner, workload: id = '' } = known.grant ?? {}
    for (const node of ended === undefined ? [] : keepers)
      if (silenceOf(node) === undefined && !atRest.has(JSON.stringify([id, node])))
        add({ workload: id, node, role: node === owner ? 'off' : 'equal', state: 'bad', reason: 'its node has no copy' })
  }
  // Gossip may not have brought the record of these disks yet.
  for (const copy of atRest.values()) add(copy)
  // A replica knows only that it has all answers of its owner, which may be cut off together with it.
  const owners = new Map([...copies.values()].flatMap((one) => (one.role === 'owner' ? [[one.workload, one]] : [])))
  for (const [key, copy] of copies) {
    const { ageMs = 0, position } = owners.get(copy.workload) ?? {}
    if (copy.role === 'replica' && position?.term === copy.position?.term && ageMs > (copy.ageMs ?? ageMs))
      copies.set(key, { ...copy, ageMs })
  }
  const order = (one: CopyStatus): number => Copy.entries.role.options.indexOf(one.role)
  return {
    copies: [...copies.values()].sort(
      (one, other) => one.workload.localeCompare(other.workload) || order(one) - order(other) || one.node.localeCompare(other.node),
    ),
    backups,
    unanswered: [...unanswered].map(([node, reason]) => ({ node, reason })),
  }
}

/** The newest backup that has the workload, or without one the last in each place, as the control plane on this node knows them. */
async function backupsOf(workload: WorkloadId | undefined, { context, node, signal }: OperationContext): Promise<readonly BackupCopy[]> {
  const { clock, rules } = context
  const overview = v.safeParse(Overview, await unlessLate(clock, BACKUPS_MS, node.operations.call('control.overview', {}, { signal })))
  const outcomes = (overview.success ? overview.output.backups : []).map((one) => ({ ...one, atMs: Date.parse(one.succeeded ?? '') }))
  const describe = (place: string, atMs: number, tenant: string | undefined): BackupCopy => {
    const drill = outcomes.find((one) => one.kind === 'drill' && one.place === place && one.tenant === tenant && one.atMs >= atMs)
    return { place, ageMs: Math.max(0, clock.nowMs() - atMs), ...withoutUndefined({ tenant, verifiedMs: drill?.atMs }) }
  }
  if (workload === undefined)
    return outcomes.flatMap(({ atMs, kind, place, tenant }) =>
      kind === 'backup' && !Number.isNaN(atMs) ? describe(place, atMs, tenant) : [],
    )
  const last = rules.lastBackupOf(workload)
  return last === undefined ? [] : [{ ...describe(last.place, Date.parse(last.time), undefined), workload, node: last.node }]
}
