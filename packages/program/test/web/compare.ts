import { IS_WHOLE } from '@dwcp/sim'
import { expect } from 'vitest'
import type { Host } from '../host.ts'
import { type Subject, trace } from './draw.ts'

const FIRST_SEED = Number(process.env['DWCP_SEED'] ?? 0) % 1_000_000

/** Makes the same random calls in Node and in the program. Each that is not refused must come out alike. Returns the share of refusals. */
export async function compare(host: Host, name: string, subject: Subject, seeds: number): Promise<number> {
  let calls = 0
  let refusals = 0
  for (let seed = FIRST_SEED; seed < FIRST_SEED + seeds * (IS_WHOLE ? 20 : 1); seed++) {
    const ours = host.call('trace', name, seed) as [string, string][]
    const nodes = (await trace(subject, seed)).map(([call, outcome], index) => [call, ours[index]?.[1] === 'refused' ? 'refused' : outcome])
    expect(ours, `seed ${seed}`).toEqual(nodes)
    calls += ours.length
    refusals += ours.filter(([, outcome]) => outcome === 'refused').length
  }
  return refusals / calls
}
