import { connect } from 'node:net'
import type { AmstTransport } from '@dwcp/amst'
import { disposable, patientClock, SharedAbort } from '@dwcp/base'
import type { Address, Clock, NodeId } from '@dwcp/interface'
import { isLoopback, isPrivate } from './advertised-address.js'
import type { PeerList } from './peer-directory.js'

/** Lets a node ask a peer whether that one can dial it, and answers such questions. */
export interface DialBack extends Disposable {
  ask(peer: NodeId): void
}

interface DialBackParts {
  readonly transport: Pick<AmstTransport, 'send' | 'receive' | 'sessionStats'>
  readonly peers: Pick<PeerList, 'lookup'>
  readonly isMember: (peer: NodeId) => boolean
  readonly onAnswer: (peer: NodeId, isReached: boolean) => void
  readonly clock: Clock
}

/** Nodes of former versions ignore this channel. A message is one byte. */
const CHANNEL = 'dial-back'
const ASK = 0
const REACHED = 1
const NOT_REACHED = 2
/** TCP sends a lost first packet again after one second. */
const CONNECT_MS = 2000

/** The test is a bare TCP connection, since a TLS handshake is the costly part of a session. */
export function openDialBack({ transport, peers, isMember, onAnswer, clock }: DialBackParts): DialBack {
  const closing = new SharedAbort()
  const testing = new Set<NodeId>()
  const answer = async (peer: NodeId): Promise<void> => {
    const [address] = peers.lookup(peer)
    const host = transport.sessionStats(peer)?.streams[0]?.remoteHost
    if (address === undefined || host === undefined || testing.has(peer)) return
    testing.add(peer)
    // An address of the peer's own host or network would mean another machine here.
    const isElsewhere = (isLoopback(address) && !isLoopback({ host })) || (isPrivate(address) && !isPrivate({ host }))
    const isReached = !isElsewhere && (await connects(address, clock, closing.signal))
    testing.delete(peer)
    if (transport.sessionStats(peer) !== undefined) transport.send(peer, CHANNEL, Uint8Array.of(isReached ? REACHED : NOT_REACHED))
  }
  const receiver = transport.receive(CHANNEL, ({ nodeId }, [kind]) => {
    if (!isMember(nodeId)) return
    if (kind === ASK) void answer(nodeId)
    else if (kind === REACHED || kind === NOT_REACHED) onAnswer(nodeId, kind === REACHED)
  })
  return {
    ask: (peer) => void transport.send(peer, CHANNEL, Uint8Array.of(ASK)),
    ...disposable(() => {
      receiver[Symbol.dispose]()
      closing.abort()
    }),
  }
}

function connects({ host, port }: Address, clock: Clock, signal: AbortSignal): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port })
    const end = (isConnected: boolean): void => {
      timer[Symbol.dispose]()
      signal.removeEventListener('abort', fail)
      socket.destroy()
      resolve(isConnected)
    }
    const fail = (): void => end(false)
    const timer = patientClock(clock).after(CONNECT_MS, fail)
    signal.addEventListener('abort', fail)
    socket.on('error', fail).once('connect', () => end(true))
  })
}
