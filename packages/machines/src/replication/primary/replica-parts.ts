import type { DurableSettings, HostedEnd } from '@dwcp/interface'
import type { MachineFiles, MachineRecord } from '../../qemu/machine-files.js'
import type { QemuProcess } from '../../qemu/qemu-process.js'
import type { Hold } from './trims.js'

/** What the owner's side of a durable machine uses of that machine. */
export interface ReplicaParts {
  readonly record: MachineRecord
  readonly settings: DurableSettings
  readonly files: MachineFiles
  readonly qemu: QemuProcess
  readonly finished: Promise<HostedEnd>
  /** What the definition of a replica must agree with. */
  readonly requirements: () => Promise<Readonly<Record<string, string>>>
  readonly isMoving: () => boolean
  readonly hold?: Hold
}
