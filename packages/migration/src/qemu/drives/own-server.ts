// A QEMU has one NBD server. The driver's listens in the machine's directory, and any other is its user's.
import { DISK_SOCKET } from '../disk-export.js'
import type { QemuProcess } from '../qemu-process.js'

/** Stops the NBD server if an export or an arrival has started it, also one of an earlier process. */
export async function stopOwnServer(qemu: QemuProcess): Promise<void> {
  if (await ownServerListens(qemu)) await qemu.qmp.call('nbd-server-stop')
}

/** QEMU has no query for this, but it refuses a second server. */
export async function hasUserServer(qemu: QemuProcess): Promise<boolean> {
  if (await ownServerListens(qemu)) return false
  const refusal = await qemu.qmp.call('nbd-server-start', { addr: { type: 'unix', data: { path: qemu.pathOf(DISK_SOCKET) } } }).then(
    () => undefined,
    (error: unknown) => error,
  )
  qemu.qmp.closed.throwIfAborted()
  if (refusal === undefined) await qemu.qmp.call('nbd-server-stop')
  return refusal !== undefined
}

function ownServerListens(qemu: QemuProcess): Promise<boolean> {
  return qemu.connect(DISK_SOCKET, qemu.qmp.closed).then(
    (socket) => socket.destroy().destroyed,
    () => false,
  )
}
