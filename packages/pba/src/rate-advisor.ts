import { checkFields, checkFunction, checkString, oneOf, withMethods } from '@dwcp/base'
import {
  type ClassOptions,
  type Clock,
  type LinkId,
  type NetworkMode,
  type Quantiles,
  type RateAdvisor,
  resolveClasses,
  systemClock,
  TRAFFIC_CLASSES,
  type TrafficClass,
} from '@dwcp/interface/internal'
import { allocateRates, checkClasses, type RateDemand, rateDemandOf } from './allocator.js'
import { createForecaster, type Forecaster } from './forecaster.js'

/** The options of {@link createRateAdvisor}. @public */
export interface RateAdvisorOptions {
  /** Returns the kind of network that a link belongs to. It is called for each sample. @defaultValue always 'hybrid' */
  readonly mode?: (link: LinkId) => NetworkMode
  /** The weights, floors and caps of the classes. Pass the same as to the transport. */
  readonly classes?: ClassOptions
  readonly clock?: Clock
}

/** Forecasts all links of a node, and divides their rates among traffic classes. @public */
export interface PredictiveAdvisor extends RateAdvisor {
  /** Calls `hear` when the floors of a link change. There is only one listener: a later one replaces it. */
  onRates(hear: (link: LinkId) => void): void
}

interface Deadline {
  readonly class: TrafficClass
  readonly atMs: number
  /** The needed rate at the time of the demand. It is not updated as time passes. */
  readonly neededBytesPerSecond: number
}

interface Link {
  readonly forecaster: Forecaster
  /** The time at which each class last reported waiting data. */
  readonly waiting: Map<TrafficClass, number>
  deadlines: readonly Deadline[]
}

/** The most links that are remembered, because peers may use ever new names. The link without a sample for the longest time is dropped. */
const MAX_LINKS = 16_384
const NONE: ReadonlyMap<TrafficClass, number> = new Map()
/** Transports report waiting data every second. Data that was not reported for this long is assumed to be sent. */
const WAITING_MS = 2500
const HORIZON_MS = 1000
/**
 * This time is subtracted from a deadline for data of others that is already on its way, for round trips, and for verification at the
 * receiver. It was measured on a busy link with 200 Mbit/s and a round trip of 20 ms.
 */
const LATENCY_MS = 300

/**
 * Creates an advisor with a forecaster for each link. Transports already divide links by weight, so the advisor caps no class. A class with
 * a deadline gets a floor with the rate that it needs, after the fair share of consensus. That share is for objects of consensus, because
 * its messages are sent before all objects anyway.
 *
 * @throws `RangeError` that names an invalid weight, floor or cap
 * @public
 */
