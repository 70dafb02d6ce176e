import { isRecord } from '@dwcp/base'

/** A key that two specs have different values for. A side that lacks the key has no value. */
export interface SpecDifference {
  /** Such as `program` or `demand.cpu`. */
  readonly key: string
  /** The values as texts. A list is JSON. */
  readonly from?: string | undefined
  readonly to?: string | undefined
}

/** Lists what has changed from one checked spec to another, sorted by key. */
export function differencesOf(former: object, next: object): readonly SpecDifference[] {
  const before = new Map(leavesOf(former))
  const after = new Map(leavesOf(next))
  const keys = [...new Set([...before.keys(), ...after.keys()])].sort()
  // That a mapping has become empty, or no longer is, follows from its keys.
  const isImplied = (key: string): boolean =>
    (before.get(key) ?? after.get(key)) === '{}' && before.has(key) !== after.has(key) && keys.some((one) => one.startsWith(`${key}.`))
  return keys
    .filter((key) => !isImplied(key))
    .flatMap((key) => (before.get(key) === after.get(key) ? [] : [{ key, from: before.get(key), to: after.get(key) }]))
}

function leavesOf(mapping: object, prefix = ''): readonly (readonly [string, string])[] {
  return Object.entries(mapping).flatMap(([key, value]: [string, unknown]) => {
    if (isRecord(value) && !Array.isArray(value) && Object.keys(value).length > 0) return leavesOf(value, `${prefix}${key}.`)
    return [[prefix + key, typeof value === 'string' ? value : JSON.stringify(value)] as const]
  })
}
