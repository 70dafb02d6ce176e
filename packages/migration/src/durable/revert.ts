import { invalidState } from '../wasm/errors.js'
import { checkModule } from '../wasm/module/module-check.js'
import { decodeHostState } from '../wasm/worker/host-state.js'
import { stateOf, wholeParts } from './checkpoint-copies.js'
import { Instance } from './instance.js'
import { MemoryDigest } from './memory-digest.js'
import { fillMemory } from './recovery.js'
import type { Change, Successor } from './upgrade.js'

/**
 * Loads a checkpoint from before an upgrade, and hands it the clock and the clients of `present`, so that no request is carried out twice.
 * `present` runs on until the checkpoint is loaded and verified.
 *
 * @param checkpoint - Gives the bytes. It is called twice, since the size of the memory stands at their end.
 * @throws `ERR_MIGRATION_STATE_INVALID`, `ERR_WORKLOAD_TRAPPED`
 */
export async function predecessorOf(
  present: Instance,
  checkpoint: () => AsyncIterable<Uint8Array>,
  { profile, runtime }: Change,
): Promise<Successor> {
  const state = await stateOf(wholeParts(checkpoint(), new MemoryDigest(runtime.hash)))
  if (state.profile.life !== profile.life) throw invalidState('the checkpoint is of another workload')
  const { maxMemoryBytes, memoryBytes } = state
  const parts = wholeParts(checkpoint(), new MemoryDigest(runtime.hash))
  let next: Instance | undefined
  try {
    const first = await parts.next()
    if (first.done || first.value.kind !== 'module') throw invalidState('this is no whole checkpoint')
    checkModule(first.value.module, maxMemoryBytes)
    next = new Instance(runtime, { id: present.workload.id, profile, module: first.value.module, maxMemoryBytes })
    await next.load({ seed: 0, restoring: true, memoryBytes })
    await fillMemory(next.thread, parts)
    next.watch()
    await present.thread.call('stopUnlessBusy', true)
    present.isRetired = true
    const { host, refused } = await present.thread.call('retire', undefined)
    await next.thread.call('rewind', { saved: decodeHostState(state.host, profile.limits), present: host })
    await next.thread.call('record', { failure: null, refused })
    return { next, report: undefined }
  } catch (error) {
    await Promise.all([next?.close(), parts.return(undefined)])
    throw error
  }
}
