import { unsupported } from '../errors.js'
import { type ClassEngine, engineBytesOf, writeData } from '../module/class-engine.js'
import { lowestNumberOf, numberOf, requireMigrationsFrom } from '../module/class-migrations.js'
import { importsEnv, moduleTraits } from '../module/class-module.js'
import { compile } from '../module/engine-types.js'
import { STEADY_EXPORT } from '../module/host-functions.js'
import { checkModule, WASM_PAGE_BYTES } from '../module/module-check.js'
import { commonDiff, diffOf, imageOf, SCRATCH } from './heap-diff.js'
import type { ObjectRecord } from './records.js'
import { keyOf, type ShardStore, TABLE } from './shard-store.js'
import { missedWayDown, nextStop, type Position, type Route, routeAfter, type Successor } from './stops.js'

/** One build of the class, ready to run. The builds of one version of DWCP share their engine, and so their instances. */
export interface Code extends ClassEngine {
  readonly module: Uint8Array
  /** The heap before any object was made, as its difference from zeros. */
  readonly snapshot: Uint8Array
  readonly importsEnv: boolean
  readonly hasSteadyTimers: boolean
}

/** What the heap of an object is stored against: the snapshot, and its base if it has one yet. */
export interface Ground {
  readonly engine: object
  readonly layers: readonly Uint8Array[]
  readonly image: ArrayBuffer
}

/** How many heaps a base is learnt from. */
const SAMPLES = 3
/** Each object passes the builds that it has missed in the same order, so a cache with fewer of them would never have the next. */
const KEPT_CODES = 32
const MIN_KEPT_GROUNDS = 8
/** So many digits of the hash of its source name a build. */
const BUILD_DIGITS = 8
/** With the way out behind it, a reason still fits into the list of the objects that were not upgraded. */
const MAX_REASON_LENGTH = 200

/** @param known - Builds whose engine is used again if it is the same. @throws `ERR_MIGRATION_UNSUPPORTED` */
export function loadCode(module: Uint8Array, maxMemoryBytes: number, known: Iterable<Code> = []): Code {
  const checked = checkModule(module, maxMemoryBytes, { skipsCode: true })
  const { initialPages } = checked
  if (initialPages * WASM_PAGE_BYTES <= SCRATCH[1]) throw unsupported('it imports dwcp.sleep, and was not built from a class')
  const engineBytes = engineBytesOf(checked)
  const same = [...known].find((code) => Buffer.compare(code.engineBytes, engineBytes) === 0)
  const image = new Uint8Array(initialPages * WASM_PAGE_BYTES)
  writeData(checked, image)
  return {
    module,
    engine: same?.engine ?? compile(engineBytes),
    engineBytes: same?.engineBytes ?? engineBytes,
    snapshot: diffOf(image.buffer, initialPages, new ArrayBuffer(0)),
    importsEnv: importsEnv(module),
    hasSteadyTimers: checked.layout.exports.has(STEADY_EXPORT),
  }
}

/** The builds that the objects of a shard run, and the bases of their heaps. Each is stored for as long as an object needs it. */
export class Versions {
  current: Code
  readonly #store: ShardStore
  readonly #maxMemoryBytes: () => number
  /** These two have what was used last at their ends. */
  readonly #codes = new Map<number, Code>()
  readonly #grounds = new Map<string, Ground>()

  constructor(store: ShardStore, current: Code, maxMemoryBytes: () => number) {
    this.#store = store
    this.current = current
    this.#maxMemoryBytes = maxMemoryBytes
  }

  /** Whether the last upgrade follows the rules that came after 3.1.0. A log that an older node wrote or may replay follows the former. */
  get isOrdered(): boolean {
    return this.#store.state.ordered?.version === this.#store.state.version
  }

  /** The room that an upgrade can win by giving up the versions which only listed objects wait for. */
  get spareBytes(): number {
    return this.#spare.reduce((sum, version) => sum + (this.#store.getBlob(keyOf(TABLE.module, [version]))?.length ?? 0), 0)
  }

