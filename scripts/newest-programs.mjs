// Fetches the newest versions of programs into the user's cache. Each call asks what is newest, and changes nothing of the system.
// Each function returns a folder for the PATH.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { capture } from './workspace.mjs'

const CACHE = join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'dwcp', 'newest')
const QEMU_PACKAGES = ['qemu-system-x86', 'qemu-utils']
const QEMU_PROGRAMS = ['qemu-system-x86_64', 'qemu-img', 'qemu-io', 'qemu-nbd', 'qemu-storage-daemon']

/** Unpacks the QEMU of Debian unstable with all that it depends on, since it needs that suite's C library and its loader. */
export function newestQemu() {
  const folder = join(CACHE, 'qemu')
  const system = join(folder, 'system')
  const bin = join(folder, 'bin')
  const archives = downloadFromUnstable(join(folder, 'apt'), QEMU_PACKAGES)
  const stamp = join(folder, 'packages.txt')
  if (existsSync(stamp) && readFileSync(stamp, 'utf8') === archives.join('\n')) return bin
  for (const old of [stamp, system, bin]) rmSync(old, { recursive: true, force: true })
  for (const archive of archives) capture('dpkg-deb', ['--extract', archive, system])
  mkdirSync(bin)
  for (const name of QEMU_PROGRAMS) writeFileSync(join(bin, name), launcherOf(name), { mode: 0o755 })
  writeFileSync(stamp, archives.join('\n'))
  return bin
}

/** Installs the newest version of a package of conda-forge. @param {string} name */
export function newestOfConda(name) {
  const folder = join(CACHE, name)
  const step = existsSync(join(folder, 'conda-meta', 'history')) ? 'update' : 'create'
  capture('micromamba', [step, '--yes', '--override-channels', '--channel', 'conda-forge', '--prefix', folder, name])
  return join(folder, 'bin')
}

/** Installs the newest version of a package of npm. @param {string} specifier such as `npm@latest` or `npm@10` */
export function newestOfNpm(specifier) {
  const cwd = join(CACHE, specifier.replace('@', '-'))
  rmSync(cwd, { recursive: true, force: true })
  mkdirSync(cwd, { recursive: true })
  capture('npm', ['install', '--prefix', cwd, '--ignore-scripts', '--no-audit', '--no-fund', specifier], { cwd })
  return join(cwd, 'node_modules', '.bin')
}

/** apt gets sources, lists and a status of its own, in which nothing is installed. @returns the paths of the packages */
function downloadFromUnstable(folder, names) {
  const [, release] = /^VERSION_CODENAME=(\w+)$/m.exec(readFileSync('/etc/os-release', 'utf8')) ?? []
  const targets = ['indextargets', '--no-release-info', '--format', '$(REPO_URI)', `Release: ${release}`]
  const [mirror] = /^\S+/.exec(capture('apt-get', targets)) ?? []
  if (mirror === undefined) throw new Error(`apt has no source for ${release}, whose mirror would also have Debian unstable`)
  for (const part of ['lists', 'archives']) mkdirSync(join(folder, part, 'partial'), { recursive: true })
  writeFileSync(join(folder, 'status'), '')
  writeFileSync(join(folder, 'sources.list'), `deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] ${mirror} unstable main\n`)
  const settings = `Dir::Etc::SourceList "${folder}/sources.list";
Dir::Etc::SourceParts "-";
Dir::State "${folder}";
Dir::State::Status "${folder}/status";
Dir::Cache "${folder}";
Acquire::Languages "none";
// The hooks of an update work on the files of the system.
#clear APT::Update;
`
  writeFileSync(join(folder, 'apt.conf'), settings)
  const aptGet = (...words) => capture('apt-get', ['--config-file', join(folder, 'apt.conf'), ...words])
  aptGet('update', '--error-on=any')
  aptGet('autoclean')
  aptGet('install', '--yes', '--download-only', '--no-install-recommends', ...names)
  const archives = readdirSync(join(folder, 'archives')).filter((name) => name.endsWith('.deb'))
  return archives.sort().map((name) => join(folder, 'archives', name))
}

/** Returns a script that becomes the program, so that its process has the id which its parent knows. */
function launcherOf(name) {
  const firmware = name.startsWith('qemu-system') ? '-L "$usr/share/qemu" -L "$usr/share/seabios" -L "$usr/lib/ipxe/qemu"' : ''
  return `#!/bin/sh
usr=\${0%/*}/../system/usr
lib=$usr/lib/x86_64-linux-gnu
QEMU_MODULE_DIR=$lib/qemu exec "$lib/ld-linux-x86-64.so.2" --library-path "$lib" "$usr/bin/${name}" "$@" ${firmware}
`
}
