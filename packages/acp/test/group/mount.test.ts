import { expect, test } from 'vitest'
import { createMemoryWal, joinGroup } from '../../src/internal.ts'
import { Journal, read, text } from './journal.ts'
import { TestGroup } from './test-group.ts'

const MEMBERS = ['a', 'b', 'c']
const version = 1

test('a machine that is still taking up an old state when the group gives a newer one ends with the newer', async () => {
  const options = { electionTimeoutMs: 100, heartbeatMs: 20, snapshotEntries: 20 }
  const testGroup = new TestGroup(MEMBERS, options)
  for (const id of MEMBERS) await testGroup.join(id)
  const say = (n: number): Promise<unknown> => testGroup.member('a').log.propose(text(`${n}`), { id: `${n}`, version })
  for (let n = 0; n < 50; n += 1) await say(n)
  await testGroup.member('c').log.read(text(''))
  await testGroup.leave('c')
  for (let n = 50; n < 150; n += 1) await say(n)

  let goOn: () => void = () => undefined
  const gate = new Promise<void>((resolve) => (goOn = resolve))
  const slow = new (class extends Journal {
    override async restore(snapshot: AsyncIterable<Uint8Array>): Promise<void> {
      await gate
      await super.restore(snapshot)
    }
  })()
  const transport = testGroup.network.transport('c')
  const storage = createMemoryWal(testGroup.member('c').disk)
  await using group = await joinGroup({ members: MEMBERS, transport, storage, ...options })
  const log = group.mount('journal', slow)
  for await (const { commitIndex } of group.changes()) if (commitIndex > 100) break
  // A few turns are enough for everything that follows.
  for (let turn = 0; turn < 20; turn += 1) await new Promise((resolve) => setImmediate(resolve))
  goOn()
  expect(read((await log.read(text(''))).result).split(' ')).toHaveLength(150)
})
