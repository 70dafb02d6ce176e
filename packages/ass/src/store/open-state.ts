import {
  callListener,
  checkBytes,
  checkNumber,
  checkObject,
  LinkedAbort,
  reportThrown,
  SharedAbort,
  unlessAborted,
  wrongType,
} from '@dwcp/base'
import { type NodeId, silentLogger, systemClock } from '@dwcp/interface'
import { Documents } from '../documents/documents.js'
import { stateError } from '../errors.js'
import { Replica } from '../replica/replica.js'
import { spaceOf } from '../spaces.js'
import { RecordLog } from '../storage/record-log.js'
import { MAX_HEARTBEAT_BYTES } from '../sync/tuning.js'
import { checkOptions } from './check-options.js'
import { changeLog, ownedMap, sharedCounter, sharedRegister, sharedSet } from './handles.js'
import { inherit } from './inherit.js'
import { LazySync } from './lazy-sync.js'
import { MapHandle } from './map-handle.js'
import { Maps } from './maps.js'
import type { OpenedState, StateOptions } from './state-options.js'
import { Store, signalOf } from './store.js'

const TIMEOUT_MS = 30_000
/** How long `close` waits for the group to confirm writes of strong maps. */
const CLOSE_MS = 2000
const NAME_BYTES_MAX = 200

/**
 * Loads this node's copy of a fleet's state, and keeps it in step with the nodes of the roster. A node of `@dwcp/core` has it as
 * `node.state`.
 *
 * @throws `ERR_ASS_STORAGE`
 */
export async function openState(options: StateOptions): Promise<OpenedState> {
  checkOptions(options)
  const { transport, roster, directory, formerDirectory, group, signer, limits } = options
  const { fleet = 'dwcp', timeoutMs = TIMEOUT_MS, clock = systemClock, logger = silentLogger } = options
  const { self } = transport
  const guarded =
    <Arguments extends unknown[]>(name: string, callback: ((...values: Arguments) => void) | undefined) =>
    (...values: Arguments): void =>
      callListener(
        () => callback?.(...values),
        (error) => reportThrown(logger, { fleet, error }, `${name} has thrown`),
      )
  const onExcluded = guarded('onExcluded', options.onExcluded)
  const onSuspicion = guarded('onSuspicion', options.onSuspicion)
  const ahead = new Set<NodeId>()
  const onAhead = (node: NodeId, leadMs: number): void => {
    if (ahead.has(node)) return
    ahead.add(node)
    const lead = `the time of writes of ${node} is ${Math.round(leadMs / 1000)} s ahead of this node's clock`
    logger.warn({ fleet, peer: node, leadMs }, `${lead}: ${node === self ? 'that clock' : 'one of the two clocks'} is wrong, or was`)
  }
  const onFull = (isTemporary: boolean): void => {
    if (isTemporary) sync.use((loaded) => loaded.makeRoom())
  }
  const newReplica = (): Replica =>
    new Replica({
      node: self,
      fleet,
      now: () => clock.nowMs(),
      needsEndorsement: signer !== undefined,
      limits,
      onAhead,
      onFull,
    })
  const replica = newReplica()
  const documents = new Documents(self, (name) => changeLog(store, spaceOf('document', name)), options.documentLimits)
  const disk = directory === undefined ? undefined : new RecordLog(directory, replica, { fleet, clock, logger })
  await disk?.load()
  if (formerDirectory !== undefined && replica.storedBytes === 0) {
    const former = newReplica()
    await new RecordLog(formerDirectory, former, { fleet, clock, logger }).load()
    inherit(former, replica)
  }
  replica.onStored((record) => disk?.append(record))
  for (const [node, proof] of replica.excluded()) onExcluded(node, proof)
  replica.onExcluded(onExcluded)

  const sync: LazySync = new LazySync(replica, { ...options, fleet, onSuspicion, persist: async () => disk?.persist() })
  replica.onChange((_space, _key, author) => {
    if (author === self) sync.use((loaded) => loaded.written())
  })
  if (replica.hasPending) (await sync.load()).written()
  else if (roster.members().length > 0) await sync.load()
  const closing = new SharedAbort()
  const store: Store = new Store(replica, { self, timeoutMs, clock, logger, closing: closing.signal })
  const maps = new Maps(store, { sync, roster, group, Member: group && (await import('../strong/group-member.js')).GroupMember })

  let closed: Promise<void> | undefined
  const close = async (): Promise<void> => {
    await documents.close()
    using late = new LinkedAbort().abortAfter(clock, CLOSE_MS, () => undefined)
    // The member logs a write that stays unconfirmed.
    if (maps.member) await unlessAborted(late.signal, maps.member.flush(late.signal)).catch(() => undefined)
    closing.abort(stateError('ERR_ASS_CLOSED', 'the state is closed'))
    maps.member?.[Symbol.dispose]()
    try {
      await sync.close()
    } finally {
      await disk?.close()
    }
  }
  /** A node that is left out would read nothing, and its writes would reach nobody. */
  const shared = (name: string): string => {
    if (options.sharesWith?.(self) !== false) return checkName(name)
    throw stateError('ERR_ASS_DENIED', `${self} is not in the trusted domain, and has no shared state: admit it with --role state`)
  }
  const state: OpenedState = {
    map(name, mapOptions = {}) {
      shared(name)
      checkObject('options', mapOptions)
      const { rules } = mapOptions
      if (rules !== undefined) maps.setRules(name, rules)
      return new MapHandle(store, maps, name)
    },
    ownedMap: (name) => ownedMap(store, spaceOf('owned', shared(name))),
    set: (name) => sharedSet(store, spaceOf('set', shared(name))),
    counter: (name) => sharedCounter(store, spaceOf('counter', shared(name))),
    register: (name) => sharedRegister(store, spaceOf('register', shared(name))),
    document: (name) => documents.open(shared(name)),
    maps: () => maps.names(),
    flush: async (flushOptions) =>
      await store.wait(
        signalOf(flushOptions),
        'too few nodes have confirmed the writes, which this node keeps and continues to send',
        async (waiting) => {
          await maps.member?.flush(waiting)
          return { copies: await (await sync.load()).flush({ signal: waiting, copies: flushOptions?.copies }) }
        },
      ),
    status: () => ({ storedBytes: replica.storedBytes, excluded: [...replica.excluded().keys()], problem: disk?.problem }),
    system: {
      ownedMap: (name) => ownedMap(store, spaceOf('system', checkName(name))),
      setHeartbeat(bytes) {
        checkBytes('a heartbeat', bytes)
        checkNumber('the length of a heartbeat', bytes.length, { max: MAX_HEARTBEAT_BYTES })
        const copy = new Uint8Array(bytes)
        sync.use((loaded) => loaded.setHeartbeat(copy))
      },
      heartbeats: () => sync.loaded?.heartbeats() ?? new Map(),
      dump: async (signal) => (await import('./dump.js')).dumpState({ state, replica, maps }, signal),
      load: async (dump, signal) => (await import('./dump.js')).loadState({ state, replica, maps }, dump, signal),
    },
    close: () => (closed ??= close()),
    [Symbol.asyncDispose]: () => (closed ??= close()),
  }
  return state
}

function checkName(name: string): string {
  if (typeof name !== 'string' || name === '' || /\p{Surrogate}/u.test(name)) throw wrongType('a name', 'a text that is not empty', name)
  const bytes = Buffer.byteLength(name)
  if (bytes > NAME_BYTES_MAX) throw stateError('ERR_ASS_TOO_LARGE', `a name has ${bytes} bytes, and the limit is ${NAME_BYTES_MAX}`)
  return name
}
