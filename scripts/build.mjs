// Builds every package with turbo. The compiler is part of the cache key, because an addon that was left out for want of a compiler must be
// built once there is one.
import { spawnSync } from 'node:child_process'
import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { root, show, toolEnv } from './workspace.mjs'

/** `git archive` puts the commit here (see .gitattributes). npm installs from such an archive if GitHub hosts the repository. */
const ARCHIVED_COMMIT = '$Format:%H$'
const COMMIT_DIGITS = 8

/**
 * Builds the packages and returns the exit code of turbo.
 *
 * @param {readonly string[]} [filters] - Options of turbo that choose packages.
 */
export function build(filters = []) {
  const compiler = spawnSync('g++', ['--version'], { encoding: 'utf8' }).stdout?.split('\n')[0] ?? 'none'
  const env = { ...toolEnv, DWCP_COMPILER: compiler }
  const status = show('turbo', ['run', 'build', '--output-logs=errors-only', '--log-order=grouped', ...filters], { env })
  // After turbo, so that a new commit neither spoils its cache nor gets the record of an older one from there.
  if (status === 0) for (const folder of ['dwcp', 'cli']) recordCommit(join(root, 'packages', folder, 'dist', 'commit'))
  return status
}

/**
 * Returns the beginning of the commit that a checkout is at, with `.changed` behind it if files differ from that commit.
 *
 * @param {string} directory
 * @returns {string | undefined} undefined if git does not tell
 */
export function commitOf(directory) {
  // Git would otherwise answer for a repository further up.
  if (!existsSync(join(directory, '.git'))) return ARCHIVED_COMMIT.startsWith('$') ? undefined : ARCHIVED_COMMIT.slice(0, COMMIT_DIGITS)
  const git = (...words) => spawnSync('git', words, { cwd: directory, encoding: 'utf8' })
  const head = git('rev-parse', 'HEAD')
  if (head.status !== 0) return undefined
  return head.stdout.slice(0, COMMIT_DIGITS) + (git('status', '--porcelain', '--untracked-files=no').stdout === '' ? '' : '.changed')
}

function recordCommit(file) {
  const commit = commitOf(root)
  if (commit === undefined) rmSync(file, { force: true })
  else writeFileSync(file, commit)
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) process.exit(build())
