// What one node does for an order about snapshots. It fetches the archive that it needs from the node that has it, as a backup does.
import { randomUUID } from 'node:crypto'
import { messageOf, sleep, withoutUndefined } from '@dwcp/base'
import {
  type ArchiveStore,
  DwcpError,
  isDwcpError,
  type NodeId,
  type SnapshotFile,
  type SnapshotStore,
  type StoredBytes,
  uidOfDisks,
  type WorkloadId,
} from '@dwcp/interface/internal'
import * as v from 'valibot'
import { giveUpState } from '../../durable/give-up-state.js'
import type { ArchiveRequest } from '../../fleet/fleet-messages.js'
import { asAsked, withMemory } from '../../fleet/room.js'
import { MACHINE_KIND } from '../../kinds/kind-names.js'
import { Name } from '../../links/message-parser.js'
import { type OperationContext, type Operations, operation } from '../../operations/entry/operation.js'
import { Count } from '../../operations/entry/schemas.js'
import { requireExpected } from '../../workload-uids.js'
import { afterMoves } from '../snapshot-custody.js'
import { type Note, noteText, parseNote, stoppedNote } from '../wanted-note.js'
import { ownSnapshots, SnapshotSchema, snapshotError } from './snapshot-survey.js'

/** `from` is the node with the machine or the snapshot that is read. */
type Step = { readonly workload: WorkloadId } & (
  | {
      readonly step: 'take'
      readonly from: NodeId
      readonly name: string
      readonly identity: string
      readonly description?: string | undefined
      readonly parent?: string | undefined
      readonly most?: number | undefined
    }
  | { readonly step: 'restore'; readonly from: NodeId; readonly name: string; readonly uid?: string | undefined }
  | {
      readonly step: 'clone'
      readonly from: NodeId
      readonly as: WorkloadId
      readonly name?: string | undefined
      readonly ports?: readonly string[] | undefined
    }
  | { readonly step: 'delete'; readonly name?: string | undefined; readonly takenMs?: number }
  | { readonly step: 'verify' }
  | { readonly step: 'accept'; readonly from: NodeId; readonly files: readonly SnapshotFile[] }
)

interface Outcome {
  /** What the user has to know. */
  readonly notes: readonly string[]
  readonly isRunning?: boolean | undefined
  /** The states of the snapshots that were accepted. */
  readonly kept?: readonly string[] | undefined
}

/** A step that is under way. */
interface Work extends OperationContext {
  readonly progress: { readBytes: number }
}

const PROGRESS_MS = 500
const Maybe = v.optional(v.string())
const Subject = { workload: Name, from: Name }
const File = v.object({ state: Name, name: Maybe, since: Maybe, sizeBytes: Count, usedMs: Count })
const StepSchema = v.variant('step', [
  v.object({ step: v.literal('take'), ...Subject, name: Name, identity: Name, description: Maybe, parent: Maybe, most: v.optional(Count) }),
  v.object({ step: v.literal('restore'), ...Subject, name: Name, uid: Maybe }),
  v.object({ step: v.literal('clone'), ...Subject, as: Name, name: Maybe, ports: v.optional(v.array(v.string())) }),
  v.object({ step: v.literal('delete'), workload: Name, name: Maybe, takenMs: v.exactOptional(Count) }),
  v.object({ step: v.literal('verify'), workload: Name }),
  v.object({ step: v.literal('accept'), ...Subject, files: v.array(File) }),
])
const OutcomeSchema = v.object({ notes: v.array(v.string()), isRunning: v.optional(v.boolean()), kept: v.optional(v.array(v.string())) })
/** The steps of this process, by the random tickets of their orders. */
const underWay = new Map<string, Work['progress']>()

/** The calls with which nodes look after snapshots together, by their names on the wire. */
export const SNAPSHOT_PEER_OPERATIONS: Operations = {
  snapshots: operation({
    summary: 'Lists the snapshots that this node keeps, of one machine or of all.',
    right: 'view',
    args: v.object({ workload: v.optional(Name) }),
    result: v.array(SnapshotSchema),
    handle: ({ workload }, context) => ownSnapshots(workload, context),
  }),

  'snapshot-step': operation({
    summary: 'Stores, accepts, verifies or deletes a snapshot on this node, or makes the disks of a machine or of a clone here.',
    right: 'deploy',
    args: v.object({ ticket: Name, order: StepSchema }),
    result: OutcomeSchema,
    handle: ({ order, ticket }, context) => carryOut(order, ticket, context),
  }),

  'snapshot-progress': operation({
    summary: 'Says how many bytes such a step has read.',
    right: 'view',
    args: v.object({ ticket: Name }),
    result: Count,
    handle: async ({ ticket }) => underWay.get(ticket)?.readBytes ?? 0,
  }),
}

