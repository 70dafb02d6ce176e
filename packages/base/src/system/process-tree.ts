import { spawnSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import { readKernelFile } from '../host/cgroups.js'
import { isRunning } from './processes.js'
import { system } from './system.js'

const POLL_MS = 20

/**
 * Ends a process and all its descendants. If only a script itself were ended, its present step would go on. Processes that still run after
 * `graceMs` are killed. Resolves when none is left. Windows cannot ask a process to end, so there all are killed at once.
 */
export async function endProcessTree(root: number, graceMs: number): Promise<void> {
  if (!system().hasSignals) return killTreeOnWindows(root)
  const killAtMs = performance.now() + graceMs
  let tree = withDescendants([root])
  signalAll(tree, 'SIGTERM')
  while (tree.size > 0 && performance.now() < killAtMs) {
    await wait(Math.min(POLL_MS, graceMs))
    // Processes that are started for cleaning up belong to the tree too, and get the same time.
    tree = withDescendants(tree)
  }
  signalAll(tree, 'SIGKILL')
}

function killTreeOnWindows(root: number): void {
  // Without the path, Windows would look in the working directory first.
  const taskkill = join(process.env['SystemRoot'] ?? 'C:\\Windows', 'System32', 'taskkill.exe')
  if (spawnSync(taskkill, ['/F', '/T', '/PID', `${root}`], { stdio: 'ignore' }).status !== 0) signalAll(new Set([root]), 'SIGKILL')
}

function signalAll(tree: ReadonlySet<number>, signal: NodeJS.Signals): void {
  for (const pid of tree) {
    try {
      process.kill(pid, signal)
    } catch {
      // The process has ended, or belongs to another user.
    }
  }
}

/** The processes of `roots` that still run, and all their descendants. */
function withDescendants(roots: Iterable<number>): ReadonlySet<number> {
  const parents = system().isLinux ? parentsInProc() : parentsByPs()
  if (parents.size === 0) return new Set([...roots].filter(isRunning))
  const tree = new Set([...roots].filter((pid) => parents.has(pid)))
  // The loop also visits the processes that it adds.
  for (const pid of tree) for (const [child, parent] of parents) if (parent === pid) tree.add(child)
  return tree
}

/** The parent of each process. The map is empty if the system has no `/proc`. */
function parentsInProc(): ReadonlyMap<number, number> {
  const parents = new Map<number, number>()
  for (const name of namesIn('/proc')) {
    const pid = Number(name)
    if (!Number.isInteger(pid)) continue
    // It is empty if the process has ended in the meantime.
    const status = readKernelFile('/proc', `${name}/stat`)
    // The fields are read after the program's name, which may contain any character.
    const [state, parent] = status.slice(status.lastIndexOf(')') + 2).split(' ')
    if (status !== '' && state !== 'Z') parents.set(pid, Number(parent))
  }
  return parents
}

/** The same for macOS. The map is empty if `ps` does not tell. */
function parentsByPs(): ReadonlyMap<number, number> {
  const { output } = spawnSync('/bin/ps', ['-A', '-o', 'pid=', '-o', 'ppid=', '-o', 'stat='], { encoding: 'utf8' })
  const rows = [...(output?.[1] ?? '').matchAll(/^ *(\d+) +(\d+) +[^Z ]/gm)]
  return new Map(rows.map(([, pid, parent]) => [Number(pid), Number(parent)]))
}

function namesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder)
  } catch {
    return []
  }
}
