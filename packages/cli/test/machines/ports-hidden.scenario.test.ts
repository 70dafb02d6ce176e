import { join } from 'node:path'
import { type DwcpNode, type NodeOptions, startNode } from '@dwcp/core'
import { createQemuDriver } from '@dwcp/core/machines'
import { enroll, foundCluster, installBundle, openIdentity } from '@dwcp/core/security'
import { IS_WHOLE, reservePort } from '@dwcp/sim'
import { expect, onTestFinished, test, vi } from 'vitest'
import { connectRedis } from '../../src/demo/guest/redis-connection.ts'
import { openGuestLab } from '../../src/guest.ts'
import { canRunGuest } from './two-nodes.ts'

const SOON = { timeout: 60_000 }

test.runIf(canRunGuest && IS_WHOLE)(
  'each node publishes the ports of a machine that moves between hidden nodes',
  { timeout: 600_000 },
  async () => {
    const lab = await openGuestLab()
    onTestFinished(async () => lab[Symbol.asyncDispose]())
    const { folder } = await lab.define({ ports: ['0:6379', '0:80'] })
    const authority = join(lab.directory, 'authority')
    await foundCluster(authority, { cluster: 'lab', nodeId: 'operator' })
    const start = async (id: string, options: Partial<NodeOptions> = {}): Promise<DwcpNode> => {
      const identity = join(lab.directory, `${id}.identity`)
      const tls = await openIdentity(identity, { nodeId: id })
      onTestFinished(() => tls[Symbol.dispose]())
      await installBundle(identity, (await enroll(authority, await tls.request(), { domain: 'trusted' })).bundle)
      const drivers = [createQemuDriver({ definitions: folder, directory: join(lab.directory, id, 'machines') })]
      const node = await startNode({ id, dataDirectory: join(lab.directory, id), tls, drivers, ...options })
      onTestFinished(() => node.close())
      return node
    }
    const relay = await start('relay')
    // Nobody listens on the port that a hidden node announces.
    const startHidden = async (id: string): Promise<DwcpNode> =>
      start(id, { join: [relay.address], advertise: `127.0.0.1:${await reservePort()}` })
    const a = await startHidden('a')
    const b = await startHidden('b')
    const portOf = (node: DwcpNode, wanted: number): Promise<number> =>
      vi.waitUntil(() => node.publishedPorts()[0]?.ports.find(({ guestPort }) => guestPort === wanted)?.port ?? 0, SOON)

    await a.run({ machine: 'guest' })
    await lab.through(await portOf(b, 80)).bootId()
    const clients = await Promise.all([relay, a, b].map(async (node) => connectRedis(await portOf(node, 6379))))
    for (const redis of clients) onTestFinished(() => redis[Symbol.dispose]())
    const count = async (): Promise<Set<string>> => new Set(await Promise.all(clients.map((redis) => redis.call('INCR', 'count'))))
    expect(await count()).toEqual(new Set(['1', '2', '3']))
    await expect.poll(() => relay.fleet.relayed(), SOON).toHaveLength(1)
    await a.migrate('guest', 'b', { downtimeMs: 10_000 })
    expect(await count()).toEqual(new Set(['4', '5', '6']))
    await b.operations.call('end', { workload: 'guest' })
  },
)