/** Has a node carry a step out, and gives its progress to `emit`. */
export async function stepOn(
  node: NodeId,
  order: Step,
  call: OperationContext,
  emit?: (progress: { readBytes: number }) => void,
): Promise<Outcome> {
  const { context, fleet, principal, signal } = call
  const { workload } = order
  const ticket = randomUUID()
  const isHere = node === call.node.id
  const done = new AbortController()
  const follow = async (): Promise<void> => {
    // Ends with the step.
    for (;;) {
      await sleep(context.clock, PROGRESS_MS, done.signal)
      const ask = (): Promise<unknown> => fleet.calls.call(node, { kind: 'snapshot-progress', ticket }, done.signal).catch(() => undefined)
      const readBytes = isHere ? underWay.get(ticket)?.readBytes : await ask()
      if (v.is(Count, readBytes) && readBytes > 0 && !done.signal.aborted) emit?.({ readBytes })
    }
  }
  follow().catch(() => undefined)
  try {
    if (isHere) return await carryOut(order, ticket, call)
    const origin = withoutUndefined({ onBehalfOf: principal })
    const request = { kind: 'snapshot-step', workload, ticket, order: withoutUndefined(order), ...origin } as const
    return v.parse(OutcomeSchema, await fleet.calls.call(node, request, signal))
  } finally {
    done.abort()
  }
}

async function carryOut(order: Step, ticket: string, call: OperationContext): Promise<Outcome> {
  const signal = AbortSignal.any([call.signal, call.context.closing])
  const work = { ...call, signal, progress: { readBytes: 0 } }
  const { workload } = order
  underWay.set(ticket, work.progress)
  try {
    if (order.step === 'restore') return await restore(order, work)
    if (order.step === 'clone') return await clone(order, work)
    if (order.step === 'accept') return await accept(order, work)
    if (order.step === 'verify') return await verify(workload, work)
    const { snapshots } = storeOf(work)
    if (order.step === 'delete') return { notes: [(await snapshots.delete(workload, order.name, signal, order.takenMs)) ?? []].flat() }
    const read = <T>(since: string | undefined, keep: (archive: StoredBytes) => Promise<T>): Promise<T> =>
      withArchive(order, { use: 'snapshot', ...withoutUndefined({ since }) }, work, keep)
    return { notes: await snapshots.take(workload, { ...order, read, signal }) }
  } finally {
    underWay.delete(ticket)
    // Best effort: the next look follows soon.
    await call.fleet.snapshots.look().catch(() => undefined)
  }
}

/** Reads the snapshots of a machine now. Each note names a damaged one. */
async function verify(workload: WorkloadId, work: Work): Promise<Outcome> {
  const { snapshots } = storeOf(work)
  if (snapshots.care === undefined) throw new DwcpError('ERR_CORE_UNSUPPORTED', 'its driver verifies none')
  await snapshots.care.verify(workload, async () => undefined, work.signal)
  const all = await snapshots.list(workload)
  return { notes: all.flatMap(({ name, problem }) => (problem === undefined ? [] : `the snapshot ${name} is damaged: ${problem}`)) }
}

/** Takes the snapshots of a machine from a node that it has left. */
async function accept(order: Extract<Step, { step: 'accept' }>, work: Work): Promise<Outcome> {
  const { context, fleet, node, runtime } = work
  const { files, workload } = order
  const { care } = storeOf(work).snapshots
  const { local } = fleet.disks
  await context.rules.refresh(workload, work.signal)
  await local.read(workload)
  const why = care === undefined ? 'its driver takes none' : context.rules.whyNotOn(workload, node.id)
  if (care === undefined || why !== undefined) throw snapshotError(workload, 'not-allowed', `they may not be on ${node.id}: ${why}`)
  const requireMachine = (): void => {
    if (!local.records().some(({ id, standing }) => id === workload && standing === 'own'))
      throw snapshotError(workload, 'moved', `${workload} is no longer on ${node.id}`)
  }
  async function* whileWanted(bytes: StoredBytes, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    for await (const piece of afterMoves(bytes, { ...context, ...runtime }, signal)) {
      requireMachine()
      yield piece
    }
  }
  requireMachine()
  const fetch: Parameters<typeof care.accept>[2] = (file, keep, signal) =>
    withArchive(order, { file }, { ...work, signal }, (bytes) => keep(whileWanted(bytes, signal)))
  return { notes: [], kept: await care.accept(workload, files, fetch, work.signal) }
}

