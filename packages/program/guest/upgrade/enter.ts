import { Feed } from '../../src/feed.js'
import { log } from '../console.js'
import { host, NEXT_PART } from '../host.js'
import { type Class, classes, type Fields, objectNamed, objects } from '../objects.js'
import { continueNumbering } from '../outbox.js'
import { isTimer } from '../timers.js'
import {
  AGAIN,
  BIG_INT,
  FEED,
  type Header,
  HOLES,
  type Kind,
  LEAF,
  LOST,
  NODE,
  NUMBER,
  ODD_NUMBER,
  privateKeysOf,
  SHAPE,
  type Shape,
  transientOf,
  VERSION,
} from './format.js'
import { LEAVES } from './leaves.js'
import { Lost, refuseLost } from './lost.js'

type Key = string | symbol

/** How the nodes of one shape are made and filled. */
interface Plan {
  readonly kind: Kind
  readonly make: () => Fields | Lost
  /** Where each value goes. It is dropped where there is no key. */
  readonly keys: readonly (Key | undefined)[]
  /** Whether the class's constructor has run, so that the node has values already. */
  readonly isConstructed: boolean
}

class Holes {
  readonly pairs: number

  constructor(pairs: number) {
    this.pairs = pairs
  }
}

const SHELLS: Readonly<Record<Kind, () => object>> = {
  Object: () => ({}),
  Array: () => [],
  Map: () => new Map(),
  Set: () => new Set(),
  Error: () => new Error(),
}
const ERRORS = [TypeError, RangeError, SyntaxError, ReferenceError, URIError, EvalError, AggregateError]

/** Takes over the fields that the former program's `leave` wrote. The engine is slow, so the loops here are plain. */
export function enter(): void {
  // oxlint-disable-next-line typescript/no-explicit-any -- The tokens are what `leave` wrote, and checking each would double the time.
  let tokens: any[] = []
  let at = 0
  const shapes: Shape[] = []
  const plans: Plan[] = []
  const seen: unknown[] = []
  const nodes: (Fields | Lost)[] = []
  const nodePlans: Plan[] = []
  let hasLost = false

  function next(): (typeof tokens)[number] {
    if (at === tokens.length) [tokens, at] = [nextPart(), 0]
    return tokens[at++]
  }

  function read(): unknown {
    const token = at < tokens.length ? tokens[at++] : next()
    if (typeof token !== 'number') return token
    if (token === NUMBER) return tokens[at++]
    if (token >= NODE) {
      const plan = (plans[token - NODE] ??= planOf(shapes[token - NODE]))
      return add(plan.make(), plan)
    }
    if (token === AGAIN) return seen[tokens[at++]]
    if (token === LEAF) {
      const leaf = LEAVES.get(tokens[at++])
      const parts: unknown[] = []
      for (let left = tokens[at++]; left > 0; left--) parts.push(read())
      const made: unknown = Reflect.apply(leaf?.make ?? Array, undefined, parts)
      seen.push(made)
      return made
    }
    if (token === SHAPE) return shapes.push(tokens[at++]) && read()
    if (token === HOLES) return new Holes(tokens[at++])
    if (token === ODD_NUMBER) return Number(tokens[at++])
    if (token === BIG_INT) return BigInt(tokens[at++])
    hasLost ||= token === LOST
    return token === LOST ? new Lost(tokens[at++]) : undefined
  }

  function add(node: Fields | Lost, plan: Plan, standsFor: unknown = node): unknown {
    seen.push(standsFor)
    nodes.push(node)
    nodePlans.push(plan)
    return node
  }

  const header: Header = next()
  if (header.version > VERSION) throw new Error('the former program was built by a newer DWCP than this one; build with that version')
  continueNumbering(header.incarnation, header.lastId)
  const main = objectNamed('')
  const takesOver = typeof main['upgraded'] === 'function'
  const rootPlans: Plan[] = []
  /** Where the fields of each object went, if not into the object itself. */
  const formers = new Map<string, Fields>()
  for (let left = header.objects; left > 0; left--) {
    const name: string = next()
    let token = tokens[at++]
    if (token === SHAPE) {
      shapes.push(tokens[at++])
      token = tokens[at++]
    }
    if (token < NODE) throw new Error(`the object ${JSON.stringify(name)} is ${tokens[at]}, which an upgrade cannot carry`)
    const object = objectNamed(name)
    const plan = (rootPlans[token - NODE] ??= rootPlanOf(shapes[token - NODE], main, takesOver))
    const former = takesOver ? plan.make() : object
    if (takesOver && !(former instanceof Lost)) formers.set(name, former)
    add(former, plan, object)
  }
  for (let index = 0; index < nodes.length; index++) {
    const plan = nodePlans[index]
    let node = nodes[index]
    if (plan === undefined || node === undefined) break
    if (node instanceof Lost) {
      hasLost = true
      node = Object(SHELLS[plan.kind]())
    }
    const fields: Fields = Object(node)
    if (plan.kind !== 'Object') fillItems(fields, plan, plan.kind === 'Error' ? 0 : next(), read)
    const { keys } = plan
    for (let i = 0; i < keys.length; i++) {
      const key = keys[i]
      const value = read()
      if (key === undefined) continue
      if (plan.isConstructed || key === '__proto__') assign(fields, key, value)
      else fields[key] = value
    }
  }
  if (hasLost) refuseLost(takesOver ? formers : objects)
  for (const [name, former] of formers) takeOver(objectNamed(name), former)
  if (header.timers > 0 && !takesOver)
    log(`the upgrade has ended ${header.timers} timers that calls had set; a method upgraded(former) can set them again from fields`)
}

