// Rounds numbers as ICU does: in their shortest decimal form, with a half going away from zero.
import { toText } from '../web/idl.js'
import type { Options } from './locales.js'

/** How many digits a number gets. The significant ones decide, if they are given. */
export interface Precision {
  readonly minimumIntegerDigits: number
  readonly minimumFractionDigits?: number
  readonly maximumFractionDigits?: number
  readonly minimumSignificantDigits?: number
  readonly maximumSignificantDigits?: number
}

/** https://tc39.es/ecma402/#sec-setnfdigitoptions */
export function precisionOf(options: Options, usualLeast: number, usualMost: number): Precision {
  const read = (name: string, least: number, most: number): number | undefined => {
    if (options[name] === undefined) return undefined
    const value = Number(options[name])
    if (!(value >= least && value <= most)) throw new RangeError(`${name} is ${toText(options[name])}; it must be from ${least} to ${most}`)
    return Math.floor(value)
  }
  const minimumIntegerDigits = read('minimumIntegerDigits', 1, 21) ?? 1
  const fewest = read('minimumSignificantDigits', 1, 21)
  const significant = read('maximumSignificantDigits', fewest ?? 1, 21)
  if (fewest !== undefined || significant !== undefined)
    return { minimumIntegerDigits, minimumSignificantDigits: fewest ?? 1, maximumSignificantDigits: significant ?? 21 }
  const least = read('minimumFractionDigits', 0, 100)
  const most = read('maximumFractionDigits', least ?? 0, 100) ?? Math.max(usualMost, least ?? 0)
  return { minimumIntegerDigits, minimumFractionDigits: least ?? Math.min(usualLeast, most), maximumFractionDigits: most }
}

/** The digits before and after the point, of a number without a sign whose point is first moved `shift` places to the right. */
export function digitsOf(decimal: string, shift: number, precision: Precision): [whole: string, fraction: string] {
  const [, before = '', after = '', exponent = 0] = /^(\d*)\.?(\d*)(?:e(.*))?$/.exec(decimal) ?? []
  let digits = (before + after).replace(/^0+/, '')
  // The value is 0.digits times ten to this.
  let point = digits === '' ? 1 : digits.length - after.length + Number(exponent) + shift
  const kept = precision.maximumSignificantDigits ?? point + (precision.maximumFractionDigits ?? 0)
  if (kept < digits.length) {
    const head = digits.slice(0, Math.max(0, kept))
    digits = digits.charAt(kept) >= '5' ? String(BigInt(head) + 1n) : head
    point += digits.length - head.length
  }
  const whole = point > 0 ? digits.slice(0, point).padEnd(point, '0') : ''
  const fraction = (point < 0 ? '0'.repeat(-point) + digits : digits.slice(point)).replace(/0+$/, '')
  const least = precision.minimumFractionDigits ?? (precision.minimumSignificantDigits ?? 0) - point
  return [whole.padStart(precision.minimumIntegerDigits, '0'), fraction.padEnd(least, '0')]
}
