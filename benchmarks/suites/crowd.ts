import { type LabHost, type NatLab, natLabObstacle, openNatLab } from '@dwcp/sim/nat'
import { type Peer, startPeer } from '../harness/process.js'
import type { Case, Measurement, Suite } from '../harness/suite.js'
import { makeIdentities } from './crowd/identities.js'
import type { NodesOrder } from './crowd/nodes-process.js'
import { canGoOn } from './machines.js'
import { Stage } from './programs/stage.js'

const TIME = 'until all know each other and one write'
const MEMORY = "a relay's memory for each hidden node"
const RELAYS = ['relay-1', 'relay-2'] as const
const PORT = 7400
/** Fifty processes would measure how fast two cores start Node. */
const PROCESSES = 5
const NO_LOOPBACK = `nft 'add table ip apart; add chain ip apart in { type filter hook input priority 0; }; add rule ip apart in iif lo drop'`

const joining: Case = {
  name: '50 hidden nodes join two relays',
  metrics: [
    { name: TIME, unit: 's', better: 'lower', exact: false },
    { name: MEMORY, unit: 'MiB', better: 'lower', exact: false },
  ],
  // Each run has new processes, so there is nothing to warm up.
  warmups: 0,
  async open({ short }) {
    return {
      data: {
        kind: 'nodes with TLS that start at once, ten in a process behind a router, and of which no two can dial each other',
        bytes: 0,
      },
      contenders: [{ name: 'dwcp', ours: true, timeoutMs: 240_000, run: () => measure(short ? 2 : 10) }],
      [Symbol.asyncDispose]: async () => undefined,
    }
  },
}

export const suite: Suite = {
  name: 'crowd',
  purpose: 'Many nodes behind NAT start at once, and form a fleet through two relays.',
  tools: [],
  cases: async (context) => (canGoOn(context, 'the NAT lab', natLabObstacle()) ? [joining] : []),
}

async function measure(nodesInProcess: number): Promise<Measurement> {
  await using stage = new Stage()
  const root = stage.folder
  const lab = stage.hold(await openNatLab())
  const open = (host: LabHost): Peer =>
    stage.hold(startPeer(new URL('crowd/nodes-process.js', import.meta.url), (command) => host.command(command)))
  const start = (peer: Peer, order: Omit<NodesOrder, 'root'>): Promise<void> => peer.ask({ method: 'start', argument: { root, ...order } })
  const offices = Array.from({ length: PROCESSES }, (_, office) => Array.from({ length: nodesInProcess }, (_id, at) => `h${office}-${at}`))
  await makeIdentities(root, RELAYS[0], [RELAYS[1], ...offices.flat()])

  const relays: Peer[] = []
  const seeds: string[] = []
  for (const id of RELAYS) {
    const host = await lab.addPublicHost()
    const relay = open(host)
    await start(relay, { ids: [id], listen: { host: host.address, port: PORT }, join: seeds })
    relays.push(relay)
    seeds.push(`${host.address}:${PORT}`)
  }
  const crowds: { peer: Peer; ids: readonly string[] }[] = []
  for (const [at, ids] of offices.entries()) crowds.push({ peer: open(await hiddenHost(lab, at)), ids })
  const all = [...relays, ...crowds.map(({ peer }) => peer)]
  await Promise.all(all.map((peer) => peer.ready()))
  const resident = (): Promise<number[]> => Promise.all(relays.map((relay) => relay.ask<number>({ method: 'residentBytes' })))
  const before = await resident()

  const hidden = PROCESSES * nodesInProcess
  const beganMs = performance.now()
  await Promise.all(crowds.map(({ peer, ids }) => start(peer, { ids, join: seeds })))
  await crowds[0]?.peer.ask({ method: 'write' })
  await Promise.all(all.map((peer) => peer.ask({ method: 'untilAllKnow', argument: hidden + RELAYS.length })))
  const seconds = (performance.now() - beganMs) / 1000
  const grownBytes = Math.max(...(await resident()).map((bytes, at) => bytes - (before[at] ?? 0)))
  return { [TIME]: seconds, [MEMORY]: grownBytes / hidden / 2 ** 20 }
}

/** The host drops what it sends to itself, so that the nodes of its process need a relay for each other too. */
async function hiddenHost(lab: NatLab, number: number): Promise<LabHost> {
  const host = await (await lab.addRouter()).addHiddenHost(`192.168.1.${10 + number}`)
  await host.run(NO_LOOPBACK)
  return host
}
