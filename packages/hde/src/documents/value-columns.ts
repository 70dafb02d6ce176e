import { corrupt } from '../errors.js'
import { codeInteger, codeSymbol, integerOdds } from './integers.js'
import { KeyLists } from './key-lists.js'
import { codeRareLeaf } from './leaves.js'
import { decimalsOf, isExact, NumberColumn } from './number-column.js'
import type { Odds } from './range-coder.js'
import { type Session, SHARED } from './session.js'
import { TextColumn } from './text-column.js'
import { ArrayNode, emptyNodes, isSameWithoutContent, KIND_BITS, KINDS, kindOf, MapNode, type Node } from './tree.js'

/** The most levels of nesting in a document. */
export const MAX_DEPTH = 64

/** Whether all rows with a former version equal it, or none does, or some do. In the last case one bit for each row says which. */
const SAME = { all: 0, none: 1, some: 2 } as const
const SAME_BITS = 2
const FLAG = { same: 0, sameKind: 1 } as const
/** A key has columns of its own if at least one map in this many has the key. Rarer keys, such as the names in an index, share columns. */
const MAPS_A_KEY = 4

/** The values at one place of all documents, such as under one key. `nodes` is complete when encoding, and is filled when decoding. */
export class Rows {
  readonly nodes: Node[] = []
  readonly formers: (Node | undefined)[] = []
  readonly groups: number[] = []
  readonly #owners: Node[][] = []
  readonly #indexes: number[] = []

  add(node: Node, former: Node | undefined, group: number, owner: Node[], index: number): void {
    this.nodes.push(node)
    this.formers.push(former)
    this.groups.push(group)
    this.#owners.push(owner)
    this.#indexes.push(index)
  }

  /** Puts the decoded values into the arrays and maps that they belong to. */
  putBack(): void {
    for (const [row, node] of this.nodes.entries()) {
      const owner = this.#owners[row]
      if (owner !== undefined) owner[this.#indexes[row] ?? 0] = node
    }
  }
}

/** Codes the values at one place of all documents in columns, and then the values inside them. */
export class ValueColumns {
  readonly #parent: ValueColumns | undefined
  readonly #odds: Odds = new Uint32Array(2)
  #lengths: Odds | undefined
  #sameMode = 3
  #lastKind = -1
  #numbers: NumberColumn | undefined
  #texts: TextColumn | undefined
  #tuples: KeyLists | undefined
  #maps = 0
  readonly #keyCounts = new Map<string, number>()
  readonly #members = new Map<string, ValueColumns>()
  #rareMembers: ValueColumns | undefined
  #elements: ValueColumns | undefined

  constructor(parent?: ValueColumns) {
    this.#parent = parent
    if (parent === undefined) return
    this.#odds = parent.#odds.slice()
    this.#lengths = parent.#lengths?.slice()
    this.#numbers = parent.#numbers?.fork()
    this.#texts = parent.#texts?.fork()
    this.#tuples = parent.#tuples === undefined ? undefined : new KeyLists(parent.#tuples)
    this.#sameMode = parent.#sameMode
    this.#lastKind = parent.#lastKind
    this.#maps = parent.#maps
  }

  code(session: Session, rows: Rows, depth: number): void {
    if (depth > MAX_DEPTH) throw corrupt('documents that are nested too deeply')
    const newRows = this.#codeSame(session, rows)
    this.#codeKinds(session, rows, newRows)
    if (!session.coder.writing) rows.putBack()
    this.#codeInside(session, rows, depth)
  }

