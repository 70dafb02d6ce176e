import { cpSync, readdirSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { openJournal } from '@dwcp/migration'
import { reservePort, shareOf } from '@dwcp/sim'
import { expect, test, vi } from 'vitest'
import { loadWorkload } from '../../src/entries/samples.ts'
import { formatAddress } from '../../src/index.ts'
import { TestNodes } from '../fleet/nodes.ts'
import { Counter } from './counter.ts'

vi.setConfig({ testTimeout: 90_000 })
const program = await loadWorkload('kv')
const STORE = { id: 'store', durable: true } as const
const SET_ASIDE = { state: 'waiting', reason: expect.stringContaining('an older version'), durable: { condition: 'failed' } }
const filesOn = ({ home }: TestNodes, id: string) => readdirSync(join(home, id, 'durable')).filter((name) => /\.(image|note)$/.test(name))

/** Does what the release does: it ignores the files, records the workload as lost, and runs its name. The long form uses the release. */
async function rollBack(nodes: TestNodes, runs: number): Promise<void> {
  const files = join(nodes.home, 'a', 'durable')
  renameSync(files, `${files}.away`)
  {
    await using journal = await openJournal(join(nodes.home, 'a', 'ownership'))
    for (const { workload, lineage, epoch, refused, former = [] } of journal.records())
      await journal.write({ state: 'ended', workload, lineage, epoch, refused, former, reason: 'lost: the process that ran it ended' })
  }
  const old = await nodes.start('a')
  for (let run = 0; run < runs; run++) {
    await old.run(program, { id: 'store' })
    await old.end('store')
  }
  await old.close()
  renameSync(`${files}.away`, files)
}

// After 17 runs the journal has forgotten that the name was durable.
test.each(shareOf('roll-backs', [1, 17], 1))(
  'the state outlasts a roll-back with %i runs of its name, until it is revived or ended',
  async (runs) => {
    const nodes = new TestNodes()
    const options = { listen: { port: await reservePort() } }
    let a = await nodes.start('a', options)
    const restart = async (between?: () => Promise<void>): Promise<void> => {
      await a.close()
      await between?.()
      a = await nodes.start('a', options)
    }
    await a.run(program, STORE)
    const counter = await Counter.connect([formatAddress(a.address)])
    await restart(() => rollBack(nodes, runs))
    expect(await a.run(program, STORE)).toMatchObject({ isNew: false, ...SET_ASIDE })
    await expect(counter.raise()).rejects.toMatchObject({ code: 'ERR_CORE_STORED_WORKLOAD' })
    await restart(() => rollBack(nodes, 0))
    expect(a.workloads()).toMatchObject([SET_ASIDE])
    await a.revive('store')
    await counter.raise()
    await restart()
    await counter.raise()

    await restart(() => rollBack(nodes, 1))
    await a.end('store')
    expect(filesOn(nodes, 'a')).toEqual([])
    expect(await a.run(program, STORE)).toMatchObject({ isNew: true })
  },
)

test('the files of a migration that a crash has cut short are not taken for state from before a roll-back', async () => {
  const nodes = new TestNodes()
  const [a, b] = await Promise.all([nodes.start('a'), nodes.start('b')])
  await b.run(program, { id: 'store' })
  await b.end('store')
  cpSync(join(nodes.home, 'b', 'ownership', 'ownership.journal'), join(nodes.home, 'before'))
  await a.run(program, STORE)
  await a.migrate('store', b.address)
  await b.close()
  // Now the files have arrived, and the journal has not accepted them.
  cpSync(join(nodes.home, 'before'), join(nodes.home, 'b', 'ownership', 'ownership.journal'))
  expect((await nodes.start('b')).workloads()).toMatchObject([{ state: 'ended' }])
  await eventually(() => expect(filesOn(nodes, 'b').join()).not.toContain('.image'))
})
