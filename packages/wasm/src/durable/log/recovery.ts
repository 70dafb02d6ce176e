import { codeOf, messageOf } from '@dwcp/base'
import { PAGE_BYTES } from '@dwcp/base/moves'
import type { LogRecord } from '@dwcp/interface'
import { memorySink } from '@dwcp/native-rdma/internal/pipe'
import { STACK_MB, WorkerThread } from '../../driver/worker-thread.js'
import { invalidState } from '../../errors.js'
import { batchBuffers } from '../../module/buffers.js'
import { checkModule } from '../../module/module-check.js'
import { programDigest } from '../../module/shared-modules.js'
import { decodeHostState } from '../../worker/host-state.js'
import { kindOf, RECORD_KINDS } from '../../worker/record-format.js'
import { renumber } from '../../worker/rewinding.js'
import { type CheckpointPart } from './checkpoint-format.js'
import { damaged, isDamage } from './disk-health.js'
import type { Profile } from './durable-settings.js'
import { Instance, type Runtime } from './instance.js'
import type { LocalDisk } from './local-disk.js'
import { firstBatch } from './log-records.js'
import { MemoryDigest } from './memory-digest.js'
import { FILLING_PAGES, isWorthPiping } from './piped-pages.js'

const MAX_STACK_MB = 512

interface Attempt {
  readonly stackSizeMb?: number
  /** Whether an announced slice at the end of the log is run. */
  readonly runsUnconfirmed?: boolean
  /** Whether later states than the checkpoint's were lost, as those after a backup are. */
  readonly isFromBackup?: boolean
  /** Whether another instance goes on writing checkpoints to the disk, so that this one cannot read its pages from there later. */
  readonly isCopy?: boolean
  /** Whether this process has run the same module, so that its code need not be scanned again. */
  readonly skipsCode?: boolean
  /** Takes the place of the checkpoint's. */
  readonly profile?: Profile
}

/**
 * Loads the last checkpoint into a new worker, verifies it, and replays `records`. It writes nothing, so a crash in it changes nothing.
 *
 * @throws `ERR_WORKLOAD_DAMAGED`, `ERR_WORKLOAD_DIVERGED`
 */
export async function recover(
  runtime: Runtime,
  disk: Pick<LocalDisk, 'damage' | 'id' | 'read' | 'state'> & Partial<Pick<LocalDisk, 'imageFile'>>,
  records: readonly LogRecord[],
  {
    stackSizeMb = STACK_MB,
    runsUnconfirmed = true,
    isFromBackup = false,
    isCopy = false,
    skipsCode = false,
    profile = disk.state.profile,
  }: Attempt = {},
): Promise<Instance> {
  const { program, maxMemoryBytes, memoryBytes, host, failure, refused } = disk.state
  const thread = new WorkerThread(runtime, disk.id, stackSizeMb)
  let pipedPages = 0
  const digest = new MemoryDigest(runtime.hash)
  const parts = digest.verify(disk.read(true, () => pipedPages))
  try {
    const first = await parts.next()
    if (first.done || first.value.kind !== 'module' || programDigest(first.value.module) !== program)
      throw invalidState('its module has changed')
    const image = checkModule(first.value.module, maxMemoryBytes, { skipsCode }).sleeps && !isCopy ? disk.imageFile : undefined
    const instance = new Instance(runtime, { id: disk.id, profile, module: first.value.module, maxMemoryBytes, thread, digest })
    await instance.load({ seed: 0, restoring: true, memoryBytes, image })
    if (isWorthPiping(memoryBytes) && (image !== undefined || (await thread.call('lend', 0)) !== undefined)) pipedPages = FILLING_PAGES
    await fillMemory(thread, parts, (image?.memoryBytes ?? 0) / PAGE_BYTES)
    if (image !== undefined) await thread.call('expect', digest.hashes)
    const state = decodeHostState(host, profile.limits)
    // Requests that no slice had seen come with the record of the slice that saw them.
    await thread.call('restore', { ...state, mailbox: { ...state.mailbox, arrivals: [] } })
    if (isFromBackup) await renumber(instance, state)
    // Tracking begins before the replay, because the pages that it writes belong to the next checkpoint.
    await thread.call('record', { failure, refused })
    const startedMs = performance.now()
    for (let left = records; left.length > 0;) {
      const batch = firstBatch(left).map(({ data }) => data)
      await thread.call('replay', batch)
      left = left.slice(batch.length)
    }
    if (runsUnconfirmed && kindOf(records.at(-1)?.data) === RECORD_KINDS.announced) await replayUnconfirmed(instance)
    instance.replayedRecords = records.length
    instance.replayMs = performance.now() - startedMs
    instance.failure = (await thread.call('flush', undefined)).failure
    return instance
  } catch (error) {
    await Promise.all([thread.terminate({ kind: 'closed' }), parts.return(undefined)])
    // Code that the engine has not optimized yet needs more stack than it did in the first run.
    if (isOutOfStack(error) && stackSizeMb < MAX_STACK_MB)
      return recover(runtime, disk, records, { stackSizeMb: 4 * stackSizeMb, runsUnconfirmed, isFromBackup, isCopy, profile })
    if (runsUnconfirmed && codeOf(error) === 'ERR_WORKLOAD_TRAPPED') {
      runtime.logger.warn({ workload: disk.id, error }, 'the last request in the log fails, so it was never answered and is left out')
      return recover(runtime, disk, records, { runsUnconfirmed: false, isFromBackup, isCopy, profile })
    }
    if (!isDamage(error)) throw error
    disk.damage = damaged(disk.id, error)
    throw disk.damage
  }
}

/** @throws `ERR_WORKLOAD_TRAPPED` if the slice traps or does not end. */
async function replayUnconfirmed(instance: Instance): Promise<void> {
  instance.watch()
  try {
    instance.lastCheck = await instance.thread.call('replayUnconfirmed', undefined)
  } catch (error) {
    await instance.close()
    const end = await instance.thread.ended
    throw end.kind === 'failed' ? end.error : error
  }
}

/** The worker copies one batch while the next one is read. @param skippedPages - So many come first that it does not need. */
export async function fillMemory(thread: WorkerThread, parts: AsyncIterable<CheckpointPart>, skippedPages = 0): Promise<void> {
  let writing: Promise<void> | undefined
  let seenPages = 0
  for await (const part of parts) {
    if (part.kind === 'piped') {
      await writing
      const lent = seenPages < skippedPages ? undefined : await thread.call('lend', part.lengthBytes)
      if (lent === undefined && seenPages >= skippedPages) throw new TypeError('pages were left to a pipe, and the memory cannot be lent')
      for await (const { pages } of part.carry(lent && memorySink(lent))) seenPages += pages.length
    }
    if (part.kind !== 'pages' || (seenPages += part.pages.length) <= skippedPages) continue
    const bytes = new Uint8Array(batchBuffers.take(), 0, part.bytes.length)
    bytes.set(part.bytes)
    await writing
    writing = thread
      .call('write', { pages: part.pages, bytes }, { transfer: [bytes.buffer] })
      .then(({ buffer }) => batchBuffers.giveBack(buffer))
    writing.catch(() => undefined)
  }
  await writing
}

const isOutOfStack = (error: unknown): boolean =>
  ['ERR_WORKLOAD_DIVERGED', 'ERR_WORKLOAD_TRAPPED'].includes(codeOf(error) ?? '') && messageOf(error).includes('call stack')
