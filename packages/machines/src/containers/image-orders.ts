import { randomUUID } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import { unlessAborted } from '@dwcp/base'
import type { HostedWorkload } from '@dwcp/interface'
import * as v from 'valibot'
import { machineError } from '../errors.js'
import type { MachineFiles } from '../qemu/machine-files.js'
import type { QemuProcess } from '../qemu/qemu-process.js'
import { ImageLog } from './image-log.js'
import { changeSettings, type ImageSettings, SecretsSchema, withChange } from './image-settings.js'
import type { RestartWatch } from './restart-watch.js'
import { unlikeOptions } from './same-start.js'
import type { VersionWatch } from './version-watch.js'
import { readVersions } from './versions.js'

interface ImageParts {
  readonly definition: () => { readonly name: string }
  readonly files: MachineFiles
  readonly qemu: QemuProcess
  readonly restarts: RestartWatch | undefined
  readonly versions: VersionWatch | undefined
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
  { definition, files, gate, qemu, restarts, versions }: ImageParts,
  alone: (work: () => Promise<object>) => Promise<object>,
): NonNullable<HostedWorkload['orders']> {
  const log = new ImageLog(files.directory, qemu)
  const names = async (): Promise<object> => {
    const { good, settings, state } = await (versions?.read() ?? readVersions(files))
    return namesIn(state === 'failed' ? { ...settings, ...good } : settings)
  }
  return {
    async 'log.read'() {
      const lines = await log.read()
      if (lines.some((line) => line.includes('""] dwcp: '))) restarts?.look()
      return lines
    },
    async 'change-machine'(args) {
      const { good, settings, state } = await (versions?.read() ?? readVersions(files))
      const asked = v.parse(v.record(v.string(), v.unknown()), args['inline'])
      return { unlike: unlikeOptions(asked, definition().name, state === 'failed' ? good : settings) }
    },
    async env(args, signal) {
      const change = v.parse(Change, args)
      if (change.settings === undefined && change.secrets === undefined) return names()
      const answer = await alone(async () => {
        // The QEMU of a guest that has arrived paused may not write to its disk yet.
        if ((await qemu.qmp.status()) !== 'running')
          throw machineError('ERR_MACHINE_STATE', 'the env of a machine that stands still cannot be changed: let it run first')
        await changeSettings(files, qemu, (former) => stamped(former, withChange(former, change)))
        return { ...(await names()), needsReboot: true }
      })
      // A change that was confirmed must outlive this host.
      await unlessAborted(signal, Promise.resolve(gate?.()))
      return answer
    },
  }
}

/** The guest of a machine with one disk tells nothing of its boots. */
function stamped(former: ImageSettings, next: ImageSettings): ImageSettings {
  const isSame = isDeepStrictEqual([former.settings, former.secrets], [next.settings, next.secrets])
  return isSame || next.root === undefined ? next : { ...next, envStamp: randomUUID() }
}

function namesIn({ secrets, settings }: ImageSettings): object {
  const times = Object.entries(secrets).map(([name, { setMs, value }]) => [name, { setMs, isDeleted: value === null }])
  return { isSet: true, isImported: true, settings: Object.keys(settings), declared: [], secrets: Object.fromEntries(times) }
}