  /** Codes which rows are the same as their former versions. @returns the other rows, whose values must be coded. */
  #codeSame(session: Session, { nodes, formers }: Rows): number[] {
    const { coder, shared } = session
    const known: number[] = []
    const newRows: number[] = []
    for (const [row, former] of formers.entries()) (former === undefined ? newRows : known).push(row)
    if (known.length === 0) return newRows
    const changed = new Set(coder.writing ? known.filter((row) => !isSameWithoutContent(formers[row] ?? null, nodes[row] ?? null)) : [])
    const wanted = changed.size === 0 ? SAME.all : changed.size === known.length ? SAME.none : SAME.some
    const mode = codeSymbol(coder, shared, SHARED.same + this.#sameMode * 2 ** SAME_BITS, SAME_BITS, wanted)
    this.#sameMode = mode
    for (const row of known) {
      const isChanged = mode === SAME.some ? coder.bit(this.#odds, FLAG.same, changed.has(row) ? 1 : 0) === 1 : mode !== SAME.all
      if (isChanged) newRows.push(row)
      else if (!coder.writing) nodes[row] = withoutContent(formers[row] ?? null)
    }
    return newRows.sort((one, other) => one - other)
  }

  #codeKinds(session: Session, rows: Rows, newRows: readonly number[]): void {
    const { coder, shared } = session
    if (newRows.length === 0) return
    const places = coder.writing ? placesOf(rows.nodes, newRows) : 0
    const kinds = coder.writing ? newRows.map((row) => kindFor(rows.nodes[row] ?? null, places)) : []
    const isUniform = newRows.length > 1 && coder.bit(shared, SHARED.uniform + 1, kinds.every((kind) => kind === kinds[0]) ? 1 : 0) === 1
    const byKind = new Map<number, number[]>()
    let last = this.#lastKind
    for (const [nth, row] of newRows.entries()) {
      let kind = nth > 0 && isUniform ? last : -1
      if (kind < 0 && last >= 0 && coder.bit(this.#odds, FLAG.sameKind, kinds[nth] === last ? 1 : 0) === 1) kind = last
      if (kind < 0) kind = codeSymbol(coder, shared, SHARED.kind, KIND_BITS, kinds[nth] ?? 0)
      last = kind
      const list = byKind.get(kind)
      if (list === undefined) byKind.set(kind, [row])
      else list.push(row)
    }
    this.#lastKind = last
    for (const [kind, list] of byKind) this.#codeKind(session, rows, kind, list, places)
  }

  #codeKind(session: Session, { nodes, formers, groups }: Rows, kind: number, list: readonly number[], places: number): void {
    const { coder, budget } = session
    const given = coder.writing ? list.map((row) => nodes[row] ?? null) : []
    const take = (made: readonly Node[]): void => {
      if (!coder.writing) for (const [nth, row] of list.entries()) nodes[row] = made[nth] ?? null
    }
    switch (kind) {
      case KINDS.number: {
        this.#numbers ??= new NumberColumn()
        const former = list.map((row) => formers[row])
        const context = {
          ...(former.some((one) => typeof one === 'number') && { formers: former }),
          ...(groups.some((group) => group > 0) && { groups: list.map((row) => groups[row] ?? 0) }),
        }
        return take(this.#numbers.code(session, list.length, given.map(Number), places, context))
      }
      case KINDS.text: {
        this.#texts ??= new TextColumn()
        const ownGroups = list.map((row) => groups[row] ?? 0)
        return take(this.#texts.code(session, list.length, given.map(String), ownGroups))
      }
      case KINDS.array: {
        const lengths = (this.#lengths ??= integerOdds())
        const made = list.map((_, nth) => {
          const node = given[nth]
          const length = codeInteger(coder, lengths, node instanceof ArrayNode ? node.items.length : 0)
          budget.spendNodes(length)
          return new ArrayNode(coder.writing ? [] : emptyNodes(length))
        })
        return take(made)
      }
      case KINDS.map: {
        this.#tuples ??= new KeyLists()
        const wanted = given.map((node) => (node instanceof MapNode ? node.keys : []))
        const tuples = this.#tuples.code(session, list.length, wanted)
        for (const keys of tuples) budget.spendNodes(keys.length)
        return take(tuples.map((keys) => new MapNode(keys, coder.writing ? [] : emptyNodes(keys.length))))
      }
      default: {
        const lengths = (this.#lengths ??= integerOdds())
        return take(list.map((_, nth) => codeRareLeaf(session, kind, given[nth] ?? null, lengths)))
      }
    }
  }

  #codeInside(session: Session, rows: Rows, depth: number): void {
    const elements = new Rows()
    const maps: number[] = []
    for (const [row, node] of rows.nodes.entries()) {
      if (node instanceof MapNode) maps.push(row)
      if (!(node instanceof ArrayNode)) continue
      const former = rows.formers[row]
      const formers = former instanceof ArrayNode ? former.items : []
      for (const [index, item] of node.items.entries()) elements.add(item, formers[index], rows.groups[row] ?? 0, node.items, index)
    }
    if (elements.nodes.length > 0) {
      this.#elements ??= new ValueColumns(this.#parent === undefined ? undefined : this.#parent.#elements)
      this.#elements.code(session, elements, depth + 1)
    }
    if (depth === 0 && session.groupBy !== undefined) this.#codeGroups(session, rows, maps, session.groupBy)
    if (maps.length > 0) this.#codeMembers(session, rows, maps, depth)
  }

  #codeMembers(session: Session, rows: Rows, maps: readonly number[], depth: number): void {
    this.#count(rows, maps)
    const members = new Map<string, Rows>()
    const others = new Rows()
    for (const row of maps) {
      const node = rows.nodes[row]
      if (!(node instanceof MapNode)) continue
      const former = rows.formers[row]
      const formerMap = former instanceof MapNode ? former : undefined
      const isAligned = formerMap?.keys === node.keys || (formerMap !== undefined && isSameWithoutContent(formerMap, node))
      for (const [index, key] of node.keys.entries()) {
        if (depth === 0 && key === session.groupBy) continue
        let into = MAPS_A_KEY * this.#countOf(key) >= this.#maps ? members.get(key) : others
        if (into === undefined) members.set(key, (into = new Rows()))
        const at = isAligned ? index : (formerMap?.keys.indexOf(key) ?? -1)
        into.add(node.items[index] ?? null, formerMap?.items[at], rows.groups[row] ?? 0, node.items, index)
      }
    }
    for (const [key, inside] of members) this.#member(key).code(session, inside, depth + 1)
    if (others.nodes.length === 0) return
    this.#rareMembers ??= new ValueColumns(this.#parent === undefined ? undefined : this.#parent.#rareMembers)
    this.#rareMembers.code(session, others, depth + 1)
  }

  /** Codes the member that names the groups. It comes first, so that other members can be predicted from the latest of their group. */
  #codeGroups(session: Session, { nodes, formers, groups }: Rows, maps: readonly number[], key: string): void {
    const inside = new Rows()
    const members: number[] = []
    for (const row of maps) {
      const node = nodes[row]
      const former = formers[row]
      const index = node instanceof MapNode ? node.keys.indexOf(key) : -1
      if (!(node instanceof MapNode) || index < 0) continue
      members.push(row)
      const older = former instanceof MapNode ? former.items[former.keys.indexOf(key)] : undefined
      inside.add(node.items[index] ?? null, older, 0, node.items, index)
    }
    if (members.length === 0) return
    this.#member(key).code(session, inside, 1)
    const known = new Map<Node, number>()
    for (const [nth, row] of members.entries()) {
      const name = inside.nodes[nth] ?? null
      const group = known.get(name) ?? known.size + 1
      known.set(name, group)
      groups[row] = group
    }
  }

  #member(key: string): ValueColumns {
    const place = this.#members.get(key) ?? new ValueColumns(this.#parent === undefined ? undefined : this.#parent.#members.get(key))
    this.#members.set(key, place)
    return place
  }

  #count(rows: Rows, maps: readonly number[]): void {
    this.#maps += maps.length
    for (const row of maps) {
      const node = rows.nodes[row]
      if (node instanceof MapNode) for (const key of node.keys) this.#keyCounts.set(key, (this.#keyCounts.get(key) ?? 0) + 1)
    }
  }

  #countOf(key: string): number {
    return (this.#keyCounts.get(key) ?? 0) + (this.#parent === undefined ? 0 : this.#parent.#countOf(key))
  }
}

/** Copies an array or a map without its content, which is decoded later. Other values are returned as they are. */
function withoutContent(former: Node): Node {
  if (former instanceof MapNode) return new MapNode(former.keys, emptyNodes(former.keys.length))
  return former instanceof ArrayNode ? new ArrayNode(emptyNodes(former.items.length)) : former
}

/** Returns how many decimal places the numbers of a column need, so that all of them are exact if possible. */
function placesOf(nodes: readonly Node[], newRows: readonly number[]): number {
  let places = 0
  for (const row of newRows) {
    const node = nodes[row]
    if (typeof node === 'number' && !isExact(node, places)) places = decimalsOf(node, places) ?? places
  }
  return places
}

function kindFor(node: Node, places: number): number {
  return typeof node === 'number' && (Object.is(node, -0) || !isExact(node, places)) ? KINDS.float : kindOf(node)
}
