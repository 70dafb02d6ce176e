import type { LogRecord } from '@dwcp/interface'
import type { Runtime } from '../log/instance.js'
import type { LocalDisk } from '../log/local-disk.js'

/** What the store gives to a program that it has loaded. */
export interface DurableProgramOptions {
  readonly runtime: Runtime
  readonly disk: LocalDisk
  readonly epoch: number
  /** The records behind the disk's checkpoint that the instance has carried out. */
  readonly records: readonly LogRecord[]
  onClosed(): void
}
