import type { Machine } from './machine.js'
import { isOfCase } from './rows.js'
import type { SuiteResult } from './run-suite.js'

/**
 * Whether figures of both machines may stand in one table. The load and the version of Node are not compared, since each case states
 * its own, and neither is the build of the kernel.
 */
export function sameMachine(one: Machine, other: Machine): boolean {
  const told = ({ cpu, cores, memoryBytes, kernel }: Machine): string =>
    JSON.stringify([cpu, cores, Math.round(memoryBytes / 2 ** 30), /^[\d.]*/.exec(kernel)?.[0]])
  return told(one) === told(other)
}

/**
 * Replaces the cases of `kept` that `fresh` has measured again, and takes the notes of `fresh`. If the machines differ, only `fresh`
 * remains.
 */
export function mergeResults(kept: SuiteResult | undefined, fresh: SuiteResult): SuiteResult {
  if (kept === undefined || !sameMachine(kept.machine, fresh.machine)) return fresh
  const stays = Object.keys(kept.data).filter((name) => !(name in fresh.data))
  const rows = kept.rows.filter((row) => stays.some((name) => isOfCase(row.case, name)))
  const { node } = kept.machine
  const keptCases = Object.entries(kept.cases ?? {}).map(([name, run]) => [name, node === fresh.machine.node ? run : { node, ...run }])
  return {
    ...fresh,
    // A case that is measured again keeps its position, so that the table keeps its order.
    data: { ...kept.data, ...fresh.data },
    cases: { ...Object.fromEntries(keptCases), ...fresh.cases },
    rows: [...rows, ...fresh.rows],
  }
}
