import { unlessAborted } from '@dwcp/base'
import type { HostedWorkload } from '@dwcp/interface'
import * as v from 'valibot'
import { machineError } from '../errors.js'
import type { MachineFiles } from '../machine-files.js'
import type { QemuProcess } from '../qemu-process.js'
import { ImageLog } from './image-log.js'
import { changeSettings, type ImageSettings, readSettings, SecretsSchema, withChange } from './image-settings.js'

interface ImageParts {
  readonly files: MachineFiles
  readonly qemu: QemuProcess
  readonly gate: (() => Promise<void> | undefined) | undefined
}

const Change = v.object({
  settings: v.optional(v.record(v.string(), v.nullable(v.string()))),
  replace: v.optional(v.boolean()),
  secrets: v.optional(SecretsSchema),
})

/**
 * What the machine of an image can be told beyond any other.
 *
 * @param alone - Carries out work that no move and no other order may overlap.
 */
export function imageOrders(
  { files, gate, qemu }: ImageParts,
  alone: (work: () => Promise<object>) => Promise<object>,
): NonNullable<HostedWorkload['orders']> {
  const log = new ImageLog(files.directory, qemu)
  return {
    'log.read': () => log.read(),
    async env(args, signal) {
      const change = v.parse(Change, args)
      if (change.settings === undefined && change.secrets === undefined) return namesIn((await readSettings(files)).settings)
      const answer = await alone(async () => {
        // The QEMU of a guest that has arrived paused may not write to its disk yet.
        if ((await qemu.qmp.status()) !== 'running')
          throw machineError('ERR_MACHINE_STATE', 'the env of a machine that stands still cannot be changed: let it run first')
        return { ...namesIn(await changeSettings(files, qemu, (former) => withChange(former, change))), needsReboot: true }
      })
      // A change that was confirmed must outlive this host.
      await unlessAborted(signal, Promise.resolve(gate?.()))
      return answer
    },
  }
}

function namesIn({ secrets, settings }: ImageSettings): object {
  const times = Object.entries(secrets).map(([name, { setMs, value }]) => [name, { setMs, isDeleted: value === null }])
  return { isSet: true, isImported: true, settings: Object.keys(settings), declared: [], secrets: Object.fromEntries(times) }
}
