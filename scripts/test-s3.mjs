// Backs up through restic to SeaweedFS, in a network that has only loopback. `restic` and `weed` must be on the PATH; conda-forge has both.
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { root, show, toolEnv } from './workspace.mjs'

const missing = ['restic', 'weed'].filter((program) => spawnSync(program, ['version']).error !== undefined)
if (missing.length > 0) {
  console.error(`put ${missing.join(' and ')} on the PATH: the packages restic and seaweedfs of conda-forge have them`)
  process.exit(1)
}
const test = [process.execPath, join(root, 'scripts', 'test.mjs'), 'packages/cli/test/backup', '-t', 'restic']
const words = ['--net', 'sh', '-c', 'ip link set lo up && exec "$0" "$@"', ...test]
process.exit(show('unshare', words, { env: { DWCP_S3: '1', DWCP_WHOLE: '1', ...toolEnv } }))
