// One side of the WAN lab: clusters of one member each, and plain sockets for the baseline.
import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Control, startControl } from '@dwcp/control'
import { foundCluster, openIdentity, openTrustStore, startNode } from '@dwcp/core'
import { type Federation, type PeerCard, startFederation } from '@dwcp/federation'
import { answerParent } from '../../harness/process.js'

const PLAIN_PORT = 7000
/** Names of the greatest length make a large entry of few workloads. */
const NAME = 'w'.repeat(128)

const clusters: { readonly control: Control; readonly federation: Federation }[] = []
const sockets: Socket[] = []
let plainBytes = 0

/** All processes of a host share this clock. */
const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6

async function when(holds: () => Promise<boolean>): Promise<number> {
  while (!(await holds())) await sleep(2)
  return nowMs()
}

const peersOfAll = async (): ReturnType<Federation['peers']> =>
  (await Promise.all(clusters.map(({ federation }) => federation.peers()))).flat()

answerParent({
  async start({ directory, host, names }: { directory: string; host: string; names: readonly string[] }): Promise<readonly PeerCard[]> {
    for (const cluster of names) {
      const identity = join(directory, cluster, 'identity')
      await foundCluster(identity, { cluster, nodeId: 'a' })
      const tls = await openIdentity(identity)
      const trust = await openTrustStore(identity)
      const node = await startNode({ id: 'a', dataDirectory: join(directory, cluster, 'data'), tls, trust, group: { members: ['a'] } })
      const control = startControl(node)
      // The exported workloads are only listed.
      await control.setPaused(true)
      clusters.push({ control, federation: await startFederation(node, control, { directory: identity, listen: { host, port: 0 } }) })
    }
    const server = createServer((socket) => socket.on('data', ({ length }) => (plainBytes += length)).on('error', () => undefined))
    await once(server.listen(PLAIN_PORT, host), 'listening')
    return Promise.all(clusters.map(({ federation }) => federation.card()))
  },

  async link(cards: readonly PeerCard[]): Promise<void> {
    for (const { control } of clusters) await control.apply(cards)
    await when(async () => (await peersOfAll()).every(({ isLinked }) => isLinked))
  },

  /** @returns when it began. */
  async export(count: number): Promise<number> {
    const startMs = nowMs()
    await Promise.all(clusters.map(({ control }) => control.apply([{ kind: 'workload', name: NAME, program: 'kv', count, export: true }])))
    return startMs
  },

  /** @returns when each cluster here has so many workloads of each peer, and the size of such a list. */
  async heard(count: number): Promise<{ atMs: number; bytes: number }> {
    const atMs = await when(async () => (await peersOfAll()).every(({ workloads }) => workloads?.length === count))
    const lists = (await peersOfAll()).map(({ workloads = [] }) => workloads)
    if (!lists.every((list) => list.every(({ name }, index) => name === `${NAME}-${index}`)))
      throw new Error('a list of workloads is wrong')
    return { atMs, bytes: JSON.stringify(lists[0]).length }
  },

  async dial({ count, host }: { count: number; host: string }): Promise<void> {
    for (let index = 0; index < count; index++)
      sockets.push(connect({ host, port: PLAIN_PORT, noDelay: true }).on('error', () => undefined))
    await Promise.all(sockets.map((socket) => once(socket, 'connect')))
  },

  async write(bytes: number): Promise<number> {
    const startMs = nowMs()
    for (const socket of sockets) socket.write(Buffer.alloc(bytes))
    return startMs
  },

  async read(bytes: number): Promise<number> {
    const atMs = await when(async () => plainBytes >= bytes)
    plainBytes -= bytes
    return atMs
  },
})
