import { randomUUID } from 'node:crypto'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { checkString } from '@dwcp/base'
import type { HostedWorkload, HostingDriver, WorkloadSpec } from '@dwcp/interface'
import { readDisks, requireDefinedDisks } from './disk-bitmaps.js'
import { createDisks } from './disk-images.js'
import { machineError } from './errors.js'
import { KIND, Machine } from './machine.js'
import { MachineFiles } from './machine-files.js'
import { MachineSite } from './machine-site.js'
import { MachineTarget } from './machine-target.js'
import { QemuProcess } from './qemu-process.js'

/** Where a node keeps what its virtual machines are, and what they have. */
export interface QemuDriverOptions {
  /** The folder of definitions, such as `db.json`. Each is read when it is used, and QEMU runs with this as its working directory. */
  readonly definitions: string
  /** The folder for disks, logs and sockets, with a directory for each machine. */
  readonly directory: string
}

/**
 * Creates the driver for QEMU virtual machines, of kind `qemu`. A spec names its definition as `machine`. A machine outlives the process
 * that started it, and its disks stay when it ends.
 */
export function createQemuDriver({ definitions, directory }: QemuDriverOptions): HostingDriver {
  checkString('definitions', definitions)
  checkString('directory', directory)
  const site = new MachineSite(definitions, directory)
  return {
    kind: KIND,
    // A peer's stream reaches QEMU's loader.
    capabilities: { requests: false, durable: false, upgrade: false, trustedOnly: true },
    inspect: async (spec) => ({ memoryBytes: (await site.plan(spec['machine'])).definition.memory }),
    run: (spec) => run(site, spec),
    target: () => new MachineTarget(site),
    recover: () => recover(site),
  }
}

async function run(site: MachineSite, spec: WorkloadSpec): Promise<HostedWorkload> {
  const launch = await site.plan(spec['machine'])
  const record = { id: spec.id, run: randomUUID(), definition: launch.definition }
  using _claim = site.claim(spec.id)
  const files = site.filesOf(spec.id)
  const mark = await files.readMark()
  if (files.hasDisks && mark !== undefined) {
    const what =
      mark.disks === 'copy'
        ? 'are a copy, and it has run on another node since. After a prefetch or a failed move, a copy mixes several moments'
        : 'were being handed to another node, which may have newer ones'
    const advice = `Start it on that node. To start it here with new disks, delete ${files.directory}; with these all the same, only ${files.markFile}`
    throw machineError('ERR_MACHINE_DISKS', `the disks of ${spec.id} on this node ${what}. ${advice}`)
  }
  const isNew = !files.hasDisks
  let qemu: QemuProcess | undefined
  try {
    await files.create()
    // New disks count as a copy until the guest starts. Otherwise a start that is refused would leave disks that keep the machine out.
    if (isNew) await files.writeMark({ disks: 'copy' })
    await Promise.all([files.writeRecord(record), createDisks(files, record.definition, false)])
    qemu = await QemuProcess.launch(files, launch)
    requireDefinedDisks(await readDisks(qemu.qmp, record.definition), files, record.definition)
    return new Machine(record, files, qemu)
  } catch (error) {
    await qemu?.end()
    if (isNew) await files.remove()
    throw error
  }
}

async function recover({ directory }: MachineSite): Promise<readonly HostedWorkload[]> {
  const machines: Machine[] = []
  try {
    for (const name of await readdir(directory)) {
      const files = new MachineFiles(join(directory, name))
      const qemu = await QemuProcess.find(files)
      if (qemu !== undefined) machines.push(new Machine(await files.readRecord(), files, qemu))
    }
  } catch (error) {
    await Promise.all(machines.map((machine) => machine.detach()))
    throw error
  }
  return machines
}
