// `npm run test:newest`: tries the project on the newest versions of the programs that it uses. A first argument names one part, and
// further ones go to that part.
import { delimiter, join } from 'node:path'
import { confined } from './confined.mjs'
import { newestOfConda, newestOfNpm, newestQemu } from './newest-programs.mjs'
import { capture, root, show, toolEnv } from './workspace.mjs'

/** The tests that lean most on how QEMU and Node behave, by the beginnings of their paths. */
const SCENARIOS = [
  ...['moves', 'pauses', 'prefetch', 'piped', 'drives', 'guest-states', 'durable', 'off.', 'ports'].map(
    (name) => `packages/dwcp/test/machines/${name}`,
  ),
  'packages/cli/test/machines/images.scenario',
  'packages/control/test/machine-backups',
  'packages/gateway/test/',
  'packages/amst/test/post-quantum',
  'packages/dwcp/test/kills',
  'packages/cli/test/group.scenario',
  'packages/cli/test/durable.scenario',
]
const INSTALLERS = ['npm@latest', 'npm@11', 'npm@10', 'pnpm@latest']
const scriptOf = (...path) => join(root, 'scripts', ...path)

/** @type {Record<string, (words: string[]) => number>} */
const PARTS = {
  demo: (words) => runNode([join(root, 'bin', 'dwcp.mjs'), 'demo', '--vm', ...words], { 'qemu-system-x86_64': newestQemu() }),
  scenarios: (words) => runNode([scriptOf('test.mjs'), ...(words.length > 0 ? words : SCENARIOS)], { 'qemu-system-x86_64': newestQemu() }),
  install: (words) => Math.max(...(words.length > 0 ? words : INSTALLERS).map(install)),
  proxies() {
    const { PATH } = envWith({ nginx: newestOfConda('nginx'), caddy: newestOfConda('caddy') })
    return confined(['node', scriptOf('test.mjs'), 'packages/gateway/test/proxies'], { PATH, DWCP_PROXIES: '1' })
  },
}

const [name, ...given] = process.argv.slice(2)
if (name !== undefined && !Object.hasOwn(PARTS, name)) throw new Error(`${name}: give one of ${Object.keys(PARTS).join(', ')}, or nothing`)
const node = newestOfConda('nodejs')
const failed = (name === undefined ? Object.keys(PARTS) : [name]).filter((part) => PARTS[part](given) !== 0)
console.log(failed.length === 0 ? 'test:newest has passed' : `test:newest has failed: ${failed.join(', ')}`)
process.exitCode = failed.length === 0 ? 0 : 1

/** @param {string} installer such as `npm@10` */
function install(installer) {
  const [program] = installer.split('@')
  return runNode([scriptOf('release', 'test-install.mjs'), program === 'pnpm' ? 'pnpm' : 'url'], { [program]: newestOfNpm(installer) })
}

function runNode(words, folders) {
  return show('node', words, { env: envWith(folders) })
}

/** Puts these programs and the newest Node first on the PATH, and prints what is found there. @param {Record<string, string>} folders */
function envWith(folders) {
  const all = { ...folders, node }
  const env = { ...toolEnv, PATH: [...Object.values(all), toolEnv.PATH].join(delimiter) }
  for (const [program, folder] of Object.entries(all)) {
    // In the checkout, pnpm would hand over to the version that package.json names.
    const about = capture('sh', ['-c', `${program} ${program === 'nginx' ? '-v' : '--version'} 2>&1`], { env, cwd: '/' })
    console.log(`${join(folder, program)}: ${about.trim().split('\n')[0]}`)
  }
  return env
}
