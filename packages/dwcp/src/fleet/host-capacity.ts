import { readFileSync } from 'node:fs'
import { availableParallelism, totalmem } from 'node:os'
import { join } from 'node:path'
import type { NodeResources } from './fleet-types.js'

/**
 * What this process may use: the cores and the memory of its host, within the limits of its cgroup and of those above it. Node is not
 * asked for them. Node 20 reads no CPU quota, Node 24 rounds it to whole cores, and neither looks at a parent such as a slice of systemd.
 *
 * @param root - The folder that has `proc` and `sys`.
 */
export function hostCapacity(root = '/'): NodeResources {
  const cpuMilli = [1000 * allowedCores(root)]
  const memoryBytes = [totalmem(), process.constrainedMemory()]
  for (const line of read(root, 'proc/self/cgroup').split('\n')) {
    // Version 2 names no controller. Version 1 has a tree for each.
    const [, controllers, path] = /^\d+:([^:]*):(.*)$/.exec(line) ?? []
    if (controllers === undefined || path === undefined || !/^$|(^|,)(cpu|memory)(,|$)/.test(controllers)) continue
    const steps = path.split('/').filter((step) => step !== '' && step !== '..')
    // A container may see its own cgroup at the top of the tree, whatever the path says.
    for (let depth = 0; depth <= steps.length; depth += 1) {
      const folder = join(root, 'sys/fs/cgroup', controllers, ...steps.slice(0, depth))
      const [quota, period] = (read(folder, 'cpu.max') || `${read(folder, 'cpu.cfs_quota_us')} ${read(folder, 'cpu.cfs_period_us')}`).split(
        ' ',
      )
      cpuMilli.push(Math.ceil((1000 * Number(quota)) / Number(period)))
      memoryBytes.push(...['memory.max', 'memory.high', 'memory.limit_in_bytes'].map((name) => Number(read(folder, name))))
    }
  }
  return { cpuMilli: leastOf(cpuMilli), memoryBytes: leastOf(memoryBytes) }
}

function allowedCores(root: string): number {
  const list = /^Cpus_allowed_list:\s*(\S+)$/m.exec(read(root, 'proc/self/status'))?.[1]
  if (list === undefined) return availableParallelism()
  // The list may name cores that are not plugged in.
  const online = coresIn(read(root, 'sys/devices/system/cpu/online') || list)
  return coresIn(list).filter((core) => online.includes(core)).length || availableParallelism()
}

/** Reads a list such as `0-3,8`. */
const coresIn = (list: string): readonly number[] =>
  list.split(',').flatMap((range) => {
    const [first = 0, last = first] = range.split('-').map(Number)
    return Array.from({ length: last - first + 1 }, (_, index) => first + index)
  })

/** No limit is written as `max` or -1, or has no file. */
const leastOf = (limits: readonly number[]): number => Math.min(...limits.filter((limit) => limit > 0))

function read(folder: string, name: string): string {
  try {
    return readFileSync(join(folder, name), 'utf8').trim()
  } catch {
    // Other systems have no such files, and a sandbox may hide them.
    return ''
  }
}
