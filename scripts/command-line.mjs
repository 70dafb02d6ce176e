// Tells how a tool is started on each system. On Windows, npm and the tools in node_modules/.bin are batch files, which Node starts only
// through cmd.exe, and the variable PATH is usually named Path.
import { existsSync } from 'node:fs'
import { join } from 'node:path'

/**
 * Returns an environment with these folders first on its PATH, and with no second spelling of that name on Windows.
 *
 * @param {NodeJS.ProcessEnv} env
 * @param {readonly string[]} folders
 * @returns {NodeJS.ProcessEnv & { PATH: string }}
 */
export function withPath(env, folders, platform = process.platform) {
  const name = nameOfPath(env, platform)
  const { [name]: former, ...others } = env
  return { ...others, PATH: [...folders, ...(former ? [former] : [])].join(platform === 'win32' ? ';' : ':') }
}

/**
 * Returns what `spawn` needs to run a command.
 *
 * @param {string} command a name on the PATH of `env`, or a path, without `.exe` or `.cmd`
 * @param {readonly string[]} words
 * @param {NodeJS.ProcessEnv} env
 * @returns {{ file: string, words: readonly string[], shell: boolean }}
 */
export function commandLine(command, words, env, platform = process.platform) {
  const found = platform === 'win32' ? locate(command, env) : undefined
  if (!found?.endsWith('.cmd')) return { file: found ?? command, words, shell: false }
  return { file: [found, ...words].map(quoted).join(' '), words: [], shell: true }
}

const nameOfPath = (env, platform) => (platform === 'win32' && Object.keys(env).find((name) => /^path$/i.test(name))) || 'PATH'

function locate(command, env) {
  const folders = (env[nameOfPath(env, 'win32')] ?? '').replaceAll('"', '').split(';')
  const paths = /[\\/]/.test(command) ? [command] : folders.filter(Boolean).map((folder) => join(folder, command))
  return paths.flatMap((path) => [`${path}.exe`, `${path}.cmd`]).find((path) => existsSync(path))
}

/** cmd.exe acts on these characters even between quotes. Backslashes before the closing quote are doubled, or they would escape it. */
function quoted(word) {
  if (/["\r\n]|%.*%/.test(word)) throw new RangeError(`${word} cannot be given to a batch file: it has a quote, a line end or %…%`)
  return `"${word.replace(/\\+$/, '$&$&')}"`
}