export function createRateAdvisor(options: RateAdvisorOptions = {}): PredictiveAdvisor {
  checkFields('options', options, {}, { classes: checkClasses, clock: withMethods('monotonicMs'), mode: checkFunction })
  const { classes, clock = systemClock, mode = () => 'hybrid' } = options
  const shares = resolveClasses(classes)
  const consensusShare = shares.consensus.weight / Object.values(shares).reduce((sum, { weight }) => sum + weight, 0)
  const links = new Map<LinkId, Link>()
  let hear: (link: LinkId) => void = () => undefined
  /** The forecaster of the link with the latest sample. */
  let neighbour: Forecaster | undefined

  /** Returns the demand of a class: as much as its cap allows, and the rate that all its deadlines need together. */
  const wantOfAll = (name: TrafficClass, { deadlines }: Link): RateDemand => {
    const own = deadlines.filter((deadline) => deadline.class === name)
    return {
      ...rateDemandOf({ class: name, backlogBytes: Number.POSITIVE_INFINITY }, shares, 0),
      needed: own.reduce((sum, { neededBytesPerSecond }) => sum + neededBytesPerSecond, 0),
      deadlineMs: Math.min(Number.POSITIVE_INFINITY, ...own.map(({ atMs }) => atMs)),
    }
  }
  const forget = (link: Link): void => {
    const nowMs = clock.monotonicMs()
    if (link.deadlines.length > 0) link.deadlines = link.deadlines.filter(({ atMs }) => atMs >= nowMs)
    for (const [name, toldMs] of link.waiting) if (toldMs + WAITING_MS < nowMs) link.waiting.delete(name)
  }
  const busyOf = ({ deadlines, waiting }: Link): ReadonlySet<TrafficClass> =>
    new Set([...waiting.keys(), ...deadlines.map((deadline) => deadline.class)])

  return {
    onRates(listener) {
      checkFunction('listener', listener)
      hear = listener
    },

    observe(sample) {
      checkFields('sample', sample, { link: checkString })
      const { link: id } = sample
      const forecaster = links.get(id)?.forecaster ?? createForecaster({ link: id, ...(neighbour && { neighbour }) })
      const link: Link = links.get(id) ?? { forecaster, waiting: new Map(), deadlines: [] }
      neighbour = forecaster
      links.delete(id)
      links.set(id, link)
      const [oldest = id] = links.size > MAX_LINKS ? links.keys() : []
      if (oldest !== id) links.delete(oldest)
      forecaster.setMode(mode(id))
      forecaster.observe(sample)
    },

    forecast(id, wanted) {
      checkString('link', id)
      checkFields('options', wanted, {}, { class: oneOf(TRAFFIC_CLASSES) })
      const { class: name, horizonMs } = wanted
      const link = links.get(id)
      const forecaster = link?.forecaster ?? createForecaster({ link: id })
      const forecast = { ...forecaster.forecast({ horizonMs }), issuedAtMs: clock.monotonicMs() }
      if (!link || name === undefined) return forecast
      forget(link)
      const wants = [...new Set([...busyOf(link), name])].map((one) => wantOfAll(one, link))
      if (wants.length === 1) return forecast
      const shareOf = (capacity: number): number => allocateRates(capacity, wants).get(name) ?? 0
      const { p10, p50, p90 } = forecast.capacityBytesPerSecond
      const shareBytesPerSecond: Quantiles = { p10: shareOf(p10), p50: shareOf(p50), p90: shareOf(p90) }
      return { ...forecast, shareBytesPerSecond }
    },

    demand(id, demand) {
      checkString('link', id)
      checkFields('demand', demand, { class: oneOf(TRAFFIC_CLASSES) })
      const { backlogBytes, class: name, deadlineMs } = demand
      const link = links.get(id)
      // A demand is an estimate. Like a sample, a wrong one is ignored, so that it cannot fail the transfer that made it.
      if (!link || !(backlogBytes >= 0) || !Number.isFinite(deadlineMs ?? 0)) return
      const nowMs = clock.monotonicMs()
      if (deadlineMs === undefined) {
        if (backlogBytes > 0) link.waiting.set(name, nowMs)
        else link.waiting.delete(name)
        return
      }
      const others = link.deadlines.filter((deadline) => deadline.class !== name || deadline.atMs !== deadlineMs)
      const leftMs = Math.max(1, deadlineMs - nowMs)
      const neededBytesPerSecond = (backlogBytes * 1000) / Math.max(leftMs / 2, leftMs - LATENCY_MS)
      link.deadlines = backlogBytes > 0 ? [...others, { class: name, atMs: deadlineMs, neededBytesPerSecond }] : others
      hear(id)
    },

    rates: () => NONE,

    floors(id) {
      checkString('link', id)
      const link = links.get(id)
      if (!link || link.deadlines.length === 0) return NONE
      forget(link)
      if (link.deadlines.length === 0) return NONE
      const capacity = link.forecaster.forecast({ horizonMs: HORIZON_MS }).capacityBytesPerSecond.p50
      const floors = new Map<TrafficClass, number>([['consensus', capacity * consensusShare]])
      for (const { class: name } of link.deadlines) floors.set(name, Math.max(wantOfAll(name, link).needed, floors.get(name) ?? 0))
      return floors
    },
  }
}
