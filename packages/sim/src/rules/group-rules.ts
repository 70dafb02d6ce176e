// Follows what the members apply: all must come to the same results, and orders must keep the tables of docs/reference/ownership.md.
import { crc32 } from 'node:zlib'

interface OwnershipRecord {
  readonly workload: string
  readonly epoch: number
  readonly owner: string
  readonly active: boolean
  readonly givenBy?: string
  readonly keepers?: readonly string[]
  readonly ended?: string
}

/** An order in the group's log, with the record before it, and the answer of a member that has applied it. */
export interface Order {
  readonly command: { readonly what: string; readonly from: string; readonly subject: string; readonly epoch: number }
  readonly record: OwnershipRecord | undefined
  readonly answer: { readonly record?: OwnershipRecord }
}

interface Entry {
  readonly index: number
  readonly epoch: number
  readonly command: Uint8Array
}

interface Machine {
  apply(entry: Entry): Uint8Array
  /** Only the machine of ownership has it. */
  records?(): readonly OwnershipRecord[]
}

export interface Group {
  mount(name: string, machine: Machine): unknown
}

/** The first bytes of an order that begins a session, of one that is no order, and of the answer that it is done. */
const BYTES = { begin: 0, noOrder: 0xff, done: 0 }

export class GroupRules {
  /** The newest record of each workload that any member has. */
  readonly records: Map<string, OwnershipRecord> = new Map()
  /** A checksum of each entry and its result, by its cluster, its epoch and its index. */
  readonly #results = new Map<string, number>()
  /** The last session of each node. */
  readonly #sessions = new Map<string, number>()

  /** @param onBroken - Gets the rule that this member has broken, in words. */
  follow(group: Group, cluster: string | undefined, onBroken: (broken: string) => void): void {
    const mount = group.mount.bind(group)
    group.mount = (name, machine) => {
      const apply = machine.apply.bind(machine)
      machine.apply = (entry) => {
        const result = apply(entry)
        const broken = this.#judge(`${cluster} ${entry.epoch}`, machine, entry, result)
        if (broken) onBroken(broken)
        return result
      }
      return mount(name, machine)
    }
  }

  #judge(log: string, machine: Machine, { command, index }: Entry, result: Uint8Array): string | undefined {
    const check = crc32(result, crc32(command))
    const former = this.#results.get(`${log} ${index}`)
    if (former !== undefined) return former === check ? undefined : `has another entry ${index} than the others, or another result`
    this.#results.set(`${log} ${index}`, check)
    if (machine.records === undefined || command[0] === BYTES.noOrder) return undefined
    const bytes = Buffer.from(command)
    const sessionAt = 3 + bytes.readUInt16BE(1)
    const from = bytes.toString('utf8', 3, sessionAt)
    for (const record of machine.records()) this.records.set(record.workload, record)
    if (command[0] === BYTES.begin) return void this.#sessions.set(`${log} ${from}`, index)
    const isVoid = Number(bytes.readBigUInt64BE(sessionAt)) < (this.#sessions.get(`${log} ${from}`) ?? 0)
    return isVoid && result[0] === BYTES.done ? `carries out an order of an earlier session of ${from}` : undefined
  }
}

/** Whether an order may change the record as it has. */
export function isAllowed({ answer: { record: next }, command: { epoch, from, what }, record }: Order): boolean {
  if (what === 'create') return (record === undefined || record.ended !== undefined) && (next?.epoch ?? 0) > (record?.epoch ?? -1)
  if (record === undefined || record.ended !== undefined || record.epoch !== epoch) return false
  if (next?.epoch !== epoch + (what === 'succeed' || what === 'transfer' ? 1 : 0)) return false
  if (what === 'succeed') return record.keepers?.includes(from) === true
  return record.owner === from || (what === 'transfer' && record.givenBy === from && !record.active)
}
