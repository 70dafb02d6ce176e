// The messages are described in docs/internals/wire/relay.md.
import { randomBytes } from 'node:crypto'
import type { Socket } from 'node:net'
import { disposable, messageOf } from '@dwcp/base'
import type { Clock, NodeId } from '@dwcp/interface'
import { amstError } from '../errors.js'
import { mergeLimits } from '../limits.js'
import { encodeHello, type HelloOf } from '../protocol/handshake-messages.js'
import { CALL_CHANNEL, TICKET_BYTES, TICKET_CHANNEL } from '../protocol/relay-messages.js'
import type { TcpSession } from '../session/session.js'
import { joinSockets } from './join-sockets.js'
import { Quota } from './quota.js'
import type { RelayLimits, RelayOptions } from './relay-options.js'

export interface RelayEnvironment {
  readonly allows: NonNullable<RelayOptions['allows']>
  readonly limits: RelayOptions['limits']
  readonly clock: Clock
  readonly sessionWith: (peer: NodeId) => TcpSession | undefined
}

/** Enough for a hundred hidden nodes that all talk to each other. A pair takes two descriptors. */
const DEFAULT_RELAY_LIMITS: RelayLimits = {
  pairs: 4096,
  pairsPerCaller: 512,
  waiting: 1024,
  waitingPerCaller: 128,
  tickets: 4096,
  ticketsPerCaller: 256,
}
const TICKET_MS = 60_000
/** How long a target may take to call back. */
const CALL_MS = 10_000
const NAME_BYTES_MAX = 1024

interface Ticket extends Disposable {
  readonly caller: TcpSession
  readonly target: NodeId
}

/** What a session has at the relay. It all ends with the session. */
interface Holdings {
  readonly tickets: Set<Ticket>
  /** The connections of the pairs of which it is the caller or the target. */
  readonly sockets: Set<Socket>
}

/** Joins the connections of callers with those of targets that it has asked to call back. It reads nothing of what they then send. */
export class Relay {
  readonly #environment: RelayEnvironment
  readonly #quotas: Readonly<Record<'pairs' | 'tickets' | 'waiting', Quota>>
  readonly #sessions = new Map<TcpSession, Holdings>()
  /** By their bytes in hex. */
  readonly #tickets = new Map<string, Ticket>()
  /** Takes the target's connection for each waiting caller, by the token in hex. */
  readonly #waiting = new Map<string, (callee: Socket) => void>()

  /** @throws RangeError for a wrong limit. */
  constructor(environment: RelayEnvironment) {
    this.#environment = environment
    const limits = mergeLimits(DEFAULT_RELAY_LIMITS, environment.limits ?? {}, 2 ** 31 - 1)
    this.#quotas = { pairs: new Quota('pairs', limits), tickets: new Quota('tickets', limits), waiting: new Quota('waiting', limits) }
  }

  /** Gives tickets to the peer of a direct session, and leads to it, until the session is over. */
  serve(session: TcpSession): void {
    const holdings: Holdings = { tickets: new Set(), sockets: new Set() }
    this.#sessions.set(session, holdings)
    session.handle(TICKET_CHANNEL, async (name) => this.#issue(session, name))
    void session.closed.then(() => {
      this.#sessions.delete(session)
      for (const ticket of holdings.tickets) ticket[Symbol.dispose]()
      for (const socket of holdings.sockets) socket.destroy()
    })
  }

  /** Whether a pair would end with this session. */
  needs(session: TcpSession | undefined): boolean {
    return session !== undefined && (this.#sessions.get(session)?.sockets.size ?? 0) > 0
  }

  /** Takes the connection of a caller or a target. Resolves when it is joined. @throws the refusal to send on it. */
  async accept(socket: Socket, hello: HelloOf<'relay' | 'callBack'>): Promise<void> {
    if (hello.kind === 'relay') return await this.#lead(socket, this.#redeem(hello.ticket))
    const join = this.#waiting.get(hex(hello.token))
    if (join) join(socket)
    // No refusal is sent: the target would take it for the first bytes of a caller.
    else socket.destroy()
  }

  #issue(caller: TcpSession, name: Uint8Array): Uint8Array {
    if (name.byteLength > NAME_BYTES_MAX) throw amstError('ERR_AMST_LIMIT', `a name has at most ${NAME_BYTES_MAX} bytes`)
    const target = this.#targetFor(caller, Buffer.from(name).toString()).peer.nodeId
    const counted = this.#quotas.tickets.take(caller.peer.nodeId)
    const bytes = randomBytes(TICKET_BYTES)
    const held = this.#sessions.get(caller)?.tickets
    const remove = (): void => {
      counted[Symbol.dispose]()
      expiry[Symbol.dispose]()
      held?.delete(ticket)
      this.#tickets.delete(hex(bytes))
    }
    const expiry = this.#environment.clock.after(TICKET_MS, remove)
    const ticket: Ticket = { caller, target, ...disposable(remove) }
    held?.add(ticket)
    this.#tickets.set(hex(bytes), ticket)
    return bytes
  }

  #targetFor(caller: TcpSession, name: NodeId): TcpSession {
    const target = this.#environment.sessionWith(name)
    if (target === undefined || !this.#sessions.has(target)) throw amstError('ERR_AMST_RELAY', 'that node has no session with the relay')
    if (this.#environment.allows(caller.peer, target.peer)) return target
    throw amstError('ERR_AMST_RELAY', `the relay does not serve "${caller.peer.nodeId}", or does not lead to that node`)
  }

  #redeem(bytes: Uint8Array): Ticket {
    const ticket = this.#tickets.get(hex(bytes))
    if (ticket === undefined) throw amstError('ERR_AMST_RELAY', 'the ticket is unknown, used or expired')
    ticket[Symbol.dispose]()
    return ticket
  }

  async #lead(socket: Socket, { caller, target: name }: Ticket): Promise<void> {
    const { clock } = this.#environment
    const target = this.#targetFor(caller, name)
    using _waiting = this.#quotas.waiting.take(caller.peer.nodeId)
    const counted = this.#quotas.pairs.take(caller.peer.nodeId)
    const joined = Promise.withResolvers<void>()
    const token = randomBytes(TICKET_BYTES)
    const fail = (why: string): void => {
      if (this.#waiting.delete(hex(token))) joined.reject(amstError('ERR_AMST_RELAY', `that node did not call back: ${why}`))
    }
    let openSockets = 0
    const hold = (held: Socket): void => {
      const sets = [caller, target].map((session) => this.#sessions.get(session)?.sockets)
      for (const set of sets) set?.add(held)
      openSockets += 1
      held.once('close', () => {
        for (const set of sets) set?.delete(held)
        fail('the caller has gone')
        openSockets -= 1
        if (openSockets === 0) counted[Symbol.dispose]()
      })
    }
    hold(socket)
    this.#waiting.set(hex(token), (callee) => {
      if (socket.destroyed) return void callee.destroy()
      this.#waiting.delete(hex(token))
      hold(callee)
      socket.write(encodeHello({ kind: 'joined' }))
      joinSockets(socket, callee, clock)
      joined.resolve()
    })
    using _late = clock.after(CALL_MS, () => fail(`${CALL_MS} ms have passed`))
    target.request(CALL_CHANNEL, token, { timeoutMs: CALL_MS }).catch((error: unknown) => fail(messageOf(error)))
    await joined.promise
  }
}

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')
