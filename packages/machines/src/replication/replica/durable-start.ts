// The further steps of a start whose machine is durable, or was so.

import { stat } from 'node:fs/promises'
import type { WorkloadSpec } from '@dwcp/interface'
import * as v from 'valibot'
import { reserveForCopy } from '../../disks/copy-room.js'
import { requireSameBases } from '../../disks/disk-images.js'
import { DiskRoom } from '../../disks/disk-room.js'
import { readDrives } from '../../disks/open-drives.js'
import type { MachineDefinition } from '../../qemu/definition.js'
import { asDurable, hasBase, notDurable } from '../../qemu/durable-definition.js'
import { runTool } from '../../qemu/host.js'
import type { MachineFiles } from '../../qemu/machine-files.js'
import type { Launch } from '../../qemu/qemu-process.js'
import type { Qmp } from '../../qemu/qmp.js'
import { sizeOfDisk } from '../../qemu/recorded-settings.js'
import { removeCopyRecord } from '../primary/copy-record.js'

const FromCopy = v.object({ isFromCopy: v.literal(true) })

/** The spec alone says whether the machine is durable from now on. */
export function planDurability(launch: Launch, spec: WorkloadSpec): Launch {
  const settings = v.parse(v.optional(v.looseObject({})), spec['durable'])
  const { durable: _previous, ...definition } = launch.definition
  return { ...launch, definition: settings === undefined ? definition : asDurable(definition, settings) }
}

/** Readies the disks that are there. Call this before the machine's record is written anew. */
export async function prepareDurability(files: MachineFiles, definition: MachineDefinition, spec: WorkloadSpec): Promise<void> {
  if (!v.is(FromCopy, spec['boot'])) await removeCopyRecord(files)
  if (!definition.isFlat) return
  for (const path of files.disksOf(definition).filter((each) => files.presentDisks().includes(each))) {
    if (!(await hasBase(path))) continue
    await requireSameBases(files, (await files.readRecord()).definition)
    using space = new DiskRoom(`the base of ${path}, which a durable machine holds itself`, files.directory)
    await reserveForCopy(
      space,
      { filename: path, format: 'qcow2', 'virtual-size': await sizeOfDisk(path) },
      (await stat(path)).blocks * 512,
    )
    await runTool('qemu-img', ['rebase', '-q', '-f', 'qcow2', '-b', '', path])
  }
}

/** @throws `ERR_MACHINE_DEFINITION` if a durable machine has a writable drive of which replicas would get no copy */
export async function requireReplicatedDrives(qmp: Qmp, definition: MachineDefinition): Promise<void> {
  if (definition.durable === undefined) return
  const drive = (await readDrives(qmp, definition)).find(({ isReadOnly, kind }) => kind !== 'disk' && !isReadOnly)
  if (drive === undefined) return
  const advice = drive.kind === 'flash' ? 'use "firmware": "uefi" instead' : 'list it among the "disks"'
  throw notDurable(definition, `its replicas would get no copy of ${drive.image.filename}, to which it writes: ${advice}`)
}
