// A library may compare the constants of a class by their identity, as js-joda does `DayOfWeek.MONDAY`. So a stored one becomes the new
// program's own, if that has the same contents.
import { contentsOf, isObject } from '../contents.js'
import { packageOf } from './origins.js'

/** The name of a static field, and the contents of its value as a text. */
export type Constant = readonly [key: string, contents: string]

const MAX_LENGTH = 2000

const constantsByPrototype = new Map<object | null, ReadonlyMap<unknown, string>>()

/** The static field of a library's class that holds this instance of it. */
export function constantOf(value: object): Constant | undefined {
  const key = constantsOf(Reflect.getPrototypeOf(value)).get(value)
  const contents = key === undefined ? undefined : contentsAsText(value)
  return key === undefined || contents === undefined ? undefined : [key, contents]
}

/** The constants of a library's class, each with its key. */
export function constantsOf(prototype: object | null): ReadonlyMap<unknown, string> {
  const known = constantsByPrototype.get(prototype)
  if (known !== undefined) return known
  const Class: unknown = prototype && Reflect.getOwnPropertyDescriptor(prototype, 'constructor')?.value
  const statics = packageOf(Class) === undefined ? [] : Object.entries(Object.getOwnPropertyDescriptors(Class))
  const own = statics.filter(([, { value }]) => isObject(value) && Reflect.getPrototypeOf(value) === prototype)
  const constants = new Map(own.map(([key, { value }]) => [value, key]))
  constantsByPrototype.set(prototype, constants)
  return constants
}

/** This program's constant for one that the former program has written. */
export function resolveConstant(prototype: object, [key, contents]: Constant): object | undefined {
  const [value] = [...constantsOf(prototype)].find(([, name]) => name === key) ?? []
  return isObject(value) && contentsAsText(value) === contents ? value : undefined
}

/** Is undefined for a large value. */
export function contentsAsText(value: object): string | undefined {
  const parts = contentsOf(value, {})
  if (parts.length > MAX_LENGTH) return undefined
  const text = JSON.stringify(parts.map((part) => (isObject(part) || typeof part === 'function' ? 0 : `${typeof part} ${String(part)}`)))
  return text.length > MAX_LENGTH ? undefined : text
}
