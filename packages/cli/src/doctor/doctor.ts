import { addonChecks } from './addon-checks.js'
import { carrierChecks } from './carrier-checks.js'
import { type Check, runCheck } from './check.js'
import { nodeCheck, storageCheck, toolChecks } from './host-checks.js'
import { machineChecks } from './machine-checks.js'
import { networkChecks } from './network-checks.js'

/** Runs all checks one after the other, so that they do not disturb each other's measurements. */
export async function examineHost(dataDirectory: string): Promise<readonly Check[]> {
  const checks: Check[] = []
  for (const each of [
    nodeCheck,
    ...addonChecks,
    ...carrierChecks,
    ...networkChecks,
    ...toolChecks,
    ...machineChecks(),
    storageCheck(dataDirectory),
  ])
    checks.push(await runCheck(each))
  return checks
}

export function hasEverythingNeeded(checks: readonly Check[]): boolean {
  return checks.every(({ needed, status }) => !needed || status !== 'missing')
}
