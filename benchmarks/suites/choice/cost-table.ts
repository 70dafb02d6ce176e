import { allowedMethods, type Cost, PAGE_METHODS, PageSampler } from '@dwcp/hde/internal/choice'
import { tagPages } from '@dwcp/native-rdma/internal/codec'
import { measureMethod, measureSampling } from './measure.js'
import { type Region, sampleOf } from './regions.js'

/** The cost of a region by each method, measured twice: a choice that is made by one timing is judged by the other. */
export interface RegionCosts {
  readonly group: string
  readonly hasOld: boolean
  readonly payloadBytes: number
  readonly features: readonly number[]
  readonly samplingMs: number
  /** The indexes in {@link PAGE_METHODS} of the methods that can be used. The costs are in this order. */
  readonly allowed: readonly number[]
  readonly first: readonly Cost[]
  readonly second: readonly Cost[]
}

export async function costsOf(region: Region, repeats: number): Promise<RegionCosts> {
  const { group, pages, old } = region
  const allowed = allowedMethods(old.length > 0, true)
  const timing = async (): Promise<readonly Cost[]> => {
    const costs: Cost[] = []
    for (const index of allowed) {
      const method = PAGE_METHODS[index]
      if (method !== undefined) costs.push(await measureMethod(region, method, repeats))
    }
    return costs
  }
  return {
    group,
    hasOld: old.length > 0,
    payloadBytes: pages.length,
    features: [...new PageSampler(tagPages).of(sampleOf(region))],
    samplingMs: await measureSampling(region, repeats),
    allowed,
    first: await timing(),
    second: await timing(),
  }
}
