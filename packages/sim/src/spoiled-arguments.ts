import { inspect } from 'node:util'

/** A call, and arguments with which it works. Give every optional field, since only what is there gets spoiled. */
export type ValidCall = readonly [call: (...parameters: never[]) => unknown, ...parameters: readonly unknown[]]

interface Spoiled {
  readonly path: string
  readonly value: unknown
  /** The whole argument with that one value in it. */
  readonly whole: unknown
  /** An extreme number may have a meaning. A wrong type has none. */
  readonly isWrong: boolean
}

const EXTREMES = [0, -1, 0.5, 2 ** 53, Infinity, -Infinity]
/** What the engine says when a value fails somewhere inside. */
const FROM_INSIDE = /Cannot |is not a function|not (async )?iterable|Invalid (typed )?array|allocation failed|Received /

/**
 * Makes each call again and again, with one argument or field replaced by a wrong type, or by an extreme number. It lists the wrong types
 * that were accepted, the values that failed only somewhere inside, and the results with a NaN.
 */
export async function mishandled(calls: Readonly<Record<string, ValidCall>>): Promise<readonly string[]> {
  const found: string[] = []
  for (const [name, [call, ...parameters]] of Object.entries(calls)) {
    await Reflect.apply(call, undefined, parameters)
    for (const [at, parameter] of parameters.entries()) {
      for (const { isWrong, path, value, whole } of spoil(parameter, `${at}`)) {
        const fault = await faultOf(() => Reflect.apply(call, undefined, parameters.with(at, whole)), isWrong)
        if (fault !== undefined) found.push(`${name}, argument ${path} = ${inspect(value)}: ${fault}`)
      }
    }
  }
  return found
}

async function faultOf(call: () => unknown, isWrong: boolean): Promise<string | undefined> {
  try {
    const result = await call()
    if (isWrong) return 'accepted'
    return /\bNaN\b/.test(inspect(result, { depth: 8 })) ? 'the result has a NaN' : undefined
  } catch (error) {
    // Node's own check of a path says what is wrong.
    return FROM_INSIDE.test(String(error)) && !String(error).includes('"path"') ? String(error) : undefined
  }
}

function* spoil(valid: unknown, path: string): Generator<Spoiled> {
  for (const value of wrongFor(valid)) yield { path, value, whole: value, isWrong: true }
  if (typeof valid === 'number') for (const value of EXTREMES) yield { path, value, whole: value, isWrong: false }
  if (Array.isArray(valid) && valid.length > 0) {
    for (const one of spoil(valid[0], `${path}[0]`)) yield { ...one, whole: valid.with(0, one.whole) }
  } else if (isData(valid)) {
    for (const [key, field] of Object.entries(valid))
      for (const one of spoil(field, `${path}.${key}`)) yield { ...one, whole: { ...valid, [key]: one.whole } }
  }
}

function wrongFor(valid: unknown): readonly unknown[] {
  if (typeof valid === 'number') return ['1', Number.NaN, {}]
  return typeof valid === 'string' ? [7, {}] : [7, 'text']
}

/** An object whose fields are mostly methods is a part that the product has made, such as a store, and is only replaced as a whole. */
function isData(value: unknown): value is object {
  if (typeof value !== 'object' || value === null || Object.getPrototypeOf(value) !== Object.prototype) return false
  const fields = Object.values(value)
  return 2 * fields.filter((field) => typeof field === 'function').length <= fields.length
}
