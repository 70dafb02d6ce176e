import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { createCluster } from '../../packages/dwcp/test/cluster.ts'
import { labObstacle } from './host.ts'
import { openWanLab } from './lab.ts'

interface Seen {
  readonly alive: readonly string[]
  readonly suspect: readonly string[]
  readonly entries: Readonly<Record<string, string>>
  readonly flushed: readonly string[]
}

const MEMBER = join(import.meta.dirname, '../../packages/dwcp/test/fleet/member.mjs')
const IDS = ['op', 'p1', 'p2', 'p3', 'p4', 'p5', 'p6', 'p7']
const EAST = IDS.slice(0, 4)
const WEST = IDS.slice(4)
const LOSS_RATIO = 0.01
const PATIENCE = { timeout: 90_000, interval: 100 }

test.runIf(process.env['DWCP_WHOLE'] === '1' && (await labObstacle()) === undefined)(
  'eight nodes on both sides of a wide area agree on members and state after kills and a cut link',
  { timeout: 600_000 },
  async () => {
    const members = await createCluster(7 * 24 * 3_600_000, ...IDS.slice(1))
    await using lab = await openWanLab({ rttMs: 100, lossRatio: LOSS_RATIO, rateBitsPerSecond: 100e6, queueMs: 50 })
    const children = new Map<string, ChildProcess>()
    const seen = new Map<string, Seen>()
    const start = (id: string): void => {
      const at = IDS.indexOf(id)
      const home = members[at]?.home ?? ''
      // The nodes find out by themselves which address to announce.
      const options = {
        id,
        membership: home,
        dataDirectory: join(home, 'node'),
        listen: { port: 7400 + at },
        join: [`${lab.address('a')}:7400`],
      }
      const command = [process.execPath, MEMBER, JSON.stringify(options)]
      const child = lab.spawn(EAST.includes(id) ? 'a' : 'b', command, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] })
      children.set(
        id,
        child.on('message', (now: Seen) => seen.set(id, now)),
      )
    }
    const kill = async (id: string): Promise<void> => {
      const child = children.get(id)
      if (child?.kill('SIGKILL')) await once(child, 'close')
      seen.delete(id)
    }
    const written: Record<string, string> = {}
    const write = async (ids: readonly string[], step: string): Promise<void> => {
      for (const id of ids) {
        written[`${step} ${id}`] = id
        for (const key of ['contested', `${step} ${id}`]) children.get(id)?.send(key)
      }
      for (const id of ids) await vi.waitFor(() => expect(seen.get(id)?.flushed).toContain(`${step} ${id}`), PATIENCE)
    }
    const converged = (ids: readonly string[]): Promise<void> =>
      vi.waitFor(() => {
        for (const id of ids) expect(seen.get(id), id).toMatchObject({ alive: ids, suspect: [], entries: written })
        expect(new Set(ids.map((id) => seen.get(id)?.entries['contested'])).size).toBe(1)
      }, PATIENCE)

    for (const id of IDS) start(id)
    await converged(IDS)
    await write(IDS, 'first')

    // The node through which all have joined is among the killed ones. What they have flushed must survive them.
    const killed = ['op', 'p5']
    const survivors = IDS.filter((id) => !killed.includes(id))
    await Promise.all(killed.map(kill))
    await write(survivors, 'without two')
    await converged(survivors)
    for (const id of killed) start(id)
    await converged(IDS)

    // The lab cannot lose every packet, so this is the nearest to a cut link.
    await lab.set({ lossRatio: 0.999 })
    await Promise.all([converged(EAST), converged(WEST)])
    await write(IDS, 'apart')
    await kill('p6')
    start('p6')
    await lab.set({ lossRatio: LOSS_RATIO })
    await converged(IDS)
  },
)
