import { DwcpError } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { loadWorkload } from '../src/entries/samples.ts'
import type { FleetMigrationReport, MigrationTarget } from '../src/index.ts'
import { TestNodes } from './fleet/nodes.ts'

const reportOf = (workload: string, to: string): FleetMigrationReport => ({
  ...{ workload, from: 'a', to, epoch: 1 },
  ...{ totalMs: 0, pausedMs: 0, rawBytes: 0, wireBytes: 0 },
})

test('a package adds a target, which gets the orders with its scheme, and those of auto for which no node has room', async () => {
  const node = await new TestNodes().start('a')
  await node.run(await loadWorkload('kv'), { id: 'store' })
  const vault: MigrationTarget = {
    scheme: 'vault',
    description: 'an archive',
    migrate: async (workload, name, { downtimeMs }) => reportOf(workload, `${name} within ${downtimeMs}`),
    overflow: async (workload, _options, { message }) => reportOf(workload, message.slice(-12)),
  }
  const full = (): Promise<never> => Promise.reject(new DwcpError('ERR_CORE_NO_ROOM', 'tape is full'))
  const added = [node.addMigrationTarget(vault), node.addMigrationTarget({ ...vault, scheme: 'tape', overflow: full })]
  expect(await node.fleet.migrate('store', 'vault:cold', { downtimeMs: 7 })).toMatchObject({ workload: 'store', to: 'cold within 7' })
  expect(await node.fleet.migrate('store', 'auto')).toMatchObject({ to: 'tape is full' })
  await expect(node.migrate('store', 'cold')).rejects.toThrow('write vault:cold for an archive')
  expect(() => node.addMigrationTarget({ ...vault, scheme: 'vault:' })).toThrow(RangeError)
  added.push(node.addMigrationTarget({ ...vault, scheme: 'mute', migrate: async () => undefined as never }))
  await expect(node.fleet.migrate('store', 'mute:x')).rejects.toThrow('the report of the target "mute:"')

  for (const each of added) each[Symbol.dispose]()
  for (const [to, code] of [
    ['vault:cold', 'ERR_CORE_UNSUPPORTED'],
    ['cluster:paris', 'ERR_CORE_UNSUPPORTED'],
    ['localhost:7400', 'ERR_CORE_UNKNOWN_NODE'],
    ['auto', 'ERR_CORE_NO_ROOM'],
  ] as const)
    await expect(node.fleet.migrate('store', to)).rejects.toMatchObject({ code })
})