function nextPart(): unknown[] {
  let text = ''
  for (let piece = host(NEXT_PART); piece !== undefined; piece = host(NEXT_PART)) {
    if (!/^[J+]/.test(piece)) break
    text += piece.slice(1)
    if (piece.startsWith('J')) return JSON.parse(text)
  }
  throw new Error('the former program is no class, so its state cannot be carried to one')
}

function fillItems(node: object, { isConstructed }: Plan, count: number, read: () => unknown): void {
  if (Array.isArray(node)) {
    if (isConstructed) node.length = 0
    for (let i = 0; i < count; i++) {
      const item = read()
      if (item instanceof Holes) {
        for (let left = item.pairs; left > 0; left--) node[Number(read())] = read()
        node.length = count
        return
      }
      node[i] = item
    }
  } else if (node instanceof Map) {
    if (isConstructed) Map.prototype.clear.call(node)
    for (let i = 0; i < count; i++) Map.prototype.set.call(node, read(), read())
  } else if (node instanceof Set) {
    if (isConstructed) Set.prototype.clear.call(node)
    for (let i = 0; i < count; i++) Set.prototype.add.call(node, read())
  } else if (count > 0) throw new Error('the new class no longer extends the collection whose items the former one had')
}

function assign(object: Fields, key: Key, value: unknown): void {
  // The id of a timer that the new constructor has set is worth more than that of one which has ended.
  if (typeof value === 'number' && isTimer(object[key])) return
  if (key === '__proto__') Object.defineProperty(object, key, { value, writable: true, enumerable: true, configurable: true })
  else object[key] = value
}

/** Calls `upgraded(former)`, and then carries the fields that it has neither looked at nor set. */
function takeOver(object: Fields, former: Fields): void {
  const keys = new Map(privateKeysOf(object).map((key) => [key.description, key]))
  const untouched = new Map<Key, unknown>(Object.keys(former).map((name) => [name, object[keys.get(name) ?? name]]))
  const watched = new Proxy(former, { get: (target, name) => (untouched.delete(name), target[name]) })
  const result: unknown = Reflect.apply(Object(object['upgraded']), object, [
    Object.getPrototypeOf(former) === Object.prototype ? watched : former,
  ])
  if (result instanceof Promise) throw new Error('upgraded(former) must not be async, since an error in it has to fail the upgrade')
  for (const [name, fresh] of untouched) {
    const key = keys.get(String(name)) ?? name
    if (!Object.hasOwn(former, name) || !Object.is(object[key], fresh)) continue
    if (String(name).startsWith('#') && key === name)
      throw new Error(`upgraded(former) has left former['${String(name)}'] behind; take it, or delete it`)
    assign(object, key, former[name])
  }
}

function rootPlanOf([kind, , keys]: Shape = ['Object', '', []], main: Fields, takesOver: boolean): Plan {
  const make = (): Fields => Object(SHELLS[kind]())
  if (!takesOver) return { kind, make, keys: keysIn(main, keys), isConstructed: true }
  const transient = transientOf(Reflect.getPrototypeOf(main))
  return {
    kind,
    make,
    keys: keys.map((key) => (transient.has(String(key)) || isMark(key) ? undefined : String(key))),
    isConstructed: false,
  }
}

function planOf([kind, name, keys]: Shape = ['Object', '', []]): Plan {
  const plan = { kind, keys: keys.map(String), isConstructed: false }
  const shell = SHELLS[kind]
  if (name === '') return { ...plan, make: Object(shell) }
  const Class = name === null ? undefined : classes.get(name)
  const prototype = name === null ? null : (Class ?? (name === FEED ? Feed : ERRORS.find((one) => one.name === name)))?.prototype
  if (prototype === undefined) return { ...plan, make: () => new Lost(`an instance of ${name}`, `export the class as ${name}, or `) }
  // Only its constructor can give an object its #private members and its transient fields.
  if (Class !== undefined && (keys.some((key) => typeof key !== 'string') || transientOf(prototype).size > 0)) {
    const make = (): Fields => construct(Class, String(name))
    return { kind, make, keys: keysIn(make(), keys), isConstructed: true }
  }
  return { ...plan, make: kind === 'Object' ? () => Object.create(prototype) : () => Object.setPrototypeOf(shell(), prototype) }
}

function isMark(key: Shape[2][number]): boolean {
  return typeof key !== 'string' && !key[0].startsWith('#')
}

function construct(Class: Class, name: string): Fields {
  try {
    return new Class()
  } catch (cause) {
    throw new Error(`${name} has #private or transient members, so an upgrade needs \`new ${name}()\` to work without arguments`, { cause })
  }
}

/** The keys of an object of the new class that take the former values. */
function keysIn(sample: Fields, keys: Shape[2]): (Key | undefined)[] {
  const transient = transientOf(Reflect.getPrototypeOf(sample))
  const unused = privateKeysOf(sample)
  return keys.map((key) => {
    const name = String(key)
    if (transient.has(name) || isMark(key)) return undefined
    if (typeof key === 'string') return key
    // A class and its parent can each have a field of one name. They come in the same order in both programs.
    const index = unused.findIndex(({ description }) => description === name)
    if (index >= 0) return unused.splice(index, 1)[0]
    throw new Error(
      `the new class lacks the field ${name} of ${sample.constructor.name}; declare it, or drop it with \`static transient = ['${name}']\``,
    )
  })
}
