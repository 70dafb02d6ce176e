import { Notifier, sleepUntilAborted, unlessAborted, untilAborted } from '@dwcp/base'
import type { BorderNote, BorderRecord, PeerSpec } from '@dwcp/control'
import type { ClusterId, NodeId } from '@dwcp/interface'
import * as v from 'valibot'
import { type Border, nodesOf } from './border.js'
import { describeCluster, type Entry, EntrySchema, type EntryWriter } from './entry.js'
import type { Parts } from './parts.js'
import { STATEMENTS_MAX, statementsAbout } from './peer-trust.js'

/** An entry is a message, since an object would take further round trips. An empty message confirms it. */
const CHANNEL = 'catalogue'
const RECEIPT = new Uint8Array(0)
/** Changes come in bursts, for which one entry is made. */
const COLLECT_MS = 10
/** The pause after each write to the store, which a peer must not be able to keep busy. */
const PAUSE_MS = 250
/** Failures to dial or to send cause no event, so a round is made at least this often. */
const TICK_MS = 500

interface Heard extends Entry {
  /** When it arrived, or when its link was lost. */
  readonly heardMs: number
}

/**
 * Sends this cluster's entry to each border node of each peer, whenever it changes and whenever a session opens. Nobody passes on the
 * entry of another, so none can be forged. What arrives goes to the store in brief, for the members that have no link.
 */
export class Catalogue {
  readonly #parts: Parts
  readonly #border: Border
  readonly #address: string
  readonly #changed = new Notifier()
  readonly #heard = new Map<NodeId, Heard>()
  /** The entry that each node was sent in its present session, as JSON. */
  readonly #sent = new Map<NodeId, string>()
  /** The nodes that have not confirmed their last entry. On a slow link, the entries in between are so left out. */
  readonly #unconfirmed = new Set<NodeId>()
  #isStoring = false
  /** Undefined when this cluster may have changed. */
  #write: EntryWriter | undefined

