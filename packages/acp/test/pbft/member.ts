import { isDwcpError } from '@dwcp/interface'
import type { Program, SimNode } from '@dwcp/sim'
import { decodeTimestamped, encodeProposal } from '../../src/group/state/proposal.ts'
import type { Item, PbftContent } from '../../src/pbft/data/message.ts'
import type { PbftWrite } from '../../src/pbft/data/stored.ts'
import type { PbftOptions } from '../../src/pbft/options.ts'
import { Pbft } from '../../src/pbft/pbft.ts'
import type { MemberKey, Signatures } from '../../src/pbft/signatures.ts'
import type { Entry } from '../../src/raft/entry.ts'
import { decodePbftMessage, encodePbftMessage } from '../../src/wire/pbft-codec.ts'
import { type Checker, MACHINE } from './checker.ts'
import { digestOf } from './keys.ts'
import { type Image, Storage, snapshotOf, type Written } from './storage.ts'

/** An encoded message of the core, the digest of a wanted snapshot, or that snapshot. */
export type Wire = { readonly kind: string; readonly bytes: Uint8Array } | { readonly wanted: string } | { readonly image: Image }
export type MemberNode = SimNode<Wire, Written, object>

/** The transport carries no longer message. */
export const MESSAGE_BYTES = 131_072

/** What the members of one simulation share. */
export interface Group {
  readonly signatures: Signatures
  readonly options: PbftOptions
  /** The chance that a member begins a command or a read at a tick. */
  loadRatio: number
  carry(node: MemberNode, to: string, wire: Wire): void
}

export interface MemberOptions {
  readonly id: string
  readonly key: MemberKey
  readonly first: Image | undefined
  /** A liar has none. */
  readonly checker: Checker | undefined
}

export const commandNamed = (id: string): Item => ({
  kind: 'command',
  proposal: encodeProposal({ partition: MACHINE, id, version: 1, sinceIndex: 0, command: new Uint8Array(0) }),
})

/** Drives the core from one start to the next crash, as src/group/pbft/ does, and gives it commands and reads. */
export class Member implements Program<Wire> {
  readonly id: string
  readonly core: Pbft
  readonly node: MemberNode
  readonly group: Group
  /** The maps that the core was built with. All that it keeps of other members' messages is in them. */
  readonly maps: Map<unknown, unknown>[] = []
  appliedIndex: number
  /** How many of its own commands and reads were answered since its start. */
  readonly answered = { commands: 0, reads: 0 }
  image: Image | undefined
  readonly #checker: Checker | undefined
  readonly #storage: Storage
  readonly #name: string
  /** For each open read, the last entry that any member had applied when it began. */
  readonly #reads = new Map<number, number>()
  #state: string
  #timeMs: number
  /** The snapshots that wait for a stable checkpoint. */
  #taken: Image[] = []
  #received: Image | undefined
  #lastSent: { readonly content: PbftContent; readonly wire: Wire } | undefined
  #commands = 0
  #readCount = 0
  #hasOffered = false
  #isTurnDue = false
  #skewMs: number

