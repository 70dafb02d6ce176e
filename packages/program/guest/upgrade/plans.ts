// Decides, once for each shape, how its objects are made in the new program and where each of their values goes.
import { Feed } from '../../src/feed.js'
import { type Class, classes, type Fields } from '../objects.js'
import { construct } from '../set-up.js'
import { resolveConstant } from './constants.js'
import { hasSetter, type Key, nameOfKey } from './fields.js'
import { ERRORS, FEED, type Kind, privateKeysOf, type Shape, transientOf } from './format.js'
import { asInstance, asOwnWeakKey, asUnconstructed, asWeakKey } from './incomplete.js'
import { SEALED } from './leaves.js'
import { lose } from './lost.js'
import { warnOfUnrun } from './migration-list.js'
import { type Origin, remedyByExport, resolve, resolveBareName } from './origins.js'
import { noted } from './report.js'
import { distinctNames } from './take-over.js'
import { objectAt } from './variables-in.js'

/** How a value gets into its field. `put` is the quickest, and `assign` is for an object whose constructor has run. */
export type Way = 'put' | 'assign' | 'setter' | 'define' | 'hide' | 'unlessLost'

/** How the nodes of one shape are made and filled. */
export interface Plan {
  readonly kind: Kind
  readonly make: () => Fields
  /** Where each value goes. It is dropped where there is no key. */
  readonly keys: readonly (Key | undefined)[]
  readonly ways: readonly Way[]
  /** Whether the written values are dropped: its objects cannot be carried, or the new program has them already. */
  readonly isLost?: boolean
}

export const SHELLS: Readonly<Record<Kind, () => Fields>> = {
  Object: () => ({}),
  Array: () => Object([]),
  Map: () => Object(new Map()),
  Set: () => Object(new Set()),
  Error: () => Object(new Error()),
}

/** What the engine does not enumerate in an error. The first programs did not write that down. */
const HIDDEN_IN_ERRORS = ['message', 'cause', 'stack', 'errors']

/** The plan of an object that callers name. With `takesOver`, its values go into a `former`. */
export function rootPlanOf([kind, , keys]: Shape, sample: Fields, takesOver: boolean): Plan {
  const transient = transientOf(Reflect.getPrototypeOf(sample))
  const names = distinctNames(keys.map(String)).filter((_, at) => !isMark(keys[at]))
  const declared = [...Object.keys(sample), ...distinctNames(privateKeysOf(sample).map(nameOfKey)).filter((name) => name.startsWith('#'))]
  const added = declared.filter((name) => !names.includes(name))
  for (const name of added) noted[transient.has(name) ? 'transient' : 'added'].add(name)
  for (const name of names) if (transient.has(name) || !takesOver) noted[transient.has(name) ? 'dropped' : 'kept'].add(name)
  if (takesOver) {
    const kept = distinctNames(keys.map(String)).map((name, at) => (transient.has(String(keys[at])) || isMark(keys[at]) ? undefined : name))
    return { kind, make: SHELLS[kind], keys: kept, ways: kept.map((key) => (key === '__proto__' ? 'define' : 'put')) }
  }
  const plan = constructedPlan(kind, SHELLS[kind], sample, keys)
  const strays = names.filter((name) => !name.startsWith('#') && !transient.has(name) && !(name in sample))
  if (added.some((name) => !transient.has(name))) warnOfStrays(strays)
  return plan
}

/** Call this if the class also has a new field, with the stored fields that it does not declare. */
export function warnOfStrays(strays: readonly string[]): void {
  if (strays.length > 0)
    noted.warnings.add(
      `the new class does not declare ${strays.join(', ')}; if a field has got another name, move its value in a migration`,
    )
}

export function planOf(shape: Shape): Plan {
  const plan = planOfOwn(shape) ?? planOfClass(shape)
  return shape[3]?.isWeakKey ? { ...plan, make: (plan.isLost ? asOwnWeakKey : asWeakKey)(plan.make) } : plan
}

/** An object that the top level had made becomes the one that the new top level has made in its place. */
function planOfOwn([kind, name, keys, { origin, place } = {}]: Shape): Plan | undefined {
  const own = place && objectAt(place)
  if (own === undefined) return undefined
  const plain = name === null ? null : Reflect.getPrototypeOf(SHELLS[kind]())
  const prototype: unknown = origin === undefined ? plain : resolve([name ?? '', origin], true)?.prototype
  if (Reflect.getPrototypeOf(own) !== prototype) return undefined
  return { kind, make: () => Object(own), keys: keys.map(() => undefined), ways: [], isLost: true }
}

