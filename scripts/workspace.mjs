// Tells the repository's scripts where the repository is and which packages it holds, and runs its tools.
import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { commandLine, withPath } from './command-line.mjs'

export const root = dirname(dirname(fileURLToPath(import.meta.url)))
const bin = join(root, 'node_modules', '.bin')
/** No package may run a script when it is installed, so pnpm's own command stays a shell script. Windows needs the program behind it. */
const pnpmForWindows = join(root, 'node_modules', '.pnpm', 'node_modules', '@pnpm', `exe.win32-${process.arch}`)

/** The pnpm of this checkout, which is there after the first set-up. */
export const ownPnpm = process.platform === 'win32' ? join(pnpmForWindows, 'pnpm.exe') : join(bin, 'pnpm')

/** The environment of every tool. Our tools come first on PATH (turbo needs pnpm there), and none of them sends telemetry. */
export const toolEnv = {
  ...withPath(process.env, [...new Set([dirname(ownPnpm), bin])]),
  TURBO_TELEMETRY_DISABLED: '1',
  DO_NOT_TRACK: '1',
}

/** For tests and gates, which download nothing. With extra certificates, Node would take 70 ms longer for each of their many processes. */
export const offlineEnv = { ...toolEnv, NODE_EXTRA_CA_CERTS: undefined }

/** Returns every folder under packages/ that has a manifest, sorted by name. */
export function packages() {
  return readdirSync(join(root, 'packages'))
    .sort()
    .map((folder) => ({ folder, directory: join(root, 'packages', folder) }))
    .filter(({ directory }) => existsSync(join(directory, 'package.json')))
    .map(({ folder, directory }) => {
      const manifest = readJson(join(directory, 'package.json'))
      return { folder, directory, name: manifest.name, manifest }
    })
}

/** Returns the packages that are published. */
export function publishable() {
  return packages().filter(({ manifest }) => manifest.private !== true)
}

/** Returns the entries of a package, with the source and the built declaration file of each. */
export function typedEntries({ name, directory, manifest }) {
  return Object.entries(manifest.exports ?? {}).flatMap(([key, target]) => {
    const types = target?.import?.types
    if (types === undefined) return []
    const files = { file: join(directory, types), source: join(directory, target['@dwcp/source']) }
    return [{ specifier: name + key.slice(1), isInternal: key.startsWith('./internal'), ...files }]
  })
}

/** @param {string} path */
export function readJson(path) {
  return JSON.parse(readFileSync(path, 'utf8'))
}

/**
 * Runs a command to its end with its output shown, and returns its exit code.
 *
 * @param {string} command
 * @param {readonly string[]} parameters
 * @param {import('node:child_process').SpawnSyncOptions} [options]
 */
export function show(command, parameters, options = {}) {
  const { status, error } = run(command, parameters, { stdio: 'inherit', ...options })
  if (error) console.error(`${command}: ${error.message}`)
  return status ?? 1
}

/**
 * Runs a command to its end and returns what it wrote; throws with all of it where the command fails.
 *
 * @param {string} command
 * @param {readonly string[]} parameters
 * @param {import('node:child_process').SpawnSyncOptions} [options]
 */
export function capture(command, parameters, options = {}) {
  // A command that hangs may ignore SIGTERM, and its timeout would then end nothing.
  const limits = /** @type {const} */ ({ maxBuffer: 256 * 1024 * 1024, killSignal: 'SIGKILL' })
  const { status, stdout, stderr, error } = run(command, parameters, { ...limits, ...options, encoding: 'utf8' })
  if (status === 0) return String(stdout)
  throw new Error(`${[command, ...parameters].join(' ')} ended with ${status ?? error?.message}\n${[stdout, stderr].join('')}`, {
    cause: error,
  })
}

/**
 * @param {string} command
 * @param {readonly string[]} parameters
 * @param {import('node:child_process').SpawnSyncOptions} options
 */
function run(command, parameters, options) {
  const { file, words, shell } = commandLine(command, parameters, options.env ?? toolEnv)
  return spawnSync(file, words, { cwd: root, env: toolEnv, shell, ...options })
}

/** The maps serve the coverage, and would be almost a third of an install. Bundlers warn of a comment that names a missing one. */
export function removeSourceMaps(folder) {
  for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((one) => /\.c?js\.map$/.test(one))) {
    const code = join(folder, name.slice(0, -'.map'.length))
    rmSync(`${code}.map`)
    writeFileSync(code, readFileSync(code, 'utf8').replaceAll(/^\/\/# sourceMappingURL=.*\.map$/gm, ''))
  }
}
