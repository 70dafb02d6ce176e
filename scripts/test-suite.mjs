// Runs one of the suites that `npm test` leaves out: `node scripts/test-suite.mjs <name>`. Further arguments go to vitest. A variable that is
// set in the environment takes precedence over the suite's.
import { spawnSync } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { debianFolders, postgresqlFolders } from './guide-folders.mjs'
import { FIFTH_RELEASE, FOURTH_RELEASE, LAST_RELEASE, releasedBuild, SIXTH_RELEASE, THIRD_RELEASE } from './released-build.mjs'
import { installSystemPackages } from './system-packages.mjs'
import { root, show, toolEnv } from './workspace.mjs'

/** The sizes of the long forms, of which each commit takes a fixed share. */
const LONG_SIZES = {
  DWCP_WHOLE: '1',
  DWCP_KILLS: '200',
  DWCP_CLASS_FAULTS: '200',
  DWCP_CALL_FAULTS: '200',
  DWCP_JOB_FAULTS: '200',
  DWCP_SLEEP_FAULTS: '70',
  DWCP_SOCKET_FAULTS: '200',
  DWCP_SLEEPER_FAULTS: '50',
  DWCP_STREAM_STEPS: '2000',
  DWCP_MACHINE_FAULTS: '200',
  DWCP_DURABLE_FAULTS: '200',
  DWCP_MACHINE_SEQUENCES: '50',
  DWCP_GRAY_FAULTS: '500',
  DWCP_GRAY_CLUSTERS: '6',
  DWCP_GRAY_SLOW_SECONDS: '600',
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
  DWCP_ACCESS_RUNS: '1000',
  DWCP_STORMS: '200',
  DWCP_SIM_SEEDS: '200',
  DWCP_NAME_STEPS: '1000',
}

const IS_QUICK = process.env['DWCP_QUICK'] === '1'
const LAST = { DWCP_RELEASED: LAST_RELEASE }
/** 3.0.0 to 3.3.0 are no peers of today's nodes. They only make the classes and machines that those must still run. */
const ALL_RELEASES = {
  DWCP_THIRD_RELEASE: THIRD_RELEASE,
  DWCP_FOURTH_RELEASE: FOURTH_RELEASE,
  DWCP_FIFTH_RELEASE: FIFTH_RELEASE,
  DWCP_SIXTH_RELEASE: SIXTH_RELEASE,
  ...LAST,
}
const WITH_LOOPBACK_ONLY = ['unshare', '--net', 'sh', '-c', 'ip link set lo up && exec "$0" "$@"']
/** An emulated Debian may take this long to boot on a busy host. */
const BOOT_MS = 20 * 60_000

/** @type {Record<string, (words: string[]) => number>} */
const MACHINE_PARTS = {
  faults: (words) => runTests(['packages/cli/test/machines/random-faults', ...words], { DWCP_MACHINE_FAULTS: '200' }),
  durable: (words) => runTests(['packages/cli/test/machines/durable-oracle', ...words], { DWCP_DURABLE_FAULTS: '200' }),
  lan(words) {
    installSystemPackages('lan')
    const benchmarks = join(root, 'benchmarks')
    const print = "console.log((await (await import('./dist/suites/machines/servers/debian-image.js')).debianImage()).disk)"
    if (show(join(benchmarks, 'node_modules', '.bin', 'tsup'), [], { cwd: benchmarks, env: toolEnv }) !== 0) return 1
    const made = spawnSync(process.execPath, ['-e', print], { cwd: benchmarks, encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] })
    const variables = { DWCP_DEBIAN_IMAGE: made.stdout.trim(), DWCP_DURABLE_BRIDGE: '1', DWCP_DURABLE_FAULTS: '200' }
    return made.status === 0 ? runTests(['machines/bridge-debian', 'machines/durable-oracle', ...words], variables) : 1
  },
  images: compareWithPodman,
  cloud(words) {
    installSystemPackages('cloud')
    return runTests(['packages/cli/test/machines/cloud-image', 'packages/cli/test/machines/lan-clones', ...words], {})
  },
  debian: () => typeGuide('debian', 'docs/machines/run-debian.md', debianFolders),
  postgresql: () => typeGuide('postgresql', 'docs/machines/run-postgresql.md', postgresqlFolders),
}

