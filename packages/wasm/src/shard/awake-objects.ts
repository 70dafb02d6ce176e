import { randomBytes } from 'node:crypto'
import { cryptoFunction } from '@dwcp/base'
import { Heap, type Outcome, type Surroundings, type Turn } from './heap.js'
import { SCRATCH } from './heap-diff.js'
import type { ObjectRecord, Records } from './records.js'
import { admitToReserve, beginsWith, streamIn } from './reserve.js'
import type { ShardStore } from './shard-store.js'
import { type Spool, Spools } from './spools.js'
import type { Ground, Versions } from './versions.js'

interface Awake {
  readonly record: ObjectRecord
  heap: Heap
  heapBytes: number
  /** The turns since it was saved. They are run again if a later one has to be undone. */
  readonly turns: Turn[]
  /** What those turns count for. */
  weight: number
  /** The turn that has given it an env for which the store has no room. It gives that back before it is saved. */
  envLoan?: Turn
}

/** A turn that has run, and what its heap had allocated before if the store was full. */
interface Ran {
  readonly turn: Turn
  readonly outcome: Outcome
  readonly formerBytes: number | undefined
}

const MAX_AWAKE = 32
const MAX_AWAKE_BYTES = 192 << 20
/**
 * An object is saved when its turns weigh as much as its heap: each with its request, its steps and a fixed part. Saving then takes about
 * a tenth of a busy object's time, and running the turns again about ten times as long as a save.
 */
const TURN_WEIGHT_BYTES = 256
const STEP_WEIGHT_BYTES = 0.5
/** Each result of `crypto` is kept with its turn. */
const RESULT_WEIGHT_BYTES = 512
/** A larger instance is kept only for the object that it had last, and only one such. */
const LARGE_BYTES = 16 << 20
/** A difference has at most five bytes for four, and a node of the tree is at least half full. */
const STORED_PER_BYTE = 2.5
/** Only so large a difference is learnt from. */
const MAX_SAMPLE_BYTES = 1 << 20
const TAKE_ENV = '!["takeEnv",'
const TAKE_EMPTY_ENV = Buffer.from(`${TAKE_ENV}{"settings":{},"declared":{},"secrets":{}}]`)

/** For a turn that leaves no trace, or that has its randomness already. */
export const SILENCE: Surroundings = {
  random: Math.random,
  secretBytes: randomBytes,
  // A function that stayed would keep keys for as long as the thread lives.
  crypto: (request) => cryptoFunction()(request),
  log: () => {},
  note: () => {},
}

/**
 * The objects that have run since they were saved, each in an instance. Which these are follows from the shard's inputs alone. Which
 * instance each gets does not, and changes nothing.
 */
export class AwakeObjects {
  readonly spools: Spools
  readonly #store: ShardStore
  readonly #records: Records
  readonly #versions: Versions
  /** The object that has run last comes last. */
  readonly #byId = new Map<number, Awake>()
  #spare: Heap[] = []
  #last: Awake | undefined
  #heapBytes = 0

  constructor(store: ShardStore, records: Records, versions: Versions) {
    this.spools = new Spools(store)
    this.#store = store
    this.#records = records
    this.#versions = versions
  }

  /** The room that saving them all could take. */
  get #worstBytes(): number {
    return STORED_PER_BYTE * (this.#heapBytes - this.#byId.size * SCRATCH[1])
  }

  get(id: number): ObjectRecord | undefined {
    return this.#byId.get(id)?.record
  }

  /** The instance of an object, which is woken if it sleeps. */
  heapOf(record: ObjectRecord): Heap {
    return this.#wake(record).heap
  }

