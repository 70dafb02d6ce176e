import { type Clock, isDwcpError } from '@dwcp/interface'
import type { Command, Query } from '../kv/command.js'
import { decodeCommand, decodeQuery, encodeCommand, encodeQuery } from '../kv/command-codec.js'
import { Engine, type KvStatus } from '../kv/engine.js'
import { compactedError, futureRevisionError, KvError } from '../kv/kv-error.js'
import type { Reply } from '../kv/reply.js'
import type { Selection } from '../kv/selection.js'
import type { KvChanges } from '../kv/watch.js'
import { type Effect, Endpoints, type EtcdOptions } from './endpoints.js'
import { KeySpace } from './key-space.js'
import { integerIn, type Message, messagesIn } from './message.js'
import { rangeIn, rangeOf, replyIn, revisionIn, transactionOf } from './operation.js'
import { keptRevision, watch } from './watch.js'

/** Any key, for requests that need one. It need not exist. */
const ANY = 'a'

/** A store in an etcd cluster, 3.4 or newer, over the JSON gateway of its members. */
export class EtcdEngine extends Engine {
  readonly #endpoints: Endpoints
  readonly #keys: KeySpace
  readonly #clock: Clock
  /** The latest revision that etcd has reported. */
  #revision = 0

  constructor(options: EtcdOptions, clock: Clock) {
    super()
    this.#endpoints = new Endpoints(options, clock)
    this.#keys = new KeySpace(options.prefix ?? '')
    this.#clock = clock
  }

  override close(): void {
    super.close()
    this.#endpoints.close()
  }

  async submit(given: Command, roles: readonly string[], signal?: AbortSignal): Promise<Reply> {
    // Encoding and decoding the command checks the same limits as a log does.
    const { command } = decodeCommand(encodeCommand(given, roles))
    switch (command.kind) {
      case 'transaction': {
        const effect = [...command.steps, ...command.otherwise].every(({ kind }) => kind === 'range') ? 'none' : 'twice'
        return replyIn(await this.#ask('/v3/kv/txn', transactionOf(command, this.#keys), effect, signal), this.#keys)
      }
      case 'grant':
        return this.#grant(command.ttlMs, signal)
      case 'renew': {
        const answer = await this.#ask('/v3/lease/keepalive', { ID: command.lease }, 'once', signal)
        if (integerIn(answer, 'TTL') > 0) return done(answer)
        throw new KvError('ERR_KV_LEASE_NOT_FOUND', `there is no lease ${command.lease}, or not any more`, { lease: command.lease })
      }
      case 'revoke':
        return done(await this.#ask('/v3/lease/revoke', { ID: command.lease }, 'once', signal))
      case 'compact':
        return this.#compact(command.revision, signal)
      default:
        throw unsupported(command.kind)
    }
  }

  async read(given: Query, { stale = false, signal }: { readonly stale?: boolean; readonly signal?: AbortSignal }): Promise<Reply> {
    const { range, revision } = decodeQuery(encodeQuery(given))
    const request = { ...rangeOf(range, this.#keys), revision, serializable: stale }
    const answer = await this.#explained(revision, range.selection, signal, () => this.#ask('/v3/kv/range', request, 'none', signal))
    return { ...done(answer), results: [rangeIn(answer, this.#keys)] }
  }

  watch(selection: Selection, from: number | undefined, _roles: readonly string[], signal?: AbortSignal): AsyncIterable<KvChanges> {
    const read = (request: Message): Promise<Message> => this.#ask('/v3/kv/range', request, 'none', signal)
    const place = { endpoints: this.#endpoints, keys: this.#keys, clock: this.#clock, read }
    return watch(place, selection, from === undefined ? { latest: this.#revision } : { revision: from }, this.either(signal))
  }

  async status(signal?: AbortSignal): Promise<KvStatus> {
    const status = await this.#ask('/v3/maintenance/status', {}, 'none', signal)
    const leases = messagesIn(await this.#ask('/v3/lease/leases', {}, 'none', signal), 'leases').length
    return { revision: revisionIn(status), keptRevision: undefined, storeBytes: integerIn(status, 'dbSize'), leases, settings: undefined }
  }

  backup(): AsyncIterable<Uint8Array> {
    throw unsupported('backup')
  }

  async catchUp(signal?: AbortSignal): Promise<void> {
    await this.read(
      { revision: 0, range: { kind: 'range', selection: ANY, limit: 0, isKeysOnly: true }, roles: [] },
      signal ? { signal } : {},
    )
  }

  async #grant(ttlMs: number, signal?: AbortSignal): Promise<Reply> {
    const request = {
      TTL: Math.ceil(ttlMs / 1000),
      // The id is chosen here, because etcd's may be past 2^53. Each attempt gets another one, as the last may have created its lease.
      get ID() {
        return randomId()
      },
    }
    const answer = await this.#ask('/v3/lease/grant', request, 'once', signal)
    return { ...done(answer), lease: integerIn(answer, 'ID') }
  }

  async #compact(revision: number, signal?: AbortSignal): Promise<Reply> {
    try {
      return done(await this.#explained(revision, ANY, signal, () => this.#ask('/v3/kv/compaction', { revision }, 'once', signal)))
    } catch (error) {
      // The store counts this as success, and a repeated request finds it, too.
      if (isDwcpError(error, 'ERR_KV_COMPACTED') && error.details['keptRevision'] === revision) return done({})
      throw error
    }
  }

  /** Adds to an error which revisions exist. etcd itself only says that it does not have the requested one. */
  async #explained(revision: number, selection: Selection, signal: AbortSignal | undefined, ask: () => Promise<Message>): Promise<Message> {
    try {
      return await ask()
    } catch (error) {
      if (isDwcpError(error, 'ERR_KV_COMPACTED')) {
        const place = { endpoints: this.#endpoints, keys: this.#keys }
        throw compactedError(revision, await keptRevision(place, selection, revision, this.either(signal)))
      }
      if (!isDwcpError(error, 'ERR_KV_FUTURE_REVISION')) throw error
      await this.catchUp(signal)
      throw futureRevisionError(revision, this.#revision)
    }
  }

  async #ask(path: string, request: Message, effect: Effect, signal: AbortSignal | undefined): Promise<Message> {
    const before = this.#revision
    const answer = await this.#endpoints.ask(path, request, effect, this.either(signal))
    const revision = revisionIn(answer)
    // Such an answer has all that was written before the request, so only a restore of etcd makes it older.
    const isLinearizable = path === '/v3/kv/txn' || (path === '/v3/kv/range' && request['serializable'] !== true)
    this.#revision = isLinearizable && revision < before ? revision : Math.max(this.#revision, revision)
    return answer
  }
}

const done = (answer: Message): Reply => ({ revision: revisionIn(answer), succeeded: true, lease: 0, results: [] })

/** A random number from 1 to 2^53 - 1. */
function randomId(): number {
  const [high = 0, low = 0] = crypto.getRandomValues(new Uint32Array(2))
  return Math.max((high % 2 ** 21) * 2 ** 32 + low, 1)
}

function unsupported(what: string): KvError {
  return new KvError('ERR_KV_UNSUPPORTED', `etcd has no ${what} by its clients: use etcdctl and the flags of its members`)
}
