import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { PageEncoderStats } from '@dwcp/hde'
import { expect, onTestFinished, test } from 'vitest'
import { labObstacle } from '../../wanlab/host.ts'
import { openWanLab } from '../../wanlab/lab.ts'

/** A node that answers each message by moving its program to the address in it. Node `a` begins with 16 MiB. */
const NODE = `
import { setTimeout as sleep } from 'node:timers/promises'
import { startNode } from '@dwcp/core'
import { loadWorkload, simulation } from '@dwcp/core/samples'
const node = await startNode(JSON.parse(process.argv[1]))
if (node.id === 'a') {
  await node.run(await loadWorkload('simulation'), { id: 'w' })
  let sequence = 0
  const ask = async (payload) => simulation.decode(await node.workload('w').request({ client: 'test', sequence: ++sequence, payload }))
  await ask(simulation.configure({ pages: 4096, changingPages: 16, pagesPerSecond: 10, seed: 7 }))
  while ((await ask(simulation.status())).filled < 4096) await sleep(20)
}
process.on('message', async (to) => process.send((await node.migrate('w', to, { exceedDowntime: true })).encoding))
process.send(node.address)
`

test.runIf((await labObstacle()) === undefined)(
  'a workload that comes back over a gigabit LAN builds on a baseline',
  { timeout: 120_000 },
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'dwcp-lan-'))
    onTestFinished(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }))
    await using lab = await openWanLab({ rttMs: 0.5, rateBitsPerSecond: 1e9, queueMs: 5 })
    const start = async (id: 'a' | 'b') => {
      const options = { id, dataDirectory: join(folder, id), listen: { host: lab.address(id) }, plaintext: 'trusted-network' }
      const command = ['env', '-C', import.meta.dirname, process.execPath, '--input-type=module', '--eval', NODE, JSON.stringify(options)]
      const child = lab.spawn(id, command, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] })
      onTestFinished(() => void child.kill('SIGKILL'))
      const [address] = await once(child, 'message')
      return { address, moveTo: async (to: object): Promise<PageEncoderStats> => (child.send(to), (await once(child, 'message'))[0]) }
    }
    const [a, b] = await Promise.all([start('a'), start('b')])
    const there = await a.moveTo(b.address)
    expect(there.wireBytes).toBeGreaterThan(8 * 2 ** 20)
    const back = await b.moveTo(a.address)
    expect(back.baseline).toBeDefined()
    expect(back.wireBytes).toBeLessThan(0.05 * there.wireBytes)
  },
)
