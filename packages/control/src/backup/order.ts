// The name of a backup is its time of day, which a wrong clock can put anywhere. The order in which backups were taken is kept apart.
import { CLOCK_TOLERANCE_MS } from '@dwcp/base'
import { idOf, timeOf } from './manifest.js'
import type { Listed } from './origin.js'

const DIGITS = 9

const keyOf = ({ id, order = id }: Listed): string => order
const ascending = (one: string, other: string): number => (one < other ? -1 : Number(one > other))

/** Sorts backups in the order in which they were taken. One whose manifest cannot be read follows the one with the name before it. */
export function inOrder<One extends Listed>(backups: readonly One[]): readonly One[] {
  const placed: One[] = []
  for (const one of backups.toSorted((left, right) => ascending(left.id, right.id))) {
    const { order = '' } = (one.cluster === undefined && placed.at(-1)) || {}
    placed.push(order > one.id && !order.startsWith(one.id) ? { ...one, order: `${order}+` } : one)
  }
  return placed.sort((left, right) => ascending(keyOf(left), keyOf(right)))
}

/** The name of the next backup, and its `order` if that name would put it before an earlier one. */
export function placeAfter(earlier: readonly Listed[], nowMs: number, tenant: string | undefined): Pick<Listed, 'id' | 'order'> {
  // The clocks of two writers differ a little.
  const timesMs = earlier.map(({ id }) => Date.parse(timeOf(id)) + 1).filter((ms) => ms <= nowMs + CLOCK_TOLERANCE_MS)
  const id = idOf(
    timesMs.reduce((most, ms) => Math.max(most, ms), nowMs),
    tenant,
  )
  const last = earlier.map(keyOf).reduce((most, key) => (key > most ? key : most), '')
  const [name, count = '0'] = last.split('+')
  return id > last ? { id } : { id, order: `${name}+${String(Number(count) + 1).padStart(DIGITS, '0')}` }
}
