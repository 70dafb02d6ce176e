// Moves a Linux guest through 200 random kills, cuts and cancels, and compares its memory and disk each time. DWCP_MACHINE_FAULTS sets
// another number.
import { join } from 'node:path'
import { root, show, toolEnv } from './workspace.mjs'

const env = { DWCP_MACHINE_FAULTS: '200', ...toolEnv }
process.exit(
  show(process.execPath, [join(root, 'scripts', 'test.mjs'), 'packages/cli/test/machines/random-faults', ...process.argv.slice(2)], {
    env,
  }),
)
