import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { MigrationReport } from '@dwcp/core'
import { inspectHost } from '@dwcp/core/machines'
import { expect, onTestFinished, test, vi } from 'vitest'
import { LONG, openHome } from '../durable-nodes.ts'
import { processesIn } from '../qemu-processes.ts'
import { MachineNode } from './machine-node.ts'
import { differingPages, watchQemus } from './qemu-watch.ts'

const MEMORY = '16392KiB'
const { problem } = await inspectHost()

test.runIf(problem === undefined)('a machine goes to a node without the addon and comes back, through the session', LONG, async () => {
  const home = await openHome()
  using watch = await watchQemus(join(home, 'watch'))
  const definitions = join(home, 'definitions')
  mkdirSync(definitions)
  const args = ['-nodefaults', ...watch.args(MEMORY)]
  writeFileSync(join(definitions, 'guest.json'), JSON.stringify({ memory: MEMORY, accelerator: 'tcg', disks: [{ size: '1MiB' }], args }))
  const a = new MachineNode('a', home, definitions)
  const b = new MachineNode('b', home, definitions)
  onTestFinished(async () => {
    vi.unstubAllEnvs()
    await Promise.all([a.close(), b.close()])
    for (const pid of processesIn(home)) process.kill(pid, 'SIGKILL')
  })
  await Promise.all([a.listen(), b.listen()])
  await a.start(b, { mode: 'datacenter' })
  vi.stubEnv('DWCP_NATIVE', 'off')
  await b.start(a, { mode: 'datacenter' })
  const differences: (readonly number[])[] = []
  const compare = async (node: MachineNode): Promise<void> => {
    differences.push(await differingPages(processesIn(home)))
    await node.call('compared')
  }
  for (const node of [a, b]) node.on('arrived', () => void compare(node))
  await a.call('run')

  const reports = [await a.call<MigrationReport>('migrate', { to: 'b' }), await b.call<MigrationReport>('migrate', { to: 'a' })]
  expect(reports.map(({ lanes }) => lanes)).toEqual([undefined, undefined])
  expect(reports[1]?.encoding).toHaveProperty('backends.pages', expect.stringContaining('DWCP_NATIVE=off'))
  expect(differences).toEqual([[], []])
  expect(await a.call('state')).toBe('running')
})