function planOfClass([
  kind,
  name,
  given,
  { hidden = kind === 'Error' ? HIDDEN_IN_ERRORS : [], constant, sealed, shadows, origin } = {},
]: Shape): Plan {
  const keys = given.map(String)
  const planFor = (make: () => Fields, sample?: object): Plan => {
    const wayOf = (key: string): Way => (sample && hasSetter(sample, key) ? 'setter' : key === '__proto__' ? 'define' : 'put')
    return { kind, make, keys, ways: keys.map((key) => (hidden.includes(key) ? 'hide' : shadows?.includes(key) ? 'define' : wayOf(key))) }
  }
  const shell = SHELLS[kind]
  const makeSealed = SEALED.get(name)?.make
  if (sealed !== undefined && makeSealed !== undefined) return planFor(() => Reflect.apply(makeSealed, undefined, sealed))
  if (name === '') return planFor(shell)
  if (name === null) return planFor(instanceMaker(kind, null))
  const BuiltIn = name === FEED ? Feed : ERRORS.find((one) => one.name === name)
  if (BuiltIn !== undefined && origin === undefined && !classes.has(name)) return planFor(instanceMaker(kind, BuiltIn.prototype))
  const Class = origin === undefined ? resolveBareName(name) : resolve([name, origin], true)
  if (typeof Class !== 'function') return { ...planFor(() => loseInstance(name, origin, Class === 'several')), isLost: true }
  const { prototype } = Class
  const own = constant && resolveConstant(prototype, constant)
  if (own !== undefined) return { ...planFor(() => Object(own)), isLost: true }
  const shown = origin?.isExported === false ? origin.name : name
  if (Class !== classes.get('default')) warnOfUnrun(Class, `of ${shown}`, 'only those of the class that is exported as default run')
  // Only its constructor can give an object its #private members and its transient fields.
  if (given.some((key) => typeof key !== 'string') || transientOf(prototype).size > 0) {
    const sample = sampleOf(Class)
    if (typeof sample === 'string') {
      const remedy = `it has #private or transient members, so an upgrade needs \`new ${shown}()\` to work without arguments (${sample}): allow that, or `
      return { ...planFor(() => lose(`an instance of ${shown}`, remedy)), isLost: true }
    }
    const unused = [sample]
    for (const key of keys) if (transientOf(prototype).has(key)) noted.dropped.add(`${shown}.${key}`)
    return constructedPlan(
      kind,
      asInstance(() => unused.pop() ?? construct(() => new Class()), Class, shown),
      sample,
      given,
    )
  }
  const makeBare = instanceMaker(kind, prototype)
  const make = asInstance(asUnconstructed(makeBare, Class, shown, origin), Class, shown)
  const plan = planFor(make, makeBare())
  if (origin !== undefined || !keys.includes('constructor')) return plan
  // An older program could not write the function that each value of decimal.js or big.js has in this field.
  const makeWithClass = (): Fields => Object.assign(make(), { constructor: Class })
  return { ...plan, make: makeWithClass, ways: plan.ways.map((way, at) => (keys[at] === 'constructor' ? 'unlessLost' : way)) }
}

function instanceMaker(kind: Kind, prototype: object | null): () => Fields {
  return kind === 'Object' ? () => Object.create(prototype) : () => Object.setPrototypeOf(SHELLS[kind](), prototype)
}

function loseInstance(name: string, origin: Origin | undefined, isAmbiguous: boolean): Fields {
  if (origin?.hasWeakData) return lose(`an instance of ${origin.label} with data in a WeakMap`)
  if (origin !== undefined)
    return lose(`an instance of ${name}`, `its class is renamed, moved, or left out since no code uses it: ${remedyByExport(name)}`)
  if (SEALED.has(name)) return lose(`a ${name} of a program that an older DWCP has built`)
  if (isAmbiguous)
    return lose(`an instance of one of several classes ${name}`, `if all are of one class, ${remedyByExport(`former ${name}`)}`)
  return lose(`an instance of ${name}`, remedyByExport(name))
}

function isMark(key: Shape[2][number] | undefined): boolean {
  return typeof key === 'object' && !key[0].startsWith('#')
}

/** @returns what the constructor has thrown, if it needs arguments. */
function sampleOf(Class: Class): Fields | string {
  try {
    return construct(() => new Class())
  } catch (thrown) {
    return String(thrown)
  }
}

function constructedPlan(kind: Kind, make: () => Fields, sample: Fields, given: Shape[2]): Plan {
  const transient = transientOf(Reflect.getPrototypeOf(sample))
  const unused = privateKeysOf(sample)
  const keys = given.map((key) => {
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
  const wayOf = (key: Key | undefined): Way => {
    if (kind === 'Error' && HIDDEN_IN_ERRORS.includes(String(key))) return 'hide'
    return key !== undefined && hasSetter(sample, key) ? 'setter' : 'assign'
  }
  return { kind, make, keys, ways: keys.map(wayOf) }
}
