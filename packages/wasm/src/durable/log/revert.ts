import type { StoredBytes } from '@dwcp/interface'
import { checkRun } from '../../driver/wasm-driver.js'
import { invalidState, unsupported } from '../../errors.js'
import { NOTICE_CLIENT } from '../../module/class-module.js'
import { checkModule } from '../../module/module-check.js'
import { decodeHostState } from '../../worker/host-state.js'
import { newSeeds } from '../../worker/rewinding.js'
import { stateOf, wholeParts } from './checkpoint-copies.js'
import { pipedPath, stateOfFile } from './checkpoint-file.js'
import { Instance } from './instance.js'
import { MemoryDigest } from './memory-digest.js'
import { FILLING_PAGES, isWorthPiping } from './piped-pages.js'
import { fillMemory } from './recovery.js'
import type { Change, Successor } from './upgrade.js'

/**
 * Loads a checkpoint from before an upgrade or from a backup, and hands it the clock and the clients of `present`, so that no request is carried out twice.
 * `present` runs on until the checkpoint is loaded and verified.
 *
 * @param checkpoint - Gives the bytes. It is called twice, since the size of the memory stands at their end.
 * @throws `ERR_MIGRATION_STATE_INVALID`, `ERR_WORKLOAD_TRAPPED`
 */
export async function predecessorOf(
  present: Instance,
  checkpoint: () => StoredBytes,
  { isFromBackup, log, profile, runtime }: Change & { readonly isFromBackup?: boolean },
): Promise<Successor> {
  const bytes = checkpoint()
  const path = await pipedPath(bytes.filePath)
  // A file need not be read to its end, and the loading verifies it.
  const state = await (path === undefined ? stateOf(wholeParts(bytes, new MemoryDigest(runtime.hash))) : stateOfFile(path))
  if (!isFromBackup && state.profile.life !== profile.life) throw invalidState('the checkpoint is of another workload')
  const { memoryBytes } = state
  let pipedPages = 0
  const parts = wholeParts(checkpoint(), new MemoryDigest(runtime.hash), () => pipedPages)
  let next: Instance | undefined
  try {
    const first = await parts.next()
    if (first.done || first.value.kind !== 'module') throw invalidState('this is no whole checkpoint')
    // The limits of a workload may have changed since its backup.
    const { maxMemoryBytes } = isFromBackup ? checkRun({ id: present.workload.id, module: first.value.module }, runtime) : state
    if (memoryBytes > maxMemoryBytes)
      throw unsupported(`the checkpoint has ${memoryBytes} bytes of memory, and is limited to ${maxMemoryBytes}; raise its demand`)
    checkModule(first.value.module, maxMemoryBytes)
    next = new Instance(runtime, { id: present.workload.id, profile, module: first.value.module, maxMemoryBytes })
    await next.load({ seed: 0, restoring: true, memoryBytes })
    if (isWorthPiping(memoryBytes) && (await next.thread.call('lend', 0)) !== undefined) pipedPages = FILLING_PAGES
    await fillMemory(next.thread, parts)
    const payload = await runtime.firstRequestOf?.(present.workload.id, first.value.module)
    next.watch()
    await present.thread.call('stopUnlessBusy', true)
    present.isRetired = true
    const { host, refused } = await present.thread.call('retire', undefined)
    const saved = decodeHostState(state.host, state.profile.limits)
    await next.thread.call('rewind', { saved, present: newSeeds()(host) })
    await next.thread.call('record', { failure: null, refused })
    sendFirstRequest(next, payload, log.index)
    return { next, report: undefined }
  } catch (error) {
    await Promise.all([next?.close(), parts.return(undefined)])
    throw error
  }
}

/** Queues a request of the node ahead of all others. */
export function sendFirstRequest({ thread }: Instance, payload: Uint8Array | undefined, sequence: number): void {
  if (payload !== undefined) thread.request({ client: `${NOTICE_CLIENT}env`, sequence, payload }).catch(() => undefined)
}
