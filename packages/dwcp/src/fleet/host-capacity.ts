import { availableParallelism, totalmem } from 'node:os'
import { cgroupFolders, memoryLimits, readKernelFile as read } from '@dwcp/base'
import type { NodeResources } from './fleet-types.js'

/**
 * What this process may use: the cores and the memory of its host, within the limits of its cgroup and of those above it. Node is not
 * asked for them. Node 20 reads no CPU quota, Node 24 rounds it to whole cores, and neither looks at a parent such as a slice of systemd.
 *
 * @param root - The folder that has `proc` and `sys`.
 */
export function hostCapacity(root = '/'): NodeResources {
  const cpuMilli = [1000 * allowedCores(root)]
  for (const folder of cgroupFolders(root)) {
    const both = read(folder, 'cpu.max') || `${read(folder, 'cpu.cfs_quota_us')} ${read(folder, 'cpu.cfs_period_us')}`
    const [quota, period] = both.split(' ')
    cpuMilli.push(Math.ceil((1000 * Number(quota)) / Number(period)))
  }
  const memoryBytes = [totalmem(), process.constrainedMemory(), ...memoryLimits(root).map(({ limitBytes }) => limitBytes)]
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
