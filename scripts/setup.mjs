// Makes a checkout ready to run: installs system packages if it may, installs npm packages, and builds. It needs nothing but Node, because
// nothing is installed when it starts. What is there already is left alone, so a second run takes a few seconds.
import { createHash } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { build } from './build.mjs'
import { installSystemPackages } from './system-packages.mjs'
import { ownPnpm, root, show } from './workspace.mjs'

const PNPM = 'pnpm@12.31.0'
const OLDEST_NODE = 26
const PURPOSES = ['develop', 'start', 'vm', 'test', 'bench', 'verbs', 'kvm', 'languages', 'install', 'release', 'windows']
/** These only run the product, so they go without the linters and the benchmarks. */
const LIGHT_PURPOSES = ['start', 'vm', 'install']

const { values } = parseArgs({ options: { for: { type: 'string', default: 'develop' } } })
if (!PURPOSES.includes(values.for)) fail(`--for ${values.for}: give one of ${PURPOSES.join(', ')}`)
const filters = LIGHT_PURPOSES.includes(values.for) ? ['--filter=@dwcp/cli...', '--filter=examples'] : []

if (Number.parseInt(process.versions.node, 10) < OLDEST_NODE)
  fail(`Node ${process.versions.node} is too old: install Node ${OLDEST_NODE} or later`)
installSystemPackages(values.for)
installNpmPackages()
console.log('setup: building')
if (build(filters) !== 0) fail('the build failed; what is wrong stands above')
if (['test', 'bench'].includes(values.for)) await buildTestGuest()

function installNpmPackages() {
  // pnpm cannot go on from a folder that `npm install` has made or changed.
  if (existsSync(join(root, 'node_modules', '.package-lock.json'))) rmSync(join(root, 'node_modules'), { recursive: true })
  const stamp = join(root, 'node_modules', '.dwcp-setup')
  const whole = hashOfManifests()
  const wanted = [whole, ...filters].join(' ')
  if (existsSync(stamp) && [whole, wanted].includes(readFileSync(stamp, 'utf8'))) return
  const [command, ...leading] = existsSync(ownPnpm) ? [ownPnpm] : ['npx', '-y', PNPM]
  console.log('setup: installing npm packages')
  const install = (words) => show(command, [...leading, 'install', '--frozen-lockfile', ...words]) === 0
  // The lockfile is verified in a run of its own. A filtered install that does both can stall for a minute before its first download.
  if ((filters.length > 0 && !install(['--lockfile-only'])) || !install(filters)) {
    fail('npm packages could not be installed: is the registry (`npm config get registry`) within reach, and pnpm-lock.yaml up to date?')
  }
  writeFileSync(stamp, wanted)
}

/** Tests download nothing, so the guest that they boot is built here. */
async function buildTestGuest() {
  const { buildGuest } = await import(new URL('../packages/cli/dist/guest.js', import.meta.url).href)
  await buildGuest({ onBuild: () => console.log("setup: building the test guest from Debian's packages") }).catch((error) =>
    console.log(`setup: going without virtual machines: ${error.message}`),
  )
  const { buildKernel } = await import(new URL('../packages/dwcp/dist/internal-machines.js', import.meta.url).href)
  await buildKernel().catch((error) => console.log(`setup: going without container images: ${error.message}`))
}

/** Returns one hash over everything that decides what is installed. */
function hashOfManifests() {
  const folders = ['.', 'benchmarks', 'examples', 'scripts', ...readdirSync(join(root, 'packages')).map((name) => join('packages', name))]
  const files = ['pnpm-lock.yaml', 'pnpm-workspace.yaml', ...folders.sort().map((folder) => join(folder, 'package.json'))]
  const hash = createHash('sha256')
  for (const file of files) {
    if (existsSync(join(root, file))) hash.update(`${file}\n`).update(readFileSync(join(root, file)))
  }
  return hash.digest('hex')
}

function fail(reason) {
  console.error(`setup: ${reason}`)
  process.exit(1)
}