  /**
   * Runs a turn. One that traps is undone, and so is one for whose changes the store has no room.
   *
   * @param mayUseReserve - Says whether this outcome must be kept even if the store is full.
   * @returns undefined if there was no room.
   */
  run(record: ObjectRecord, turn: Turn, around: Surroundings, mayUseReserve: (outcome: Outcome) => boolean): Outcome | undefined {
    const awake = this.#wake(record)
    const formerBytes = this.#store.isFull ? awake.heap.allocatedBytes : undefined
    const outcome = awake.heap.run(turn, around)
    if (outcome.trap === undefined && (this.#fits(awake, turn, outcome, formerBytes) || mayUseReserve(outcome))) {
      awake.turns.push(turn)
      awake.weight += TURN_WEIGHT_BYTES + STEP_WEIGHT_BYTES * awake.heap.steps + (turn.inbox[0]?.length ?? 0)
      awake.weight += RESULT_WEIGHT_BYTES * (turn.cryptoResults?.length ?? 0)
      return outcome
    }
    const lighter = outcome.trap === undefined ? this.#keepUnburdened(awake, { turn, outcome, formerBytes }, around) : undefined
    if (lighter !== undefined) return lighter
    this.#undo(awake)
    this.#measure(awake)
    return outcome.trap === undefined ? undefined : outcome
  }

  /** Gives the whole response of a turn, and leaves no trace of it. */
  rehearse(record: ObjectRecord, turn: Turn, { crypto }: Surroundings): Spool | undefined {
    const awake = this.#wake(record)
    // What the turn draws anew must be the same in a replay.
    const around = { ...SILENCE, crypto, random: () => 0, secretBytes: (lengthBytes: number) => Buffer.alloc(lengthBytes) }
    const outcome = awake.heap.run(turn, around)
    const done = outcome.trap === undefined ? this.spools.unburden(awake.heap, { name: record.name, turn, outcome }, around) : undefined
    this.#undo(awake)
    this.#measure(awake)
    return done?.spool
  }

  /** Makes an instance that has run the object's one, and saves it. */
  replace(record: ObjectRecord, heap: Heap): void {
    this.#save({ record, heap, heapBytes: 0, turns: [], weight: 1 })
  }

  /** Saves the objects that have waited longest, until the others are few and small enough to be saved whatever they hold. */
  trim(): void {
    if (this.#last !== undefined && this.#last.weight >= this.#last.heapBytes) this.save(this.#last.record)
    if (!this.#isOverLimit()) return
    for (const { record } of this.#byId.values()) if (this.#isOverLimit()) this.save(record)
  }

  /** Lets an object sleep, if it is awake. */
  save({ id }: ObjectRecord): void {
    const awake = this.#take(id)
    if (awake?.envLoan !== undefined) this.#returnEnv(awake, awake.envLoan)
    if (awake !== undefined) this.#save(awake)
  }

  saveAll(but?: ObjectRecord): void {
    for (const { record } of this.#byId.values()) if (record !== but) this.save(record)
  }

  /** Takes the instance of an object that is deleted. */
  discard(record: ObjectRecord): void {
    const awake = this.#take(record.id)
    if (awake !== undefined) this.release(awake.heap, this.groundOf(record))
  }

  /** An instance with the saved heap of an object. */
  load(record: ObjectRecord): Heap {
    const ground = this.groundOf(record)
    return this.borrow(ground, record.ground === 'new' ? ground.layers : [...ground.layers, record.diff], record.id)
  }

  /** An instance with these layers. It is given back by {@link AwakeObjects.release}, unless it has trapped. */
  borrow({ engine }: Pick<Ground, 'engine'>, layers: readonly Uint8Array[], owner = 0): Heap {
    const fit = (heap: Heap): number => {
      if (heap.engine !== engine || (heap.memoryBytes > LARGE_BYTES && heap.owner !== owner)) return 0
      return heap.layers[0] === layers[0] ? 2 + Number(heap.owner === owner) : 1
    }
    const best = this.#spare.reduce<Heap | undefined>(
      (one, other) => (fit(other) > (one === undefined ? 0 : fit(one)) ? other : one),
      undefined,
    )
    // An upgrade goes to and fro between two snapshots, and changing that of an instance is slow.
    const heap = best !== undefined && (fit(best) > 1 || this.#spare.length > 1) ? best : new Heap(engine)
    this.#spare = this.#spare.filter((other) => other !== heap)
    heap.load(layers)
    heap.owner = owner
    return heap
  }

  /** @returns how the instance differs from `ground`. */
  release(heap: Heap, { layers, image }: Ground): Uint8Array {
    const diff = heap.save(layers, image)
    const others = heap.memoryBytes > LARGE_BYTES ? this.#spare.filter(({ memoryBytes }) => memoryBytes <= LARGE_BYTES) : this.#spare
    this.#spare = [...others.slice(this.#byId.size - MAX_AWAKE - 1), heap]
    return diff
  }

  groundOf({ base, ground }: ObjectRecord): Ground {
    return this.#versions.ground(this.#versions.versionOf(base), ground === 'base' ? base : undefined)
  }

  #wake(record: ObjectRecord): Awake {
    if (this.#last?.record === record) return this.#last
    const awake = this.#byId.get(record.id) ?? { record, heap: this.load(record), heapBytes: 0, turns: [], weight: 0 }
    this.#byId.delete(record.id)
    this.#byId.set(record.id, awake)
    this.#measure(awake)
    this.#last = awake
    return awake
  }

  #take(id: number): Awake | undefined {
    const awake = this.#byId.get(id)
    this.#byId.delete(id)
    this.#heapBytes -= awake?.heapBytes ?? 0
    if (awake === this.#last) this.#last = undefined
    return awake
  }

  #measure(awake: Awake): void {
    const { heapBytes } = awake.heap
    this.#heapBytes += heapBytes - awake.heapBytes
    awake.heapBytes = heapBytes
  }

  #isOverLimit(): boolean {
    const { size } = this.#byId
    return size > MAX_AWAKE || (size > 1 && this.#heapBytes > MAX_AWAKE_BYTES) || this.#worstBytes > this.#store.roomBytes
  }

  /** Gives the object a heap with only the turns that were kept. */
  #undo(awake: Awake): void {
    awake.heap = this.load(awake.record)
    for (const earlier of awake.turns)
      if (awake.heap.run(earlier, SILENCE).trap !== undefined) throw new Error('a turn differs when it is run again')
  }

  /** The object takes the env again before its next turn, so its code never sees that it was gone. */
  #returnEnv(awake: Awake, loan: Turn): void {
    const isUnused = awake.turns.at(-1) === loan
    if (isUnused) awake.turns.pop()
    if (isUnused || awake.heap.run({ ...loan, inbox: [TAKE_EMPTY_ENV] }, SILENCE).trap !== undefined) this.#undo(awake)
    awake.record.envChanges = 0
  }

  /** Gives a turn that does not fit a second chance, without its garbage and the rest of its response. */
  #keepUnburdened(awake: Awake, ran: Ran, around: Surroundings): Outcome | undefined {
    const { turn, outcome, formerBytes } = ran
    const { name } = awake.record
    const mayHelp = streamIn(turn, outcome) !== undefined || (formerBytes !== undefined && turn.call === 'serve')
    if (!mayHelp || !this.#store.laterRules.apply()) return undefined
    const done = this.spools.unburden(awake.heap, { name, turn, outcome }, around)
    if (done === undefined || !this.#fits(awake, turn, done.outcome, formerBytes)) return undefined
    if (done.spool !== undefined && !this.spools.add(done.spool, name, turn)) return undefined
    awake.turns.push(...done.turns)
    // It is saved at once, since these turns are slow to run again.
    awake.weight += awake.heapBytes
    return done.outcome
  }

  /** @param formerBytes - What the heap had allocated before the turn, if the store was full. */
  #fits(awake: Awake, turn: Turn, outcome: Outcome, formerBytes: number | undefined): boolean {
    const { sentBytes } = outcome
    this.#measure(awake)
    if (this.#worstBytes + 2 * sentBytes <= this.#store.roomBytes) return true
    const { record, heap } = awake
    this.saveAll(record)
    const { layers, image } = this.#versions.isLearnt(record.base) ? this.groundOf({ ...record, ground: 'base' }) : this.groundOf(record)
    const grownBytes = heap.save(layers, image).length - record.diff.length
    const { laterRules, reserveBytes, roomBytes } = this.#store
    const neededBytes = 2 * (grownBytes + sentBytes)
    if (neededBytes <= roomBytes) return true
    // 3.1.0 gives half of the reserve to all small changes.
    if (formerBytes === undefined || !laterRules.apply()) return grownBytes < 512 && neededBytes <= roomBytes + reserveBytes / 2
    if (!beginsWith(turn.inbox[0], TAKE_ENV))
      return admitToReserve(this.#store, turn, outcome, { storedBytes: grownBytes, keptBytes: heap.allocatedBytes - formerBytes })
    awake.envLoan = turn
    return true
  }

  #save({ record, heap }: Awake): void {
    const isFirst = record.ground === 'new'
    const isLearnt = this.#versions.isLearnt(record.base)
    record.ground = isLearnt ? 'base' : 'snapshot'
    heap.owner = record.id
    record.diff = this.release(heap, this.groundOf(record))
    this.#records.write(record)
    if (isFirst && !isLearnt && record.name !== '' && record.diff.length <= MAX_SAMPLE_BYTES) this.#versions.learn(record.base, record.diff)
  }
}
