import { readFileSync } from 'node:fs'
import { freemem } from 'node:os'
import { join } from 'node:path'

/** A limit of memory, and how much of it is left. */
interface MemoryLimit {
  readonly limitBytes: number
  readonly freeBytes: number
}

/**
 * The folders of the cgroups that limit this process's cores and memory: its own, and those above it, such as a slice of systemd.
 *
 * @param root - The folder that has `proc` and `sys`.
 */
export function cgroupFolders(root: string): readonly string[] {
  return readKernelFile(root, 'proc/self/cgroup')
    .split('\n')
    .flatMap((line) => {
      // Version 2 names no controller. Version 1 has a tree for each.
      const [, controllers, path] = /^\d+:([^:]*):(.*)$/.exec(line) ?? []
      if (controllers === undefined || path === undefined || !/^$|(^|,)(cpu|memory)(,|$)/.test(controllers)) return []
      const steps = path.split('/').filter((step) => step !== '' && step !== '..')
      // A container may see its own cgroup at the top of the tree, whatever the path says.
      return Array.from({ length: steps.length + 1 }, (_, depth) => join(root, 'sys/fs/cgroup', controllers, ...steps.slice(0, depth)))
    })
}

/** The memory limits of {@link cgroupFolders}. Cached files that were not used lately count as free, since the kernel drops them first. */
export function memoryLimits(root: string): readonly MemoryLimit[] {
  return cgroupFolders(root).flatMap((folder) => {
    const numberIn = (name: string): number => Number(readKernelFile(folder, name))
    // No limit is written as `max`, or has no file.
    const limits = ['memory.max', 'memory.high', 'memory.limit_in_bytes'].map(numberIn).filter((limit) => limit > 0)
    if (limits.length === 0) return []
    const stat = readKernelFile(folder, 'memory.stat')
    const [, idleBytes = 0] = /^total_inactive_file (\d+)$/m.exec(stat) ?? /^inactive_file (\d+)$/m.exec(stat) ?? []
    const usedBytes = (numberIn('memory.current') || numberIn('memory.usage_in_bytes')) - Number(idleBytes)
    return limits.map((limitBytes) => ({ limitBytes, freeBytes: limitBytes - usedBytes }))
  })
}

/** Gives an empty text for a file that cannot be read: other systems have no such files, and a sandbox may hide them. */
export function readKernelFile(folder: string, name: string): string {
  try {
    return readFileSync(join(folder, name), 'utf8').trim()
  } catch {
    return ''
  }
}

/** The memory that this host can still give to this process and its children. */
export function freeMemoryBytes(): number {
  return Math.min(freemem(), ...memoryLimits('/').map((limit) => limit.freeBytes))
}
