// Fetches what the guides to Debian and to PostgreSQL need from Debian's mirror, by their own commands, and keeps it in ~/.cache/dwcp.
import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { root } from './workspace.mjs'

/**
 * Returns the folders that the guide to Debian needs, by where it has them. The first call needs root, and takes minutes.
 *
 * @param {string} guide
 */
export function debianFolders(guide) {
  const words = wordsOf(guide, /^debootstrap (.+) \/srv\/debian$/m)
  // What debootstrap mounts must not outlive it, or deleting the folder would reach into /proc and /sys.
  const make = (folder) => execFileSync('unshare', ['--mount', 'nice', 'debootstrap', ...words, folder], { stdio: 'inherit' })
  return { '/srv/debian': cached('debian', words, make) }
}

/** The same for the guide to PostgreSQL. @param {string} guide */
export function postgresqlFolders(guide) {
  const words = wordsOf(guide, /^apt-get download (.+)$/m)
  const make = (cwd) => execFileSync('apt-get', ['download', ...words], { cwd, stdio: 'inherit' })
  const kernel = execFileSync(process.execPath, [join(root, 'packages', 'cli', 'dist', 'main.js'), 'kernel'], { encoding: 'utf8' })
  return { '/srv/debs': cached('postgresql', words, make), '/srv/kernel': kernel.trim() }
}

/** @param {string} guide @param {RegExp} command */
function wordsOf(guide, command) {
  const words = command.exec(readFileSync(join(root, guide), 'utf8').replaceAll('\\\n', ''))?.[1]
  if (words === undefined) throw new Error(`${guide} has no line that matches ${command}`)
  return words.split(/ +/)
}

/** @param {string} name @param {readonly string[]} words @param {(folder: string) => unknown} make */
function cached(name, words, make) {
  const cache = process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache')
  const folder = join(cache, 'dwcp', `${name}-${hash('sha256', words.join(' ')).slice(0, 12)}`)
  if (existsSync(folder)) return folder
  const part = `${folder}.part`
  rmSync(part, { recursive: true, force: true })
  mkdirSync(part, { recursive: true })
  make(part)
  renameSync(part, folder)
  return folder
}
