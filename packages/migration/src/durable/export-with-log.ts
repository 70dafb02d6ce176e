import { unlessAborted } from '@dwcp/base'
import type { ExportControl, StateChunk } from '@dwcp/interface'
import { opaqueParts } from '../wasm/state-parts.js'
import type { DiskSet } from './disk-set.js'
import type { Instance } from './instance.js'

/** Exports a durable workload, and says before the final chunk where its log ends. The target continues that log. */
export async function* exportWithLog(
  { startIndex, thread, workload }: Instance,
  disks: DiskSet,
  term: number,
  control: ExportControl,
): AsyncGenerator<StateChunk, void, undefined> {
  const safeEnd = async (): Promise<string> => {
    const { records, ...failures } = await thread.call('flush', undefined, { signal: control.signal })
    // The keepers must have all of the log before another node adds to it.
    await unlessAborted(control.signal, disks.safe())
    return JSON.stringify({ ...failures, index: startIndex + records, term })
  }
  let end: Promise<string> | undefined
  for await (const chunk of workload.export(control)) {
    if (chunk.kind === 'stopped') {
      // The log is synced while the last round is sent.
      end = safeEnd()
      end.catch(() => undefined)
    }
    if (chunk.kind === 'final' && end !== undefined)
      for (const bytes of opaqueParts('log', Buffer.from(await end))) yield { kind: 'opaque', bytes }
    yield chunk
  }
}