/**
 * The guest runs until the restored disks are whole, so a full disk, a damaged snapshot or a cancellation costs nothing. They become the
 * next generation of its disks, as if the guest had written them, so all other copies are old ones.
 */
async function restore(order: Extract<Step, { step: 'restore' }>, work: Work): Promise<Outcome> {
  const { context, fleet, node, runtime, signal } = work
  const { local } = fleet.disks
  const { workload } = order
  const notes: string[] = []
  const gone = (): Error => snapshotError(workload, 'moved', `${workload} has left ${node.id} meanwhile: run the command again`)
  let former: { readonly isOff: boolean; readonly isStopped: boolean } | undefined
  const requireRoom = (memoryBytes: number): void => {
    const why = context.rules.whyNotOn(workload, node.id)
    if (why !== undefined) throw snapshotError(workload, 'not-allowed', `it may not be on ${node.id}: ${why}`)
    context.room.require(workload, withMemory(context.room.needsOf(workload), memoryBytes))
  }
  const takeOver = async (): Promise<void> => {
    const record = await local.read(workload)
    if (record?.standing !== 'own') throw gone()
    requireExpected({ workload, uid: order.uid }, { node: node.id, uid: uidOfDisks(record) })
    const namesake = fleet.view.workloads().find(({ id, uid }) => id === workload && uid !== undefined && uid !== uidOfDisks(record))
    if (!record.isOff && context.group === undefined && namesake !== undefined) {
      const why = `${workload} could not boot again while another workload of that name runs on ${namesake.node}: stop one of them first`
      throw snapshotError(workload, 'name-taken', why)
    }
    signal.throwIfAborted()
    former = record
    local.restoring.add(workload)
    // A clean shutdown would only serve disks that are about to be replaced.
    await fleet.wanted.stop(workload, { by: record.isOff ? 'order' : 'restore', timeoutMs: 0 })
    if ((await fleet.disks.findOff(workload))?.node !== node.id) throw gone()
    const { ended, keepers } = runtime.ownership.known(workload) ?? {}
    if (ended === undefined || keepers === undefined) return
    // The replicas count as equal to the machine's disks for as long as its last epoch is the newest.
    await giveUpState(runtime.ownership, { workload, ending: ended }, context)
    if (former.isOff && keepers.length > 1) notes.push(`${workload} has no replica until it starts`)
  }
  // A machine that ran is wanted again with its restored disks, so it also boots if this process ends before it has done that.
  const asBefore = (): Partial<Note> => ({
    isStopped: former?.isStopped ?? false,
    isToStart: former?.isOff ? undefined : true,
    given: undefined,
  })
  const noteFor = (present: string | undefined): string => noteText({ ...parseNote(MACHINE_KIND, present), ...asBefore() })
  try {
    const write = (archive: StoredBytes): Promise<readonly string[]> =>
      storeOf(work).restore(workload, [archive], { replaces: [], signal, inPlace: { noteFor, requireRoom, takeOver } })
    notes.push(...(await withArchive(order, { snapshot: order.name }, work, write)))
  } catch (error) {
    if (former === undefined || context.closing.aborted) throw error
    local.restoring.delete(workload)
    // Best effort: the first error says more.
    await local.amend(workload, asBefore).catch(() => undefined)
    if (!former.isOff) await boot(workload, work)
    throw error
  }
  local.restoring.delete(workload)
  await local.read(workload)
  const failure = former?.isOff ? undefined : await boot(workload, work)
  return { notes: [...notes, ...(failure ? [failure] : [])], isRunning: !former?.isOff && failure === undefined }
}

