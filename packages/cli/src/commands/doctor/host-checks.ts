import { mkdtemp, open, rm, stat, statfs } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { system } from '@dwcp/base'
import type { ImageKernel, MachineHost } from '@dwcp/core/internal/machines'
import { quantile } from '../../quantile.js'
import { formatBytes, formatDuration } from '../../terminal/units.js'
import { type Finding, hostCommand, missing, ok, warning } from './check.js'

const OLDEST_NODE = 26
const SYNC_TRIES = 20
/** The names of file systems by their type in statfs, in hexadecimal (linux/magic.h). */
const FILE_SYSTEMS: Readonly<Record<string, string>> = {
  ef53: 'ext4',
  '58465342': 'xfs',
  '9123683e': 'btrfs',
  '2fc12fc1': 'zfs',
  '794c7630': 'overlayfs',
  '1021994': 'tmpfs',
  '6969': 'nfs',
  f2f52010: 'f2fs',
  '65735546': 'fuse',
}

/** QEMU before 9.0 can corrupt a guest’s RAM when it migrates under software emulation (fixed by 03bfc2188f06). */
const FIRST_GOOD_QEMU = 9

export function checkNode(): Finding {
  const text = `${process.version}, ${process.platform} ${process.arch}`
  return Number.parseInt(process.versions.node, 10) >= OLDEST_NODE ? ok(text) : missing(text, `install Node ${OLDEST_NODE} or later`)
}

export async function checkCompiler(): Promise<Finding> {
  const found = await Promise.all(['g++', 'make', 'python3'].map(async (tool) => ({ tool, answer: await hostCommand(tool, '--version') })))
  const absent = found.filter(({ answer }) => answer === undefined).map(({ tool }) => tool)
  const version = found[0]?.answer?.stdout.split('\n', 1)[0] ?? ''
  return absent.length === 0
    ? ok(version)
    : missing(`${absent.join(', ')} not here`, 'only to build the addon: apt-get install build-essential python3')
}

/** Checks the file system that contains `directory`, or will contain it, and measures how long a durable write takes there. */
export async function checkStorage(directory: string): Promise<Finding> {
  const parent = await nearestExisting(directory)
  const scratch = await mkdtemp(join(parent, '.dwcp-doctor-'))
  try {
    const { type, bavail, bsize } = await statfs(scratch)
    const kind = system().isLinux ? (FILE_SYSTEMS[type.toString(16)] ?? `file system 0x${type.toString(16)}`) : 'a file system'
    const syncMs = await syncLatency(join(scratch, 'probe'))
    const text = `${directory}: ${kind}, ${formatBytes(bavail * bsize)} free, fdatasync ${formatDuration(syncMs.p50)} (slowest of ${SYNC_TRIES}: ${formatDuration(syncMs.max)})`
    if (kind === 'tmpfs') return warning(text, 'a journal in memory does not outlive the host: choose a directory on a disk')
    return kind === 'nfs' ? warning(text, 'locks and durability of NFS depend on the server: choose a local disk') : ok(text)
  } finally {
    await rm(scratch, { recursive: true, force: true })
  }
}

async function nearestExisting(directory: string): Promise<string> {
  let folder = directory
  while (folder !== dirname(folder)) {
    const found = await stat(folder).catch(() => undefined)
    if (found !== undefined) return folder
    folder = dirname(folder)
  }
  return folder
}

async function syncLatency(path: string): Promise<{ readonly p50: number; readonly max: number }> {
  await using file = await open(path, 'w')
  const tookMs: number[] = []
  for (let turn = 0; turn < SYNC_TRIES; turn++) {
    await file.write(new Uint8Array(4096).fill(turn))
    const startedMs = performance.now()
    await file.datasync()
    tookMs.push(performance.now() - startedMs)
  }
  tookMs.sort((x, y) => x - y)
  return { p50: quantile(tookMs, 0.5), max: tookMs.at(-1) ?? 0 }
}

export function checkQemu({ accelerator, problem, version = '' }: MachineHost): Finding {
  if (problem !== undefined && !system().isLinux) return missing(problem)
  if (problem !== undefined) return missing(problem, 'only virtual machines need it; on Debian 12, bookworm-backports has a newer one')
  if (accelerator === 'kvm' || Number.parseInt(version, 10) >= FIRST_GOOD_QEMU) return ok(`version ${version}`)
  return warning(
    `version ${version}: under emulation it corrupts a moving guest’s RAM if that is a multiple of 256 KiB, so such machines are refused`,
    'add 8 KiB to "memory" in the definition, or use QEMU 9.0 or later (Debian 12: bookworm-backports), or KVM',
  )
}

export function checkKernel({ debianPackage, folder, isGiven, isPresent }: ImageKernel, isDebian: boolean): Finding {
  if (isPresent) return ok(`${folder}, ${isGiven ? 'named by DWCP_KERNEL' : `built from Debian’s ${debianPackage}`}`)
  const copy = 'run "dwcp kernel" on Debian for x86-64, copy the folder that it prints to this host, and name the copy in DWCP_KERNEL'
  if (isGiven) return missing(`DWCP_KERNEL is ${folder}, which lacks its files`, copy)
  const build = `"dwcp kernel" or the first image builds it from ${debianPackage}, which apt downloads. Without Debian’s mirrors, ${copy}`
  return missing(`not built yet, in ${folder}`, `only the first start of a container image needs it: ${isDebian ? build : copy}`)
}

export function checkKvm({ whyNoKvm }: MachineHost): Finding {
  if (whyNoKvm === undefined) return ok('virtual machines run on the processor itself')
  return missing(whyNoKvm, 'virtual machines are emulated, which is many times slower; KVM needs VT-x or AMD-V, and access to /dev/kvm')
}
