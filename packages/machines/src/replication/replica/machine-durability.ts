import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { sleep, withoutUndefined } from '@dwcp/base'
import { createRequestClient, protocolError } from '@dwcp/base/moves'
import type { Durability, DurabilitySite, HostedWorkload, ReplicaStore, StoredWorkload, WorkloadSpec } from '@dwcp/interface'
import * as v from 'valibot'
import { machineError } from '../../errors.js'
import type { MoveSite } from '../../move/move-site.js'
import { Arrival } from '../../move/off/arrival.js'
import { writeHints } from '../../move/reuse/hints.js'
import { MachineFiles } from '../../qemu/machine-files.js'
import { holdArguments } from '../../qemu/switchover-hold.js'
import { CATCH_UP_BYTE } from '../primary/changes.js'
import { readCopyRecord } from '../primary/copy-record.js'
import { BlocksQuestionSchema } from '../primary/disk-blocks.js'
import { CheckQuestionSchema } from '../primary/disk-check.js'
import { ReplicatedDisks } from '../primary/replicated-disks.js'
import { MachineCopy } from './machine-copy.js'

type OpenParts = Pick<DurabilitySite, 'clock' | 'transport'>

/** Starts a machine. One that goes on from a copy gets no secrets, so that a take-over does not wait for them. The copy has the last ones. */
type Run = (spec: WorkloadSpec, isFromCopy: boolean) => Promise<HostedWorkload>

const CHANNEL = 'dwcp.kept-disks.1'
const ANSWER_TIMEOUT_MS = 50_000
/** A question may overtake the head of its catch-up, and waits so many times for it. */
const HEAD_POLLS = 1_000
const POLL_MS = 10
/** An owner of 3.3.0 sends null when a change is taken back. */
const Question = v.object({ workload: v.string(), token: v.string(), step: v.optional(v.string()), next: v.nullish(v.string()) })

/** How machines are durable. */
export function machineDurability(site: MoveSite, run: Run): Durability {
  return {
    open: (parts: OpenParts) => openCopies(site, run, parts),
    async settingsOf(id) {
      const record = await site
        .filesOf(id)
        .readRecord()
        .catch(() => undefined)
      return record?.definition.durable
    },
  }
}

