import { reservePort } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { loadWorkload } from '../../src/entries/samples.ts'
import { TestNodes } from './nodes.ts'

const ROUNDS = process.env['DWCP_WHOLE'] === '1' ? 60 : 4

test('a workload moves to the address of a node that is just dialling this one', { timeout: 30_000 * ROUNDS }, async () => {
  const nodes = new TestNodes()
  const program = await loadWorkload('kv')
  for (let round = 0; round < ROUNDS; round++) {
    // The order of the names decides whose connection is kept.
    const target = `${round % 2 === 0 ? 'a' : 'z'}${round}`
    const address = { host: '127.0.0.1', port: await reservePort() }
    await using source = await nodes.start(`m${round}`, round % 4 < 2 ? {} : { peers: { [target]: address } })
    await source.run(program, { id: 'store' })
    await using dialling = await nodes.start(target, { listen: address, peers: { [source.id]: source.address } })
    await source.migrate('store', address)
    expect(dialling.workload('store')).toBeDefined()
  }
})
