// Runs tests of software that would by default ask a metadata address or a public endpoint, where it can reach neither.
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { capture, root, show, toolEnv } from './workspace.mjs'

const TOOLS = join(root, 'node_modules', '.cache', 'tools')

/**
 * Returns the folder that has `program`. Unless that is on the PATH, the packages are installed from conda-forge first.
 *
 * @param {string} program
 * @param {readonly string[]} packages
 * @param {string} [cache] where they are installed
 */
export function condaTool(program, packages, cache = TOOLS) {
  const prefix = join(cache, program)
  const found = [...toolEnv.PATH.split(delimiter), join(prefix, 'bin')].find((folder) => existsSync(join(folder, program)))
  if (found !== undefined) return found
  console.log(`installing ${packages.join(', ')} from conda-forge into ${prefix}`)
  if (show('micromamba', ['create', '--yes', '--quiet', '--prefix', prefix, '--channel', 'conda-forge', ...packages]) !== 0)
    throw new Error(`${program} could not be installed: put it or micromamba on the PATH`)
  return join(prefix, 'bin')
}

/**
 * Unpacks a package of Debian, and returns its folder. Installed, it would change this machine's network or its next boot.
 *
 * @param {string} name
 * @param {string} [cache] where it is unpacked
 */
export function unpacked(name, cache = TOOLS) {
  const cwd = join(cache, name)
  mkdirSync(cwd, { recursive: true })
  if (!existsSync(join(cwd, 'usr'))) capture('sh', ['-c', `apt-get download ${name} && dpkg-deb --extract ${name}_*.deb .`], { cwd })
  return cwd
}

/**
 * Runs a command with an empty environment and home, in a network that has only loopback, and returns its exit code. Where no such network
 * can be made, nothing runs.
 *
 * @param {readonly string[]} words
 * @param {Readonly<Record<string, string>>} [more] further variables
 */
export function confined(words, more = {}) {
  const flags = process.getuid?.() === 0 ? ['--net'] : ['--net', '--map-root-user']
  if (spawnSync('unshare', [...flags, 'ip', 'link', 'set', 'lo', 'up']).status !== 0) {
    console.log('skipped: these tests need a network namespace, which unshare and ip cannot make here')
    return 0
  }
  const home = mkdtempSync(join(tmpdir(), 'dwcp-home-'))
  const env = { PATH: toolEnv.PATH, HOME: home, AWS_EC2_METADATA_DISABLED: 'true', METADATA_SERVER_DETECTION: 'none', ...more }
  const code = show('unshare', [...flags, 'sh', '-c', 'ip link set lo up && exec "$0" "$@"', ...words], { env })
  rmSync(home, { recursive: true, force: true })
  return code
}
