// Members of a released version read the stored specs too. So an amount is stored in a spelling that they know.
import { bytesIn, millisecondsIn } from './spec.js'

type Units = Readonly<Record<string, number>>

const BYTES: Units = { TiB: 2 ** 40, GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10, GB: 1e9, MB: 1e6, kB: 1e3, B: 1 }
const MILLISECONDS: Units = { d: 86_400_000, h: 3_600_000, min: 60_000, s: 1000, ms: 1 }

/** Turns `128Mi` into `128MiB`. */
export const storedBytes = (text: string): string => spell(text, bytesIn(text), BYTES)
/** Turns `1h30m` into `90min`. */
export const storedDuration = (text: string): string => spell(text, millisecondsIn(text), MILLISECONDS)

/** Keeps a text that has one of the units. Any other gets the largest unit that gives a whole number. */
function spell(text: string, amount: number, units: Units): string {
  const [, unit = ''] = /^\d{1,12}(?:\.\d{1,9})? ?([A-Za-z]+)$/.exec(text) ?? []
  const [name, size] = Object.entries(units).find(([, one]) => amount % one === 0) ?? []
  return Object.hasOwn(units, unit) || size === undefined ? text : `${amount / size}${name}`
}
