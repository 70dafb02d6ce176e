// A restore pulls the plug of a guest that runs. So what would keep it from booting again is looked for while it still does.
import { existsSync } from 'node:fs'
import { basename } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { messageOf } from '@dwcp/base'
import type { WorkloadId } from '@dwcp/interface'
import { requireProcessors } from '../disk-images/next-boot.js'
import { machineError } from '../errors.js'
import type { MachineDefinition } from '../qemu/definition.js'
import { asDurable } from '../qemu/durable-definition.js'
import { hasNoFile, type MachineSite, reservedMemoryOf } from '../qemu/machine-site.js'
import type { ArchivedDisk } from './archive-format.js'

interface Restored {
  readonly definition: MachineDefinition
  readonly disks: readonly ArchivedDisk[]
  readonly requireRoom: ((memoryBytes: number) => void) | undefined
}

/** Does nothing unless the machine runs on this node. @throws `ERR_MACHINE_HOST` */
export async function requireBootAfterRestore(site: MachineSite, id: WorkloadId, restored: Restored): Promise<void> {
  if (!site.isInUse(id)) return
  const { definition, disks, requireRoom } = restored
  const files = site.filesOf(id)
  try {
    const { definition: now } = await files.readRecord()
    if (now.durable) asDurable(definition, now.durable)
    requireRoom?.(reservedMemoryOf(definition))
    await site.network.requirePorts(id, definition)
    await site.bridges.require(id, definition)
    // A second QEMU cannot try them: it would take the sockets, the files and the devices that they name from the first.
    if (!hasNoFile(definition.name) && !isDeepStrictEqual(definition.args, now.args))
      throw new Error(`the "args" in ${definition.file} have changed since its start, and only a start can try them`)
    if (definition.cpu !== now.cpu || definition.cpus !== now.cpus) await requireProcessors(await site.plan(definition.name))
    const paths = files.disksOf(definition)
    for (const [index, { base, from }] of definition.disks.entries()) {
      const source = disks.some(({ name }) => name === basename(paths[index] ?? '')) ? undefined : (from ?? base)
      if (source !== undefined && !existsSync(source)) throw new Error(`a disk would be made from ${source}, which is missing`)
    }
  } catch (error) {
    const advice = 'Nothing has changed. Remove the cause, or stop the machine and restore it while it is off'
    throw machineError('ERR_MACHINE_HOST', `${id} might not boot after the restore: ${messageOf(error)}. ${advice}`, error)
  }
}