  constructor(parts: Parts, border: Border, address: string) {
    this.#parts = parts
    this.#border = border
    this.#address = address
    border.transport.receive(CHANNEL, ({ nodeId }, message) => this.#receive(nodeId, message))
  }

  /** The entry of the highest revision among a cluster's linked nodes, or else the one that was heard last. */
  entry(cluster: ClusterId): Heard | undefined {
    const heard = (nodes: readonly NodeId[]): Heard[] =>
      nodes.flatMap((node) => this.#heard.get(node) ?? []).sort((one, other) => other.heardMs - one.heardMs)
    const [best] = heard(this.#border.linked(cluster)).sort((one, other) => other.offer.revision - one.offer.revision)
    return best ?? heard(nodesOf(this.#border.spec(cluster)))[0]
  }

  /** Runs until the federation closes. */
  async run(): Promise<void> {
    const { clock, closing: signal, control, logger, node, tickClock, trust } = this.#parts
    const follow = async <T>(changes: AsyncIterable<T>, on = (_change: T): unknown => (this.#write = undefined)): Promise<void> => {
      for await (const change of untilAborted(changes, signal)) {
        on(change)
        this.#changed.notify()
      }
    }
    const following = Promise.allSettled([
      follow(control.changes(signal)),
      follow(node.fleet.changes({ signal })),
      follow(trust.statementChanges()),
      follow(this.#border.transport.peers({ signal }), ({ kind, peer: { nodeId } }) => kind !== 'path' && this.#onSession(nodeId, kind)),
    ])
    while (!signal.aborted) {
      const changed = this.#changed.wait()
      const startMs = clock.monotonicMs()
      using _tick = tickClock.after(TICK_MS, () => this.#changed.notify())
      try {
        // Until the store is read, the revocations in it are not known.
        if (control.borders.revision >= 0) this.#round()
      } catch (error) {
        logger.warn({ error }, 'the catalogue could not be brought up to date')
      }
      await sleepUntilAborted(clock, Math.max(COLLECT_MS, 4 * (clock.monotonicMs() - startMs)), signal)
      await unlessAborted(signal, changed).catch(() => undefined)
    }
    await following
  }

  #round(): void {
    const { control, node, trust } = this.#parts
    const specs = control.borders.cards()
    const records = control.borders.all()
    const notes = [...records.values()].flatMap(({ peers }) => peers)
    const nodes = new Set(specs.flatMap(nodesOf))
    for (const name of this.#heard.keys()) if (!nodes.has(name)) this.#heard.delete(name)
    this.#border.trust.update(specs, (cluster) => [
      ...notes.flatMap(({ name, statements }) => (name === cluster ? statements : [])),
      ...nodesOf(this.#border.spec(cluster)).flatMap((name) => this.#heard.get(name)?.statements ?? []),
    ])
    this.#write ??= describeCluster(this.#parts, statementsAbout([...records.keys()], trust.statements()).slice(-STATEMENTS_MAX))
    for (const spec of specs) this.#tell(spec, this.#write)
    const stored = records.get(node.id)
    const peers = specs.map((spec) =>
      this.#note(
        spec,
        stored?.peers.find(({ name }) => name === spec.name),
      ),
    )
    const record = { address: this.#address, peers }
    if (!this.#isStoring && JSON.stringify(record) !== JSON.stringify(stored)) void this.#store(record)
  }

  #tell(spec: PeerSpec, write: EntryWriter): void {
    const { control } = this.#parts
    const { transport } = this.#border
    const linked = this.#border.linked(spec.name)
    // A new revision alone is no news.
    const text = write(spec, 0)
    for (const to of nodesOf(spec)) {
      // The transport dials only while it has something to send, and a spare receipt does no harm.
      if (!linked.includes(to)) transport.send(to, CHANNEL, RECEIPT)
      else if (this.#sent.get(to) === text || this.#unconfirmed.has(to)) continue
      else if (transport.send(to, CHANNEL, Buffer.from(write(spec, control.borders.revision)))) {
        this.#sent.set(to, text)
        this.#unconfirmed.add(to)
      }
    }
  }

  async #store(record: BorderRecord): Promise<void> {
    const { closing, control, logger, node, tickClock } = this.#parts
    this.#isStoring = true
    await control.borders.put(node.id, record).catch((error: unknown) => logger.debug({ error }, 'the catalogue was not stored'))
    await sleepUntilAborted(tickClock, PAUSE_MS, closing)
    this.#isStoring = false
    this.#changed.notify()
  }

  #note(spec: PeerSpec, stored: BorderNote | undefined): BorderNote {
    const { name } = spec
    const isLinked = this.#border.linked(name).some((one) => this.#heard.has(one))
    const { heardMs, offer } = this.entry(name) ?? stored ?? {}
    const [refusal = 'it has not answered'] = nodesOf(spec).flatMap((one) => this.#border.refusals.get(one) ?? [])
    return { name, problem: isLinked ? undefined : refusal, offer, heardMs, statements: this.#border.trust.statements(name) }
  }

  #onSession(peer: NodeId, kind: 'up' | 'down'): void {
    const heard = this.#heard.get(peer)
    this.#parts.logger.info({ peer }, kind === 'up' ? 'the link to this peer is open' : 'the link to this peer is lost')
    this.#border.refusals.delete(peer)
    if (kind === 'up') return
    this.#sent.delete(peer)
    this.#unconfirmed.delete(peer)
    if (heard !== undefined) this.#heard.set(peer, { ...heard, heardMs: this.#parts.clock.nowMs() })
  }

  /** @throws if the message is no entry. The transport logs that. */
  #receive(from: NodeId, message: Uint8Array): void {
    this.#changed.notify()
    if (message.length === 0) return void this.#unconfirmed.delete(from)
    this.#border.transport.send(from, CHANNEL, RECEIPT)
    const entry = v.parse(EntrySchema, JSON.parse(new TextDecoder().decode(message)))
    this.#heard.set(from, { ...entry, heardMs: this.#parts.clock.nowMs() })
  }
}
