// How Web APIs convert their arguments, and what their classes have in common. https://webidl.spec.whatwg.org/

/** Converts as `String` does, but refuses a symbol. */
export function toText(value: unknown): string {
  if (typeof value === 'symbol') throw new TypeError('a symbol cannot be converted to text')
  return String(value)
}

/** Converts to text in which half a character is replaced. */
export const toWellFormed = (value: unknown): string => Reflect.get(String.prototype, 'toWellFormed').call(toText(value))

export const isObject = (value: unknown): value is object => Object(value) === value

export function needArguments(given: number, needed: number, what: string): void {
  if (given < needed) throw new TypeError(`${what} needs ${needed} argument${needed > 1 ? 's' : ''}`)
}

/** The pairs of a list, of anything else that can be iterated, or of an object's keys and values. */
export function pairsOf(init: object, what: string): (readonly unknown[])[] {
  if (!isIterable(init)) return Object.entries(init)
  return Array.from(init, (item) => {
    const pair = isObject(item) && isIterable(item) ? [...item] : []
    if (pair.length !== 2) throw new TypeError(`each item for ${what} must be a pair of a name and a value`)
    return pair
  })
}

/** Gives a class the name that `Object.prototype.toString` shows. */
export function tag(...classes: readonly { readonly name: string; readonly prototype: unknown }[]): void {
  // The bundler may have put `_` before the name, or a digit after it.
  for (const Class of classes) {
    const value = Class.name.replaceAll(/^_|\d$/g, '')
    Object.defineProperty(Class, 'name', { value })
    Object.defineProperty(Class.prototype, Symbol.toStringTag, { value, configurable: true })
  }
}

type Pair<Value> = readonly [name: string, value: Value]

/** The list with this pair in place of the first one of its name, and without the others of that name. */
export function withPair<Item extends Pair<unknown>>(pairs: readonly Item[], fresh: Item): Item[] {
  const first = pairs.findIndex((pair) => pair[0] === fresh[0])
  const others = pairs.filter((pair) => pair[0] !== fresh[0])
  return others.toSpliced(first < 0 ? others.length : first, 0, fresh)
}

/** Iterates over names and values. An iterator sees what changes while it runs. */
export abstract class PairList<Value = string> {
  /** The present pairs, which the caller must not change. */
  abstract _pairs(): readonly Pair<Value>[]

  entries(): IterableIterator<[string, Value]> {
    return walk(this, ([name, value]) => [name, value])
  }

  keys(): IterableIterator<string> {
    return walk(this, (pair) => pair[0])
  }

  values(): IterableIterator<Value> {
    return walk(this, (pair) => pair[1])
  }

  forEach(visit: (value: Value, name: string, list: this) => void, self?: unknown): void {
    if (typeof visit !== 'function') throw new TypeError('forEach needs a function')
    for (const [name, value] of this) visit.call(self, value, name, this)
  }

  [Symbol.iterator](): IterableIterator<[string, Value]> {
    return this.entries()
  }
}

const ITERATOR: object = Object.getPrototypeOf(Object.getPrototypeOf([].keys()))

/** Unlike a generator, it can go on after a loop has left it. */
function walk<Value, Item>(list: PairList<Value>, pick: (pair: Pair<Value>) => Item): IterableIterator<Item> {
  let index = 0
  const iterator = Object.create(ITERATOR)
  iterator.next = () => {
    const pair = list._pairs()[index]
    if (pair === undefined) return { value: undefined, done: true }
    index++
    return { value: pick(pair), done: false }
  }
  return iterator
}

function isIterable(value: object): value is Iterable<unknown> {
  return typeof Reflect.get(value, Symbol.iterator) === 'function'
}
