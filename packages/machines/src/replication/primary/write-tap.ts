// QEMU copies each write of the guest to a small NBD server in the node, and completes it only when that has answered.

import { setMaxListeners } from 'node:events'
import type { Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { type LinkedAbort, onAbort } from '@dwcp/base'
import * as v from 'valibot'
import { tapNode, topNode } from '../../disks/open-drives.js'
import { machineError } from '../../errors.js'
import type { MachineDefinition } from '../../qemu/definition.js'
import { diskNode, type QemuProcess } from '../../qemu/qemu-process.js'
import type { Qmp } from '../../qemu/qmp.js'
import { SocketReader } from '../../qemu/stream/socket-reader.js'
import { type DiskWrite, MAX_WRITE_BYTES } from './changes.js'
import { type Hold, removeTop, Trims } from './trims.js'

/** Takes a write, whose bytes it may keep. The guest waits for the promise. */
type OnWrite = (write: DiskWrite) => Promise<void> | undefined

/** The handshake of the old style needs no answer, and QEMU's client still takes it. */
const GREETING = '4e42444d414749430000420281861253'
/** The server has flags, and takes flushes and zeros. */
const FLAGS = 1 | 4 | 64
const COMMAND = { write: 1, flush: 3, writeZeroes: 6 } as const
const REPLY = Buffer.from('6744669800000000', 'hex')
const POLL_MS = 2
const Jobs = v.array(v.object({ id: v.string(), status: v.string() }))
const Nodes = v.array(
  v.object({
    'node-name': v.string(),
    'dirty-bitmaps': v.optional(v.array(v.object({ name: v.optional(v.string()), count: v.number() })), []),
  }),
)

const sinkNode = (index: number): string => `dwcp-sink-${index}`

/**
 * Resolves when `onWrite` hears of each further write, in an order that the guest could have caused. QEMU lets the guest go on writing when
 * the copy fails, so `ending` is aborted then. Aborting it ends the copy.
 *
 * @returns a function after which the space that the guest trims is given back. It never rejects.
 */
export async function tapWrites(
  qemu: QemuProcess,
  { disks }: MachineDefinition,
  { hold, onWrite }: { readonly onWrite: OnWrite; readonly hold?: Hold | undefined },
  ending: LinkedAbort,
): Promise<() => Promise<void>> {
  const { qmp } = qemu
  const { signal } = ending
  // Each disk listens to it several times.
  setMaxListeners(0, signal)
  const jobs = disks.map((_, index) => tapNode(index))
  const fail = (error: unknown): void => ending.abort(error)
  const trims = disks.map(({ size }, index) => hold && new Trims(qemu, { index, sizeBytes: size }, hold, signal))
  const hear: OnWrite = (write) => {
    trims[write.disk]?.recordWrite(write)
    return onWrite(write)
  }
  await removeTaps(qmp, disks.length)
  const follow = ({ id, status }: Readonly<Record<string, unknown>>): void => {
    if (jobs.some((job) => job === id) && ['waiting', 'aborting', 'concluded'].some((end) => end === status))
      fail(machineError('ERR_MACHINE_QEMU', 'QEMU has stopped copying the writes of the guest'))
  }
  qmp.events.on('JOB_STATUS_CHANGE', follow)
  onAbort(signal, () => qmp.events.off('JOB_STATUS_CHANGE', follow))
  const mirror = async (index: number, size: number): Promise<void> => {
    const name = `tap${index}.sock`
    let added: Promise<unknown> | undefined
    // QEMU answers this command only after the handshake.
    const add = async (): Promise<void> => {
      const server = { type: 'unix', path: qemu.pathOf(name) }
      added = qmp.call('blockdev-add', { driver: 'nbd', 'node-name': sinkNode(index), server }).catch(fail)
    }
    serve(await qemu.accept(name, signal, add, false), index, size, hear).catch(fail)
    await added
    const job = { 'job-id': tapNode(index), 'filter-node-name': tapNode(index), device: diskNode(index), target: sinkNode(index) }
    await qmp.call('blockdev-mirror', { ...job, sync: 'none', 'copy-mode': 'write-blocking' })
  }
  // After a move, answers wait for this. All commands end before a failure counts, so that the next attempt meets none.
  await Promise.all(disks.map(({ size }, index) => mirror(index, size).catch(fail)))
  signal.throwIfAborted()
  const isReady = async (): Promise<boolean> => {
    if ((await qmp.query(Jobs, 'query-jobs')).some(({ id, status }) => jobs.includes(id) && status !== 'ready')) return false
    // A write that began with the job is copied late. A transaction waits for it, and the job's bitmap then shows it.
    await qmp.call('transaction', { actions: [] })
    const nodes = await qmp.query(Nodes, 'query-named-block-nodes', { flat: true })
    return nodes.every((node) => node['dirty-bitmaps'].every(({ count, name }) => name !== undefined || count === 0))
  }
  while (!(await isReady())) await sleep(POLL_MS, undefined, { signal })
  signal.throwIfAborted()
  return async () => {
    // Best effort: a QEMU without that filter only keeps the space of what its guest trims.
    for (const each of trims) if (!signal.aborted) await each?.begin().catch(() => undefined)
  }
}

/** Removes what an earlier attempt, or an earlier process of the node, has left in QEMU. */
export async function removeTaps(qmp: Qmp, disks: number): Promise<void> {
  const jobs = Array.from({ length: disks }, (_, index) => tapNode(index))
  const left = async (): Promise<readonly string[]> =>
    (await qmp.query(Jobs, 'query-jobs')).flatMap(({ id }) => (jobs.includes(id) ? [id] : []))
  // The job may be ending by itself.
  for (const device of await left()) await qmp.call('block-job-cancel', { device, force: true }).catch(() => undefined)
  while ((await left()).length > 0) await sleep(POLL_MS)
  const nodes = (await qmp.query(Nodes, 'query-named-block-nodes', { flat: true })).map((node) => node['node-name'])
  for (const index of jobs.keys()) {
    if (nodes.includes(topNode(index))) await removeTop(qmp, index)
    if (nodes.includes(sinkNode(index))) await qmp.call('blockdev-del', { 'node-name': sinkNode(index) })
  }
}

/** Rejects when the connection ends. */
async function serve(socket: Socket, disk: number, sizeBytes: number, onWrite: OnWrite): Promise<never> {
  const hello = Buffer.alloc(152)
  hello.write(GREETING, 'hex')
  hello.writeBigUInt64BE(BigInt(sizeBytes), 16)
  hello.writeUInt32BE(FLAGS, 24)
  socket.write(hello)
  const input = new SocketReader(socket)
  try {
    // Ends with the connection.
    for (;;) {
      const head = await input.read(28)
      const type = head.readUInt16BE(6)
      const offsetBytes = Number(head.readBigUInt64BE(16))
      const lengthBytes = head.readUInt32BE(24)
      if (type === COMMAND.writeZeroes) await onWrite({ disk, offsetBytes, lengthBytes })
      else if (type === COMMAND.write) {
        for (let at = 0; at < lengthBytes; at += MAX_WRITE_BYTES) {
          const bytes = await input.read(Math.min(MAX_WRITE_BYTES, lengthBytes - at))
          await onWrite({ disk, offsetBytes: offsetBytes + at, lengthBytes: bytes.length, bytes })
        }
      } else if (type !== COMMAND.flush) throw machineError('ERR_MACHINE_QEMU', 'QEMU has stopped copying the writes of the guest')
      socket.write(Buffer.concat([REPLY, head.subarray(8, 16)]))
    }
  } finally {
    socket.destroy()
  }
}
