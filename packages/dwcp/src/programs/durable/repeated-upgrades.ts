// `upgraded` runs at each upgrade, and the state does not say whether it has run. So the owner compares the programs.
import { type DurableWorkload, hasUpgradedMethod } from '@dwcp/wasm/internal/durable'
import { moduleTraits } from '@dwcp/wasm/internal/host'
import { withoutSettings } from '../settings/module-settings.js'

/** Whether an upgrade would give a class the build that it runs, and so let its `upgraded` convert the state a second time. */
export function isRepeated(workload: DurableWorkload, module: Uint8Array): boolean {
  if (!hasSourceOf(workload.program, module)) return false
  const { module: running } = workload
  return running !== undefined && Buffer.compare(withoutSettings(running), withoutSettings(module)) === 0 && hasUpgradedMethod(module)
}

/** What the caller of a repeated upgrade is told. */
export const repeatNote = (workload: string): string =>
  `${workload} has this program already, so its method upgraded does not run again; only a changed program runs it`

/**
 * The warning for an upgrade to code that a workload runs or has run last, if an `upgraded` is involved. That may be what its author means.
 *
 * @param formerProgram - The digest of the program before the last upgrade, if that is known.
 */
export function returnWarning(workload: DurableWorkload, module: Uint8Array, formerProgram: string | undefined): string | undefined {
  if (![workload.program, formerProgram].some((program) => hasSourceOf(program, module))) return undefined
  const check = 'check the data, since dwcp discard-upgrade returns only to the state from before the last upgrade'
  if (hasUpgradedMethod(module)) return `this code has had the state before, so its method upgraded may convert a field twice; ${check}`
  const { module: running } = workload
  if (running === undefined || !hasUpgradedMethod(running)) return undefined
  return `this goes back over the method upgraded, which nothing undoes, so the former code may misread what that has converted; ${check}`
}

function hasSourceOf(program: string | undefined, module: Uint8Array): boolean {
  const { source } = moduleTraits(module)
  return source !== undefined && program?.includes(`;source=${source}`) === true
}
