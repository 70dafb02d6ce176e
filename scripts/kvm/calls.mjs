// Counts with the kernel's trace points how often a QEMU calls KVM. Unlike strace, they leave its threads free for the node to hold.
import assert from 'node:assert/strict'
import { mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

const INSTANCES = '/sys/kernel/tracing/instances'
const KVM_RUN = 0xae80
const KVM_GET_DIRTY_LOG = 0x4010ae42

/**
 * Counts the calls of `ioctl` during a move, but for those that run the guest. QEMU makes any number of rounds, and in each it reads the
 * dirty log of each of the guest's few slots of memory. So those readings are counted too.
 *
 * @param {number} pid
 * @param {() => Promise<unknown>} move
 */
export async function countCalls(pid, move) {
  const ends = [`cmd != ${KVM_RUN}`, `cmd == ${KVM_GET_DIRTY_LOG}`].map((filter, index) =>
    begin(`dwcp-${process.pid}-${index}`, pid, filter),
  )
  /** @type {number[]} */
  let counts = []
  await move().finally(() => (counts = ends.map((end) => end())))
  const [calls = 0, logs = 0] = counts
  assert.ok(logs > 0, 'QEMU was seen to read its dirty logs')
  return { calls, logs }
}

/** @param {string} name @param {number} pid @param {string} filter @returns a function that ends the count, and returns it */
function begin(name, pid, filter) {
  const folder = join(INSTANCES, name)
  mkdirSync(folder)
  const event = 'events/syscalls/sys_enter_ioctl'
  const settings = {
    // The thread that migrates does not exist yet.
    'options/event-fork': '1',
    set_event_pid: readdirSync(`/proc/${pid}/task`).join(' '),
    [`${event}/filter`]: filter,
    [`${event}/enable`]: '1',
  }
  for (const [file, value] of Object.entries(settings)) writeFileSync(join(folder, file), value)
  return () => {
    writeFileSync(join(folder, event, 'enable'), '0')
    const stats = readdirSync(join(folder, 'per_cpu')).map((cpu) => readFileSync(join(folder, 'per_cpu', cpu, 'stats'), 'utf8'))
    rmdirSync(folder)
    return [...stats.join('').matchAll(/^(?:entries|overrun): (\d+)/gm)].reduce((sum, [, count]) => sum + Number(count), 0)
  }
}
