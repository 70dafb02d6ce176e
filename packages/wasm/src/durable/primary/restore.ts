import { isDeepStrictEqual } from 'node:util'
import type { DurableSettings } from '@dwcp/interface'
import { checkModule } from '../../module/module-check.js'
import { decodeHostState, encodeHostState } from '../../worker/host-state.js'
import { newSeeds } from '../../worker/rewinding.js'
import { whole } from '../log/checkpoint-copies.js'
import { partsOfFile, pipedPath, stateOfFile } from '../log/checkpoint-file.js'
import { type CheckpointPart, type CheckpointState, decodeParts, encodeParts } from '../log/checkpoint-format.js'
import type { Instance, Runtime } from '../log/instance.js'
import type { LocalDisk } from '../log/local-disk.js'
import { MemoryDigest } from '../log/memory-digest.js'
import type { PipedPages } from '../log/piped-pages.js'
import { recover } from '../log/recovery.js'

interface RestoreOptions {
  readonly term: number
  readonly life: string
  readonly settings: DurableSettings
  /** A file with the same bytes as the stream. */
  readonly path: string | undefined
  readonly isFromBackup: boolean
  readonly signal: AbortSignal
}

/**
 * Writes a whole checkpoint to a disk, and loads it into a new worker. A large file goes to both at the same time, and each of the two
 * verifies what it gets.
 *
 * @throws `ERR_MIGRATION_STATE_INVALID`, and what `recover` throws
 */
export async function restore(
  runtime: Runtime,
  disk: LocalDisk,
  bytes: AsyncIterable<Uint8Array>,
  options: RestoreOptions,
): Promise<Instance> {
  const { isFromBackup, signal } = options
  const reborn = rebirth(options)
  const path = await pipedPath(options.path)
  async function* parts(): AsyncGenerator<CheckpointPart> {
    const read = path === undefined ? decodeParts(bytes, runtime.limits) : partsOfFile(path, runtime.limits)
    for await (const part of whole(new MemoryDigest(runtime.hash).verify(read)))
      yield part.kind === 'state' ? { kind: 'state', state: reborn(part.state) } : part
  }
  // If this fails, the writing or the loading from the disk says why.
  const loading = path === undefined ? undefined : loadFile(runtime, disk.id, path, { reborn, isFromBackup }).catch(() => undefined)
  try {
    await disk.write(parts(), signal)
    const loaded = await loading
    if (loaded !== undefined && isDeepStrictEqual(loaded.state, disk.state)) return loaded.instance
  } catch (error) {
    await (await loading)?.instance.close()
    throw error
  }
  await (await loading)?.instance.close()
  return recover(runtime, disk, [], { isFromBackup })
}

/** Gives an instance of `restore` a checkpoint if it has changed since it was loaded, and closes it if that fails. */
export async function saved(
  instance: Instance,
  disk: LocalDisk,
  { signal, term }: Pick<RestoreOptions, 'signal' | 'term'>,
): Promise<Instance> {
  try {
    if (!instance.isUnsaved) return instance
    // As after an upgrade, the new checkpoint takes a place of its own in the log.
    instance.startIndex = disk.state.index + 1
    await disk.write(instance.checkpoint(term), signal)
    return instance
  } catch (error) {
    await instance.close()
    throw error
  }
}

/** Loads a copy that lacks answers. It is restored from its own last state, as if that were a backup, and keeps its life. */
export async function restoreOwn(runtime: Runtime, disk: LocalDisk, options: Pick<RestoreOptions, 'signal' | 'term'>): Promise<Instance> {
  const { life, settings } = disk.state.profile
  const last = await recover(runtime, disk, disk.records)
  last.startIndex = (disk.records.at(-1) ?? disk.state).index + 1
  try {
    const bytes = encodeParts(last.checkpoint(options.term))
    return await saved(
      await restore(runtime, disk, bytes, { ...options, life, settings, path: undefined, isFromBackup: true }),
      disk,
      options,
    )
  } finally {
    await last.close()
  }
}

/**
 * Gives the function that makes a checkpoint the first one of a new life, so that no copy and no mark of the former workload counts for it.
 *
 * The original of a backup has gone on drawing random values, which must not be given out again. The new seeds are part of the first
 * checkpoint, so every replay and every replica has them.
 */
function rebirth({ isFromBackup, life, settings, term }: RestoreOptions): (state: CheckpointState) => CheckpointState {
  const reseed = newSeeds()
  const reseeded = ({ host, profile }: CheckpointState): Uint8Array => encodeHostState(reseed(decodeHostState(host, profile.limits)))
  return (state) => ({
    ...state,
    term,
    asleep: undefined,
    host: isFromBackup ? reseeded(state) : state.host,
    profile: { ...state.profile, life, settings },
  })
}

/** @returns undefined for a class that sleeps, since that reads its pages from the image when it needs them. */
async function loadFile(
  runtime: Runtime,
  id: string,
  path: string,
  { isFromBackup, reborn }: { readonly isFromBackup: boolean; readonly reborn: ReturnType<typeof rebirth> },
): Promise<{ readonly instance: Instance; readonly state: CheckpointState } | undefined> {
  const state = reborn(await stateOfFile(path, runtime.limits))
  const read = (_isWhole: boolean, pipedPages?: PipedPages): AsyncGenerator<CheckpointPart> =>
    whole(partsOfFile(path, runtime.limits, pipedPages))
  const parts = read(true)
  const { value: first }: { value?: CheckpointPart } = await parts.next()
  await parts.return(undefined)
  if (first?.kind !== 'module' || checkModule(first.module, state.maxMemoryBytes).sleeps) return undefined
  return { state, instance: await recover(runtime, { id, state, read, damage: undefined }, [], { isFromBackup }) }
}
