// A change that is stored takes effect when nobody may be watching, as after a reboot of the host. So it is tried when it is given.
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { messageOf } from '@dwcp/base'
import { prepareFirmware } from '../disks/built-in-drives.js'
import { machineError } from '../errors.js'
import { bytesOf } from '../qemu/definition.js'
import { qemuProgram, runTool } from '../qemu/host.js'
import { type InlineOptions, inlineName } from '../qemu/inline-definition.js'
import type { MachineSite } from '../qemu/machine-site.js'
import type { Launch } from '../qemu/qemu-process.js'

const QUIT = '{"execute":"qmp_capabilities"}{"execute":"quit"}'

/** Checks the options that differ both from what a machine has and from what waits already. @throws `ERR_MACHINE_HOST` */
export async function requireBoot(
  site: MachineSite,
  id: string,
  { now, waiting, wanted }: Readonly<Record<'now' | 'waiting' | 'wanted', InlineOptions>>,
  freeBytes: number,
): Promise<void> {
  const isNew = (key: Exclude<keyof InlineOptions, 'disks'>): boolean =>
    [now, waiting].every((one) => String(one[key]) !== String(wanted[key]))
  try {
    if (isNew('memory') && bytesOf(wanted.memory) > Math.max(freeBytes, bytesOf(now.memory)))
      throw new Error(`its node has room for ${Math.floor(freeBytes / 2 ** 20)} MiB of memory`)
    if (isNew('ports')) await site.network.requirePorts(id, wanted)
    if (isNew('bridge')) await site.bridges.require(id, wanted)
    if (isNew('firmware') && wanted.firmware === 'uefi') {
      const folder = await mkdtemp(join(tmpdir(), 'dwcp-drive-'))
      await using _removal = { [Symbol.asyncDispose]: () => rm(folder, { recursive: true }) }
      await prepareFirmware(folder, { file: id })
    }
    if (isNew('cpu') || isNew('cpus')) await requireProcessors(await site.plan(inlineName(wanted)))
  } catch (error) {
    throw machineError('ERR_MACHINE_HOST', `${id} could not boot with that change, so nothing is stored: ${messageOf(error)}`, error)
  }
}

/** Has a QEMU without devices try the processors of a definition. @throws `ERR_MACHINE_QEMU` */
export async function requireProcessors({ accelerator, definition, type }: Launch): Promise<void> {
  const machine = ['-machine', type, '-accel', accelerator, '-cpu', definition.cpu, '-smp', `${definition.cpus}`, '-m', '16M']
  await runTool(qemuProgram(), [...machine, '-S', '-nodefaults', '-no-user-config', '-display', 'none', '-qmp', 'stdio'], QUIT)
}
