// Makes the Debian system of docs/guides/debian.md by the guide's own command, and keeps it in ~/.cache/dwcp.
import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { homedir } from 'node:os'
import { dirname, join } from 'node:path'
import { root } from './workspace.mjs'

export const GUIDE = 'docs/guides/debian.md'
/** Where the guide puts the system. */
export const SYSTEM = '/srv/debian'

/** Returns the folder of the system. The first call needs root and Debian's mirror, and takes minutes. */
export function debianSystem() {
  const words = /^debootstrap (.+)$/m.exec(readFileSync(join(root, GUIDE), 'utf8'))?.[1]?.split(' ') ?? []
  if (words.pop() !== SYSTEM) throw new Error(`${GUIDE} has no line "debootstrap … ${SYSTEM}"`)
  const folder = join(
    process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'),
    'dwcp',
    `debian-${hash('sha256', words.join(' ')).slice(0, 12)}`,
  )
  if (existsSync(folder)) return folder
  const part = `${folder}.part`
  mkdirSync(dirname(folder), { recursive: true })
  rmSync(part, { recursive: true, force: true })
  // What debootstrap mounts must not outlive it, or deleting the folder would reach into /proc and /sys.
  execFileSync('unshare', ['--mount', 'nice', 'debootstrap', ...words, part], { stdio: 'inherit' })
  renameSync(part, folder)
  return folder
}
