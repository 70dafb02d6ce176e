import { expect, test } from 'vitest'
import { createMemoryWal, joinGroup } from '../../src/internal.ts'
import { read, text } from './journal.ts'
import { TestGroup } from './test-group.ts'

const MEMBERS = ['a', 'b', 'c']

test('a member that ended after a state had arrived, and before it had kept it, is given it again', async () => {
  const options = { electionTimeoutMs: 100, heartbeatMs: 20, snapshotEntries: 20 }
  const testGroup = new TestGroup(MEMBERS, options)
  for (const id of MEMBERS) await testGroup.join(id)
  await testGroup.leader()
  await testGroup.leave('c')
  for (let n = 0; n < 100; n += 1) await testGroup.member('a').log.propose(text(`${n}`), { id: `${n}`, version: 1 })
  const storage = createMemoryWal(testGroup.member('c').disk)
  const log = storage.log.bind(storage)
  // This disk never finishes.
  storage.log = (id) => ({
    ...log(id),
    recover: () => log(id).recover(),
    store: (pieces) => log(id).store(pieces),
    write: (one) => (one.snapshot ? new Promise(() => undefined) : log(id).write(one)),
  })
  const transport = testGroup.network.transport('c')
  const group = await joinGroup({ members: MEMBERS, transport, storage, ...options })
  while (group.status().commitIndex <= 50) await new Promise((resolve) => setTimeout(resolve, 5))
  await group.close()
  await transport[Symbol.asyncDispose]()
  const { log: again } = await testGroup.join('c')
  expect(read((await again.read(text(''))).result).split(' ')).toHaveLength(100)
})
