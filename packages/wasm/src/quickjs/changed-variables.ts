// Finds the variables and static fields of a class that have changed since its build, and tells the two programs of an upgrade.
import { checkBytes } from '@dwcp/base'
import { writeData } from '../module/class-engine.js'
import { acceptedChangesOf, knowsVariables } from '../module/class-module.js'
import { type CheckedModule, checkModule, WASM_PAGE_BYTES } from '../module/module-check.js'
import { blocksOf, EngineHeap } from './engine-heap.js'
import { HeapComparison } from './heap-comparison.js'
import { type Root, UserCode } from './user-code.js'

/** What the two modules of an upgrade want to know. */
export interface Survey {
  /** Whether the former program can write its variables. Otherwise the next one hears of them, and refuses. */
  readonly isCarried: boolean
  /** The libraries whose values the next class does not compare. */
  readonly accepted: readonly string[]
}

/** What the programs of an upgrade receive: the former in `leave`, and the next before the former's state. @public */
export interface VariableNews {
  readonly orders: readonly Uint8Array[]
  readonly parts: readonly Uint8Array[]
}

interface Build {
  readonly heap: EngineHeap
  readonly code: UserCode
  readonly roots: readonly Root[]
  readonly unwatched: readonly string[]
}

const QUESTION = '?'.charCodeAt(0)
const MAX_MEMORY_BYTES = 2 ** 31
const NO_NEWS: VariableNews = { orders: [], parts: [] }

const builds = new WeakMap<ArrayBuffer, Build>()

/** Is undefined if 3.4.0 or an older version has built both modules. */
export function surveyFor(former: Uint8Array, next: Uint8Array): Survey | undefined {
  const isCarried = knowsVariables(former)
  return isCarried || knowsVariables(next) ? { isCarried, accepted: acceptedChangesOf(next) } : undefined
}

/** The memory with which a class begins. */
export function snapshotOf(module: CheckedModule): ArrayBuffer {
  const memory = new Uint8Array(module.initialPages * WASM_PAGE_BYTES)
  writeData(module, memory)
  return memory.buffer
}

/** @param snapshot - Must not change afterwards, since what was read from it is kept. */
export function newsOf(survey: Survey | undefined, snapshot: () => ArrayBuffer, memory: ArrayBuffer): VariableNews {
  if (survey === undefined) return NO_NEWS
  const build = buildOf(snapshot, survey.isCarried)
  if (build === undefined) return NO_NEWS
  const changes = new HeapComparison(build.code, build.heap, new EngineHeap(blocksOf(memory))).changesOf(build.roots)
  const news = [Buffer.from(`J${JSON.stringify([{ changes, unwatched: build.unwatched, accepted: survey.accepted }])}`)]
  return survey.isCarried ? { orders: news, parts: [] } : { orders: [], parts: news }
}

/** Whether a reply during `enter` asks what the constructors have changed. */
export const asksForChanges = (reply: Uint8Array): boolean => reply.length === 1 && reply[0] === QUESTION

/** The parts that a program receives next if it {@link asksForChanges}. */
export const changesSoFar = (snapshot: () => ArrayBuffer, memory: ArrayBuffer): readonly Uint8Array[] =>
  newsOf({ isCarried: true, accepted: [] }, snapshot, memory).orders

/**
 * Finds the variables of a class in a shared heap that have changed since its build, for a host that upgrades it to `next`. If `enter` replies
 * with `?`, give it the `orders` of `findChangedVariables(next, next, itsMemory)` before any other part.
 *
 * @public
 * @param memory - The memory of the running class.
 * @throws `ERR_MIGRATION_UNSUPPORTED` if `former` is malformed.
 */
export function findChangedVariables(former: Uint8Array, next: Uint8Array, memory: ArrayBuffer): VariableNews {
  checkBytes('former', former)
  checkBytes('next', next)
  return newsOf(surveyFor(former, next), () => snapshotOf(checkModule(former, MAX_MEMORY_BYTES, { skipsCode: true })), memory)
}

function buildOf(snapshot: () => ArrayBuffer, isListed: boolean): Build | undefined {
  try {
    const image = snapshot()
    if (!builds.has(image)) {
      const heap = new EngineHeap(blocksOf(image))
      const code = new UserCode(heap)
      const roots = code.roots(isListed)
      builds.set(image, { heap, code, roots, unwatched: code.unwatchedAmong(roots) })
    }
    return builds.get(image)
  } catch (error) {
    // The former program may be no class, which the next one then says.
    if (isListed) throw error
    return undefined
  }
}
