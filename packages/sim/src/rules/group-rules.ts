// Follows what the members apply: all must come to the same results, void orders must stay so, and watchers must hear of each change.
import { isDeepStrictEqual } from 'node:util'
import { crc32 } from 'node:zlib'
import type { OwnershipRecord } from './order-rules.js'

interface Entry {
  readonly index: number
  readonly epoch: number
  readonly command: Uint8Array
}

interface Machine {
  apply(entry: Entry): Uint8Array
  restore(snapshot: unknown): Promise<void>
  /** Only the machine of ownership has these. */
  records?(): readonly OwnershipRecord[]
  get?(workload: string): OwnershipRecord | undefined
  watch?(workload: string, watcher: () => void): unknown
}

export interface Group {
  status(): { readonly members: { readonly learners: readonly string[] } }
  mount(name: string, machine: Machine): unknown
}

/** The first bytes of an order that begins a session, of one that is no order, and of the answer that it is done. */
const BYTES = { begin: 0, noOrder: 0xff, done: 0 }

export class GroupRules {
  /** The newest record of each workload that any member has. */
  readonly records: Map<string, OwnershipRecord> = new Map()
  /** A checksum of each entry and its result, by its cluster, its epoch and its index. */
  readonly #results = new Map<string, number>()
  /** The entry that each machine gets after each other one, by the same keys. */
  readonly #successors = new Map<string, number>()
  /** The last session of each node. */
  readonly #sessions = new Map<string, number>()

  /**
   * @param whyEarly - Says why this member cannot know that an entry is committed, which no member has applied before it.
   * @param onBroken - Gets the rule that this member has broken, in words.
   */
  follow(group: Group, cluster: string, whyEarly: (entry: Entry) => string | undefined, onBroken: (broken: string) => void): void {
    const mount = group.mount.bind(group)
    group.mount = (name, machine) => {
      const apply = machine.apply.bind(machine)
      const restore = machine.restore.bind(machine)
      const whyUnheard = watchAll(machine)
      const whyRevived = repeatVoidOrders(machine, apply)
      const report = (broken: string | undefined): void => void (broken && onBroken(broken))
      let last: Entry | undefined
      machine.apply = (entry) => {
        const log = `${cluster} ${entry.epoch}`
        if (!this.#results.has(`${log} ${entry.index}`)) report(whyEarly(entry))
        if (last?.epoch === entry.epoch) report(this.#judgeOrder(log, last.index, entry.index))
        last = entry
        const result = apply(entry)
        report(this.#judge(log, machine, entry, result) ?? whyUnheard() ?? whyRevived(entry))
        return result
      }
      machine.restore = (snapshot) => ((last = undefined), restore(snapshot).then(() => report(whyUnheard())))
      return mount(name, machine)
    }
  }

  #judgeOrder(log: string, last: number, index: number): string | undefined {
    const next = this.#successors.getOrInsert(`${log} ${last}`, index)
    if (index <= last) return `applies entry ${index} after entry ${last}`
    return index === next ? undefined : `applies entry ${index} after entry ${last}, and others have applied entry ${next}`
  }

  #judge(log: string, machine: Machine, { command, index }: Entry, result: Uint8Array): string | undefined {
    const check = crc32(result, crc32(command))
    const former = this.#results.get(`${log} ${index}`)
    if (former !== undefined) return former === check ? undefined : `has another entry ${index} than the others, or another result`
    this.#results.set(`${log} ${index}`, check)
    if (machine.records === undefined || command[0] === BYTES.noOrder) return undefined
    const { from, session } = senderOf(command)
    for (const record of machine.records()) this.records.set(record.workload, record)
    if (command[0] === BYTES.begin) return void this.#sessions.set(`${log} ${from}`, index)
    const isVoid = session < (this.#sessions.get(`${log} ${from}`) ?? 0)
    return isVoid && result[0] === BYTES.done ? `carries out an order of an earlier session of ${from}` : undefined
  }
}

function senderOf(command: Uint8Array): { readonly from: string; readonly session: number } {
  const bytes = Buffer.from(command)
  const sessionAt = 3 + bytes.readUInt16BE(1)
  return { from: bytes.toString('utf8', 3, sessionAt), session: Number(bytes.readBigUInt64BE(sessionAt)) }
}

/** Watches each record from its first sight. The returned function names one that has changed unheard. */
function watchAll(machine: Machine): () => string | undefined {
  const heard = new Map<string, OwnershipRecord | undefined>()
  return () => {
    for (const record of machine.records?.() ?? []) {
      const { workload } = record
      const hear = (): unknown => heard.set(workload, machine.get?.(workload))
      if (!heard.has(workload)) machine.watch?.(workload, (hear(), hear))
      if (heard.get(workload) !== record && !isDeepStrictEqual(heard.get(workload), record))
        return `tells no watcher that ${workload} has changed`
    }
    return undefined
  }
}

/** When a node begins a session, its last order arrives once more, as one may that was delayed. That must have no effect. */
function repeatVoidOrders(machine: Machine, apply: Machine['apply']): (entry: Entry) => string | undefined {
  const last = new Map<string, Uint8Array>()
  return (entry) => {
    if (machine.records === undefined || entry.command[0] === BYTES.noOrder) return undefined
    const { from } = senderOf(entry.command)
    if (entry.command[0] !== BYTES.begin) return void last.set(from, Uint8Array.from(entry.command))
    const command = last.get(from)
    const isDone = command && senderOf(command).session < entry.index && apply({ ...entry, command })[0] === BYTES.done
    return isDone ? `would carry out an order of an earlier session of ${from}` : undefined
  }
}
