import { expect, test, vi } from 'vitest'
import { createMemoryWal, joinGroup } from '../../src/internal.ts'
import { Journal, read, text } from './journal.ts'
import { TestGroup } from './test-group.ts'

const MEMBERS = ['a', 'b', 'c']
const OPTIONS = { electionTimeoutMs: 100, heartbeatMs: 20, snapshotEntries: 10 }
const version = 1

/** A journal that finishes restoring only after `letGo`. `begun` resolves when it is given its first state. */
class Held extends Journal {
  letGo: () => void = () => undefined
  readonly #mayGoOn = new Promise<void>((resolve) => (this.letGo = resolve))
  #tellBegun: () => void = () => undefined
  readonly begun = new Promise<void>((resolve) => (this.#tellBegun = resolve))
  #isFirst = true

  override async restore(snapshot: AsyncIterable<Uint8Array>): Promise<void> {
    const isFirst = this.#isFirst
    this.#isFirst = false
    this.#tellBegun()
    if (isFirst) await this.#mayGoOn
    await super.restore(snapshot)
  }
}

test('a machine that is mounted while its member goes to the next epoch does not get the state of the last one back', async () => {
  const testGroup = new TestGroup(MEMBERS, OPTIONS)
  for (const id of MEMBERS) await testGroup.join(id)
  const others = new Map(MEMBERS.map((id) => [id, testGroup.member(id).group.mount('other', new Journal())]))
  const say = async (line: string): Promise<void> => {
    await testGroup.member('a').log.propose(text(line), { id: `journal ${line}`, version })
    await others.get('a')?.propose(text(line), { id: `other ${line}`, version })
  }
  for (let n = 0; n < 30; n += 1) await say(`${n}`)
  await others.get('c')?.read(text(''))
  await testGroup.leave('c')
  await testGroup.startNextEpoch(undefined, ['a', 'b'])
  await say('later')

  const transport = testGroup.network.transport('c')
  await using group = await joinGroup({ members: MEMBERS, transport, storage: createMemoryWal(testGroup.member('c').disk), ...OPTIONS })
  const first = new Held()
  group.mount('journal', first)
  await first.begun
  // The leader of the next epoch has invited this member, which has received a snapshot there and is about to move.
  const hasNext = (): boolean =>
    [...testGroup.member('c').disk.values()].some(({ id, snapshot }) => id.epoch === 2 && snapshot !== undefined)
  await vi.waitFor(() => expect(hasNext()).toBe(true), { timeout: 10_000 })
  const second = new Held()
  const log = group.mount('other', second)
  first.letGo()
  await second.begun
  // A few turns are enough to restore the state of the next epoch. If the machine had been given the old one first, that would now
  // overwrite it.
  for (let turn = 0; turn < 100; turn += 1) await new Promise((resolve) => setImmediate(resolve))
  second.letGo()
  expect(read((await log.read(text(''))).result).split(' ')).toHaveLength(31)
  expect(second.lines.at(-1)).toBe('later')
})
