/** Runs some stand-ins. The first of them brings what all of them say to the real nodes, as gossip would. */
import type { AmstTransport } from '@dwcp/amst'
import type { Address } from '@dwcp/interface'
import { answerParent } from '../../../harness/process.js'
import { type Admitted, CLUSTER } from './population.js'
import { gossip, type Rack, StandIn, WORKLOADS_EACH } from './stand-in.js'
import { COUNT_MAX, MessageCodec, type Parcel, type Reply, type Request, type Rumour, SYNC_CHANNEL } from './wire.js'

export interface RackOrder extends Pick<Rack, 'authority' | 'version'> {
  readonly host: string
  readonly members: readonly Admitted[]
}

const FIRST_PORT = 10_000
const PARCELS_AT_ONCE = 128
/** A node drops the messages of a peer that has used up its budget. */
const REPEAT_MS = 5000
const WITNESSES = 3

const codec = new MessageCodec(CLUSTER)
const standIns = new Map<string, StandIn>()
/** The real nodes that run. */
let realNodes: ReadonlyMap<string, Address> = new Map()
let relay: AmstTransport
const waiting = new Map<number, (reply: Reply) => void>()
let requests = 0
const firstBatches: Parcel[] = []
/** The last incarnation of each real node that was passed on. */
const passedOn = new Map<string, number>()

const first = (count: number): readonly StandIn[] => [...standIns.values()].slice(0, count)

function named(id: string): StandIn {
  const standIn = standIns.get(id)
  if (standIn === undefined) throw new Error(`${id} does not run in this process`)
  return standIn
}

function tell(rumours: readonly Rumour[], to: readonly string[] = [...realNodes.keys()]): void {
  for (let at = 0; at < rumours.length; at += COUNT_MAX.rumours)
    for (const node of to) gossip(relay, node, { kind: 'rumours', rumours: rumours.slice(at, at + COUNT_MAX.rumours) })
}

/** Real nodes are seldom neighbours, so their claims reach each other only through stand-ins. */
function hear(rumours: readonly Rumour[]): void {
  for (const rumour of rumours) {
    const { id, incarnation, kind } = rumour
    const accused = kind === 'accusation' ? standIns.get(id) : undefined
    if (accused?.incarnation === incarnation) void accused.changeClaim().then((claim) => tell([claim]))
    if (kind !== 'claim' || !realNodes.has(id) || incarnation <= (passedOn.get(id) ?? 0)) continue
    passedOn.set(id, incarnation)
    tell([rumour], othersThan(id))
  }
}

/** The other real nodes, beginning with the one after this. */
function othersThan(node: string): readonly string[] {
  const all = [...realNodes.keys()]
  const at = all.indexOf(node)
  return [...all.slice(at + 1), ...all.slice(0, Math.max(0, at))]
}

function ask(to: string, request: Request, onReply: (reply: Reply) => void): void {
  waiting.set(++requests, onReply)
  relay.send(to, SYNC_CHANNEL, codec.encode({ ...request, id: requests }), { class: 'sync' })
}

/** A stand-in has no records of others, so the next real node answers for it. Each of those thus answers as often as it asks. */
function synchronize(through: AmstTransport, from: string, bytes: Uint8Array): void {
  const message = codec.decode(bytes)
  if (message?.kind === 'news')
    for (const node of othersThan(from)) relay.send(node, SYNC_CHANNEL, codec.encode(message), { class: 'sync' })
  if (message === undefined || !('id' in message)) return
  const { id } = message
  const answer = (reply: Reply): void => void through.send(from, SYNC_CHANNEL, codec.encode({ ...reply, id }), { class: 'sync' })
  if (message.kind === 'query' || message.kind === 'fetch') for (const next of othersThan(from).slice(0, 1)) ask(next, message, answer)
  else if (message.kind === 'store' || message.kind === 'push') answer({ kind: 'done' })
  else {
    waiting.get(id)?.(message)
    waiting.delete(id)
  }
}

async function push(parcels: readonly Parcel[], to: readonly string[] = [...realNodes.keys()]): Promise<void> {
  const pushTo = async (node: string): Promise<void> => {
    for (let at = 0; at < parcels.length; at += PARCELS_AT_ONCE) {
      const { promise, resolve } = Promise.withResolvers<Reply>()
      const attempt = (): void => ask(node, { kind: 'push', parcels: parcels.slice(at, at + PARCELS_AT_ONCE) }, resolve)
      using _repetition = setInterval(attempt, REPEAT_MS)
      attempt()
      await promise
    }
  }
  await Promise.all(to.map(pushTo))
}

answerParent({
  async start({ host, members, ...shared }: RackOrder) {
    const rack: Rack = { ...shared, realNodes: () => realNodes, hear, synchronize }
    for (const member of members) standIns.set(member.id, new StandIn(rack, member, { host, port: FIRST_PORT + standIns.size }))
    for (const standIn of standIns.values()) {
      await standIn.listen()
      firstBatches.push(...(await standIn.publish(WORKLOADS_EACH, 'sleeping')))
    }
    for (const standIn of first(1)) {
      standIn.isRelay = true
      relay = await standIn.wake()
    }
  },
  meet: (nodes: ReadonlyMap<string, Address>) => void (realNodes = nodes),
  announce: async (to: readonly string[]) => tell(await Promise.all(standIns.values().map((one) => one.claim())), to),
  publish: (to: readonly string[]) => push(firstBatches, to),
  /** The learners for which these have acknowledged the log up to this index. */
  following: (index: number) => first(Infinity).flatMap(({ learner }) => (learner.index >= index ? [learner.range] : [])),
  async changeClaim(id: string) {
    tell([await named(id).changeClaim()])
    return named(id).freeCpuMilli
  },
  wakeWorkload: async (id: string) => push(await named(id).publish(1, 'running')),
  admit: ({ statement, to }: { statement: string; to: string }) => relay.send(to, 'trust-news', Buffer.from(statement)),
  versions: () => first(Infinity).map(({ id, incarnation }) => ({ id, incarnation })),
  /** Each of the dead gets as many witnesses as make its verdict quickest. A node limits how often one member may accuse. */
  async accuse({ dead, from }: { dead: readonly Pick<StandIn, 'id' | 'incarnation'>[]; from: number }) {
    const all = first(Infinity)
    const witnessesOf = (at: number): readonly StandIn[] => all.slice((from + at) % (all.length - WITNESSES)).slice(0, WITNESSES)
    tell(await Promise.all(dead.flatMap((one, at) => witnessesOf(at).map((witness) => witness.accuse(one)))))
  },
})
