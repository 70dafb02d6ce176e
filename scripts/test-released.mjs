// Runs the tests in which nodes of the last two releases work together with today's: the files with "mixed-fleet" in their names.
import { join } from 'node:path'
import { LAST_RELEASE, releasedBuild, SECOND_RELEASE } from './released-build.mjs'
import { root, show, toolEnv } from './workspace.mjs'

const env = {
  DWCP_RELEASED: process.env['DWCP_RELEASED'] ?? releasedBuild(LAST_RELEASE),
  DWCP_SECOND_RELEASE: process.env['DWCP_SECOND_RELEASE'] ?? releasedBuild(SECOND_RELEASE),
  ...toolEnv,
}
process.exit(show(process.execPath, [join(root, 'scripts', 'test.mjs'), 'mixed-fleet', ...process.argv.slice(2)], { env }))
