import { connect, listen, type Session, type SessionMode } from '@dwcp/amst'
import type { TlsCredentials } from '@dwcp/interface'
import { answerParent } from '../../harness/process.js'
import { pattern, patternAt } from '../transport/carrier.js'

/** Where to connect, and with which credentials. This file runs as a process of its own at each end of a session over the WAN lab. */
export interface WanConnect {
  readonly host: string
  readonly port: number
  readonly tls: TlsCredentials
}

export interface WanListen {
  readonly host: string
  readonly tls: TlsCredentials
  /** More addresses than `host`, one for each further path. */
  readonly addresses?: readonly string[]
}

export interface WanSent {
  /** The share that TCP sent again, over all streams. */
  readonly retransmittedRatio: number
  readonly streams: number
  readonly congestionControl: string
}

/** This is more than any link carries during a run. */
const ENDLESS_BYTES = 2 ** 36

let received = 0
let session: Session | undefined
let stopping = new AbortController()

answerParent({
  async listen({ host, tls, addresses = [] }: WanListen) {
    const server = await listen({ nodeId: 'receiver', host: addresses.length > 0 ? '0.0.0.0' : host, port: 0, tls, addresses })
    void takeAll(server)
    return { port: server.address.port }
  },
  /** Opens a new session for each transfer, because an old one has already learned what the link can do. */
  async connect({ host, port, tls }: WanConnect) {
    await session?.close()
    session = await connect({ host, port }, { nodeId: 'sender', tls })
    void takeObjects(session)
  },
  /** Sends an object to the other end, whichever end has opened the session. */
  async send({ bytes }: { bytes: number }): Promise<WanSent> {
    if (session === undefined) throw new TypeError('connect first')
    await session.send({ lengthBytes: bytes, stream: asyncOf(pattern(bytes)) }, { class: 'bulk' })
    return sentBy(session)
  },
  async setMode({ mode }: { mode: SessionMode }) {
    session?.setMode(mode)
  },
  /** Sends one object without an end until `stop` is called. */
  async sendOn(): Promise<void> {
    if (session === undefined) throw new TypeError('connect first')
    stopping = new AbortController()
    const { signal } = stopping
    await session.send({ lengthBytes: ENDLESS_BYTES, read: patternAt }, { class: 'bulk', signal }).catch((error: unknown) => {
      if (!signal.aborted) throw error
    })
  },
  async stop(): Promise<WanSent | undefined> {
    const sent = session && sentBy(session)
    stopping.abort()
    return sent
  },
  async streams() {
    return session?.stats().streams.length
  },
  async received() {
    return received
  },
})

async function takeAll(sessions: AsyncIterable<Session>): Promise<void> {
  for await (const one of sessions) {
    session = one
    void takeObjects(one)
  }
}

function sentBy(one: Session): WanSent {
  const { retransmittedRatio = Number.NaN, streams } = one.stats()
  return { retransmittedRatio, streams: streams.length, congestionControl: streams.at(-1)?.congestionControl ?? 'unknown' }
}

async function takeObjects(from: Session): Promise<void> {
  const { incoming } = from
  // Bytes are counted as they arrive, in any order. A transfer that is stopped rejects, which is no error here.
  const write = (_offset: number, bytes: Uint8Array): void => {
    received += bytes.byteLength
  }
  for await (const transfer of incoming) await transfer.saveTo({ write }).catch(() => undefined)
}

async function* asyncOf<T>(values: Iterable<T>): AsyncGenerator<T> {
  yield* values
}
