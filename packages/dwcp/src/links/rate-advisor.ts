import type { Clock, LinkId, LinkSample, NetworkMode } from '@dwcp/interface'
import { createRateAdvisor, type PredictiveAdvisor } from '@dwcp/pba/advisor'
import { createLastValueAdvisor } from './last-value-advisor.js'

/** Forecasts links with @dwcp/pba, or as v1 did. Both get all measurements, so that neither starts from nothing when the flags change. */
export function createAdvisor(parts: {
  readonly isV1: () => boolean
  /** Links to clients, and those that carry only gossip, are neither measured nor limited. */
  readonly isNode: (link: LinkId) => boolean
  readonly mode: (link: LinkId) => NetworkMode
  readonly onSample: (sample: LinkSample) => void
  readonly clock: Clock
}): PredictiveAdvisor & { readonly advises: (link: LinkId) => boolean } {
  const { clock, isNode, isV1, mode, onSample } = parts
  const ours = createRateAdvisor({ clock, mode })
  const plain = createLastValueAdvisor(clock)
  return {
    advises: isNode,
    onRates: (hear) => ours.onRates(hear),
    observe(sample) {
      ours.observe(sample)
      plain.observe(sample)
      onSample(sample)
    },
    forecast: (link, options) => (isV1() ? plain : ours).forecast(link, options),
    demand: (link, demand) => ours.demand(link, demand),
    rates: (link) => (isV1() ? plain : ours).rates(link),
    floors: (link) => (isV1() ? plain : ours).floors(link),
  }
}
