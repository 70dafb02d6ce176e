import { isDeepStrictEqual } from 'node:util'
import { checkString, LinkedAbort } from '@dwcp/base'
import type { NodeId, Roster } from '@dwcp/interface'
import { checkName } from '../crdt/reading.js'
import type { Rules } from '../crdt/resolve.js'
import { encodeValue, isFields } from '../crdt/value.js'
import { stateError } from '../errors.js'
import type { Replica } from '../replica/replica.js'
import { nameOf, SWITCHES, spaceOf } from '../spaces.js'
import { catchUp } from '../strong/catch-up.js'
import type { GroupMember } from '../strong/group-member.js'
import type { StrongWrite } from '../strong/map-machine.js'
import { unpackValue, withFields } from '../strong/packed-value.js'
import type { StateGroup } from '../strong/state-group.js'
import { type Precedence, StrongCopies } from '../strong/strong-copies.js'
import type { LazySync } from './lazy-sync.js'
import type { Consistency, WrittenValue } from './state-types.js'
import type { Store } from './store.js'

/** A new value for a key, new values for some of its fields, or its deletion. */
export type MapWrite = { readonly value: unknown } | { readonly fields: Readonly<Record<string, unknown>> } | 'delete'

export interface MapsOptions {
  readonly sync: LazySync
  readonly roster: Roster
  readonly group: StateGroup | undefined
  /** Only members load this class. */
  readonly Member: typeof GroupMember | undefined
}

const RULES = spaceOf('rules', '')
/** How long a switch waits until the other nodes know of it. */
const ANNOUNCE_MS = 500
const ANNOUNCED_COPIES = 16
const NO_MAJORITY = 'more than half of the group must run and reach each other'

/**
 * Joins the eventual and the strong writes of maps. The log holds only the keys that were written through it; the others keep their
 * eventual values. So a switch moves no data, and a write that arrives after it is not lost.
 */
export class Maps {
  readonly member: GroupMember | undefined
  readonly #store: Store
  readonly #options: MapsOptions
  readonly #copies: StrongCopies
  /** For each strong map, the rank of the switch after which this node has fetched what the whole fleet holds. */
  readonly #fetchedRanks = new Map<string, number>()