async function clone(order: Extract<Step, { step: 'clone' }>, work: Work): Promise<Outcome> {
  const { context, fleet, node, signal } = work
  const { as, name, ports } = order
  await context.rules.refresh(as, signal)
  const why = context.rules.whyNotOn(as, node.id)
  if (why !== undefined) throw snapshotError(as, 'not-allowed', `${as} may not be on ${node.id}: ${why}`)
  const { all } = await fleet.disks.survey(as)
  const holder = all[0]?.node ?? (await fleet.names.find(as))?.node ?? (work.runtime.table.has(as) ? node.id : undefined)
  if (holder !== undefined) throw snapshotError(as, 'name-taken', `the name ${as} is in use on ${holder}: choose another one for the clone`)
  if (context.rules.declaredOf(as) !== undefined)
    throw snapshotError(as, 'name-taken', `a spec declares ${as}: choose another name for the clone`)
  const others = fleet.disks.newest()
  const original = others.find(({ id }) => id === order.workload)
  let isLeftOff = false
  const leaveOff = (archived: string | undefined): string => {
    isLeftOff = true
    return stoppedNote(MACHINE_KIND, archived)
  }
  const notes = await withArchive(order, { use: 'clone', ...withoutUndefined({ snapshot: name }) }, work, (archive) =>
    storeOf(work).restore(as, [archive], { replaces: [], signal, clone: { ports, others }, leaveOff, original }),
  )
  await fleet.disks.local.read(as)
  if (isLeftOff) return { notes, isRunning: false }
  const failure = await boot(as, work)
  return { notes: [...notes, ...(failure ? [failure] : [])], isRunning: failure === undefined }
}

/** Starts a machine of this node with what it last needed. @returns why it is off, if it is */
async function boot(workload: WorkloadId, work: Work): Promise<string | undefined> {
  const { fleet, runtime } = work
  const needs = fleet.disks.local.needsOf(workload)
  try {
    await callAsNode('run-machine', { machine: workload, ...(needs && asAsked(needs)) }, work)
  } catch (error) {
    // The control loop may be quicker, and starts it from the same disks.
    const isTaken = isDwcpError(error, 'ERR_OWNERSHIP_EPOCH') && (runtime.table.has(workload) || work.context.rules.declaredOf(workload))
    if (!isTaken) return `${workload} has its disks, but is off: ${messageOf(error)}`
  }
  return undefined
}

/** These calls are not cancelled with the order, since that would leave the machine off. */
const callAsNode = (name: string, args: Record<string, unknown>, { context, node }: Work): Promise<unknown> =>
  node.operations.call(name, args, { signal: context.closing, user: `node:${node.id}` })

/** Gives an archive to `use`. Its sender is done when the last byte is read, since it would not wait for a long sync or a stop. */
async function withArchive<T>(
  { from, workload }: { readonly from: NodeId; readonly workload: WorkloadId },
  archive: ArchiveRequest,
  { fleet, progress, signal }: Work,
  use: (archive: StoredBytes) => Promise<T>,
): Promise<T> {
  const drained = Promise.withResolvers<void>()
  async function* counted(bytes: StoredBytes): AsyncGenerator<Uint8Array> {
    for await (const piece of bytes) {
      signal.throwIfAborted()
      progress.readBytes += piece.length
      yield piece
    }
    drained.resolve()
  }
  let result: Promise<T> | undefined
  const sink = async (bytes: StoredBytes): Promise<void> => {
    result = use(counted(bytes))
    await Promise.race([result, drained.promise])
  }
  try {
    await fleet.checkpoints.fetch(from, workload, sink, { archive, signal })
  } catch (error) {
    // An archive that was whole is used, whatever its sender says afterwards.
    return await (result ?? Promise.reject(error)).catch(() => Promise.reject(error))
  }
  if (result === undefined) throw snapshotError(workload, 'unreachable', `${from} has sent no archive of ${workload}`)
  return result
}

function storeOf({ context, node }: OperationContext): Pick<ArchiveStore, 'restore'> & { readonly snapshots: SnapshotStore } {
  const store = context.kinds.require(MACHINE_KIND).archives
  if (store?.snapshots === undefined) throw new DwcpError('ERR_CORE_UNSUPPORTED', `the driver of machines on ${node.id} has no snapshots`)
  return { snapshots: store.snapshots, restore: (...order) => store.restore(...order) }
}
