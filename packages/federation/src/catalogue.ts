import { messageOf, Notifier, readStreamLimited, sleepUntilAborted, unlessAborted, untilAborted } from '@dwcp/base'
import type { BorderNote, PeerSpec } from '@dwcp/control'
import type { ClusterId, IncomingObject, NodeId } from '@dwcp/interface'
import * as v from 'valibot'
import { type Border, nodesOf } from './border.js'
import { describeCluster, ENTRY_BYTES_MAX, type Entry, EntrySchema, type EntryWriter } from './entry.js'
import type { Parts } from './parts.js'
import { STATEMENTS_MAX, statementsAbout } from './peer-trust.js'

const CHANNEL = 'catalogue'
/** Changes come in bursts, for which one entry is made. */
const COLLECT_MS = 10
/** The pause after a failure, and after each write to the store, which a peer must not be able to keep busy. */
const PAUSE_MS = 250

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
  readonly #busy = new Set<string>()
  /** Undefined when this cluster may have changed. */
  #write: EntryWriter | undefined

  constructor(parts: Parts, border: Border, address: string) {
    this.#parts = parts
    this.#border = border
    this.#address = address
    border.transport.receiveObject(CHANNEL, ({ nodeId }, object) => this.#receive(nodeId, object))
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
    const { clock, closing: signal, control, logger, node, trust } = this.#parts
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
      const [changed, startMs] = [this.#changed.wait(), clock.monotonicMs()]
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
    if (JSON.stringify(record) !== JSON.stringify(stored))
      this.#once('the store', () => control.borders.put(node.id, record).then(() => this.#pause()))
  }

  #tell(spec: PeerSpec, write: EntryWriter): void {
    const { closing: signal, control } = this.#parts
    // A new revision alone is no news.
    const text = write(spec, 0)
    for (const to of nodesOf(spec).filter((one) => this.#sent.get(one) !== text)) {
      this.#once(to, async () => {
        const bytes = Buffer.from(write(spec, control.borders.revision))
        this.#sent.set(to, text)
        await this.#border.transport.sendObject(to, CHANNEL, bytes, { class: 'sync', signal })
      })
    }
  }

  /** Starts the work unless the last of its kind is under way. The next round sees what is left to do. */
  #once(key: string, work: () => Promise<void>): void {
    if (this.#busy.has(key)) return
    this.#busy.add(key)
    const failed = (error: unknown): Promise<void> => {
      this.#sent.delete(key)
      this.#parts.logger.debug({ to: key, error: messageOf(error) }, 'the catalogue was not passed on; trying again')
      return this.#pause()
    }
    void work()
      .catch(failed)
      .then(() => {
        this.#busy.delete(key)
        this.#changed.notify()
      })
  }

  #pause(): Promise<void> {
    return sleepUntilAborted(this.#parts.clock, PAUSE_MS, this.#parts.closing)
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
    if (heard !== undefined) this.#heard.set(peer, { ...heard, heardMs: this.#parts.clock.nowMs() })
  }

  async #receive(from: NodeId, { stream }: IncomingObject): Promise<void> {
    const bytes = await readStreamLimited(stream, 'an entry of the catalogue', { maxBytes: ENTRY_BYTES_MAX })
    this.#heard.set(from, { ...v.parse(EntrySchema, JSON.parse(bytes.toString())), heardMs: this.#parts.clock.nowMs() })
    this.#changed.notify()
  }
}