  constructor(store: Store, options: MapsOptions) {
    this.#store = store
    this.#options = options
    this.#copies = new StrongCopies(store.replica)
    const onChange = (map: string, key: string, author: NodeId): void => store.report(spaceOf('map', map), key, author)
    const { group, Member } = options
    this.member = group && Member && new Member(group, { ...store.options, copies: this.#copies, onChange })
    store.replica.onChange((space, key, author) => {
      const map = nameOf('strong', space)
      if (map === undefined) return
      const { entry, rank } = this.#copies.get(map, key)
      if (entry === undefined || rank > (this.member?.entry(map, key)?.rank ?? 0)) onChange(map, key, entry?.author ?? author)
    })
  }

  names(): string[] {
    const stored = this.#store.replica.spaces().flatMap((space) => nameOf('map', space) ?? nameOf('strong', space) ?? [])
    const names = new Set([...stored, ...(this.member?.maps() ?? [])])
    return [...names].filter((map) => map !== SWITCHES && this.size(map) > 0).sort()
  }

  /** The keys that have a value, and some that are deleted, sorted. */
  #writtenKeys(map: string): string[] {
    const space = spaceOf('map', map)
    const { replica } = this.#store
    const others = [...this.#strongKeys(map)].filter((key) => !replica.has(space, key))
    return others.length === 0 ? replica.keys(space) : replica.keys(space).concat(others).sort()
  }

  keys(map: string): string[] {
    const strong = this.#strongKeys(map)
    return this.#writtenKeys(map).filter((key) => !strong.has(key) || this.has(map, key))
  }

  /** Takes time only for the keys that were written through the log. */
  size(map: string): number {
    const space = spaceOf('map', map)
    const { replica } = this.#store
    let size = replica.size(space)
    for (const key of this.#strongKeys(map)) size += Number(this.has(map, key)) - Number(replica.has(space, key))
    return size
  }

  /** Reads many keys at once, since the rules and the strong keys then have to be looked up only once. */
  entries(map: string, read: 'get' | 'getConfirmed'): [string, unknown][] {
    const space = spaceOf('map', map)
    const { replica } = this.#store
    const strong = this.#strongKeys(map)
    const rules = rulesOf(replica, map)
    return this.#writtenKeys(map)
      .map((key): [string, unknown] => [key, strong.has(key) ? this[read](map, key) : replica.get(space, key, rules)])
      .filter(([, value]) => value !== undefined)
  }

  has(map: string, key: string): boolean {
    const entry = this.member?.unconfirmed(map, key) ?? this.#precedence(map, key).entry
    return entry === undefined ? this.#store.replica.has(spaceOf('map', map), key) : entry.value.length > 0
  }

  get(map: string, key: string): unknown {
    const unconfirmed = this.member?.unconfirmed(map, key)
    return unconfirmed === undefined ? this.getConfirmed(map, key) : unpackValue(unconfirmed.value)
  }

  getConfirmed(map: string, key: string): unknown {
    const { replica } = this.#store
    const { entry } = this.#precedence(map, key)
    if (entry !== undefined) return unpackValue(entry.value)
    return replica.get(spaceOf('map', map), key, rulesOf(replica, map))
  }

  /** Whether the value of a key was written through the log. */
  isLogged(map: string, key: string): boolean {
    return this.#precedence(map, key).entry !== undefined
  }

  conflicts(map: string, key: string): readonly WrittenValue<unknown>[] {
    const { replica } = this.#store
    const { entry } = this.#precedence(map, key)
    if (entry === undefined) return replica.conflicts(spaceOf('map', map), key)
    const { author, timeMs, value } = entry
    const overruled = replica.versions(spaceOf('map', map), key).filter((version) => version.timeMs > timeMs)
    return overruled.length === 0 ? [] : [{ value: unpackValue(value), author, timeMs }, ...overruled]
  }

  setRules(map: string, rules: unknown): void {
    if (!areRules(rules)) throw new TypeError(`the rule of a field is "last", "largest" or "smallest", not ${JSON.stringify(rules)}`)
    if (!isDeepStrictEqual(this.#store.replica.get(RULES, map) ?? {}, rules)) this.#store.writable.set(RULES, map, rules)
  }

  consistency(map: string): Consistency {
    return isStrong(this.#lastSwitch(map)) ? 'strong' : 'eventual'
  }

  write(map: string, key: string, write: MapWrite): void {
    const replica = this.#store.writable
    const lastSwitch = this.#lastSwitch(map)
    // A write must not overtake an earlier one that was made while the map was strong.
    if (isStrong(lastSwitch) || this.member?.unconfirmed(map, key) !== undefined)
      return this.#requireMember(`the map "${map}" is strong, so a write`).writeBehind(this.#strongWrite(map, key, write))
    const space = spaceOf('map', map)
    const { entry, rank } = this.#precedence(map, key)
    if (write === 'delete') replica.delete(space, key)
    else if ('fields' in write && entry === undefined) replica.update(space, key, write.fields)
    else replica.set(space, key, this.#valueAfter(map, key, write))
    // The switch's rank also covers strong writes whose copies are still on their way here.
    if (entry !== undefined || rank < lastSwitch.rank) this.#copies.supersede(map, key, Math.max(rank, lastSwitch.rank))
  }

  writeStrongly(map: string, key: string, write: MapWrite, signal: AbortSignal | undefined): Promise<void> {
    return this.#store.wait(signal, `${NO_MAJORITY}. The write may still be applied`, (waiting) =>
      this.#requireMember('a strong write').write(this.#strongWrite(map, key, write), waiting),
    )
  }

  /** Resolves when `getConfirmed` is up to date for the key, or without one for the whole map. */
  async readBarrier(map: string, key: string | undefined, signal: AbortSignal | undefined): Promise<void> {
    if (key !== undefined && typeof key !== 'number') checkString('key', key)
    const member = this.#requireMember('a strong read')
    await this.#store.wait(signal, NO_MAJORITY, (waiting) => member.readBarrier(waiting))
    if (key !== undefined && this.#isDecidedByLog(map, key)) return
    const { group, roster, sync } = this.#options
    const { clock, self } = this.#store.options
    const lastSwitch = this.#lastSwitch(map)
    const others = this.#fetchedRanks.get(map) === lastSwitch.rank ? [] : roster.members().filter(({ state }) => state !== 'gone')
    const gone = new Set(roster.members().flatMap(({ id, state }) => (state === 'gone' ? id : [])))
    const members = (group?.members() ?? []).filter((id) => id !== self)
    const present = members.filter((id) => !gone.has(id))
    // After a partition, the roster may still take those members for gone that have just confirmed the read.
    const peers = new Set([...(2 * present.length < members.length ? members : present), ...others.map(({ id }) => id)])
    await this.#store.wait(signal, 'too many nodes that may hold eventual writes are silent', async (waiting) =>
      catchUp(await sync.load(), [...peers], { clock, signal: waiting }),
    )
    if (isStrong(lastSwitch)) this.#fetchedRanks.set(map, lastSwitch.rank)
  }

  async switchTo(map: string, consistency: Consistency, signal: AbortSignal | undefined): Promise<void> {
    const member = this.#requireMember('a switch of consistency')
    await this.#store.wait(signal, NO_MAJORITY, (waiting) => member.readBarrier(waiting))
    if (this.consistency(map) === consistency) return
    await this.writeStrongly(SWITCHES, map, consistency === 'strong' ? { value: true } : 'delete', signal)
    using announcing = new LinkedAbort(signal).abortAfter(this.#store.options.clock, ANNOUNCE_MS, () => undefined)
    // The switch holds already. Nodes that miss this learn of it by gossip.
    await (await this.#options.sync.load()).flush({ copies: ANNOUNCED_COPIES, signal: announcing.signal }).catch(() => undefined)
  }

  #strongKeys(map: string): Set<string> {
    return new Set([...this.#copies.keys(map), ...(this.member?.keys(map) ?? [])])
  }

  #lastSwitch(map: string): Precedence {
    const entry = this.member?.entry(SWITCHES, map)
    const copy = this.#copies.get(SWITCHES, map)
    if (entry === undefined) return copy
    const logged = { rank: entry.rank, entry }
    // Gossip may be ahead of this member's log. It is believed only in the safe direction, since any node can write a copy.
    return !isStrong(logged) && isStrong(copy) && copy.rank > entry.rank ? copy : logged
  }

  /** Whether the key was written since its map became strong. Then nothing in eventual state can change what a member reads. */
  #isDecidedByLog(map: string, key: string): boolean {
    const lastSwitch = this.#lastSwitch(map)
    return isStrong(lastSwitch) && (this.member?.entry(map, key)?.rank ?? 0) > lastSwitch.rank
  }

  #precedence(map: string, key: string): Precedence {
    const copy = this.#copies.get(map, key)
    const entry = this.member?.entry(map, key)
    return entry !== undefined && (entry.rank > copy.rank || this.#isDecidedByLog(map, key)) ? { rank: entry.rank, entry } : copy
  }

  #valueAfter(map: string, key: string, write: Exclude<MapWrite, 'delete'>): unknown {
    return 'value' in write ? write.value : withFields(this.get(map, key), write.fields, Object.keys(write.fields))
  }

  #strongWrite(map: string, key: string, write: MapWrite): StrongWrite {
    const { clock, self } = this.#store.options
    checkName(key)
    const seen = this.#store.replica.versions(spaceOf('map', map), key)
    return {
      map,
      key,
      rank: this.#precedence(map, key).rank,
      author: self,
      // Eventual writes with a later time are then certainly ones that this node has not seen.
      timeMs: Math.ceil(Math.max(clock.nowMs(), seen[0]?.timeMs ?? 0)),
      value: write === 'delete' ? new Uint8Array(0) : encodeValue(this.#valueAfter(map, key, write)),
      fields: write !== 'delete' && 'fields' in write ? Object.keys(write.fields) : [],
    }
  }

  #requireMember(what: string): GroupMember {
    if (this.member !== undefined) return this.member
    const { self } = this.#store.options
    throw stateError('ERR_ASS_NO_GROUP', `${what} goes through the log of a group, and "${self}" is in none: use a node that is a member`)
  }
}

export function rulesOf(replica: Replica, map: string): Rules | undefined {
  const rules = replica.get(RULES, map)
  return areRules(rules) ? rules : undefined
}

const isStrong = ({ entry }: Precedence): boolean => entry !== undefined && entry.value.length > 0

const areRules = (rules: unknown): rules is Rules =>
  isFields(rules) && Object.values(rules).every((rule) => rule === 'last' || rule === 'largest' || rule === 'smallest')
