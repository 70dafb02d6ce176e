import type { WorkloadSpec } from '@dwcp/interface'
import { readLineage } from '../disks/lineage.js'
import { machineError } from '../errors.js'
import { processorIn } from '../qemu/image-definition.js'
import type { MachineSite } from '../qemu/machine-site.js'
import { modelOf } from '../qemu/processor-models.js'
import { hostsIn, imageReach } from '../qemu/processor-offers.js'
import type { Qmp } from '../qemu/qmp.js'
import { readProcessor } from '../qemu/read-processor.js'

/** The `cpu` with which an image starts: that of its spec, else that of its machine, else the best that its possible hosts share. */
export async function chooseProcessor(site: MachineSite, { cpu, hosts, id }: WorkloadSpec): Promise<unknown> {
  if (cpu !== undefined) return cpu
  const files = site.filesOf(id)
  if (files.hasDisks) return processorIn((await readLineage(files))?.machine ?? '')
  return imageReach(await site.offer(), hostsIn(hosts)).cpu
}

/** QEMU leaves out what its host lacks, and only warns of that. @throws `ERR_MACHINE_HOST` if the spec has asked for such a processor */
export async function requireProcessor(qmp: Qmp, { cpu, id }: WorkloadSpec): Promise<void> {
  if (typeof cpu !== 'string') return
  const { lacking } = await readProcessor(qmp, { cpu: modelOf(cpu) })
  if (lacking.length === 0) return
  const advice = `choose another, or take those away as in "${cpu},-${lacking[0]}"`
  throw machineError(
    'ERR_MACHINE_HOST',
    `this host cannot give ${id} the processor ${cpu}, since it lacks ${lacking.join(', ')}: ${advice}`,
  )
}
