import type { UpgradeReport } from '@dwcp/interface'
import { Feed } from '../../src/feed.js'
import { runAs } from '../calls.js'
import { logWarning } from '../console.js'
import { areAlike, contentsOf } from '../contents.js'
import { envStatus, takeEnv } from '../env.js'
import { home } from '../home.js'
import { ANSWER, host } from '../host.js'
import { type Fields, objectNamed, objects } from '../objects.js'
import { allSchedules, type Schedule } from '../schedules.js'
import { constructing } from '../set-up.js'
import { type CarriedSessions, takeSessions } from '../sockets/sessions.js'
import { compareViews } from './compare-views.js'
import { assign, define, endedTimers, type Key, whenFilled } from './fields.js'
import {
  AGAIN,
  BIG_INT,
  type FirstPart,
  type Header,
  HOLES,
  LEAF,
  LOST,
  NODE,
  NUMBER,
  ODD_NUMBER,
  privateKeysOf,
  SHAPE,
  type Shape,
  VERSION,
} from './format.js'
import { objectToWeakKeys } from './incomplete.js'
import { LEAVES } from './leaves.js'
import { hasLost, Lost, lose, refuseLost, UseOfLost } from './lost.js'
import { isBehind, migrateUp, storedPlanOf } from './migrated-fields.js'
import { warnOfUnrun } from './migration-list.js'
import { nextPart } from './parts.js'
import { type Plan, planOf, rootPlanOf, SHELLS, type Way } from './plans.js'
import { countByMethod, noted, notedLists } from './report.js'
import { takeOver } from './take-over.js'
import { checkRefills, checkVariablesOfSetUp, expectVariables, takeVariables } from './variables-in.js'
import { checkSchedules, checkSetUp, endWork, isSettingUp, obstaclesOf, takeEffects, takePositions, takeSchedules } from './work.js'

/** What the former program's `leave` wrote, as objects of this one. */
interface State {
  /** Where the fields of each object went, if not into the object itself. */
  readonly formers: ReadonlyMap<string, Fields>
  /** All that was read, by its index. */
  readonly values: readonly unknown[]
  readonly schedules: readonly Schedule[]
  readonly sessions: CarriedSessions | undefined
  /** A value for each of the header's variables. */
  readonly variables: readonly unknown[]
  /** The fields, other than those of the named objects, that hold the id of a timer which has ended. */
  readonly timerFields: readonly (readonly [Fields, Key])[]
  /** Whether an object differs from what its constructor made. It knows that only if a constructor has begun an effect. */
  readonly hasChanged: () => boolean
}

class Holes {
  readonly pairs: number

  constructor(pairs: number) {
    this.pairs = pairs
  }
}

const NO_SHAPE: Shape = ['Object', '', []]

