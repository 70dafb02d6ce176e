// One connection of a unix socket, carried between two nodes as two objects, one for each direction.
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { codeOf, messageOf } from '@dwcp/base'
import { DwcpError, type MessageTransport, type NodeId } from '@dwcp/interface'
import { framed, headerFrame, STREAM_CHANNEL, type StreamHeader } from './relay-messages.js'

/** Connects to a socket on which libvirt has made QEMU listen. The signal ends the connection. */
export async function connectToQemu(path: string, self: NodeId, signal: AbortSignal): Promise<Socket> {
  signal.throwIfAborted()
  const socket = connect({ path, allowHalfOpen: true })
  const cut = (): void => void socket.destroy(new Error('the node is closing'))
  signal.addEventListener('abort', cut)
  // Whoever reads or writes next learns of an error.
  socket.on('error', () => undefined).once('close', () => signal.removeEventListener('abort', cut))
  try {
    await once(socket, 'connect')
    return socket
  } catch (cause) {
    const why = codeOf(cause) === 'ENOENT' ? 'libvirt has not made it; is that the host to which --connect leads?' : messageOf(cause)
    throw new DwcpError('ERR_MIGRATION_LIBVIRT', `${self} cannot open ${path}: ${why}`, { cause })
  }
}

/** Sends what a socket reads, until it ends. */
export async function sendSocket(
  socket: Socket,
  header: StreamHeader,
  { transport, to, signal }: { readonly transport: MessageTransport; readonly to: NodeId; readonly signal: AbortSignal },
  onBytes?: (bytes: number) => void,
): Promise<void> {
  async function* frames(): AsyncGenerator<Uint8Array, void, undefined> {
    yield headerFrame(header)
    // The other direction may go on after this one has ended.
    for await (const piece of socket.iterator({ destroyOnReturn: false })) {
      onBytes?.(piece.length)
      yield framed(piece)
    }
  }
  try {
    await transport.sendObject(to, STREAM_CHANNEL, { stream: frames() }, { class: 'migration', signal })
  } catch (error) {
    socket.destroy()
    throw error
  }
}

/** Writes frames to a socket, and ends that direction. */
export async function feedSocket(socket: Socket, frames: AsyncIterable<Uint8Array>): Promise<void> {
  try {
    // A frame is valid only until the next one is asked for.
    for await (const frame of frames)
      await new Promise<void>((resolve, reject) => socket.write(frame, (error) => (error ? reject(error) : resolve())))
    socket.end()
  } catch (error) {
    socket.destroy()
    throw error
  }
}
