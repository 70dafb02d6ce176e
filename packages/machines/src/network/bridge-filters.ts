// The filters through which a node gets and gives the frames of a durable guest on a bridge (docs/internals/wire/bridges.md).
import { close, writeSync } from 'node:fs'
import type { Socket } from 'node:net'
import { borrowDescriptor } from '@dwcp/native-rdma/internal/pipe'
import { NETDEV, tapDescriptorsOf } from './bridge-card.js'
import { NO_DATA } from './packets.js'

/** What the filters need of a running QEMU. */
export interface FilteredQemu {
  readonly pid: number
  readonly qmp: { call(execute: string, values?: object): Promise<unknown> }
  pathOf(name: string): string
  accept(name: string, signal: AbortSignal, makeConnect: () => Promise<unknown>, reusesBuffers: boolean): Promise<Socket>
}

/** A frame behind its virtio header, which says what is left to do about its checksums and its segments. */
export interface TapFrame {
  readonly bytes: Buffer
  readonly headerBytes: number
}

/** Both ways of frames that a node can take. */
export interface BridgeFilters {
  /** Absent if this process cannot write to QEMU's tap device. */
  readonly toLan: ((bytes: Buffer) => void) | undefined
  /** Takes frames with their lengths before them. */
  toGuest(frames: readonly Buffer[]): void
  /** Decides whether the LAN's frames go to the node or straight to the guest. It holds from QEMU's next command on. */
  divert(isDiverted: boolean): void
}

/** The bytes of a frame are theirs only during the call. */
interface Listeners {
  readonly fromGuest: (frames: readonly TapFrame[]) => void
  readonly fromLan: (frames: readonly TapFrame[]) => void
}

/** QEMU calls the way from the guest to its tap device `rx`. */
const FILTERS = {
  fromguest: { end: 'outdev', queue: 'rx', vnet_hdr_support: true },
  fromlan: { end: 'outdev', queue: 'tx', vnet_hdr_support: true },
  toguest: { end: 'indev', queue: 'tx' },
} as const
/** The most that waits for a QEMU that does not read. */
const MAX_UNREAD_BYTES = 8 << 20
const PREFIX_BYTES = 8
/** QEMU's filters take no longer frame, and a guest could send one of any length. */
const MAX_FRAME_BYTES = 68 << 10

/** Puts the length of a frame before it. */
export function withLength(bytes: Buffer): Buffer {
  const frame = Buffer.allocUnsafe(4 + bytes.length)
  bytes.copy(frame, frame.writeUInt32BE(bytes.length))
  return frame
}

/**
 * Replaces the filters of an earlier process, which may have left half a frame in one. The LAN's frames are diverted at first.
 *
 * @param signals - `sending` ends the way to the LAN, and `all` the others.
 */
export async function attachFilters(
  qemu: FilteredQemu,
  listeners: Listeners,
  signals: Readonly<Record<'all' | 'sending', AbortSignal>>,
): Promise<BridgeFilters> {
  const { qmp } = qemu
  const attach = async (name: keyof typeof FILTERS, hear?: Listeners['fromLan']): Promise<Socket> => {
    const { end, ...filter } = FILTERS[name]
    const id = `dwcp-${name}`
    // A new QEMU has neither.
    await Promise.allSettled([qmp.call('object-del', { id }), qmp.call('chardev-remove', { id })])
    const addr = { type: 'unix', data: { path: qemu.pathOf(`${name}.sock`) } }
    const add = (): Promise<unknown> => qmp.call('chardev-add', { id, backend: { type: 'socket', data: { addr, server: false } } })
    const socket = await qemu.accept(`${name}.sock`, signals.all, add, hear !== undefined)
    // QEMU stands still while it cannot write a frame, so the socket is read from now on, and never paused.
    if (hear) readFrames(socket, hear)
    socket.resume()
    await qmp.call('object-add', { 'qom-type': 'filter-redirector', id, netdev: NETDEV, [end]: id, ...filter })
    return socket
  }
  const [toGuest] = await Promise.all([attach('toguest'), attach('fromlan', listeners.fromLan), attach('fromguest', listeners.fromGuest)])
  signals.sending.throwIfAborted()
  // A frame that QEMU had to write would wait while that is frozen, and might then go out after a failover.
  const tap = borrowTap(qemu.pid)
  return {
    toLan: tap === undefined ? undefined : writerTo(tap, signals.sending),
    toGuest(frames) {
      if (toGuest.writableLength < MAX_UNREAD_BYTES) toGuest.write(Buffer.concat(frames))
    },
    divert(isDiverted) {
      // This fails only when QEMU has ended.
      qmp.call('qom-set', { path: '/objects/dwcp-fromlan', property: 'status', value: isDiverted ? 'on' : 'off' }).catch(() => undefined)
    },
  }
}

/** Each frame has its length and that of its header before it. New buffers for them would cost a collection of garbage for every 30 MB. */
export function readFrames(socket: Pick<Socket, 'on'>, hear: Listeners['fromLan']): void {
  let joined = NO_DATA
  let restBytes = 0
  let skippedBytes = 0
  socket.on('data', (read: Buffer) => {
    if (joined.length < restBytes + read.length) joined = Buffer.concat([joined.subarray(0, restBytes)], 2 * (restBytes + read.length))
    const end = restBytes + read.copy(joined, restBytes)
    const frames: TapFrame[] = []
    let at = skippedBytes
    while (at + PREFIX_BYTES <= end) {
      const lengthBytes = joined.readUInt32BE(at)
      const next = at + PREFIX_BYTES + lengthBytes
      if (lengthBytes <= MAX_FRAME_BYTES) {
        if (next > end) break
        frames.push({ bytes: joined.subarray(at + PREFIX_BYTES, next), headerBytes: joined.readUInt32BE(at + 4) })
      }
      at = next
    }
    if (frames.length > 0) hear(frames)
    skippedBytes = Math.max(0, at - end)
    restBytes = at < end ? joined.copy(joined, 0, at, end) : 0
  })
}

function writerTo(tap: number, ending: AbortSignal): (bytes: Buffer) => void {
  ending.addEventListener('abort', () => close(tap, () => undefined))
  return (bytes) => {
    try {
      if (!ending.aborted) writeSync(tap, bytes)
    } catch {
      // The kernel refuses a malformed frame, and all while the device is down. They are lost, as they would be under QEMU.
    }
  }
}

/** A durable machine has no other tap device. Undefined where the system does not let this process have it. */
function borrowTap(pid: number): number | undefined {
  const [descriptor] = tapDescriptorsOf(pid)
  return descriptor === undefined ? undefined : borrowDescriptor(pid, descriptor)
}
