import type { Socket } from 'node:net'
import { streamSecrets } from '@dwcp/native-rdma/stream'
import { amstError } from '../errors.js'
import { fingerprint } from '../protocol/credentials.js'
import { encodeHello, type HelloOf } from '../protocol/handshake-messages.js'
import type { ReplayWindow } from '../protocol/replay-window.js'
import type { TcpSession } from '../session/session.js'
import type { Stream } from '../streams/stream.js'

export interface Joinable {
  readonly session: TcpSession
  /** The id of its caller's key. Further streams need the same one. */
  readonly fingerprint: string
  /** How many streams it may have. */
  readonly streams: number
  /** Keying material exported from the session's TLS connection; undefined for plaintext. */
  readonly key: Uint8Array | undefined
  /** The numbers of the encrypted streams that have joined. Each is accepted once. */
  readonly serials: ReplayWindow
}

/** The sessions of a listener, by what further streams name them with. */
export class JoinableSessions {
  readonly #bySecret = new Map<string, Joinable>()
  readonly #byTag = new Map<string, Joinable>()

  get size(): number {
    return this.#bySecret.size
  }

  [Symbol.iterator](): Iterator<TcpSession> {
    return [...this.#bySecret.values()].map(({ session }) => session)[Symbol.iterator]()
  }

  /** Adds a session until it is over. */
  add(secret: Buffer, tag: Buffer, joinable: Joinable): void {
    const secretHex = secret.toString('hex')
    const tagHex = tag.toString('hex')
    this.#bySecret.set(secretHex, joinable)
    this.#byTag.set(tagHex, joinable)
    void joinable.session.closed.then(() => {
      this.#bySecret.delete(secretHex)
      this.#byTag.delete(tagHex)
    })
  }

  /** Ends a session that has lost its connection, to make room for a new caller: its own caller may never come back. */
  makeRoom(): void {
    for (const [secret, { session }] of this.#bySecret) {
      if (!session.streams.isEmpty) continue
      const count = this.#bySecret.size
      this.#bySecret.delete(secret)
      return session.lose(amstError('ERR_AMST_LIMIT', `${count} sessions are open`, { retryable: true }))
    }
  }

  /** Adds a stream whose caller knows the secret of a session. @throws `ERR_AMST_REFUSED` or `ERR_AMST_LIMIT` */
  join(socket: Socket, rest: Buffer, { index, secret }: HelloOf<'join'>): void {
    const joinable = this.#bySecret.get(Buffer.from(secret).toString('hex'))
    // Both cases get the same answer, so that guessing a secret reveals nothing.
    if (!joinable || joinable.fingerprint !== fingerprint(socket)) throw amstError('ERR_AMST_REFUSED', 'no such session')
    if (index >= joinable.streams) throw amstError('ERR_AMST_LIMIT', `stream ${index} is past the ${joinable.streams} of this session`)
    socket.write(encodeHello({ kind: 'joined' }))
    joinable.session.streams.add(index, { socket, rest })
  }

  /** Adds a lane whose caller has a ticket from its session. @throws `ERR_AMST_REFUSED` */
  joinLane(socket: Socket, hello: HelloOf<'lane'>): void {
    const lanes = this.#byTag.get(Buffer.from(hello.tag).toString('hex'))?.session.lanes
    if (lanes === undefined) throw amstError('ERR_AMST_REFUSED', 'no such session')
    lanes.join(socket, hello)
  }

  /**
   * Adds a stream that is encrypted with the keys of a session, which its first frame will prove.
   *
   * @returns undefined if no session accepts it.
   */
  joinSealed(socket: Socket, rest: Buffer, { index, serial, tag }: HelloOf<'seal'>): Stream | undefined {
    const joinable = this.#byTag.get(Buffer.from(tag).toString('hex'))
    if (joinable?.key === undefined || index >= joinable.streams || !joinable.serials.isNew(serial)) return undefined
    const secrets = streamSecrets({ shared: joinable.key, serial, isCaller: false })
    return joinable.session.streams.add(index, { socket, rest, secrets, prove: () => joinable.serials.take(serial) })
  }
}
