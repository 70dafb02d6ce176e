// A client on the LAN, for the server of the lab's guest that takes and gives bytes.
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { connect } from 'node:net'
import { answerParent } from '../../harness/process.js'

const PORT = 5001
const PIECE = randomBytes(1 << 20)

answerParent({
  /** Resolves to the milliseconds until all has arrived. The guest gives its bytes only when it has taken the client's. */
  async exchange({ host, toMiB, fromBytes }: { readonly host: string; readonly toMiB: number; readonly fromBytes: number }) {
    let bytes = 0
    const count = (length: number): boolean => (bytes += length) > 0
    const socket = connect({ host, port: PORT, onread: { buffer: Buffer.alloc(1 << 20), callback: count } })
    await once(socket, 'connect')
    const beganMs = performance.now()
    socket.write(Buffer.from(BigInt64Array.of(BigInt(toMiB * PIECE.length), BigInt(fromBytes)).buffer))
    for (let sent = 0; sent < toMiB; sent++) if (!socket.write(PIECE)) await once(socket, 'drain')
    await once(socket, 'close')
    if (bytes !== fromBytes) throw new Error(`the guest has given ${bytes} bytes instead of ${fromBytes}`)
    return performance.now() - beganMs
  },
})
