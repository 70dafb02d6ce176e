// An amount of dinero.js is a plain object whose data only its closures have. It is carried as the arguments that make it again.
import type { Fields } from '../objects.js'
import { Lost, lose } from './lost.js'
import { functionOfPackage, isKnown, sourceOf } from './origins.js'

export const DINERO = 'value of dinero.js'

const PACKAGE = /^(dinero\.js|@dinero\.js\/core)$/
/** An amount of version 2 has no more keys, unless its user has added some. */
const KEYS = 'calculator,formatter,create,toJSON'

/** Gives the function that makes the amount, or undefined if this is none. It calls no getter. */
export function makerOfDinero(value: Fields): unknown {
  const ownOf = (key: string): unknown => Reflect.getOwnPropertyDescriptor(value, key)?.value
  const isOfDinero = (member: unknown): boolean => PACKAGE.test(sourceOf(member)?.place ?? '')
  if (!isOfDinero(ownOf('toJSON'))) return undefined
  const keys = Object.keys(value)
  if (keys.join() === KEYS) return isKnown(ownOf('create')) ? ownOf('create') : undefined
  return keys.includes('getLocale') && keys.every((key) => key === 'locale' || typeof ownOf(key) === 'function')
    ? functionOfPackage('dinero.js', 'Dinero')
    : undefined
}

/** The parts are flat, since an object among them would get its content only after the amount has been made. */
export function splitDinero(value: { toJSON(): Fields; getLocale?(): string }): unknown[] {
  const { amount, currency, precision, scale } = value.toJSON()
  const maker = makerOfDinero(Object(value))
  if (value.getLocale !== undefined) return [maker, amount, precision, currency, value.getLocale()]
  const { code, base, exponent }: Fields = Object(currency)
  return [maker, amount, scale, code, base, exponent]
}

export function makeDinero(maker: Function, amount: unknown, scale: unknown, code: unknown, ...rest: unknown[]): object {
  if (maker instanceof Lost) return lose(`a ${DINERO} of another major version, or whose function the new program lacks`)
  if (rest.length === 1) return maker({ amount, currency: code, precision: scale }).setLocale(rest[0])
  const made = maker({ amount, currency: { code, base: rest[0], exponent: rest[1] }, scale })
  // The functions for numbers and for bigints have one name.
  return typeof made.calculator.zero() === typeof amount ? made : lose(`a ${DINERO} whose amount is a ${typeof amount}`)
}
