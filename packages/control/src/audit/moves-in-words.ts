import * as v from 'valibot'
import { some } from '../store/leftovers.js'

const Moved = v.object({ from: v.string(), to: v.string(), standby: v.optional(v.unknown()) })
const Drained = v.object({ moved: v.array(v.object({ workload: v.string(), to: v.string() })) })

/** Says where a move or a drain has taken its workloads, which its arguments do not tell. Undefined for the result of any other job. */
export function movesInWords(result: unknown): string | undefined {
  if (v.is(Moved, result)) return `it ${result.standby ? 'is prepared to move' : 'has moved'} from ${result.from} to ${result.to}`
  if (!v.is(Drained, result)) return undefined
  return `it has moved ${some(result.moved.map(({ to, workload }) => `${workload} to ${to}`)) || 'no workload'}`
}
