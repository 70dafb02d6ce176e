import { assertAccess } from './access.js'
import { type Command, type Condition, KV_LIMITS, type Operation, type Range } from './command.js'
import { KvError } from './kv-error.js'
import type { Version } from './packed-keys.js'
import type { KvEntry, OperationResult, Reply } from './reply.js'
import { Revisions } from './revisions.js'
import { overlap, spanOf } from './selection.js'
import type { KvState } from './snapshot.js'

type Transaction = Extract<Command, { kind: 'transaction' }>

/** Runs one branch of a transaction in one revision. All checks come before the first write, so it happens whole or not at all. */
export function transact(state: KvState, transaction: Transaction, roles: readonly string[]): Pick<Reply, 'succeeded' | 'results'> {
  // Access is checked for both branches. Otherwise the outcome would tell a caller without access whether the conditions hold.
  for (const { key } of transaction.conditions) assertAccess(state.settings, roles, 'read', key)
  for (const operation of transaction.steps) assertAllowed(state, roles, operation)
  for (const operation of transaction.otherwise) assertAllowed(state, roles, operation)
  const succeeded = transaction.conditions.every((condition) => holds(condition, state.revisions.get(condition.key)))
  const operations = succeeded ? transaction.steps : transaction.otherwise
  assertApart(operations)
  assertRoom(state, operations)
  let bytesLeft: number = KV_LIMITS.commandBytes
  let isWriting = false
  const writing = (): void => {
    if (!isWriting) state.revisions.advance()
    isWriting = true
  }
  const results = operations.map((operation): OperationResult => {
    if (operation.kind === 'range') {
      const found = readRange(state.revisions, operation, state.revisions.revision, bytesLeft)
      bytesLeft -= found.bytes
      return found.result
    }
    const changed = operation.kind === 'put' ? [operation.key] : keysWithin(state.revisions, operation)
    if (changed.length > 0) writing()
    if (operation.kind === 'put') put(state, operation.key, operation.value, operation.lease)
    else for (const key of changed) remove(state, key)
    return { changed: changed.length, entries: [], isMore: false }
  })
  return { succeeded, results }
}

function assertAllowed({ settings }: KvState, roles: readonly string[], operation: Operation): void {
  if (operation.kind === 'range') assertAccess(settings, roles, 'read', operation.selection)
  else assertAccess(settings, roles, 'write', operation.kind === 'put' ? operation.key : operation.selection)
}

/** Deletes an existing key in the current revision. */
export function remove({ revisions, leases }: KvState, key: string): void {
  leases.detach(revisions.get(key)?.lease ?? 0, key)
  revisions.delete(key)
}

function put({ revisions, leases }: KvState, key: string, value: Uint8Array, lease: number): void {
  leases.detach(revisions.get(key)?.lease ?? 0, key)
  revisions.put(key, value, lease)
  leases.attach(lease, key)
}

/** Reads at most `limitBytes` of keys and values, but at least one entry, so that each page makes progress. */
export function readRange(
  revisions: Revisions,
  { selection, limit, isKeysOnly }: Range,
  revision: number,
  limitBytes: number,
): { readonly result: OperationResult; readonly bytes: number } {
  const entries: KvEntry[] = []
  let bytes = 0
  for (const version of revisions.within(spanOf(selection), revision)) {
    const value = isKeysOnly || version.value === undefined ? NO_BYTES : version.value
    const more = Revisions.bytesOf(version.key, value)
    if (entries.length >= Math.min(limit, KV_LIMITS.entries) || (entries.length > 0 && bytes + more > limitBytes)) {
      return { result: { changed: 0, entries, isMore: true }, bytes }
    }
    bytes += more
    const { key, createRevision, version: writes, lease } = version
    entries.push({ key, value, revision: version.revision, createRevision, version: writes, lease })
  }
  return { result: { changed: 0, entries, isMore: false }, bytes }
}

const NO_BYTES = new Uint8Array(0)

function keysWithin(revisions: Revisions, { selection }: Extract<Operation, { kind: 'delete' }>): readonly string[] {
  return [...revisions.within(spanOf(selection))].map(({ key }) => key)
}

function holds(condition: Condition<Uint8Array>, version: Version | undefined): boolean {
  const { is } = condition
  if (condition.field === 'value' && version === undefined) return false
  const order =
    condition.field === 'value'
      ? Buffer.compare(version?.value ?? NO_BYTES, condition.to)
      : (version?.[condition.field] ?? 0) - condition.to
  if (is === '=') return order === 0
  if (is === '!=') return order !== 0
  return is === '<' ? order < 0 : order > 0
}

/** Checks that no key is written twice, because a revision has at most one version of each key. */
function assertApart(operations: readonly Operation[]): void {
  if (operations.length < 2) return
  const written = operations.filter((operation) => operation.kind !== 'range')
  const spans = written.map((operation) => spanOf(operation.kind === 'put' ? operation.key : operation.selection))
  spans.sort((one, other) => (one.from < other.from ? -1 : Number(one.from > other.from)))
  spans.forEach((span, at) => {
    const next = spans[at + 1]
    if (next === undefined || !overlap(span, next)) return
    throw new KvError('ERR_KV_OVERLAP', `two operations of one transaction write ${JSON.stringify(next.from)}: make them two transactions`)
  })
}

function assertRoom({ revisions, leases, settings }: KvState, operations: readonly Operation[]): void {
  let bytes = revisions.bytes
  for (const operation of operations) {
    if (operation.kind !== 'put') continue
    if (operation.lease !== 0) leases.expect(operation.lease)
    bytes += Revisions.bytesOf(operation.key, operation.value)
    // Deleting is always allowed, because it frees space.
    if (bytes <= settings.storeBytesMax) continue
    const message = `the store would hold ${bytes} bytes, of ${settings.storeBytesMax}: delete, compact or raise storeBytesMax`
    throw new KvError('ERR_KV_FULL', message, { limit: settings.storeBytesMax })
  }
}