/** Takes over what the former program's `leave` wrote, and replies with the report. */
export function enter(): void {
  const { changes, envChange, header, tokens, unwatched } = firstParts()
  if (header.version > VERSION) throw new Error('the former program was built by a newer DWCP than this one; build with that version')
  expectVariables(header, changes)
  if (!home.isOwn) takeEnv(header.env, envChange)
  // A shard takes the effects of a constructor at once, so their numbers must be final by then.
  takeEffects(header)
  if (envStatus.isUsed || home.isOwn) objectNamed(home.name)
  Feed.firstPosition = header.work?.firstPosition ?? 0
  for (const id of header.work?.timerIds ?? []) endedTimers.add(id)
  const { formers, values, schedules, sessions, variables, timerFields, hasChanged } = readState(header, tokens, unwatched)
  takeSchedules(schedules, header)
  takePositions(header)
  if (sessions !== undefined) takeSessions(sessions)
  let ofVariables: ReturnType<typeof takeVariables> = []
  try {
    for (const finish of whenFilled.splice(0)) finish()
    compareViews(values, header)
    ofVariables = takeVariables(header, variables)
    if (isBehind(header)) migrateUp(formers, header)
    else for (const [name, former] of formers) takeOver(objectNamed(name), former)
  } catch (thrown) {
    if (thrown instanceof UseOfLost) refuseLost(formers.size > 0 ? formers : objects)
    throw thrown
  }
  for (const finish of whenFilled.splice(0)) finish()
  // `upgraded` has seen these ids. Without them, `this.timer ??= setTimeout(…)` sets a timer again.
  for (const [node, key] of timerFields) if (endedTimers.has(node[key])) node[key] = undefined
  endedTimers.clear()
  objectToWeakKeys()
  const session = { what: 'the session of a socket', remedy: 'upgrade when its client has left' }
  const schedule = { what: 'the target of a schedule', remedy: 'unschedule it before the upgrade' }
  const ofSessions = sessions?.sessions.map(({ target }) => [session, target] as const) ?? []
  if (hasLost())
    refuseLost([...objects, ...ofVariables, ...ofSessions, ...schedules.map(({ target }) => [schedule, Object(target)] as const)])
  checkSchedules()
  if (isSettingUp()) {
    checkVariablesOfSetUp(header)
    checkSetUp(header, hasChanged)
  }
  for (const name of header.startedOver ?? []) noted.transient.add(name)
  const report: UpgradeReport = {
    objects: header.objects,
    keptSchedules: countByMethod(allSchedules()),
    ...endWork(header),
    ...notedLists(),
  }
  if (header.timers > 0)
    logWarning(
      `the upgrade has ended ${header.timers === 1 ? 'a timer' : `${header.timers} timers`}; schedule() sets one that outlasts upgrades`,
    )
  host(ANSWER, -1, JSON.stringify({ report, obstacles: obstaclesOf(header) }))
}

/** Reads up to the part that begins with the header. */
export function firstParts(): FirstPart & { readonly header: Header; readonly tokens: unknown[] } {
  const told: FirstPart = {}
  let tokens = nextPart()
  for (; !('version' in Object(tokens[0])); tokens = nextPart()) Object.assign(told, tokens[0])
  return { ...told, header: Object(tokens[0]), tokens }
}

