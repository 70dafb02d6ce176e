import { checkFields, checkNumber, checkObject, listOf, numberIn, objectOf, oneOf, withMethods } from '@dwcp/base'
import {
  type ClassOptions,
  type ClassShares,
  type Clock,
  resolveClasses,
  systemClock,
  TRAFFIC_CLASSES,
  type TrafficClass,
} from '@dwcp/interface/internal'
import type { Forecaster } from './forecaster.js'

/** The data that one traffic class has to send. @public */
export interface Demand {
  readonly class: TrafficClass
  /** How many bytes wait. `Infinity` stands for more than any link carries. */
  readonly backlogBytes: number
  /** The time by which all of it must have arrived, on the clock's monotonic scale. */
  readonly deadlineMs?: number
}

/** The options of {@link createAllocator}. @public */
export interface AllocatorOptions {
  /** The weights, floors and caps of the classes. `DEFAULT_CLASSES` has the values for those that are left out. */
  readonly classes?: ClassOptions
  /** The forecaster of the link. Its forecast for the next second is divided among the classes. */
  readonly link: Pick<Forecaster, 'forecast'>
  readonly clock?: Clock
}

/** Divides the rate of one link among traffic classes. @public */
export interface Allocator {
  /**
   * Returns the rate of each class that has a demand, in bytes per second. If a class has two demands, the later one counts. All rates
   * together are the forecast rate of the link, or less if less is demanded.
   */
  allocate(demands: readonly Demand[]): ReadonlyMap<TrafficClass, number>
}

const checkDemand = objectOf(
  { class: oneOf(TRAFFIC_CLASSES), backlogBytes: numberIn({ min: 0, max: Infinity }) },
  { deadlineMs: numberIn({ min: -Infinity, max: Infinity }) },
)

/** Checks the types. `resolveClasses` knows the names and ranges. */
export function checkClasses(name: string, classes: unknown): void {
  checkObject(name, classes)
  const share = objectOf({}, { weight: checkNumber, floorBytesPerSecond: checkNumber, capBytesPerSecond: numberIn({ max: Infinity }) })
  for (const [key, value] of Object.entries(classes)) share(`${name}.${key}`, value)
}

/** A class asks for the rate that would send its waiting data in this time. */
const SPAN_MS = 1000
/** The shortest time left that is assumed for a deadline. It keeps the needed rate finite when a deadline has passed. */
const MIN_SPAN_MS = 1

/**
 * Creates an allocator. It divides the forecast rate of a link among traffic classes: floors come first, then deadlines, and the rest is
 * divided by weight. Consensus always gets its fair share.
 *
 * @example
 * ```ts
 * import { createAllocator, createForecaster } from '@dwcp/pba'
 * const link = createForecaster({ mode: 'datacenter' })
 * link.observe({ link: 'b', timeMs: 0, deliveredBytesPerSecond: 100e6, rttMs: 1, minRttMs: 1, lossRatio: 0, limitedBy: 'network' })
 * const allocator = createAllocator({ link, classes: { sync: { floorBytesPerSecond: 10e6 } } })
 * const rates = allocator.allocate([{ class: 'migration', backlogBytes: 1e9 }, { class: 'sync', backlogBytes: 1e9 }])
 * if (!((rates.get('migration') ?? 0) > (rates.get('sync') ?? 0))) throw new Error('a migration goes first')
 * ```
 * @throws `RangeError` that names an invalid weight, floor or cap
 * @public
 */
export function createAllocator(options: AllocatorOptions): Allocator {
  checkFields('options', options, { link: withMethods('forecast') }, { classes: checkClasses, clock: withMethods('monotonicMs') })
  const { classes, clock = systemClock, link } = options
  const shares = resolveClasses(classes)
  return {
    allocate(demands) {
      listOf(checkDemand)('demands', demands)
      const nowMs = clock.monotonicMs()
      const wants = new Map(demands.map((demand) => [demand.class, rateDemandOf(demand, shares, nowMs)]))
      return allocateRates(link.forecast({ horizonMs: SPAN_MS }).capacityBytesPerSecond.p50, [...wants.values()])
    },
  }
}

