import { randomBytes } from 'node:crypto'
import { checkBytes, checkFunction, checkNumber, checkObject, checkString, withoutUndefined, wrongType } from '@dwcp/base'
import { DwcpError, type NodeId, type SignedItem } from '@dwcp/interface'
import { endorsementOf } from '../batch/author.js'
import { contextFor, type Entry, latestStampOf, type Source } from '../crdt/entry.js'
import { HybridClock } from '../crdt/hybrid-clock.js'
import { checkName, checkSize } from '../crdt/reading.js'
import { conflictsOf, type Rules, resolve, sumOf, type Version, versionsOf } from '../crdt/resolve.js'
import { Table } from '../crdt/table.js'
import { encodeValue, isFields, type Value } from '../crdt/value.js'
import { costBytesOf, hasValue, type Space, type Write } from '../crdt/write.js'
import { isSystemSpace } from '../spaces.js'
import { type Cut, isCheckpointOverdue, isOvertaken, planCheckpoint, planCut } from './checkpoint.js'
import { Intake } from './intake.js'
import { LocalAuthor, MAX_BODY_BYTES } from './local-author.js'
import { RecordSet } from './record-set.js'
import { type HeldRecord, REPLICA_DEFAULTS, type Receipt, type ReplicaLimits, type ReplicaOptions } from './replica-types.js'

const NO_VALUE = new Uint8Array(0)
/** Deletion marks may exceed the quota by this factor, so that a full node can still delete. So may the node's own entries. */
const MARKS_PER_QUOTA = 1.25

/**
 * One node's copy of the eventual state: a set of signed records, and the local writes that are not sealed into one yet.
 * It does no I/O and has no timers. Values are copied in and out. Writes throw `ERR_ASS_TOO_LARGE`, `ERR_ASS_FULL`, `ERR_ASS_NOT_OWNER`
 * or `ERR_ASS_EXCLUDED`, and then change nothing.
 */
export class Replica {
  readonly node: NodeId
  readonly #options: ReplicaOptions
  readonly #limits: ReplicaLimits
  readonly #table: Table
  readonly #set: RecordSet
  readonly #intake: Intake
  readonly #pending = new Map<Source | undefined, Write>()
  #author: LocalAuthor | undefined
  /** The field of this run's share in each counter. A run may not know the latest shares of earlier ones, so it leaves those alone. */
  #share: string | undefined
  #isRestoring = false

  constructor(options: ReplicaOptions) {
    checkOptions(options)
    this.node = options.node
    this.#options = options
    this.#limits = { ...REPLICA_DEFAULTS, ...withoutUndefined(options.limits ?? {}) }
    this.#table = new Table(options.node)
    this.#set = new RecordSet(this.#table, new HybridClock(options.now))
    this.#intake = new Intake(this.#set, options, this.#limits)
    this.onExcluded((node) => {
      if (node === this.node) for (const write of this.#takePending()) this.#table.remove(write, node)
    })
  }

  set(space: Space, key: string, value: unknown): void {
    this.#write(space, key, [[null, encodeValue(value)]])
  }

  /** Writes some fields, and removes those that are undefined. Concurrent updates of other fields are kept. */
  update(space: Space, key: string, fields: Readonly<Record<string, unknown>>): void {
    if (!isFields(fields)) throw new TypeError('an update must be a plain object with the fields to change')
    const replacesOtherType =
      this.#table.entry(space, key).cells(null).length > 0 && this.has(space, key) && !isFields(this.get(space, key))
    if (replacesOtherType) this.set(space, key, fields)
    else
      this.#write(
        space,
        key,
        Object.entries(fields).map(([field, value]) => [field, value === undefined ? NO_VALUE : encodeValue(value)]),
      )
  }

  /** Removes the values that this replica has seen. A concurrent write survives. */
  delete(space: Space, key: string): void {
    this.#write(space, key, this.has(space, key) ? [[null, NO_VALUE]] : [])
  }

  increment(space: Space, key: string, by: number): void {
    if (!Number.isFinite(by)) throw wrongType('the change of a counter', 'a finite number', by)
    if (Math.abs(by) > Number.MAX_SAFE_INTEGER && !Number.isFinite(this.count(space, key) + by))
      throw new TypeError(`a change by ${by} would make the counter infinite`)
    this.#share ??= randomBytes(9).toString('base64url')
    this.#write(space, key, [[this.#share, encodeValue(sumOf(this.#table.entry(space, key), [this.#share]) + by)]])
  }

