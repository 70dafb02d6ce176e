import type { Loose, Subject } from './draw.ts'

/** All but the first are inconsistent, so the language leaves their result open. */
const COMPARATORS: readonly ((one: number, other: number, count: number) => unknown)[] = [
  (one, other) => one - other,
  (one, other) => (one > other ? -1 : 1),
  (one, other) => (one > other ? 1 : -1),
  (one, other) => one > other,
  (one) => (one % 3 === 0 ? -1 : 0),
  (one, other) => (one % 7 === 0 ? Number.NaN : String(one - other)),
  (_one, _other, count) => Math.imul(count, 0x9e3779b1 * count),
  (one, other, count) => (count % 23 === 0 ? other - one : one - other),
  (one, other, count) => (count > 40 ? BigInt(one - other) : one - other),
]

/** Sorts places by their keys, which have ties and runs. It notes the order of the comparisons too. */
export const sorting: Subject = async (draw, note) => {
  // A long list is sorted twice if the comparator is inconsistent, so only its order is Node's.
  const isLong = draw.below(20) === 0
  const length = isLong ? 2500 : draw.below(draw.one([4, 70, 300, 1200]))
  const range = draw.one([2, 10, 1000])
  const keys: number[] = []
  while (keys.length < length) {
    const first = draw.below(range)
    const slope = draw.one([0, 1, 1, -1, 5])
    keys.push(...Array.from({ length: 1 + draw.below(draw.one([1, 1, 20, 200])) }, (_, at) => first + slope * at))
  }
  const places = keys.map((_, at) => at)
  const withHoles = (): Loose => {
    const list: unknown[] = places.map((at) => (at % 11 === 5 ? undefined : at))
    for (let at = 0; at < list.length; at += 13) Reflect.deleteProperty(list, at)
    return list
  }
  const make = draw.one<() => Loose>([
    () => places,
    () => places,
    () => places,
    withHoles,
    () => ({ ...withHoles(), length: keys.length }),
    () => Uint16Array.from(places),
    () => Object.freeze(places),
  ])
  const list = make()
  const method = draw.one(['sort', 'toSorted'])
  const compare = draw.one(isLong ? COMPARATORS.filter((one) => one.length < 3) : COMPARATORS)
  let count = 0
  let digest = 0
  await note([method, keys.length, COMPARATORS.indexOf(compare)], () => {
    const sorted = (list[method] ?? Object([])[method]).call(list, (one: number, other: number) => {
      digest = (Math.imul(digest, 31) + one * 4096 + other) | 0
      return compare(keys[one] ?? 0, keys[other] ?? 0, ++count)
    })
    return [sorted === list, isLong || [count, digest], Object.entries(sorted).join(), Object.values(list).join()]
  })
}
