import { randomUUID } from 'node:crypto'
import { readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { checkArray, checkNumber, checkString, messageOf, withoutUndefined } from '@dwcp/base'
import { type HostedWorkload, type HostingDriver, uidOfDisks, type WorkloadSpec } from '@dwcp/interface/internal'
import * as v from 'valibot'
import { RESTORING, settleSwap } from '../../backup/disk-swap.js'
import { MachineArchives } from '../../backup/machine-archives.js'
import { afterRestoresIn } from '../../backup/restore-machine.js'
import { definitionNameOf, ImageStart, type SecretsOf } from '../../containers/image-start.js'
import { MAX_DISK_IMAGE_BYTES } from '../../disk-images/disk-image.js'
import { InlineStart } from '../../disk-images/inline-start.js'
import { readDisks, requireDefinedDisks } from '../../disks/disk-bitmaps.js'
import { createDisks, growDisks, requireFormerDisks } from '../../disks/disk-images.js'
import { requireClearDisks } from '../../disks/disk-names.js'
import { nextGeneration, readLineage, writeLineage } from '../../disks/lineage.js'
import { machineError, namingFullDisk } from '../../errors.js'
import { MoveSite } from '../../move/move-site.js'
import { Arrival } from '../../move/off/arrival.js'
import { MachineDisks } from '../../move/off/machine-disks.js'
import { OffMachine } from '../../move/off/off-machine.js'
import { macOf } from '../../network/bridge-card.js'
import { removeLinks } from '../../replication/primary/linked-disks.js'
import { requireWholeDisks } from '../../replication/primary/whole-disks.js'
import { planDurability, prepareDurability, requireReplicatedDrives } from '../../replication/replica/durable-start.js'
import { machineDurability } from '../../replication/replica/machine-durability.js'
import { BridgeOffer } from '../bridge-offer.js'
import { closeDefaultCard } from '../default-card.js'
import { parseVolumes } from '../image-volumes.js'
import { MachineFiles } from '../machine-files.js'
import { reservedMemoryOf } from '../machine-site.js'
import { QemuProcess } from '../qemu-process.js'
import { withMac } from '../recorded-settings.js'
import { KIND, Machine } from '../running/machine.js'

/** Where a node keeps what its virtual machines are, and what they have. */
export interface QemuDriverOptions {
  /** The folder of definitions, such as `db.json`. Each is read when it is used, and QEMU runs with this as its working directory. */
  readonly definitions: string
  /** The folder for disks, logs and sockets, with a directory for each machine. */
  readonly directory: string
  /** Gives the machine of an image its secrets at each start. @defaultValue it has only those that it was given while it ran */
  readonly secretsOf?: SecretsOf | undefined
  /** The disk space for the memory of guests that have left, which makes their way back cheap. @defaultValue 16 GiB */
  readonly baselineSpaceBytes?: number | undefined
  /** The most that the `allow` of a machine without a file may name, in the same form, such as `*.example.com:443`. @defaultValue none */
  readonly allow?: readonly string[] | undefined
  /** The bridges of this host that machines may be on. @defaultValue none */
  readonly allowBridge?: readonly string[] | undefined
  /** Says why a machine may not be on one of those. @defaultValue each machine may */
  readonly whyNoBridge?: ((id: string, bridge: string) => Promise<string | undefined>) | undefined
}

/** What the node adds to a spec. A driver that is used without a node gets none. */
const Boot = v.optional(
  v.object({
    note: v.exactOptional(v.string()),
    uid: v.optional(v.string()),
    replaces: v.array(v.string()),
    isForced: v.boolean(),
    isBlank: v.optional(v.boolean()),
  }),
  {
    replaces: [],
    isForced: false,
  },
)
/** The directories in which a move, an image or a snapshot is prepared, beside that of its machine. */
const SCRATCH = /^[0-9a-f]{16}\.(trial|arriving|image|snapshot)$/

/**
 * Creates the driver for QEMU virtual machines, of kind `qemu`. A spec names its definition as `machine`. A machine outlives the process
 * that started it, and its disks stay when it ends.
 */
export function createQemuDriver(options: QemuDriverOptions): HostingDriver {
  const { allow = [], allowBridge, baselineSpaceBytes, definitions, directory, secretsOf, whyNoBridge } = options
  checkString('definitions', definitions)
  checkString('directory', directory)
  checkNumber('baselineSpaceBytes', baselineSpaceBytes ?? 0, { min: 0, max: Number.POSITIVE_INFINITY })
  checkArray('allow', allow)
  const site = new MoveSite(definitions, directory, baselineSpaceBytes, allow)
  site.bridges = new BridgeOffer(allowBridge, whyNoBridge)
  site.secretsOf = secretsOf && ((id) => secretsOf(id, {}))
  const start = (spec: WorkloadSpec, isFromCopy = false): Promise<HostedWorkload> =>
    run(site, spec, isFromCopy ? undefined : secretsOf).catch((error: unknown) =>
      Promise.reject(namingFullDisk(error, spec.id, site.directory)),
    )
  return {
    durability: machineDurability(site, start),
    kind: KIND,
    // A peer's stream reaches QEMU's loader.
    capabilities: { requests: false, durable: true, upgrade: false, stop: 'power-off', trustedOnly: true },
    disks: new MachineDisks(site),
    archives: new MachineArchives(site, definitions),
    maxImageBytes: MAX_DISK_IMAGE_BYTES,
    async inspect(spec) {
      // The name lacks the volumes, whose mistakes must be refused as early.
      parseVolumes(spec['volumes'])
      const inline = await InlineStart.of(site, spec)
      const { definition } = await site.plan(inline?.name ?? definitionNameOf(spec))
      const { bridge, disks } = definition
      // Only a start that names hosts is refused for them. A spec without an id is being declared, and may run on another node.
      if ((spec['allow'] !== undefined || inline?.namesCalls) && spec.id !== '') site.network.requireCalls(spec.id, definition)
      if (spec.id !== '') await site.bridges.require(spec.id, { bridge, durable: spec['durable'] })
      return { memoryBytes: inline?.isKnown === false ? 0 : reservedMemoryOf(definition), hasDisks: disks.length > 0, bridge }
    },
    describeHost: async () => ({ ...(await site.offer()), ...site.bridges.traits }),
    useHosts: (hostsOf) => void (site.hostsOf = hostsOf),
    run: (spec) => start(spec),
    target: () => new Arrival(site),
    openNetwork: (fleet) => site.network.open(fleet, () => site.bridges.problems()),
    forgetBaselines: (ids) => site.baselines.forget(ids),
    recover: () => recover(site),
  }
}

async function run(site: MoveSite, spec: WorkloadSpec, secretsOf?: SecretsOf): Promise<HostedWorkload> {
  await using image = (await InlineStart.of(site, spec)) ?? new ImageStart(site, spec)
  const inline = image instanceof InlineStart ? image : undefined
  await image.prepare()
  const launch = planDurability(await site.planBoot(spec.id, image.name), spec)
  await site.bridges.require(spec.id, launch.definition)
  const planned = { id: spec.id, run: randomUUID(), definition: launch.definition }
  using _claim = await site.claimSoon(spec.id)
  using _ports = await site.network.reserve(planned)
  const files = site.filesOf(spec.id)
  const { isBlank, isForced, replaces, uid, ...noted } = v.parse(Boot, spec['boot'])
  const [mark, former] = await Promise.all([files.readMark(), readLineage(files)])
  if (files.hasDisks && mark !== undefined && !isForced) {
    const what =
      mark.disks === 'copy'
        ? 'are a copy, and it has run on another node since. After a prefetch or a failed move, a copy mixes several moments'
        : 'were being handed to another node, which may have newer ones'
    const advice = 'Start it on that node. Only if its disks there are lost, start it here with --force-disks'
    throw machineError('ERR_MACHINE_DISKS', `the disks of ${spec.id} on this node ${what}. ${advice}`)
  }
  const isNew = !files.hasDisks
  const generation = nextGeneration(isNew ? undefined : former, replaces, uid)
  const record = { ...planned, definition: withMac(planned.definition, macOf(uidOfDisks(generation))) }
  // What a crash has left of a first start or of an arrival has a mark, and has lost nothing.
  if (!isBlank && (mark === undefined || !isNew)) await requireFormerDisks(files, spec.id, record.definition)
  if (!isNew) await requireClearDisks(files, record.definition)
  let qemu: QemuProcess | undefined
  try {
    if (!isNew && !isForced) await requireWholeDisks(files.disksOf(record.definition))
    await files.create()
    await prepareDurability(files, record.definition, spec)
    // New disks count as a copy until the guest starts. Otherwise a start that is refused would leave disks that keep the machine out.
    if (isNew) await files.writeMark({ disks: 'copy' }).then(() => files.writeRecord(record))
    await createDisks(files, image.withContent(record.definition), false)
    if (!isNew) {
      // The record says which disks the machine has had, so it names a new one only when that exists.
      await files.writeRecord(record)
      await growDisks(files, record.definition)
    }
    qemu = await QemuProcess.launch(files, { ...launch, definition: record.definition })
    requireDefinedDisks(await readDisks(qemu.qmp, record.definition), files, record.definition)
    await requireReplicatedDrives(qemu.qmp, record.definition)
    await image.configure(qemu, secretsOf)
    await writeLineage(files, {
      id: spec.id,
      machine: record.definition.name,
      ...generation,
      ...noted,
      ...withoutUndefined({ next: inline?.next }),
    })
    await (image instanceof InlineStart ? image.saveRemovedDisks(record.definition) : image.emptyDeleted(qemu))
    // A start that fails from here on must not take forced disks for an arrival, and drop them.
    if (!isNew && mark !== undefined) await files.removeMark()
    const machine = new Machine(record, files, qemu, site)
    if (machine.next && inline) machine.next.removedAtStart = inline.removed
    return machine
  } catch (error) {
    await qemu?.end()
    if (!isNew) await inline?.undo().catch(() => undefined)
    if (isNew) await files.remove()
    // Best effort: the disk may be full, and the caller gets the error anyway.
    else if (former !== undefined) await writeLineage(files, { ...former, failure: messageOf(error) }).catch(() => undefined)
    throw error
  }
}

async function recover(site: MoveSite): Promise<readonly HostedWorkload[]> {
  const machines: (Machine | OffMachine)[] = []
  await afterRestoresIn(site.directory)
  try {
    for (const name of await readdir(site.directory)) {
      const files = new MachineFiles(join(site.directory, name))
      const qemu = await QemuProcess.find(files)
      // Best effort: what a process was writing when it died only takes room, but may hold secrets.
      for (const file of await readdir(files.directory).catch(() => []))
        if (/^\.dwcp-.*\.part$/.test(file)) await rm(join(files.directory, file)).catch(() => undefined)
      if (name.endsWith(RESTORING)) await settleSwap(new MachineFiles(files.directory.slice(0, -RESTORING.length)))
      else if (SCRATCH.test(name)) {
        await qemu?.end()
        await rm(files.directory, { recursive: true })
      } else if (qemu !== undefined) {
        const record = await files.readRecord()
        machines.push(new Machine(record, files, qemu, site))
        await closeDefaultCard(qemu.qmp, record.definition)
      } else if (!(await removeLinks(files))) machines.push(...(await unsettledIn(site, files)))
    }
  } catch (error) {
    await Promise.all(machines.map((machine) => machine.detach()))
    throw error
  }
  return machines
}

/** Disks that were changing hands are settled by the ownership record, as those of a machine that still runs. */
async function unsettledIn(site: MoveSite, files: MachineFiles): Promise<readonly OffMachine[]> {
  const [mark, lineage] = await Promise.all([files.readMark(), readLineage(files).catch(() => undefined)])
  if (mark?.run === undefined || lineage === undefined || site.filesOf(lineage.id).directory !== files.directory) return []
  return [new OffMachine(site, lineage.id, site.claim(lineage.id))]
}
