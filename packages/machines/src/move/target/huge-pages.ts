// The kernel does not count its pool of huge pages as available memory, although a guest that is backed by it needs no other.
import { readdir, statfs } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { readKernelFile } from '@dwcp/base'
import type { MachineDefinition } from '../../qemu/definition.js'

const POOLS = '/sys/kernel/mm/hugepages'
const HUGETLBFS_MAGIC = 0x958458f6

/** The bytes of the huge pages that nobody has taken or reserved. It is 0 for a guest whose `args` ask for none. */
export async function hugePageBytesFor({ args, file }: Pick<MachineDefinition, 'args' | 'file'>, pools: string = POOLS): Promise<number> {
  const paths = args.flatMap(
    (word, at) => (/^--?mem-path$/.test(word) ? args[at + 1] : /mem-path(?:=|"\s*:\s*")([^,"]+)/.exec(word)?.[1]) ?? [],
  )
  const areHuge = await Promise.all(paths.map((path) => isOnHugePages(resolve(dirname(file), path))))
  if (!areHuge.includes(true) && !args.some((word) => /hugetlb(=|"\s*:\s*)(on|yes|true)/.test(word))) return 0
  const bytesIn = (pool: string): number => {
    const pages = (name: string): number => Number(readKernelFile(join(pools, pool), `${name}_hugepages`))
    return (pages('free') - pages('resv')) * Number(/\d+/.exec(pool)?.[0] ?? 0) * 1024
  }
  return (await readdir(pools).catch(() => [])).reduce((sum, pool) => sum + bytesIn(pool), 0)
}

/** The path may name a file that QEMU has yet to make. */
async function isOnHugePages(path: string): Promise<boolean> {
  const system = await statfs(path).catch(() => statfs(dirname(path)).catch(() => undefined))
  return system?.type === HUGETLBFS_MAGIC
}
