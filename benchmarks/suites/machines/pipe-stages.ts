import type { Measurement, Metric } from '../../harness/suite.js'

type Stage = 'serialEnd' | 'end' | 'hash' | 'pack' | 'seal' | 'lane'

/** What one end of a pipe logs. Both fields are absent if the pages went through the session. */
export interface PipeEnd {
  readonly rawBytes?: number
  readonly stageMs?: Readonly<Record<Stage, number>>
}

const GIB = 2 ** 30
const LINKS_GBITS = [10, 25, 100]
const STAGES: Readonly<Record<'source' | 'target', Readonly<Record<string, readonly Stage[]>>>> = {
  source: { 'reading from QEMU': ['serialEnd', 'end'], hashing: ['hash'], packing: ['pack'], sealing: ['seal'], sending: ['lane'] },
  target: { receiving: ['lane'], opening: ['seal'], unpacking: ['pack'], hashing: ['hash'], 'writing to QEMU': ['serialEnd', 'end'] },
}

const metric = (name: string, unit: string): Metric => ({ name, unit, better: 'lower', exact: false })

export const STAGE_METRICS: readonly Metric[] = Object.entries(STAGES).flatMap(([side, stages]) => [
  ...Object.keys(stages).map((stage) => metric(`${side}: ${stage}`, 'ms a GiB')),
  metric(`${side}: one thread at a time`, 'ms a GiB'),
  ...LINKS_GBITS.map((gbits) => metric(`${side}: estimate for ${gbits} Gbit/s`, 'cores')),
])

/** The processor time of each stage for a GiB, and the cores that a link would keep busy at that cost. */
export function stageFigures(ends: Readonly<Record<'source' | 'target', PipeEnd>>): Measurement {
  const figures = (['source', 'target'] as const).flatMap((side): (readonly [string, number])[] => {
    const { rawBytes = 0, stageMs } = ends[side]
    if (stageMs === undefined) return []
    const msPerGib = (parts: readonly Stage[]): number => (parts.reduce((sum, part) => sum + stageMs[part], 0) * GIB) / rawBytes
    const allMs = msPerGib(Object.values(STAGES[side]).flat())
    return [
      ...Object.entries(STAGES[side]).map(([stage, parts]) => [`${side}: ${stage}`, msPerGib(parts)] as const),
      [`${side}: one thread at a time`, msPerGib(['serialEnd'])],
      ...LINKS_GBITS.map((gbits) => [`${side}: estimate for ${gbits} Gbit/s`, ((gbits * 1e9) / 8 / GIB) * (allMs / 1000)] as const),
    ]
  })
  return Object.fromEntries(figures)
}
