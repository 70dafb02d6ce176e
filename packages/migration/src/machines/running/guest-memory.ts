import { freemem } from 'node:os'
import { memoryLimits } from '@dwcp/base'
import type { LeftMemory } from '@dwcp/interface'
import { type MappedBlock, processSource } from '@dwcp/native-rdma/pipe'
import * as v from 'valibot'
import type { QemuProcess } from '../qemu-process.js'
import { PAGE_BYTES } from '../stream/stream-format.js'
import type { StreamReader } from '../stream/stream-reader.js'

/** The first address of the guest above the ROMs of a PC. The main memory begins at 0, and has this address at the same offset. */
const PROBED_ADDRESS = 1 << 20

/** The memory that this host can still give. QEMU inherits the cgroup of its node. */
export function freeMemoryBytes(): number {
  return Math.min(freemem(), ...memoryLimits('/').map((limit) => limit.freeBytes))
}

/** Finds the block of the main memory in QEMU's own process. */
export async function findMainMemory({ pid, qmp }: QemuProcess): Promise<MappedBlock | undefined> {
  const answer = await qmp.query(v.string(), 'human-monitor-command', { 'command-line': `gpa2hva ${PROBED_ADDRESS}` })
  const [, name, address] = /\((.+)\) is (0x[0-9a-f]+)/.exec(answer) ?? []
  return name === undefined ? undefined : { name, pid, address: Number(address) - PROBED_ADDRESS }
}

/** Finds the pages of the main memory that an export has seen with content, in QEMU's own process. */
export async function readGuestMemory(qemu: QemuProcess, reader: StreamReader): Promise<Pick<LeftMemory, 'pages' | 'source'> | undefined> {
  const main = await findMainMemory(qemu)
  const block = reader.head.blocks.find((each) => each.name === main?.name)
  if (main === undefined || block === undefined) return undefined
  const all = reader.pagesWithContent()
  const indexOf = (page: number): number => all.findLastIndex((each) => each < page) + 1
  const pages = all.subarray(block.firstPage === 0 ? 0 : indexOf(block.firstPage), indexOf(block.firstPage + block.pages))
  if (2 * pages.length * PAGE_BYTES > freeMemoryBytes()) return undefined
  return { pages, source: processSource(main.pid, main.address - block.firstPage * PAGE_BYTES) }
}
