import { Duplex } from 'node:stream'
import { DwcpError } from '@dwcp/interface'

const BUFFER_BYTES = 64 << 10

/** One end of a connection within this process. It stands in for a socket where the node itself talks to a guest, so nothing listens on the host. */
export class InnerSocket extends Duplex {
  readonly connecting = false
  #peer: InnerSocket = this
  /** Completes the peer's write that waits for room here. */
  #onRoom: ((error?: Error) => void) | undefined

  static pair(): readonly [InnerSocket, InnerSocket] {
    const one = new InnerSocket({ highWaterMark: BUFFER_BYTES })
    const other = new InnerSocket({ highWaterMark: BUFFER_BYTES })
    one.#peer = other
    other.#peer = one
    return [one, other]
  }

  /** Ends the connection at once. The peer gets an error, and loses what it has not read. */
  resetAndDestroy(): void {
    this.#peer.destroy(resetError())
    this.destroy()
  }

  /** The peer is in this process, so it cannot vanish unseen. */
  setKeepAlive(): void {}

  override _read(): void {
    const onRoom = this.#onRoom
    this.#onRoom = undefined
    onRoom?.()
  }

  override _write(bytes: Buffer, _encoding: string, done: (error?: Error) => void): void {
    const peer = this.#peer
    if (peer.destroyed) done(resetError())
    else if (bytes.length === 0 || peer.push(bytes)) done()
    else peer.#onRoom = done
  }

  override _final(done: () => void): void {
    this.#peer.push(null)
    done()
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    // As with a socket, the peer can read all that this end has written before it closed.
    if (this.writableEnded && this.writableLength === 0 && this.#onRoom === undefined) this.#peer.push(null)
    else this.#peer.destroy(resetError())
    done(error)
  }
}

const resetError = (): Error => new DwcpError('ERR_MACHINE_STATE', 'the connection to the guest was reset')