/** The engine is slow, so the loops here are plain. */
// oxlint-disable-next-line typescript/no-explicit-any -- The tokens are what `leave` wrote, and checking each would double the time.
function readState(header: Header, tokens: any[], unwatched: FirstPart['unwatched']): State {
  let at = 1
  const shapes: Shape[] = []
  const plans: Plan[] = []
  const seen: unknown[] = []
  const nodes: Fields[] = []
  const nodePlans: Plan[] = []

  function next(): (typeof tokens)[number] {
    if (at === tokens.length) [tokens, at] = [nextPart(), 0]
    return tokens[at++]
  }

  function read(): unknown {
    const token = at < tokens.length ? tokens[at++] : next()
    if (typeof token !== 'number') return token
    if (token === NUMBER) return tokens[at++]
    if (token >= NODE) {
      const plan = (plans[token - NODE] ??= planOf(shapes[token - NODE] ?? NO_SHAPE))
      return add(plan.make(), plan)
    }
    if (token === AGAIN) return seen[tokens[at++]]
    if (token === LEAF) {
      const name: string = tokens[at++]
      const parts: unknown[] = []
      for (let left = tokens[at++]; left > 0; left--) parts.push(read())
      const leaf = LEAVES.get(name)
      const made: unknown = leaf === undefined ? lose(`a ${name}`) : Reflect.apply(leaf.make, undefined, parts)
      seen.push(made)
      return made
    }
    if (token === SHAPE) return shapes.push(tokens[at++]) && read()
    if (token === HOLES) return new Holes(tokens[at++])
    if (token === ODD_NUMBER) return Number(tokens[at++])
    if (token === BIG_INT) return BigInt(tokens[at++])
    return token === LOST ? lose(tokens[at++]) : undefined
  }

  function add(node: Fields, plan: Plan, standsFor: unknown = node): unknown {
    seen.push(standsFor)
    nodes.push(node)
    nodePlans.push(plan)
    return node
  }

  const migrates = isBehind(header)
  const takesOver = migrates || typeof objectNamed(home.name)['upgraded'] === 'function'
  const rootPlans: Plan[] = []
  const formers = new Map<string, Fields>()
  const initial = new Map<Fields, readonly unknown[]>()
  for (let left = header.objects; left > 0; left--) {
    const name: string = next()
    let token = tokens[at++]
    if (token === SHAPE) {
      shapes.push(tokens[at++])
      token = tokens[at++]
    }
    if (token < NODE) throw new Error(`the object ${JSON.stringify(name)} is ${tokens[at]}, which an upgrade cannot carry`)
    const { effects } = constructing
    const object = objectNamed(name)
    if (constructing.effects > (name === home.name ? 0 : effects)) initial.set(object, dataOf(object))
    if (left === 1) warnOfUnrun(object, 'of the class', 'they lack the word static')
    const shape = shapes[token - NODE] ?? NO_SHAPE
    const plan = (rootPlans[token - NODE] ??= migrates ? storedPlanOf(shape) : rootPlanOf(shape, object, takesOver))
    const former = takesOver ? plan.make() : object
    if (takesOver) formers.set(name, former)
    add(former, plan, object)
  }
  checkRefills(header, unwatched)
  // Nothing says to which object the instances belong that are constructed from here on.
  runAs(undefined)
  const schedules: readonly Schedule[] = header.hasSchedules ? Object(read()) : []
  const sessions: CarriedSessions | undefined = header.hasSessions ? Object(read()) : undefined
  const variables: readonly unknown[] = header.version >= 5 ? Object(read()) : []
  const timerFields: [Fields, Key][] = []
  for (let index = 0; index < nodes.length; index++) {
    const plan = nodePlans[index]
    if (plan === undefined) break
    const node = (plan.isLost ? undefined : nodes[index]) ?? SHELLS[plan.kind]()
    if (plan.kind !== 'Object' && plan.kind !== 'Error') fillItems(node, next(), read)
    const { keys, ways } = plan
    for (let i = 0; i < keys.length; i++) {
      const key = keys[i]
      const value = read()
      if (key === undefined) continue
      const way = ways[i]
      if (way !== 'put') fill(node, key, value, way)
      else {
        node[key] = value
        if (typeof value === 'number' && value >= 2 ** 48 && endedTimers.has(value)) timerFields.push([node, key])
      }
    }
  }
  return {
    formers,
    values: seen,
    schedules,
    sessions,
    variables,
    timerFields,
    hasChanged: () => [...initial].some(([object, data]) => !areAlike(data, dataOf(object))),
  }
}

function dataOf(object: Fields): readonly unknown[] {
  return contentsOf([...Object.values(object), ...privateKeysOf(object).map((key) => object[key])], object)
}

function fill(node: Fields, key: Key, value: unknown, way: Way | undefined): void {
  if (way === 'assign') assign(node, key, value)
  // A setter may copy its value, which is still empty.
  else if (way === 'setter') whenFilled.push(() => void (node[key] = value))
  else if (way === 'unlessLost' && value instanceof Lost)
    noted.warnings.add('the former program could not name the function in a field `constructor`, so it has become the class of its object')
  else define(node, key, value, way !== 'hide')
}

/** The items take the place of those that a constructor has added. */
function fillItems(node: object, count: number, read: () => unknown): void {
  if (Array.isArray(node)) {
    if (node.length > 0) node.length = 0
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
    Map.prototype.clear.call(node)
    for (let i = 0; i < count; i++) Map.prototype.set.call(node, read(), read())
  } else if (node instanceof Set) {
    Set.prototype.clear.call(node)
    for (let i = 0; i < count; i++) Set.prototype.add.call(node, read())
  } else if (count > 0) throw new Error('the new class no longer extends the collection whose items the former one had')
}
