// How the command of an image ends.
import { once } from 'node:events'
import { LinkedAbort } from '@dwcp/base'
import { systemClock } from '@dwcp/interface'
import { readLineage, writeLineage } from '../disks/lineage.js'
import { ConsoleHistory, HISTORY_BYTES } from '../qemu/console-history.js'
import type { MachineFiles } from '../qemu/machine-files.js'
import type { Qmp } from '../qemu/qmp.js'
import { KILL_LINE } from './guest-init.js'

/** How long a guest gets to write its cache to the disk. */
const SYNC_MS = 30_000
/** The guest ends with a line of its own, after all output of the command. Its level says whether that has failed. */
const OWN_LINE = /\[(info|error) ""\] dwcp: (.{1,300})/g

/**
 * Has the guest kill its command, so that what this has written reaches the disk.
 *
 * @param type - Types on the guest's console.
 * @returns whether the guest has shut down
 */
export async function killCommand(qmp: Qmp, type: (keys: Buffer) => Promise<void>, signal: AbortSignal): Promise<boolean> {
  using late = new LinkedAbort(signal, qmp.closed).abortAfter(systemClock, SYNC_MS, () => undefined)
  const shutdown = once(qmp.events, 'SHUTDOWN', { signal: late.signal }).then(
    () => true,
    () => false,
  )
  try {
    if ((await qmp.status()) !== 'running') return false
    await type(Buffer.from(`\n${KILL_LINE}\n`))
    return await shutdown
  } finally {
    late.abort()
  }
}

/** Says why a guest has shut down. A failure is noted with its disks, and is a problem until the machine is started or stopped. */
export async function noteCommandEnd(files: MachineFiles): Promise<string | undefined> {
  const { bytes } = new ConsoleHistory(files.directory).read(undefined, HISTORY_BYTES)
  const [, level, text] = [...String(bytes).matchAll(OWN_LINE)].at(-1) ?? []
  const reason = text?.replaceAll(/\p{Cc}/gu, ' ')
  const lineage = level === 'error' ? await readLineage(files) : undefined
  if (lineage !== undefined) await writeLineage(files, { ...lineage, fault: reason })
  return reason
}
