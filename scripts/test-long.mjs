// Runs the suite with its long tests in full: every mistake, step and kill, of which `npm test` takes a fixed share, and nodes of the
// releases beside today's. Each run draws a new seed. Sizes that are set in the environment take precedence.
import { randomInt } from 'node:crypto'
import { join } from 'node:path'
import { FIRST_RELEASE, LAST_RELEASE, releasedBuild, SECOND_RELEASE } from './released-build.mjs'
import { root, show, toolEnv } from './workspace.mjs'

const LONG = {
  DWCP_SEED: String(randomInt(2 ** 24)),
  DWCP_WHOLE: '1',
  DWCP_KILLS: '200',
  DWCP_CLASS_FAULTS: '200',
  DWCP_SLEEP_FAULTS: '70',
  DWCP_SOCKET_FAULTS: '200',
  DWCP_SLEEPER_FAULTS: '50',
  DWCP_MACHINE_FAULTS: '200',
  DWCP_NAT_FAULTS: '16',
  DWCP_FAULTS: '50',
  DWCP_TRANSFER_KILLS: '20',
  DWCP_STATE_MIB: '128',
  DWCP_ENDURANCE: '1000',
  DWCP_MUTATIONS: '100000',
  DWCP_GROUP_SECONDS: '60',
  DWCP_RAFT_SEEDS: '1000',
  DWCP_PBFT_SEEDS: '300',
  DWCP_DRIVER_SWITCHES: '5000',
  DWCP_CORE_SWITCHES: '100000',
  DWCP_STORMS: '1000',
  DWCP_FIRST_RELEASE: releasedBuild(FIRST_RELEASE),
  DWCP_SECOND_RELEASE: releasedBuild(SECOND_RELEASE),
  DWCP_RELEASED: releasedBuild(LAST_RELEASE),
}

process.exit(show(process.execPath, [join(root, 'scripts', 'test.mjs'), ...process.argv.slice(2)], { env: { ...LONG, ...toolEnv } }))
