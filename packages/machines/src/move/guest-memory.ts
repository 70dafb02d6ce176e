import type { MappedBlock } from '@dwcp/native-rdma/internal/pipe'
import * as v from 'valibot'
import type { QemuProcess } from '../qemu/qemu-process.js'

/** The first address of the guest above the ROMs of a PC. The main memory begins at 0, and has this address at the same offset. */
const PROBED_ADDRESS = 1 << 20

// The node's free memory is also QEMU's, since that inherits the node's cgroup.
export { freeMemoryBytes } from '@dwcp/base'

/** Finds the block of the main memory in QEMU's own process. */
export async function findMainMemory({ pid, qmp }: QemuProcess): Promise<MappedBlock | undefined> {
  const answer = await qmp.query(v.string(), 'human-monitor-command', { 'command-line': `gpa2hva ${PROBED_ADDRESS}` })
  const [, name, address] = /\((.+)\) is (0x[0-9a-f]+)/.exec(answer) ?? []
  return name === undefined ? undefined : { name, pid, address: Number(address) - PROBED_ADDRESS }
}
