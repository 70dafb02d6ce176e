import type { Socket, TcpNetConnectOpts } from 'node:net'
import { chunksOf, dialled } from './wire.ts'

/** Chooses the connection for chunk `id` of `chunks`. */
export type Deal = (id: number, connections: number, chunks: number) => number

/** The choice of a real v1 node for 5 chunks on 3 connections: the first one travels alone, the others together. */
export const AS_SEEN: Deal = (id, connections) => (id === 0 ? connections - 1 : 0)
export const IN_TURN: Deal = (id, connections) => id % connections

/**
 * A v1 sender that follows docs/internals/wire/v1-amst.md and does not use the code under test. It opens all connections, sends one object
 * after the other on them, and gets no answers.
 */
export class V1Sender {
  readonly sockets: readonly Socket[]
  readonly #deal: Deal

  private constructor(sockets: readonly Socket[], deal: Deal) {
    this.sockets = sockets
    this.#deal = deal
  }

  static async connect(address: TcpNetConnectOpts, connections: number, deal: Deal = AS_SEEN): Promise<V1Sender> {
    return new V1Sender(await Promise.all(Array.from({ length: connections }, () => dialled(address))), deal)
  }

  /** Sends the first `count` chunks of an object, or all of them. Resolves when the system has taken them. */
  async send(object: Uint8Array, chunkBytes: number, count: number = Number.POSITIVE_INFINITY): Promise<void> {
    const chunks = chunksOf(object, chunkBytes)
    await Promise.all(
      chunks.slice(0, count).map((chunk, id) => {
        const socket = this.sockets[this.#deal(id, this.sockets.length, chunks.length)]
        return new Promise<void>((resolve, reject) => socket?.write(chunk, (error) => (error ? reject(error) : resolve())))
      }),
    )
  }

  /** Ends all connections after their data, as the system does when a sender finishes or dies. */
  end(): void {
    for (const socket of this.sockets) socket.end()
  }
}
