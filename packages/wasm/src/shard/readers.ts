import { CLASS_ANSWER, type FeedWait, isFeedWaits } from '@dwcp/interface/internal'
import { isRefusal, nodeRequest, type Objects } from './objects.js'
import { hasRoomForReaders } from './reserve.js'
import { badRequest, type ShardHost, tooMany } from './shard-host.js'
import { keyOf, numberIn, type Reader, type ShardStore, TABLE } from './shard-store.js'

const MAX_READERS = 4096
/** A held request is answered after so many ticks, and a client that does not ask again within as many is dropped. */
const SILENT_TICKS = 2
/** A client never says that a reader has left, so after so many ticks it is asked for all its reads again. */
const MAX_TICKS = 60
/** How many reads are checked at a time. Each may wake an object. */
const BATCH_READS = 64
/** With what the last object adds, an answer stays below 1 MiB. */
const ANSWER_BYTES = 64 << 10

/** The readers of feeds. They wait here and not in the heaps, so an object sleeps however many follow it. */
export class Readers {
  readonly #host: ShardHost
  readonly #store: ShardStore
  readonly #objects: Objects

  constructor(host: ShardHost, store: ShardStore, objects: Objects) {
    this.#host = host
    this.#store = store
    this.#objects = objects
  }

  /** Takes the request `W`. */
  wait(list: readonly unknown[], requestBytes: number): void {
    const host = this.#host
    const { state } = this.#store
    if (!isFeedWaits(list)) return host.answer(-1, badRequest('this is no list of reads'))
    const [id, hasEarlier, reads] = list
    const known = state.readers.get(id)
    if (hasEarlier && known === undefined) return host.answer(-1, CLASS_ANSWER.sendReadsAgain)
    const reader = known ?? { number: ++state.lastNumber, ticket: undefined, reads: 0, ticks: 0, silentTicks: 0 }
    this.#answer(reader, CLASS_ANSWER.noReadIsOver)
    const hasRoom = (known !== undefined || state.readers.size < MAX_READERS) && hasRoomForReaders(this.#store, 16 * requestBytes)
    const ticket = hasRoom ? host.hold() : -1
    if (ticket < 0) {
      this.#drop(id, reader)
      return host.answer(-1, tooMany('too many calls and readers wait; ask again later'))
    }
    state.readers.set(id, Object.assign(reader, { ticket, silentTicks: 0 }))
    for (const read of reads) {
      if (this.#store.getBlob(keyOf(TABLE.read, [reader.number, read[0]])) !== undefined) continue
      reader.reads++
      this.#store.setBlob(keyOf(TABLE.read, [reader.number, read[0]]), Buffer.from(JSON.stringify([0, read])))
      this.#store.mark(keyOf(TABLE.readToCheck, [reader.number, read[0]]))
    }
    if (reader.reads === 0) this.#drop(id, reader, CLASS_ANSWER.noReadIsOver)
    else if (!state.readyReaders.includes(id)) state.readyReaders.push(id)
  }

  /** Call this when an object has pushed an event, was deleted or has got another heap. */
  wake(object: number): void {
    const { state, tree } = this.#store
    if (state.readers.size === 0) return
    const numbers = new Set<number>()
    for (const key of this.#store.keys(keyOf(TABLE.readOfObject, [object]), Number.POSITIVE_INFINITY)) {
      tree.delete(key)
      numbers.add(numberIn(key, 1))
      this.#store.mark(keyOf(TABLE.readToCheck, [numberIn(key, 1), numberIn(key, 2)]))
    }
    const ready = new Set(state.readyReaders)
    if (numbers.size > 0)
      for (const [id, { number, ticket }] of state.readers) if (ticket !== undefined && numbers.has(number)) ready.add(id)
    state.readyReaders = [...ready]
  }

  /** Checks some reads of one client, and answers it if any are over. @returns false if there was nothing to do. */
  work(): boolean {
    const { state } = this.#store
    const id = state.readyReaders.shift()
    const reader = state.readers.get(id ?? '')
    if (id === undefined || reader?.ticket === undefined) return id !== undefined
    const keys = this.#store.keys(keyOf(TABLE.readToCheck, [reader.number]), BATCH_READS)
    const byName = new Map<string, FeedWait[]>()
    for (const [, read] of keys.map((key) => this.#read(reader, numberIn(key, 1))))
      byName.set(read[1], [...(byName.get(read[1]) ?? []), read])
    const ended: string[] = []
    for (const [name, reads] of byName) if (ended.join().length < ANSWER_BYTES / 3) ended.push(...this.#check(reader, name, reads))
    if (reader.reads === 0) this.#drop(id, reader, `W[${ended.join()}]`)
    else if (ended.length > 0) this.#answer(reader, `W[${ended.join()}]`)
    else if (keys.length > 0 && !state.readyReaders.includes(id)) state.readyReaders.push(id)
    return true
  }

  tick(): void {
    for (const [id, reader] of this.#store.state.readers) {
      if (++reader.ticks > MAX_TICKS || (reader.ticket === undefined && reader.silentTicks >= SILENT_TICKS)) this.#drop(id, reader)
      else if (++reader.silentTicks >= SILENT_TICKS && reader.ticket !== undefined) this.#answer(reader, CLASS_ANSWER.noReadIsOver)
    }
  }

  dropAll(): void {
    for (const [id, reader] of this.#store.state.readers) this.#drop(id, reader)
  }

  /** @returns the outcomes of the reads that are over. One without events tells its reader to ask alone. */
  #check(reader: Reader, name: string, reads: readonly FeedWait[]): string[] {
    const record = this.#objects.named(name)
    this.#objects.blame(record)
    const result = record && this.#objects.run(record, { request: nodeRequest('reads', reads), isOwed: true })
    const isAnswered = result !== undefined && !isRefusal(result) && result[0] === 'J'.charCodeAt(0)
    const outcomes: unknown[] = isAnswered ? JSON.parse(result.toString('utf8', 1)) : reads.map(([number]) => [number])
    return reads.slice(0, outcomes.length).flatMap((read, at) => {
      const numbers = [reader.number, read[0]]
      this.#store.tree.delete(keyOf(TABLE.readToCheck, numbers))
      if (outcomes[at] === null && record !== undefined) {
        this.#store.setBlob(keyOf(TABLE.read, numbers), Buffer.from(JSON.stringify([record.id, read])))
        this.#store.mark(keyOf(TABLE.readOfObject, [record.id, ...numbers]))
        return []
      }
      this.#store.setBlob(keyOf(TABLE.read, numbers))
      reader.reads--
      return [JSON.stringify(outcomes[at])]
    })
  }

  /** A read, and the object at which it has last waited. */
  #read({ number }: Reader, read: number): readonly [object: number, read: FeedWait] {
    return JSON.parse(String(this.#store.getBlob(keyOf(TABLE.read, [number, read]))))
  }

  #answer(reader: Reader, text: string): void {
    if (reader.ticket !== undefined) this.#host.answer(reader.ticket, text)
    Object.assign(reader, { ticket: undefined, silentTicks: 0 })
  }

  #drop(id: string, reader: Reader, answer: string = CLASS_ANSWER.sendReadsAgain): void {
    const { state, tree } = this.#store
    state.readers.delete(id)
    this.#answer(reader, answer)
    const keys = this.#store.keys(keyOf(TABLE.read, [reader.number]), Number.POSITIVE_INFINITY)
    for (const read of new Set(keys.map((key) => numberIn(key, 1)))) {
      tree.delete(keyOf(TABLE.readOfObject, [this.#read(reader, read)[0], reader.number, read]))
      tree.delete(keyOf(TABLE.readToCheck, [reader.number, read]))
      this.#store.setBlob(keyOf(TABLE.read, [reader.number, read]))
    }
  }
}
