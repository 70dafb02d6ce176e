// Keeps the trust store of a client up to date. Statements flow only from nodes to clients, and only the authority's signature counts, so
// it does not matter which node gives them. The format is in docs/internals/wire/trust.md.

import type { Session } from '@dwcp/amst/sessions'
import type { Logger } from '@dwcp/interface'
import { TRUST_SERVICE } from '../links/link-monitor.js'
import type { StatementStore } from '../links/statement-store.js'
import { readText } from './membership-transport.js'
import { MAX_BYTES, STATE_CHANNEL, STATEMENTS_CHANNEL, statementsIn } from './statement-exchange.js'
import { readDigest, StatementIndex } from './statement-index.js'

const ANSWER_MS = 10_000

/** All sessions of a store share its index. */
const indexes = new WeakMap<StatementStore, StatementIndex>()

function indexOf(trust: StatementStore): StatementIndex {
  const index = indexes.get(trust) ?? new StatementIndex()
  indexes.set(trust, index)
  index.update(trust.statements())
  return index
}

/** Gives a client those of this node's statements that it may lack when it asks, and tells it when they change. */
export function serveStatements(session: Session, trust: StatementStore): void {
  let isFollowed = false
  const announceChanges = async (): Promise<void> => {
    isFollowed = true
    const changes = trust.statementChanges()[Symbol.asyncIterator]()
    void session.closed.then(() => changes.return?.())
    while (!(await changes.next()).done) session.notify(STATE_CHANNEL, new Uint8Array())
  }
  session.handle(STATE_CHANNEL, async (message) => {
    // A client that would miss a revocation has to connect again.
    if (!isFollowed) announceChanges().catch(() => session.destroy())
    const theirs = readDigest(message)
    if (theirs === undefined) throw new RangeError(`a digest of statements cannot have ${message.length} bytes`)
    const unsent = indexOf(trust).takeUnsent(session, theirs)
    if (unsent.length > 0) await session.send(Buffer.from(unsent.join('\n')), { name: STATEMENTS_CHANNEL, class: 'sync' })
    return undefined
  })
}

/**
 * Stores a node's statements, now and whenever they change.
 * Resolves when the first ones are stored, or to why the store refuses them. It never rejects.
 */
export async function followStatements(session: Session, trust: StatementStore, logger: Logger): Promise<unknown> {
  if (!session.stats().services?.includes(TRUST_SERVICE)) return undefined
  let refusal: unknown
  const peer = session.peer.nodeId
  const ask = async (): Promise<undefined> => {
    try {
      await session.request(STATE_CHANNEL, indexOf(trust).sums, { timeoutMs: ANSWER_MS })
    } catch (error) {
      logger.debug({ peer, error }, 'a node has not said who is admitted')
    }
  }
  session.receiveObject(STATEMENTS_CHANNEL, async ({ stream }) => {
    await trust.accept(statementsIn(await readText({ stream }, MAX_BYTES))).catch((error: unknown) => {
      refusal = error
      logger.warn({ peer, error }, 'the trust store has not taken the news of admitted and revoked nodes')
    })
  })
  session.handle(STATE_CHANNEL, ask)
  await ask()
  return refusal
}
