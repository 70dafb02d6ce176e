import { sleepUntilAborted } from '@dwcp/base'
import { type Clock, isDwcpError } from '@dwcp/interface'
import { compactedError, KvError } from '../kv/kv-error.js'
import type { Selection } from '../kv/selection.js'
import type { KvChange, KvChanges } from '../kv/watch.js'
import type { Endpoints } from './endpoints.js'
import type { KeySpace } from './key-space.js'
import { integerIn, type Message, messageIn, messagesIn } from './message.js'
import { entryIn, revisionIn } from './operation.js'

interface WatchParts {
  readonly endpoints: Endpoints
  readonly keys: KeySpace
  readonly clock: Clock
  /** Makes a linearizable request for a range. */
  readonly read: (request: Message) => Promise<Message>
}

const PAUSE_MS = 100

/**
 * Watches keys in etcd. If a connection breaks, it continues after the last revision that was seen, with any member that answers.
 * It fails with `ERR_KV_COMPACTED` if etcd was restored meanwhile, as the watch of a group does.
 *
 * @param from - The first revision to report, or in `latest` the newest one that this process knows, which may be old.
 */
export async function* watch(
  { clock, endpoints, keys, read }: WatchParts,
  selection: Selection,
  from: { readonly revision: number } | { readonly latest: number },
  signal: AbortSignal,
): AsyncGenerator<KvChanges, void, undefined> {
  let next = 'revision' in from ? from.revision : from.latest + 1
  // With `latest` no start was promised, so if that revision is compacted, the watch begins with the oldest one that is kept.
  let isOpen = 'latest' in from
  let last: Message | undefined
  // This runs until the reader stops or the signal aborts.
  for (;;) {
    try {
      for await (const message of endpoints.listen('/v3/watch', requestOf(keys, selection, next), signal)) {
        if (message['created'] === true) {
          // etcd lets a watch wait for a revision that a restore has taken back. A member that only lags has an early revision too.
          const isEarly = revisionIn(message) < next - 1
          const latest = isEarly || last ? revisionIn(await read({ key: keys.range(selection)['key'], count_only: true })) : undefined
          if (latest !== undefined && (latest < next - 1 || (last && !(await isInHistory(last, read))))) throw restoredError(next, latest)
        }
        const kept = integerIn(message, 'compact_revision')
        if (kept > 0) {
          if (!isOpen) throw compactedError(next, kept)
          next = kept + 1
          break
        }
        const events = messagesIn(message, 'events')
        const changes = events.map((event) => changeIn(event, keys))
        const revision = changes.at(-1)?.revision ?? progressIn(message)
        if (revision < next) continue
        const batch = { revision, changes: changes.filter((change) => change.revision >= next) }
        next = revision + 1
        last = events.at(-1) ?? last
        isOpen = false
        if (batch.changes.length > 0) yield batch
      }
    } catch (error) {
      signal.throwIfAborted()
      if (error instanceof KvError || !isDwcpError(error)) throw error
    }
    isOpen = false
    await sleepUntilAborted(clock, PAUSE_MS, signal)
  }
}

/** Finds the oldest readable revision from `from` on by bisection. etcd itself tells it only to watches, and not in every version. */
export async function keptRevision(
  { endpoints, keys }: { readonly endpoints: Endpoints; readonly keys: KeySpace },
  selection: Selection,
  from: number,
  signal: AbortSignal,
): Promise<number> {
  // The request uses a key that the caller may read.
  const { key } = keys.range(selection)
  const ask = (revision: number): Promise<Message> => endpoints.ask('/v3/kv/range', { key, count_only: true, revision }, 'none', signal)
  let lost = from - 1
  // Revision 0 is the latest one.
  let kept = revisionIn(await ask(0))
  while (kept - lost > 1) {
    const middle = Math.floor((lost + kept) / 2)
    try {
      await ask(middle)
      kept = middle
    } catch (error) {
      if (!isDwcpError(error, 'ERR_KV_COMPACTED')) throw error
      lost = middle
    }
  }
  return kept
}

/**
 * The request for a watch. It starts one revision early: etcd accepts the oldest kept revision as a start, but may have dropped its
 * deletions. Progress notes keep the position of a quiet watch recent, for when the connection breaks.
 */
function requestOf(keys: KeySpace, selection: Selection, from: number): Message {
  return { create_request: { ...keys.range(selection), start_revision: Math.max(from - 1, 1), progress_notify: true } }
}

/** Whether etcd still has an event that it has reported. After a restore, other writes may have brought the revision up again. */
async function isInHistory(event: Message, read: WatchParts['read']): Promise<boolean> {
  const { key, mod_revision: revision, value } = messageIn(event, 'kv')
  try {
    const [found] = messagesIn(await read({ key, revision }), 'kvs')
    return event['type'] === 'DELETE' ? found === undefined : found?.['mod_revision'] === revision && found?.['value'] === value
  } catch (error) {
    if (isDwcpError(error, 'ERR_KV_COMPACTED')) return true
    throw error
  }
}

function restoredError(revision: number, latest: number): KvError {
  const message = `etcd lacks the history before revision ${revision}, as after a restore: read what is there now, and watch from its revision + 1`
  return new KvError('ERR_KV_COMPACTED', message, { keptRevision: latest })
}

/** The revision up to which all changes were sent. The first message only says that the watch has begun. */
function progressIn(message: Message): number {
  return message['created'] === true ? 0 : revisionIn(message)
}

function changeIn(event: Message, keys: KeySpace): KvChange {
  const entry = entryIn(messageIn(event, 'kv'), keys)
  return event['type'] === 'DELETE' ? { ...entry, value: undefined, createRevision: 0, version: 0, lease: 0 } : entry
}