export function rateDemandOf({ backlogBytes, class: name, deadlineMs }: Demand, shares: ClassShares, nowMs: number): RateDemand {
  const { capBytesPerSecond, floorBytesPerSecond, weight } = shares[name]
  const leftMs = Math.max(MIN_SPAN_MS, (deadlineMs ?? Infinity) - nowMs)
  const needed = leftMs === Infinity ? 0 : (backlogBytes * 1000) / leftMs
  return {
    class: name,
    most: Math.min(capBytesPerSecond, Math.max(needed, (backlogBytes * 1000) / SPAN_MS)),
    floor: floorBytesPerSecond,
    needed,
    deadlineMs: deadlineMs ?? Number.POSITIVE_INFINITY,
    weight,
  }
}

/** The demand of one class. All rates are in bytes per second. */
export interface RateDemand {
  readonly class: TrafficClass
  /** The highest rate that the class can use, within its cap. */
  readonly most: number
  /** The rate that it gets before any deadline counts. */
  readonly floor: number
  /** The rate that it needs to meet its deadline, or 0 without a deadline. */
  readonly needed: number
  readonly deadlineMs: number
  readonly weight: number
}

/**
 * Divides the capacity of a link. Floors come first, that of the most urgent class before the others, and then the needs of deadlines, the
 * earliest first. The rest is divided by weighted max-min fairness (Bertsekas and Gallager 1992, § 6.5.2). Nothing is left over while a
 * class can use it. Consensus gets its fair share before any deadline, even if its floor is lower.
 *
 * @param capacity - The rate of the link in bytes per second.
 */
export function allocateRates(capacity: number, demands: readonly RateDemand[]): ReadonlyMap<TrafficClass, number> {
  const urgent = demands.toSorted((one, other) => TRAFFIC_CLASSES.indexOf(one.class) - TRAFFIC_CLASSES.indexOf(other.class))
  const weights = urgent.reduce((sum, { weight }) => sum + weight, 0)
  const floorOf = (demand: RateDemand): number =>
    demand.class === 'consensus' ? Math.max(demand.floor, (capacity * demand.weight) / weights) : demand.floor
  const promised = new Map<TrafficClass, number>()
  let left = capacity
  const promise = (demand: RateDemand, rate: number): void => {
    const before = promised.get(demand.class) ?? 0
    const more = Math.min(left, Math.max(0, Math.min(rate, demand.most) - before))
    promised.set(demand.class, before + more)
    left -= more
  }
  for (const demand of urgent) promise(demand, floorOf(demand))
  for (const demand of urgent.toSorted((one, other) => one.deadlineMs - other.deadlineMs)) promise(demand, demand.needed)
  return fillLink(
    capacity,
    urgent.map(({ class: name, most, weight }) => ({ name, weight, least: (promised.get(name) ?? 0) / weight, most: most / weight })),
  )
}

/** A class during the division. It gets its weight times a common level, which `least` and `most` limit for this class. */
interface ClassLevel {
  readonly name: TrafficClass
  readonly weight: number
  readonly least: number
  readonly most: number
}

/** Finds the level at which all classes together use the whole link. */
function fillLink(capacity: number, vessels: readonly ClassLevel[]): ReadonlyMap<TrafficClass, number> {
  const heightAt = (level: number, { least, most }: ClassLevel): number => Math.max(least, Math.min(most, level))
  const used = (level: number): number => vessels.reduce((sum, vessel) => sum + vessel.weight * heightAt(level, vessel), 0)
  // Between two of these levels the sum of all rates grows linearly.
  const turns = vessels.flatMap(({ least, most }) => [least, most]).filter(Number.isFinite)
  const below = Math.max(0, ...turns.filter((turn) => used(turn) <= capacity))
  const growing = vessels.reduce((sum, { least, most, weight }) => sum + (least <= below && most > below ? weight : 0), 0)
  const level = growing === 0 ? below : below + Math.max(0, capacity - used(below)) / growing
  return new Map(vessels.map((vessel) => [vessel.name, vessel.weight * heightAt(level, vessel)]))
}
