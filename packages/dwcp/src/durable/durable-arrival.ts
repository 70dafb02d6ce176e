import { sleep, withoutUndefined } from '@dwcp/base'
import { DwcpError, type Grant, type HostedWorkload, type HostingTarget } from '@dwcp/interface'
import type { DurableArrivalTarget } from '@dwcp/migration'
import type { DurableParts } from './durable-parts.js'

interface ArrivalParts extends DurableParts {
  readonly target: HostingTarget
  /** Whether this node, as a keeper, has waited long enough for the source. */
  readonly isOwnerOverdue: () => boolean
  /** Whether the workload may start while its grant is activated. */
  readonly startsEarly: boolean
  readonly run: (workload: HostedWorkload, grant: Grant, activation?: Promise<unknown>) => Promise<void>
  /** Called when the workload runs, or when this migration no longer touches its files. */
  readonly onOver: () => void
}

const CHECK_MS = 100

/**
 * Receives a durable workload from the owner of `source`. Meanwhile this node can neither take the workload over nor keep it for another
 * owner, so the migration is abandoned as soon as one of these may be needed.
 */
export function durableArrival(parts: ArrivalParts, source: Grant): DurableArrivalTarget {
  const { clock, group, isOwnerOverdue, onOver, run, self, startsEarly, target } = parts
  const { workload: id, owner: from } = source
  const over = new AbortController()
  const abandoned = new AbortController()
  over.signal.addEventListener('abort', onOver)
  const requireSource = (): void => {
    const { ended, epoch, owner } = group?.ownership.known(id) ?? source
    if (ended !== undefined || (epoch > source.epoch && owner !== self))
      throw new DwcpError('ERR_MIGRATION_NOT_OWNER', `${id} no longer belongs to ${from}`)
  }
  const watch = async (): Promise<void> => {
    do {
      await sleep(clock, CHECK_MS, over.signal)
      requireSource()
    } while (!isOwnerOverdue())
    throw new DwcpError(
      'ERR_MIGRATION_CANCELLED',
      `${from} is silent, or its disk or its process has failed, so this node may have to take ${id} over`,
    )
  }
  if (group !== undefined) watch().catch((error: unknown) => over.signal.aborted || abandoned.abort(error))
  const discard = (): Promise<void> => target.discard().finally(() => over.abort())
  const start = async (grant: Grant, activation?: Promise<unknown>): Promise<HostedWorkload> => {
    const workload = await target.start(grant)
    await run(workload, grant, activation)
    over.abort()
    return workload
  }

  return {
    abandoned: abandoned.signal,
    get former() {
      return target.former
    },
    get extensions() {
      return target.extensions ?? []
    },
    get replies() {
      return target.replies
    },
    ...withoutUndefined({ borrowsPages: target.borrowsPages }),
    async prepare(manifest, onLikely) {
      try {
        requireSource()
        await target.prepare(manifest, onLikely)
      } catch (error) {
        await discard()
        throw error
      }
    },
    import: (chunks) => target.import(chunks),
    ...(target.store && { store: target.store.bind(target) }),
    ...(target.memory && { memory: target.memory.bind(target) }),
    ...(target.sink && { sink: target.sink.bind(target) }),
    sync: async () => target.sync?.(),
    start,
    ...(startsEarly && { startEarly: start }),
    discard,
  }
}
