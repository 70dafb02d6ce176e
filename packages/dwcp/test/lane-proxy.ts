import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import type { Address } from '@dwcp/interface'
import { onTestFinished } from 'vitest'

export interface LaneProxy {
  readonly address: Address
  /** Resolves when the fault has been caused. */
  readonly struck: Promise<void>
  /** Lets the lanes go on that `hold` has stopped. */
  release(): void
}

export const hasPipes: boolean =
  process.platform === 'linux' && existsSync(new URL('../../native-rdma/build/Release/dwcp_native.node', import.meta.url))

/** The hello of a lane begins with the magic, its version and its kind. */
const LANE_HELLO = Buffer.from('AMS3\x01\x0b')
/** The fault comes when the lanes together have carried so much. */
const FAULT_AT_BYTES = 1 << 20

/** Forwards connections to a node. It cuts one lane, flips one bit in one, or holds all of them, and leaves the session alone. */
export async function openLaneProxy(to: Address, fault: 'cut' | 'flip' | 'hold'): Promise<LaneProxy> {
  const sockets = new Set<Socket>()
  const held = new Set<Socket>()
  const struck = Promise.withResolvers<void>()
  let leftBytes = FAULT_AT_BYTES
  let isReleased = false
  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({ ...to, noDelay: true })
    let isLane: boolean | undefined
    near.on('data', (piece: Buffer) => {
      isLane ??= piece.subarray(0, LANE_HELLO.length).equals(LANE_HELLO)
      const isDue = isLane && leftBytes >= 0 && leftBytes < piece.length
      if (isDue) struck.resolve()
      if (isDue && fault === 'cut') near.destroy()
      if (isDue && fault === 'flip') piece.writeUInt8(piece.readUInt8(leftBytes) ^ 1, leftBytes)
      if (isLane) leftBytes -= piece.length
      if (isLane && leftBytes < 0 && fault === 'hold' && !isReleased) held.add(near.pause())
      if (!near.destroyed) far.write(piece)
    })
    far.pipe(near)
    near.on('close', () => far.end())
    far.on('close', () => near.destroy())
    for (const socket of [near, far]) sockets.add(socket.on('error', () => undefined))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy()
    server.close()
  })
  return {
    address: { host: '127.0.0.1', port: (server.address() as AddressInfo).port },
    struck: struck.promise,
    release() {
      isReleased = true
      for (const socket of held) socket.resume()
    },
  }
}
