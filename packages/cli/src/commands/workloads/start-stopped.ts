import { isDwcpError } from '@dwcp/interface'
import { answerWith } from '../../connection/call.js'
import { type DirectoryFlags, expectedIn } from '../../connection/node-flags.js'
import { reachFleet } from '../../connection/reach-fleet.js'
import type { ReachedNode } from '../../connection/state-directory.js'
import { usageError } from '../../errors.js'
import type { Output } from '../../terminal/output.js'
import { reachMachine } from '../machines/reach-machine.js'
import { BUNDLED } from '../program-source.js'

/** What `stop` and `start` answer. */
export interface Reached {
  readonly node: string
  readonly outcome: string
  readonly workloads?: readonly string[]
}

/** Names a workload, or the several that its name stands for. */
export const nameOfAll = (name: string, workloads: Reached['workloads']): string =>
  workloads === undefined ? name : `${name} (${workloads.length} workload${workloads.length === 1 ? '' : 's'})`

/** Finds a node that can give an order to a workload. The name may also be that of a spec, which any member knows. */
export function reachForName(operation: string, name: string, directories: readonly string[]): Promise<ReachedNode> {
  return reachMachine(operation, name, directories).catch((error: unknown) =>
    isDwcpError(error, 'ERR_CLI_NO_WORKLOAD') ? reachFleet(directories).catch(() => Promise.reject(error)) : Promise.reject(error),
  )
}

/** Lets a stopped workload go on. @returns false if the name is that of a bundled program, and nothing of that name was stopped. */
export async function startStopped(workload: string, flags: DirectoryFlags, output: Output): Promise<boolean> {
  const expected = expectedIn(flags)
  const isBundled = Object.keys(expected).length === 0 && BUNDLED.some((name) => name === workload)
  const call = async (): Promise<unknown> => {
    using taker = await reachForName('start', workload, flags.dir)
    return await taker.caller.call('start', { workload, ...expected })
  }
  const answer = await call().catch((error: unknown) => {
    if (!isDwcpError(error, 'ERR_CORE_UNKNOWN_WORKLOAD') && !isDwcpError(error, 'ERR_CLI_NO_WORKLOAD')) throw error
    if (isBundled) return undefined
    // The name is right, and its node is away or it is lost.
    if (error.details?.['node'] !== undefined || error.details?.['reason'] === 'lost') throw error
    throw usageError(
      `${workload}: give the name of a stopped workload, a .ts, .js or .wasm file, or one of ${BUNDLED.join(', ')} (${error.message})`,
      error,
    )
  })
  const started = answer === undefined ? undefined : answerWith<Reached>(answer, 'node', 'outcome')
  if (started === undefined || (isBundled && started.outcome !== 'started')) return false
  const { node, outcome, workloads } = started
  const where = workloads === undefined ? ` on ${node}` : ''
  output.tell(`${nameOfAll(workload, workloads)} runs ${outcome === 'started' ? 'again' : 'already'}${where}`, { workload, ...started })
  return true
}