async function openCopies(site: MoveSite, run: Run, { clock, transport }: OpenParts): Promise<ReplicaStore> {
  const copies = new Map<string, MachineCopy>()
  /** The machines that run on their copies. */
  const primaries = new Map<string, ReplicatedDisks>()
  const copyOf = (id: string): MachineCopy => {
    // The first move to this node would otherwise wait for the answer.
    if (copies.size === 0) void holdArguments()
    const copy = copies.get(id) ?? new MachineCopy(site, id)
    copies.set(id, copy)
    return copy
  }
  for (const name of await readdir(site.directory)) {
    const record = await readCopyRecord(new MachineFiles(join(site.directory, name)))
    if (record !== undefined) copyOf(record.id).record = record
  }
  const requests = createRequestClient({
    transport,
    clock,
    channel: CHANNEL,
    maxRemembered: 64,
    async answer(_from, question) {
      const { next, step, token, workload } = v.parse(Question, question)
      if (step === 'next')
        return (copies.get(workload) ?? new MachineCopy(site, workload)).recordNext(token, next ?? undefined).then(() => ({}))
      if (step !== undefined) {
        const asked = v.parse(CheckQuestionSchema, question)
        const copy = copies.get(workload) ?? new MachineCopy(site, workload)
        return asked.step === 'exists' ? { exists: copy.exists } : copy.check.answer(token, asked)
      }
      const asked = v.parse(BlocksQuestionSchema, question)
      for (let polls = 0; polls < HEAD_POLLS && copies.get(workload)?.token !== token; polls++) await sleep(clock, POLL_MS)
      if (copies.get(workload)?.token !== token) throw protocolError('no such catch-up is under way')
      return copyOf(workload).hashes(asked)
    },
  })
  const own = async ({ id, replica }: HostedWorkload, epoch: number): Promise<void> => {
    if (!(replica instanceof ReplicatedDisks)) throw new TypeError(`${id} is no machine of this driver`)
    // Known from here on, so that a record on the disk is found even if the next step fails.
    const copy = copyOf(id)
    const { token } = copy.check
    copy.check.reset()
    // The replicas of a machine that has arrived are chosen by its settings while this is under way.
    if (replica.hasArrived) copy.record ??= { id, settings: replica.settings }
    await replica.begin(epoch, (node, question, signal) =>
      requests.request(node, withoutUndefined({ ...question, workload: id }), { timeoutMs: ANSWER_TIMEOUT_MS, signal }),
    )
    // Disks with neither a marker file nor a copy record would pass for the machine's newest after a crash, although a replica has gone on.
    if (replica.hasArrived) await site.filesOf(id).removeMark()
    primaries.set(id, replica)
    void replica.finished.then(({ kind }) => {
      if (primaries.get(id) !== replica) return
      primaries.delete(id)
      // A catch-up that has begun may have written already.
      if (kind === 'moved' && copy.check.token === token) copy.check.reset(replica.comparison.checksumsAtHandOver)
    })
    await copy.dropAside()
    await copy.read()
  }
  return {
    list: () => [...copies.values()].flatMap((copy) => describe(copy) ?? []),
    async find(id) {
      const copy = copies.get(id)
      // A take-over begins with this.
      await copy?.check.readBack()
      await copy?.read()
      const stored = copy && describe(copy)
      return stored && { ...stored, isRunning: copy.isRunning }
    },
    disk: copyOf,
    takes: (firstByte) => firstByte === CATCH_UP_BYTE,
    own,
    overlapsArrival: true,
    async create(spec, start) {
      // This may refuse the machine, and changes no copy.
      const machine = await run({ ...spec, durable: start.settings }, false)
      try {
        await own(machine, await start.claim())
        return machine
      } catch (error) {
        await machine.close()
        throw error
      }
    },
    // The copy that this node keeps stays whole beside the machine, until that runs here.
    async target(id) {
      await copies.get(id)?.setAside()
      // The move does not wait for this, and fails if the copy is found bad before the switchover.
      void copies.get(id)?.check.readBack()
      return new Arrival(site, copies.get(id))
    },
    async boot(id) {
      const record = await copyOf(id).read()
      const lineage = record?.position && (await copyOf(id).bringBack())
      const why = record?.damage === undefined ? 'is not whole' : `is bad: ${record.damage}`
      if (!record || !lineage) throw machineError('ERR_MACHINE_DISKS', `the copy of ${id} on this node ${why}`)
      const boot = { replaces: [], isForced: true, ...(lineage.note !== undefined && { note: lineage.note }) }
      return run({ id, machine: lineage.machine, durable: record.settings, boot: { ...boot, isFromCopy: true } }, true)
    },
    whyUnfit: async (id) => copies.get(id)?.whyUnfit(),
    verify: (id, check) => (primaries.get(id)?.comparison ?? copyOf(id).check).verify(check),
    markDamaged(id, damage) {
      const mark = (): Promise<void> => copyOf(id).markDamaged(damage)
      return primaries.get(id)?.abandon(mark) ?? mark()
    },
    retire: async (id, isOwner) => copies.get(id)?.retire(isOwner),
    async [Symbol.asyncDispose]() {
      requests[Symbol.dispose]()
      await Promise.all([...copies.values()].map((copy) => copy.close()))
      // They would otherwise be lost with the process, or be written to the directory of a node that has closed.
      await writeHints()
    },
  }
}

function describe({ check: { verifiedMs }, record }: MachineCopy): StoredWorkload | undefined {
  if (record === undefined) return undefined
  const { damage, id, mark = '', position, settings } = record
  const content = position && { life: '', checkpointIndex: 0, checkpointDigest: mark, ends: [position] }
  return { id, content, settings, program: undefined, outlivesNode: true, verifiedMs, ...(damage !== undefined && { damage }) }
}