  get #spare(): readonly number[] {
    const { bases, modules, sweep } = this.#store.state
    const used = new Set([...bases.values()].map(({ version }) => version))
    return sweep === undefined ? modules.filter((version) => !used.has(version)) : []
  }

  has(version: number): boolean {
    return version === this.#store.state.version || this.#store.state.modules.includes(version)
  }

  code(version: number): Code {
    if (version === this.#store.state.version) return this.current
    return cached(this.#codes, version, KEPT_CODES, () => this.load(this.#moduleOf(version)))
  }

  #moduleOf(version: number): Uint8Array {
    if (version === this.#store.state.version) return this.current.module
    return this.#store.getBlob(keyOf(TABLE.module, [version])) ?? Buffer.alloc(0)
  }

  /** The route that objects have once a class has replaced the present one. */
  routeTo(next: Successor): ReturnType<typeof routeAfter> {
    return routeAfter(this.#store.state, next, (version) => this.#moduleOf(version))
  }

  get route(): Route {
    const { optionalStops, steps, stops, version } = this.#store.state
    return { stops, optionalStops, steps: steps?.version === version ? steps : undefined }
  }

  /** @param isOrdered - Is false by the rules of 3.1.0, which offer an object only the versions after its last offer. */
  positionOf({ base, diff, offered }: ObjectRecord, isOrdered: boolean = this.isOrdered): Position {
    // The state that a shared heap has left begins with its header.
    const inHeader = (): number => Number(/"migration":(\d+)/.exec(Buffer.from(diff.subarray(0, 64)).toString())?.[1] ?? 0)
    const migration = (): number => (base === 0 ? inHeader() : numberOf(this.code(this.versionOf(base)).module))
    return { version: isOrdered ? this.versionOf(base) : offered, offered, migration }
  }

  /** Says why an object must not go straight to a version, if it has failed on a way down before that. */
  whyNotTo(record: ObjectRecord, version: number): string | undefined {
    if (record.base === 0 || !this.hasFailed(record) || !this.has(version)) return undefined
    const from = this.versionOf(record.base)
    return missedWayDown(this.route, { version: from, module: this.code(from).module }, { version, module: this.code(version).module })
  }

  /** @throws `ERR_WORKLOAD_VERSION` if a module has given up a migration that some object has not run. */
  requireMigrations(next: Uint8Array): void {
    const { bases, offered } = this.#store.state
    const lowest = lowestNumberOf(this.current.module)
    if (lowestNumberOf(next) <= lowest) return
    const used = new Set([...bases.values()].map(({ version }) => version))
    // The state that a shared heap has left may have any number.
    const numbers = [...(offered.has(0) ? [lowest] : []), ...[...used].map((version) => numberOf(this.#moduleOf(version)))]
    requireMigrationsFrom(Math.min(...numbers), next)
  }

  load(module: Uint8Array, maxMemoryBytes: number = this.#maxMemoryBytes()): Code {
    return loadCode(module, maxMemoryBytes, [this.current, ...this.#codes.values()])
  }

  /** Makes `next` the current build. No object is touched. */
  upgrade(next: Code, successor: Successor, upgradesFrom: readonly string[]): void {
    const { state, reserveBytes, roomBytes } = this.#store
    const version = state.version + 1
    const since = (this.isOrdered ? state.ordered?.since : undefined) ?? version
    state.ordered = { since, version, upgradesFrom }
    // An object that stays behind must not fill the shard with the versions that it waits for.
    const spare = roomBytes - 2 * this.current.module.length < reserveBytes ? this.#spare : []
    for (const one of spare) this.#store.setBlob(keyOf(TABLE.module, [one]))
    state.modules = state.modules.filter((one) => !spare.includes(one))
    if (state.notUpgraded === 0) state.hasLackedRoom = undefined
    const { optionalStops, steps, stops } = this.routeTo(successor)
    Object.assign(state, { stops, optionalStops, steps, isSkippable: undefined })
    this.#store.setBlob(keyOf(TABLE.module, [state.version]), this.current.module)
    // They were compiled for the former limit of the memory.
    this.#codes.clear()
    this.#grounds.clear()
    state.modules.push(state.version++)
    this.current = next
    this.#collect()
  }

  /** Loads the present build anew, for another limit of the memory. All objects must be saved. */
  reload(): void {
    this.current = this.load(this.current.module)
    this.#codes.clear()
    this.#grounds.clear()
  }

  /** The version that an object is offered next. One that could not take a version is offered that again. */
  nextFor(record: ObjectRecord): number {
    const { state } = this.#store
    if (this.hasFailed(record) && this.isWelcome(record)) return state.version
    return nextStop(this.route, this.positionOf(record)) ?? state.version
  }

  isOptional(stop: number): boolean {
    return this.#store.state.optionalStops?.includes(stop) === true
  }

  hasFailed({ base, offered }: ObjectRecord): boolean {
    return offered > this.versionOf(base)
  }

  /** Whether the present class says that its `upgraded` takes the fields of this object's build. */
  isWelcome(record: ObjectRecord): boolean {
    const builds = (this.isOrdered && this.#store.state.ordered?.upgradesFrom) || []
    return builds.length > 0 && builds.includes(this.buildOf(record))
  }

  /** Says so if an object has failed at versions of which the rules of 3.1.0 have kept no trace. One of them may have had `upgraded`. */
  gapBefore(record: ObjectRecord): string | undefined {
    const { ordered, version } = this.#store.state
    const since = (this.isOrdered ? ordered?.since : undefined) ?? version + 1
    const hasGap = this.hasFailed(record) && this.versionOf(record.base) + 2 < since
    return hasGap ? 'it has missed versions that an older node has not kept' : undefined
  }

  /** The name by which a class lists the build that an object runs. */
  buildOf({ base }: ObjectRecord): string {
    return base === 0 ? 'shared' : (moduleTraits(this.code(this.versionOf(base)).module).source ?? '').slice(0, BUILD_DIGITS)
  }

  /** Adds to the reason why an object cannot pass a version how a later class takes it all the same. */
  withWayOut(record: ObjectRecord, reason: string): string {
    const wayOut = `a class whose upgraded(former) takes this object's fields says so with \`static upgradesFrom = ['${this.buildOf(record)}']\``
    return `${reason.split('\n')[0]?.slice(0, MAX_REASON_LENGTH)}; ${wayOut}`
  }

  /** Is 0 for an object that has no heap yet. */
  versionOf(base: number): number {
    return this.#store.state.bases.get(base)?.version ?? 0
  }

  /** The snapshot of a version, with a base on it if one is given. */
  ground(version: number, base?: number): Ground {
    const limit = MIN_KEPT_GROUNDS + 2 * Math.min(this.#store.state.modules.length, KEPT_CODES)
    return cached(this.#grounds, `${version} ${base}`, limit, () => {
      const learnt = base === undefined ? undefined : this.#store.getBlob(keyOf(TABLE.base, [base]))
      return groundOf(this.code(version), learnt)
    })
  }

  /** Counts one more user of the base of a lineage, and gives its number. */
  joinBase(version: number, lineage: string): number {
    const { state } = this.#store
    for (const [number, base] of state.bases) {
      if (base.version !== version || base.lineage !== lineage) continue
      base.users++
      return number
    }
    state.bases.set(++state.lastNumber, { version, lineage, samples: 0, users: 1 })
    return state.lastNumber
  }

  leaveBase(number: number): void {
    const base = this.#store.state.bases.get(number)
    if (base === undefined || --base.users > 0) return
    this.#store.state.bases.delete(number)
    this.#store.setBlob(keyOf(TABLE.base, [number]))
    this.#collect()
  }

  isLearnt(number: number): boolean {
    return this.#store.state.bases.get(number)?.samples === SAMPLES
  }

  /** Lets a base that is not learnt yet keep only what it shares with this difference from the snapshot. */
  learn(number: number, diff: Uint8Array): void {
    const base = this.#store.state.bases.get(number)
    const key = keyOf(TABLE.base, [number])
    if (base === undefined) return
    const former = this.#store.getBlob(key)
    this.#store.setBlob(key, former === undefined ? diff : commonDiff(former, diff))
    base.samples++
  }

  /** Counts the objects whose last offer was this version. The later ones that they cannot skip are kept for them. */
  countOffered(version: number, change: 1 | -1): void {
    const { offered } = this.#store.state
    const count = (offered.get(version) ?? 0) + change
    if (count > 0) return void offered.set(version, count)
    offered.delete(version)
    this.#collect()
  }

  #collect(): void {
    const { state } = this.#store
    const used = new Set([...state.bases.values()].map(({ version }) => version))
    // The next upgrade tries a listed object again from the version that it runs.
    const oldest = this.isOrdered && state.notUpgraded > 0 ? 0 : Math.min(...state.offered.keys())
    state.stops = state.stops.filter((version) => version > oldest)
    state.optionalStops &&= state.optionalStops.filter((version) => version > oldest)
    const isNeeded = (version: number): boolean => used.has(version) || state.stops.includes(version)
    for (const version of state.modules) if (!isNeeded(version)) this.#store.setBlob(keyOf(TABLE.module, [version]))
    state.modules = state.modules.filter(isNeeded)
    for (const version of this.#codes.keys()) if (!isNeeded(version)) this.#codes.delete(version)
  }
}

export function groundOf({ engine, snapshot }: Code, base?: Uint8Array): Ground {
  const layers = base === undefined ? [snapshot] : [snapshot, base]
  return { engine, layers, image: imageOf(layers) }
}

function cached<Key, Value>(cache: Map<Key, Value>, key: Key, limit: number, make: () => Value): Value {
  const value = cache.get(key) ?? make()
  cache.delete(key)
  cache.set(key, value)
  for (const oldest of cache.keys()) if (cache.size > limit) cache.delete(oldest)
  return value
}
