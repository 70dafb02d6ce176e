// A QEMU has one NBD server. The driver's listens in the machine's directory, and any other is its user's.
import type { Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { messageOf, SerialQueue } from '@dwcp/base'
import * as v from 'valibot'
import { diskNode, type QemuProcess } from './qemu-process.js'
import { NbdClient } from './stream/nbd-client.js'

export const DISK_SOCKET = 'disks.sock'

/** The exports of one QEMU that are in use, since a move and a keeper may read its disks at the same time. */
interface Server {
  readonly ids: Set<string>
  readonly turns: SerialQueue
}

const servers = new WeakMap<QemuProcess, Server>()
const Exports = v.array(v.object({ id: v.string() }))

/** A disk that is exported under the name `id`. The further fields are those of QEMU's `block-export-add`. */
interface DiskOffer {
  readonly id: string
  readonly node: string
  readonly [option: string]: unknown
}

/** Exports a disk for reading, until the result is disposed of. */
export const exportDisk = (qemu: QemuProcess, offer: DiskOffer): Promise<AsyncDisposable> => exportDisks(qemu, [offer])

/** As {@link exportDisk}, for all of these disks or none. No command waits for the answer to another disk's. */
export async function exportDisks(qemu: QemuProcess, offers: readonly DiskOffer[]): Promise<AsyncDisposable> {
  const { qmp } = qemu
  const { ids, turns } = serverOf(qemu)
  const added: string[] = []
  const add = async ({ id, node, ...options }: DiskOffer): Promise<void> => {
    await qmp.call('block-export-add', { type: 'nbd', id, name: id, 'node-name': node, ...options })
    ids.add(id)
    added.push(id)
  }
  const remove = async (): Promise<void> => {
    const own = added.splice(0)
    for (const id of own) ids.delete(id)
    if (qmp.closed.aborted) return
    if (ids.size === 0) return void (await qmp.call('nbd-server-stop'))
    await Promise.all(own.map((id) => qmp.call('block-export-del', { id, mode: 'hard' })))
    while ((await qmp.query(Exports, 'query-block-exports')).some(({ id }) => own.includes(id))) await sleep(1)
  }
  await turns.run(async () => {
    if (offers.length === 0) return
    if (ids.size === 0) await startServer(qemu)
    const failure = (await Promise.allSettled(offers.map(add))).find((result) => result.status === 'rejected')
    if (failure === undefined) return
    await remove()
    throw failure.reason
  })
  return { [Symbol.asyncDispose]: () => turns.run(async () => void (added.length > 0 && (await remove()))) }
}

/**
 * Connects to an export. If a handshake ends while a command such as `transaction` waits for the guest's writes, QEMU 10.0 spins, and its
 * guest stands still, for as long as that connection is open. So no command runs meanwhile.
 */
export function openExport(qemu: QemuProcess, id: string, signal: AbortSignal, context?: string): Promise<NbdClient> {
  return qemu.qmp.whileIdle(signal, async () => NbdClient.open(await qemu.connect(DISK_SOCKET, signal), id, context))
}

/** As {@link openExport}, with a connection for each thread of a pipe. */
export function openExportForPipe(qemu: QemuProcess, id: string, signal: AbortSignal, threads: number): Promise<readonly Socket[]> {
  return qemu.qmp.whileIdle(signal, () => NbdClient.openForPipe(() => qemu.connect(DISK_SOCKET, signal), id, threads))
}

/** Makes the QEMU of a guest that has arrived paused take its disks over. Otherwise it does that only when the guest runs. */
export async function activateDisks(qemu: QemuProcess, count: number): Promise<void> {
  const offers = Array.from({ length: count }, (_, index) => ({ id: diskNode(index), node: diskNode(index) }))
  await (await exportDisks(qemu, offers))[Symbol.asyncDispose]()
}

/** Stops the NBD server if an arrival or an earlier process has left it. */
export function stopOwnServer(qemu: QemuProcess): Promise<void> {
  const { ids, turns } = serverOf(qemu)
  return turns.run(async () => {
    if (ids.size === 0 && (await ownServerListens(qemu))) await qemu.qmp.call('nbd-server-stop')
  })
}

/** Says why the node cannot start its server, if it cannot. QEMU has no query for a user's server, but it refuses a second one. */
export function obstaclesToServer(qemu: QemuProcess): Promise<readonly string[]> {
  return serverOf(qemu).turns.run(async () => {
    if (await ownServerListens(qemu)) return []
    const refusal = await startServer(qemu).then(
      () => undefined,
      (error: unknown) => error,
    )
    qemu.qmp.closed.throwIfAborted()
    if (refusal === undefined) return qemu.qmp.call('nbd-server-stop').then(() => [])
    const reason = messageOf(refusal)
    return /already running/.test(reason)
      ? ["its QEMU runs an NBD server that is not the node's (end it with nbd-server-stop)"]
      : [`its QEMU cannot start an NBD server (${reason})`]
  })
}

/** Each disk has a connection for each lane. By default QEMU takes 100 in all, and leaves further ones waiting. */
export function startServer(qemu: QemuProcess): Promise<unknown> {
  return qemu.qmp.call('nbd-server-start', { addr: { type: 'unix', data: { path: qemu.pathOf(DISK_SOCKET) } }, 'max-connections': 0 })
}

function serverOf(qemu: QemuProcess): Server {
  const server = servers.get(qemu) ?? { ids: new Set(), turns: new SerialQueue() }
  servers.set(qemu, server)
  return server
}

function ownServerListens(qemu: QemuProcess): Promise<boolean> {
  return qemu.connect(DISK_SOCKET, qemu.qmp.closed).then(
    (socket) => socket.destroy().destroyed,
    () => false,
  )
}
