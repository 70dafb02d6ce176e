import type { Case, Suite, SuiteContext } from '../harness/suite.js'
import { labObstacle } from '../wanlab/host.js'
import { migrationsCase } from './forecast/migrations.js'
import { mobileTraces, NO_TRACES } from './forecast/recorded-rates.js'
import { sharingCase } from './forecast/sharing.js'
import { switchesCase } from './forecast/switches.js'
import { transfersCase } from './forecast/transfers.js'

export const suite: Suite = {
  name: 'forecast',
  purpose: 'What forecasts of links are good for: one link shared by deadlines, and when a transfer will end.',
  tools: [],
  cases: async (context) => [...(await recordedCases(context)), ...(await labCases(context))],
}

async function recordedCases(context: SuiteContext): Promise<readonly Case[]> {
  if (await mobileTraces(1, 1)) return [switchesCase('when to stop a workload')]
  context.note(NO_TRACES)
  return []
}

async function labCases(context: SuiteContext): Promise<readonly Case[]> {
  const obstacle = await labObstacle()
  // In CI these cases must not be skipped: if the lab cannot start, opening a case fails.
  if (obstacle !== undefined && process.env['CI'] !== 'true') {
    context.note(`without the WAN lab: ${obstacle.message}`)
    return []
  }
  const cases = [sharingCase('a migration, a sync and consensus on one link')]
  if (!(await mobileTraces(1, 1))) return cases
  return [...cases, transfersCase('transfers of a minute'), migrationsCase('migrations over recorded links')]
}
