/** Reads an entry as a last-writer register, a multi-value register, an object with a rule per field, or a counter. */

import type { NodeId } from '@dwcp/interface'
import { type Cell, type Entry, liveCells } from './entry.js'
import { timeMsOf } from './hybrid-clock.js'
import { decodeValue, isFields, type Value } from './value.js'

/** Says which of a field's concurrent values counts. `largest` and `smallest` compare numbers, or texts if there is no number. @public */
export type Rule = 'last' | 'largest' | 'smallest'

/** The rules by field. A field without one follows `last`. @public */
export type Rules = Readonly<Record<string, Rule | undefined>>

/** A value that no later write has superseded. @public */
export interface Version {
  readonly value: Value
  readonly author: NodeId
  /** When it was written, in ms since 1970 by the author's hybrid logical clock. */
  readonly timeMs: number
  /** Set if `value` is one field and not the whole value. */
  readonly field?: string
}

/** The live whole values of an entry, the latest first. */
type Wholes = ReadonlyMap<Cell, Value>

const valueIn = (cell: Cell): Value => decodeValue(cell.source.bytes, cell.start, cell.end)
const wholesOf = (entry: Entry): Wholes => new Map(liveCells(entry, null).map((cell) => [cell, valueIn(cell)]))
const fieldsOf = (entry: Entry): string[] =>
  entry
    .fields()
    .filter((field) => field !== null)
    .sort()
const versionOf = (cell: Cell, value: Value): Version => ({ value, author: cell.source.node, timeMs: timeMsOf(cell.stamp) })

/** Returns the latest whole value, with updated fields and fields that have a rule laid over it. */
export function resolve(entry: Entry, rules: Rules = {}): Value | undefined {
  const wholes = wholesOf(entry)
  const [latest] = wholes.values()
  if (wholes.size === 1 && entry.size === 1) return latest
  if (latest !== undefined && !isFields(latest)) return latest
  const winner = new Map([...wholes].slice(0, 1))
  const merged = new Map(Object.entries(latest ?? {}))
  for (const field of new Set([...fieldsOf(entry), ...Object.keys(rules)])) {
    const rule = (Object.hasOwn(rules, field) && rules[field]) || 'last'
    const values = fieldVersions(entry, field, rule === 'last' ? winner : wholes).map(({ value }) => value)
    const value = choose(values, rule)
    if (value === undefined) merged.delete(field)
    else merged.set(field, value)
  }
  return latest === undefined && merged.size === 0 ? undefined : Object.fromEntries(merged)
}

/** Lists the live whole values and then the live updates of each field, the latest first. */
export function versionsOf(entry: Entry): Version[] {
  const wholes = [...wholesOf(entry)].map(([cell, value]) => versionOf(cell, value))
  return [...wholes, ...fieldsOf(entry).flatMap((field) => fieldVersions(entry, field, new Map()))]
}

/** Lists the versions that compete for the whole value or for a field. */
export function conflictsOf(entry: Entry): Version[] {
  const wholes = wholesOf(entry)
  const updated = fieldsOf(entry).filter((field) => fieldVersions(entry, field, new Map()).length > 0)
  const groups = [
    [...wholes].map(([cell, value]) => versionOf(cell, value)),
    ...updated.map((field) => fieldVersions(entry, field, wholes)),
  ]
  return groups.filter((group) => group.length > 1).flat()
}

/** Adds up the shares of a counter. The order is fixed, because that of floating-point additions changes their sum. */
export function sumOf(entry: Entry, fields: readonly string[] = fieldsOf(entry)): number {
  const shares = fields.flatMap((field) => fieldVersions(entry, field, new Map()))
  return shares.reduce((sum, { value }) => sum + (typeof value === 'number' ? value : 0), 0)
}

function fieldVersions(entry: Entry, field: string, wholes: Wholes): Version[] {
  return liveCells(entry, field).flatMap((cell) => {
    const whole = wholes.get(cell)
    const inWhole = isFields(whole) && Object.hasOwn(whole, field) ? whole[field] : undefined
    const value = cell.field === field ? valueIn(cell) : inWhole
    return value === undefined ? [] : [{ ...versionOf(cell, value), field }]
  })
}

function choose(values: readonly Value[], rule: Rule): Value | undefined {
  if (rule === 'last') return values[0]
  const numbers = values.filter((value) => typeof value === 'number').sort((a, b) => a - b)
  const ordered = numbers.length > 0 ? numbers : values.filter((value) => typeof value === 'string').sort()
  return ordered.at(rule === 'largest' ? -1 : 0) ?? values[0]
}
