import { inspect } from 'node:util'

/** A call with one argument left open, and the values that it must refuse there. */
type ArgumentCase = readonly [name: string, call: (value: never) => unknown, refused: readonly unknown[]]

/** Values for an argument that must be a string. */
export const NO_STRING: readonly unknown[] = [undefined, null, 7, {}, ['a']]
/** Values for options that may be left out. */
export const NO_OBJECT: readonly unknown[] = [null, 7, 'text']
/** Values that a timer cannot wait for. */
export const NO_DELAY: readonly unknown[] = [0, -1, Number.NaN, Infinity, 2 ** 31, '1']
/** Values for an argument that counts something. */
export const NO_COUNT: readonly unknown[] = [-1, Number.NaN, '1']

/** Lists the values that were accepted, or that failed only somewhere inside. */
export async function unrefused(cases: readonly ArgumentCase[]): Promise<string[]> {
  const found: string[] = []
  for (const [name, call, values] of cases) {
    for (const value of values) {
      const outcome = await (async () => void (await Reflect.apply(call, undefined, [value])))().then(() => 'accepted', String)
      if (outcome === 'accepted' || /Cannot |is not a function|not iterable/.test(outcome))
        found.push(`${name} of ${inspect(value)}: ${outcome}`)
    }
  }
  return found
}