  get(space: Space, key: string, rules?: Rules): Value | undefined {
    return resolve(this.#entry(space, key), rules)
  }

  has(space: Space, key: string): boolean {
    return this.#entry(space, key).isPresent
  }

  count(space: Space, key: string): number {
    return sumOf(this.#entry(space, key))
  }

  versions(space: Space, key: string): Version[] {
    return versionsOf(this.#entry(space, key))
  }

  conflicts(space: Space, key: string): Version[] {
    return conflictsOf(this.#entry(space, key))
  }

  /** Returns the keys that have a value, sorted. */
  keys(space: Space): string[] {
    return this.#table.keys(space).sort()
  }

  /** Counts the keys that have a value, in constant time. */
  size(space: Space): number {
    return this.#table.size(space)
  }

  spaces(): Space[] {
    return this.#table.spaces()
  }

  owners(name: string): NodeId[] {
    return this.#table.spaces([name]).flatMap(({ owner }) => owner ?? [])
  }

  /** Reports local and remote writes once their whole batch is applied. The value may be the same as before. */
  onChange(listener: (space: Space, key: string, author: NodeId) => void): Disposable {
    checkFunction('listener', listener)
    return this.#set.changed.add(listener)
  }

  /** Reports what has to be appended to the log, in order. */
  onStored(listener: (bytes: Uint8Array) => void): Disposable {
    checkFunction('listener', listener)
    return this.#set.stored.add((bytes) => {
      if (!this.#isRestoring) listener(bytes)
    })
  }

  onRecord(listener: (record: HeldRecord, isHeld: boolean) => void): Disposable {
    checkFunction('listener', listener)
    return this.#set.held.add(listener)
  }

  onExcluded(listener: (node: NodeId, proof: Uint8Array) => void): Disposable {
    checkFunction('listener', listener)
    return this.#set.excluded.add(listener)
  }

  excluded(): Map<NodeId, Uint8Array> {
    return new Map([...this.#set.proofs].map(([node, { bytes }]) => [node, bytes]))
  }

  /** The size of a snapshot. */
  get storedBytes(): number {
    return this.#set.storedBytes
  }

  /** Returns all introductions and records, uncopied, in an order in which they apply. */
  snapshot(): Uint8Array[] {
    return [...[...this.#set.chains.values()].map(({ introduction }) => introduction), ...this.records()].map(({ bytes }) => bytes)
  }

  /** Takes a record from the node's own disk, without a copy and without checking its signature. @throws `ERR_ASS_MALFORMED` */
  restore(bytes: Uint8Array): void {
    checkBytes('bytes', bytes)
    this.#isRestoring = true
    try {
      this.#intake.restore(bytes)
    } finally {
      this.#isRestoring = false
    }
  }

  /** Returns the set that replicas reconcile, in an order in which it applies. */
  records(): HeldRecord[] {
    return this.#set.records()
  }

  introduction(author: string): Uint8Array | undefined {
    return this.#set.chains.get(author)?.introduction.bytes
  }

  /** Takes a copy of any bytes from a peer. `isEndorsed` says that the caller has verified the item of an `unendorsed` receipt. */
  receive(bytes: Uint8Array, isEndorsed = false): Receipt {
    checkBytes('bytes', bytes)
    return this.#intake.receive(bytes, isEndorsed)
  }

  get hasPending(): boolean {
    return this.#pending.size > 0
  }

  /** The share of this node's quota that is taken by deleted and overwritten values, and by deletion marks. */
  get deadRatio(): number {
    return this.deadBytes / this.#limits.maxNodeBytes
  }

  get deadBytes(): number {
    return this.#table.ownDeadBytes
  }

  /** Returns the message that the node has to sign in `ENDORSEMENT_DOMAIN` before anything can be sealed, if there is one. */
  unendorsed(): Uint8Array | undefined {
    return this.#local.isEndorsed ? undefined : this.#local.claim.bytes
  }

  endorse(signature: Uint8Array): void {
    checkBytes('signature', signature)
    this.#local.endorse(signature)
  }

  /** Lists the endorsements that a new member needs to verify to accept this node's writes. */
  endorsements(): SignedItem[] {
    return this.#set
      .chainsOf(this.node)
      .filter(({ batches }) => batches.size > 0)
      .map(({ introduction }) => endorsementOf(introduction))
  }

  /** Goes on as a new author. After its first checkpoint, nobody needs the earlier endorsements. */
  renew(): void {
    this.#author = undefined
  }

  /** Signs the pending writes, and a checkpoint if most of the node's batches are overwritten. Returns the new records. */
  seal(): HeldRecord[] {
    if (!this.hasPending || !this.#local.isEndorsed) return []
    const sealed = this.#local.append({ writes: this.#takePending() })
    return isCheckpointOverdue(this.#set, this.#local.claim) ? this.compact() : sealed
  }

  /** Notes what can go once this replica has reconciled with every member. Returns undefined if that is not worth a checkpoint. */
  cut(): Cut | undefined {
    if (this.#author?.isEndorsed && isOvertaken(this.#set, this.#author.claim)) this.renew()
    return planCut(this.#set, this.node, this.#limits.maxNodeBytes)
  }

  /** Signs a checkpoint that replaces all of the node's batches. Without a cut, it keeps every deletion mark. */
  compact(cut?: Cut): HeldRecord[] {
    if (this.#set.proofs.has(this.node) || !this.#local.isEndorsed) return []
    if (this.hasPending) this.#local.append({ writes: this.#takePending() })
    return this.#local.append(planCheckpoint(this.#set, this.#local.claim, cut))
  }

  get #local(): LocalAuthor {
    this.#author ??= new LocalAuthor(this.#set, this.#options)
    return this.#author
  }

  #entry(space: Space, key: string): Entry {
    // A key that is missing or a number finds nothing.
    if (typeof key !== 'number') checkString('key', key ?? '')
    return this.#table.entry(space, key)
  }

  #takePending(): Write[] {
    const writes = [...this.#pending.values()]
    this.#pending.clear()
    return writes
  }

  #write(space: Space, key: string, values: readonly (readonly [field: string | null, bytes: Uint8Array])[]): void {
    this.#checkAccess(space, key)
    if (values.length === 0) return
    const entry = this.#table.entry(space, key)
    const stamp = this.#set.clock.next(values.reduce((latest, [field]) => Math.max(latest, latestStampOf(entry, field)), 0))
    const writes = values.map(([field, bytes]): Write => {
      if (field !== null) checkName(field)
      checkSize('a value', bytes.length, this.#limits.maxValueBytes)
      return { space, key, field, stamp, context: contextFor(entry, field, this.node), bytes, start: 0, end: bytes.length }
    })
    this.#checkRoom(writes, isSystemSpace(space) || !writes.some(hasValue))
    for (const write of writes) {
      const source: Source = { node: this.node, bytes: write.bytes, author: '', sequence: 0 }
      this.#pending.delete(this.#table.cell(write, this.node)?.source)
      this.#pending.set(source, write)
      this.#table.put(write, source)
    }
    this.#set.changed.emit(space, key, this.node)
  }

  #checkAccess({ name, owner = this.node }: Space, key: string): void {
    checkName(name)
    checkName(key)
    if (owner !== this.node)
      throw new DwcpError('ERR_ASS_NOT_OWNER', `only node ${owner} can write its entries of ${name}`, { details: { owner } })
    if (this.#set.proofs.has(this.node)) {
      throw new DwcpError(
        'ERR_ASS_EXCLUDED',
        `node ${this.node} has signed batches that contradict each other, so the fleet accepts no writes in its name`,
      )
    }
  }

  #checkRoom(writes: readonly Write[], mayExceed: boolean): void {
    let addedBytes = 0
    let freedBytes = 0
    for (const write of writes) {
      const old = this.#table.cell(write, this.node)
      addedBytes += costBytesOf(write, write)
      freedBytes += old === undefined ? 0 : costBytesOf(write, old)
    }
    checkSize('an update', addedBytes, MAX_BODY_BYTES)
    const limitBytes = this.#limits.maxNodeBytes
    const roomBytes = limitBytes * (mayExceed ? MARKS_PER_QUOTA : 1) - this.#table.ownCostBytes
    if (addedBytes - freedBytes <= Math.max(0, roomBytes)) return
    const retryable = addedBytes - freedBytes <= roomBytes + this.#table.ownDeadBytes
    const remedy = retryable
      ? 'the room of deleted values comes back by itself once the other nodes have the deletions, so try again in a few seconds'
      : 'delete entries that this node has written, or write on another node'
    this.#options.onFull?.(retryable)
    throw new DwcpError('ERR_ASS_FULL', `node ${this.node} has used its ${limitBytes} bytes of the state: ${remedy}`, {
      retryable,
      details: { limitBytes },
    })
  }
}

function checkOptions(options: ReplicaOptions): void {
  checkObject('options', options, 'now')
  checkString('node', options.node)
  checkString('fleet', options.fleet)
  const { limits = {} } = options
  checkObject('limits', limits)
  for (const [name, value] of Object.entries(withoutUndefined(limits))) checkNumber(`limits.${name}`, value, { min: 0, max: Infinity })
}