/** @type {Record<string, (words: string[]) => number>} */
const SUITES = {
  long: (words) => runTests(words, { DWCP_SEED: String(randomInt(2 ** 24)), ...LONG_SIZES, ...buildsOf(ALL_RELEASES) }),
  released: (words) =>
    IS_QUICK
      ? runTests(['mixed-fleet', ...words], buildsOf(LAST))
      : runTests(['mixed-fleet', 'earlier-releases', ...words], buildsOf(ALL_RELEASES)),
  languages: (words) => runTests(['packages/dwcp/test/durable/languages', ...words], { DWCP_LANGUAGES: '1' }),
  s3() {
    const missing = ['restic', 'weed'].filter((program) => spawnSync(program, ['version']).error !== undefined)
    if (missing.length > 0)
      return refuse(`put ${missing.join(' and ')} on the PATH: the packages restic and seaweedfs of conda-forge have them`)
    return runTests(['packages/cli/test/backup', '-t', 'restic'], { DWCP_S3: '1', DWCP_WHOLE: '1' }, [
      ...WITH_LOOPBACK_ONLY,
      process.execPath,
    ])
  },
  machines: (words) =>
    MACHINE_PARTS[words[0] ?? '']?.(words.slice(1)) ?? Object.values(MACHINE_PARTS).reduce((status, part) => status || part(words), 0),
}

const [name = '', ...given] = process.argv.slice(2)
process.exit(SUITES[name]?.(given) ?? refuse(`name one of ${Object.keys(SUITES).join(', ')}`))

/**
 * @param {readonly string[]} words
 * @param {Record<string, string>} variables
 * @param {readonly string[]} [node] - The command that starts Node.
 */
function runTests(words, variables, node = [process.execPath]) {
  const [command = '', ...leading] = node
  return show(command, [...leading, join(root, 'scripts', 'test.mjs'), ...words], { env: { ...variables, ...toolEnv } })
}

/** Builds the releases that the environment does not name. @param {Record<string, string>} releases */
function buildsOf(releases) {
  const wanted = Object.entries(releases).filter(([variable]) => process.env[variable] === undefined)
  return Object.fromEntries(wanted.map(([variable, release]) => [variable, releasedBuild(release)]))
}

/** @param {string} topic @param {string} guide @param {(guide: string) => Record<string, string>} foldersOf */
function typeGuide(topic, guide, foldersOf) {
  installSystemPackages(topic)
  const env = { ...toolEnv, DWCP_MANUAL_BLOCK_MS: `${BOOT_MS}`, DWCP_MANUAL_FOLDERS: JSON.stringify(foldersOf(guide)) }
  const apart = ['--mount', '--net', '--pid', '--fork', '--kill-child']
  // The shell reaps the processes that the page's commands leave behind.
  const shell = ['sh', '-c', '"$0" "$@"; exit $?']
  return show('unshare', [...apart, ...shell, process.execPath, join(root, 'scripts', 'manual.mjs'), guide], { env })
}

/** @param {readonly string[]} words */
function compareWithPodman(words) {
  installSystemPackages('podman')
  if (process.getuid?.() !== 0 || ['podman', 'runc'].some((program) => spawnSync(program, ['--version']).status !== 0))
    return refuse('the comparison of images needs root, podman and runc')
  // Podman's overlayfs cannot lie on another, as /tmp does in the container of a workflow.
  const variables = { DWCP_PODMAN: '1', TMPDIR: process.env['RUNNER_TEMP'] ?? tmpdir() }
  const apart = ['unshare', '--mount', '--net', '--pid', '--fork', '--mount-proc', '--kill-child']
  const shell = ['sh', '-c', 'ip link set lo up && "$0" "$@"; exit $?']
  return runTests(['packages/cli/test/machines/containers/like-podman', ...words], variables, [...apart, ...shell, process.execPath])
}

/** @param {string} reason */
function refuse(reason) {
  console.error(`test:${name}: ${reason}`)
  return 1
}
