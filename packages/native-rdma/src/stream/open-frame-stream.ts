import type { Socket } from 'node:net'
import { checkBytes, checkObject } from '@dwcp/base'
import { addonWith, type Backend } from '../addon/addon.js'
import { checkOptions } from '../addon/check-arguments.js'
import { streamError, unavailable } from '../addon/errors.js'
import { loadHash } from '../hash/load-hash.js'
import { descriptorOf } from './socket-options.js'
import { type FrameStream, type FrameStreamOptions, streamSettings } from './stream-contract.js'
import { SocketFrameStream } from './stream-js.js'
import { NativeFrameStream } from './stream-native.js'

/** Which implementation carries frames on a plain TCP socket on this host. `sealed` asks about streams with secrets. @public */
export function streamBackend(sealed = false): Backend {
  return choose(sealed).backend
}

/**
 * Carries frames on a connected socket. From now on nothing else may read from the socket or write to it. The addon takes the connection
 * over and carries it on a native thread, which hashes or encrypts, sends, receives and verifies. The socket object itself is closed, so
 * its server does not count it any more. Without the addon, and on a socket of `node:tls`, the socket is used as it is. Both speak the same
 * protocol.
 *
 * @throws RangeError for an option outside its range; `ERR_NATIVE_UNAVAILABLE` where the implementation that `backend` asks for is missing;
 * `ERR_NATIVE_PEER_LOST` where the socket is not connected any more.
 *
 * @example
 * ```ts
 * import { createServer, connect, type Socket } from 'node:net'
 * import { openFrameStream } from '@dwcp/native-rdma/stream'
 * const bodyBytesMax = new Map([[4, 65_536]])
 * const server = createServer(async (socket) => {
 *   const stream = await openFrameStream(socket, { bodyBytesMax })
 *   for await (const frames of stream.frames) console.log(frames.length)
 *   server.close()
 * }).listen(0, async () => {
 *   const socket = connect(Object(server.address()).port)
 *   await new Promise((done) => socket.once('connect', done))
 *   const stream = await openFrameStream(socket, { bodyBytesMax })
 *   stream.write({ type: 4, id: 1, sequence: 0, ack: 0, body: new Uint8Array(1000) })
 *   await stream.close()
 * })
 * ```
 * @public
 */
export async function openFrameStream(socket: Socket, options: FrameStreamOptions): Promise<FrameStream> {
  checkObject('socket', socket, 'pause', 'setNoDelay')
  checkOptions(options)
  checkObject('bodyBytesMax', options.bodyBytesMax, 'get')
  if (options.received !== undefined) checkBytes('received', options.received)
  const settings = streamSettings(options)
  const { addon, backend } = choose(settings.secrets !== undefined)
  const isPlain = !('encrypted' in socket)
  if (options.backend === 'native' && (!addon || !isPlain))
    throw unavailable('a native stream', isPlain ? backend.reason : 'the socket is one of node:tls')
  const isNative = addon !== undefined && isPlain && options.backend !== 'js'
  const hash = isNative ? undefined : await loadHash()
  socket.pause().setNoDelay(true)
  // libuv must have sent its data before another thread sends.
  if (isNative && socket.writableLength > 0) await new Promise((flushed) => socket.write('', flushed))
  const received = Buffer.concat([options.received ?? new Uint8Array(0), ...readBuffered(socket)])
  if (hash) {
    const reason = isPlain ? (options.backend === 'js' ? 'asked for' : backend.reason) : 'on a socket of node:tls'
    return new SocketFrameStream(socket, { kind: 'js', reason }, hash, received, settings)
  }
  const fd = descriptorOf(socket)
  if (!addon || fd === undefined) throw streamError('ERR_NATIVE_PEER_LOST', 'the socket is not connected')
  try {
    return new NativeFrameStream(addon, backend, fd, received, settings)
  } finally {
    // The stream has its own copy of the descriptor, so closing this one does not end the connection.
    socket.destroy()
  }
}

function choose(sealed: boolean): ReturnType<typeof addonWith> {
  const stream = addonWith('stream')
  if (!sealed || stream.addon === undefined) return stream
  const seal = addonWith('seal')
  return seal.addon === undefined
    ? seal
    : { ...stream, backend: { kind: 'native', reason: `${stream.backend.reason}, ${seal.backend.reason}` } }
}

/** Takes the bytes that Node has already read from the socket into its buffer. */
function readBuffered(socket: Socket): Buffer[] {
  const parts: Buffer[] = []
  for (let part: unknown = socket.read(); part instanceof Buffer; part = socket.read()) parts.push(part)
  return parts
}
