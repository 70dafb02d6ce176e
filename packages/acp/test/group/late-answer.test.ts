import { expect, test } from 'vitest'
import { encodeForwardedRequest } from '../../src/group/raft/forwarded-request.ts'
import { read, text } from './journal.ts'
import { TestGroup } from './test-group.ts'

const MEMBERS = ['a', 'b', 'c']
const version = 1

test('an answer to what a member asked before it was started again is none to what it asks now', async () => {
  const testGroup = new TestGroup(MEMBERS)
  for (const id of MEMBERS) await testGroup.join(id)
  await testGroup.member('c').log.read(text(''))
  await testGroup.leave('c')
  const { log, transport } = await testGroup.leader(['a', 'b'])
  await log.propose(text('meanwhile'), { id: 'meanwhile', version })

  const { log: again } = await testGroup.join('c')
  const reading = again.read(text(''))
  for (let turn = 0; turn < 5; turn += 1) {
    await new Promise((resolve) => setImmediate(resolve))
    transport.send('c', 'acp.main.ask', encodeForwardedRequest({ kind: 'index', id: 1, index: 0 }))
  }
  expect(read((await reading).result)).toBe('meanwhile')
})