  constructor(node: MemberNode, group: Group, { checker, first, id, key }: MemberOptions) {
    const { options, signatures } = group
    this.id = id
    this.node = node
    this.group = group
    this.#checker = checker
    this.#storage = new Storage(node.disk, signatures.configuration.members)
    const recovered = this.#storage.recover(first)
    this.image = recovered.image
    this.appliedIndex = this.image?.mark.index ?? 0
    this.#state = this.image?.state ?? ''
    this.#timeMs = this.image?.timeMs ?? 0
    this.#name = checker?.started(id, recovered) ?? node.id
    this.#skewMs = node.clock.nowMs() - node.clock.monotonicMs()
    this.core = notingMaps(this.maps, () => new Pbft({ id, key, signatures }, recovered, this.#timeMs, options))
  }

  receive(sender: string, wire: Wire): void {
    const from = sender.replace("'", '')
    if ('wanted' in wire) return this.serve(from, wire.wanted)
    if ('image' in wire) return this.#restore(wire.image)
    try {
      this.hear(from, decodePbftMessage(this.group.signatures, wire.bytes))
    } catch (error) {
      if (!isDwcpError(error, 'ERR_ACP_MALFORMED')) throw error
    }
  }

  tick(nowMs: number): void {
    const { core, node } = this
    if (!this.#hasOffered) this.#hasOffered = core.submit({ kind: 'offer', machine: MACHINE, version: 1 })
    const isLoaded = this.isLoaded && node.random.chance(this.group.loadRatio) && core.serves(MACHINE)
    if (isLoaded) this.#begin()
    const wanted = node.random.chance(0.3) ? core.wantedSnapshot : undefined
    if (wanted) this.group.carry(node, node.random.pick(wanted.sources) ?? '', { wanted: wanted.digest })
    if (this.#tell(nowMs) || isLoaded) this.#turn()
  }

  /** Encodes and sends a message. */
  transmit(to: string, content: PbftContent): void {
    if (this.#lastSent?.content !== content)
      this.#lastSent = { content, wire: { kind: content.kind, bytes: encodePbftMessage(this.group.signatures, content) } }
    this.group.carry(this.node, to, this.#lastSent.wire)
  }

  protected get isLoaded(): boolean {
    return true
  }

  protected hear(from: string, content: PbftContent): void {
    const message = { from, to: this.id, content }
    if (!this.core.accepts(message)) return
    this.core.step(message)
    this.#scheduleTurn()
  }

  protected send(to: string, content: PbftContent): void {
    this.#checker?.sent(this, content)
    this.transmit(to, content)
  }

  protected serve(to: string, digest: string): void {
    if (this.image && snapshotOf(this.image).digest === digest) this.group.carry(this.node, to, { image: this.image })
  }

  #begin(): void {
    if (this.node.random.chance(0.25)) {
      this.#readCount += 1
      if (this.core.read(this.#readCount)) this.#reads.set(this.#readCount, this.#checker?.appliedIndex ?? 0)
    } else if (this.core.submit(commandNamed(`${this.#name} ${this.#commands + 1}`))) {
      this.#commands += 1
      this.#checker?.submitted(this.#name, this.#commands)
    }
  }

  /** The core gets the clock that jumps, which is worse than the monotonic one of the real driver. */
  #tell(nowMs: number): boolean {
    const skewMs = nowMs - this.node.clock.monotonicMs()
    if (skewMs > this.#skewMs + 1) this.#checker?.clockJumped(skewMs - this.#skewMs)
    this.#skewMs = skewMs
    return this.core.tick(nowMs)
  }

  #scheduleTurn(): void {
    if (this.#isTurnDue) return
    this.#isTurnDue = true
    this.node.after(this.node.random.unit(), () => {
      this.#isTurnDue = false
      this.#turn()
    })
  }

  #turn(): void {
    this.#tell(this.node.clock.nowMs())
    const { committed, messages, reads, write } = this.core.ready()
    for (const { content, to } of messages) this.send(to, content)
    if (write) this.#write(write)
    for (const entry of committed) this.#apply(entry)
    for (const { id, index } of reads) {
      this.#checker?.read(this.id, this.#reads.get(id), index)
      this.#reads.delete(id)
      this.answered.reads += 1
    }
    this.#compact()
  }

  #write(write: PbftWrite): void {
    const image = write.snapshot && this.#received
    if (image) this.#taken = []
    this.#checker?.writing(this.id, write)
    this.#storage.write(write, image, () => {
      if (image) {
        this.image = image
        this.appliedIndex = image.mark.index
        this.#state = image.state
        this.#timeMs = image.timeMs
        this.#received = undefined
        this.#checker?.restored(this.id, image)
      }
      this.#checker?.stored(this.id, write)
      this.core.persisted(write)
      this.#scheduleTurn()
    })
  }

  #apply(entry: Entry): void {
    const { index, payload, term } = entry
    const command = payload.kind === 'command' ? decodeTimestamped(payload.command) : undefined
    this.#timeMs = command?.timeMs ?? this.#timeMs
    this.#state = digestOf(`${this.#state} ${index} ${term} ${payload.kind} ${command?.id} ${this.#timeMs}`)
    this.#checker?.applied(this, entry, this.#state)
    this.appliedIndex = index
    if (command?.id.startsWith(`${this.#name} `)) this.answered.commands += 1
    const point = payload.kind === 'empty' ? this.core.takePoint(index) : undefined
    if (point) this.#taken.push({ mark: point.mark, state: this.#state, timeMs: this.#timeMs })
  }

  #compact(): void {
    const [image] = this.#taken
    if (image === undefined || this.#received || !this.core.mayCompact(image.mark)) return
    this.#taken.shift()
    this.#storage.write({ ballot: undefined, records: [] }, image, () => {
      this.image = image
      this.core.compact(snapshotOf(image))
    })
  }

  #restore(image: Image): void {
    const snapshot = snapshotOf(image)
    if (snapshot.digest !== this.core.wantedSnapshot?.digest || !this.core.restore(snapshot)) return
    this.#received = image
    this.#turn()
  }
}

/** The core's fields are private, so its maps are noted while it makes them. */
function notingMaps<Value>(maps: Map<unknown, unknown>[], make: () => Value): Value {
  const Original = Map
  globalThis.Map = new Proxy(Original, {
    construct: (target, [entries]) => {
      const map = new target(entries)
      maps.push(map)
      return map
    },
  })
  try {
    return make()
  } finally {
    globalThis.Map = Original
  }
}
