// Runs new seeds of the simulations of Raft, PBFT and the switch, for as many minutes in all as asked (60):
// pnpm --filter @dwcp/acp soak 600
import { spawnSync } from 'node:child_process'

const [minutes = '60'] = process.argv.slice(2)
const eachMinutes = Number(minutes) / 3

function run(file, variables) {
  const env = { ...process.env, ...variables }
  const { status } = spawnSync('vitest', ['run', file, '--disable-console-intercept'], { env, stdio: 'inherit' })
  if (status !== 0) process.exit(status ?? 1)
}

run('test/raft/simulation.test.ts', { DWCP_RAFT_MINUTES: String(eachMinutes) })
run('test/pbft/simulation.test.ts', { DWCP_PBFT_MINUTES: String(eachMinutes) })
// This test counts switches instead of minutes, so it is repeated.
for (const endMs = Date.now() + eachMinutes * 60_000; Date.now() < endMs;)
  run('test/switch/switch.test.ts', { DWCP_SEED: String(Date.now()), DWCP_DRIVER_SWITCHES: '200', DWCP_CORE_SWITCHES: '2000' })
