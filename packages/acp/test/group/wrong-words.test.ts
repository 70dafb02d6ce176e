import { expect, test } from 'vitest'
import { MessageBatcher } from '../../src/group/messages/message-batcher.ts'
import { encodeForwardedRequest } from '../../src/group/raft/forwarded-request.ts'
import { encodeAgreement, encodeProposal } from '../../src/group/state/proposal.ts'
import { Journal, text } from './journal.ts'
import { TestGroup } from './test-group.ts'

const MEMBERS = ['a', 'b', 'c']

test('an epoch is not ended for nobody, and a member that is named twice is one', async () => {
  const testGroup = new TestGroup(MEMBERS)
  await Promise.all(MEMBERS.map((id) => testGroup.join(id)))
  await expect(testGroup.startNextEpoch(() => [])).rejects.toThrow('at least one voter')
  const { log } = await testGroup.startNextEpoch(() => [...MEMBERS, 'c'])
  expect(await log.propose(text('on'), { id: 'on', version: 1 })).toMatchObject({ epoch: 2 })
})

test('a command of a version that nobody agreed on, or that is cut off, is applied nowhere, and stops nobody', async () => {
  const testGroup = new TestGroup(MEMBERS)
  await Promise.all(MEMBERS.map((id) => testGroup.join(id)))
  const { group, journal, log } = await testGroup.leader()
  await expect(log.propose(text('none'), { id: 'none', version: 0 })).rejects.toThrow(RangeError)
  // Other software may send this.
  const from = testGroup.member(MEMBERS.find((id) => id !== group.id) ?? '').transport
  const wrong = [0, 9].map((version) =>
    encodeProposal({ partition: 'journal', id: `${version}`, version, sinceIndex: 0, command: text('x') }),
  )
  const cutOff = encodeProposal({ partition: 'journal', id: 'cut off', version: 1, sinceIndex: 0, command: text('') }).subarray(0, -1)
  const said = [...wrong, cutOff, encodeAgreement('journal', 9)].map((proposal) => encodeForwardedRequest({ kind: 'propose', proposal }))
  for (const letter of said) MessageBatcher.of(from).send(group.id, 'main?', letter)
  expect(await log.propose(text('on'), { id: 'on', version: 1 })).toMatchObject({ result: text('1') })
  expect(journal.lines).toEqual(['on'])
})

/** A journal with large results. Only 64 MiB of results are remembered, so the oldest are forgotten. */
class Loud extends Journal {
  override apply(given: Parameters<Journal['apply']>[0]): Uint8Array {
    super.apply(given)
    return new Uint8Array(1_000_000)
  }
}

test('what a new member says first is applied, though the others have forgotten what came of the oldest commands', async () => {
  const testGroup = new TestGroup(['a'])
  const { group } = await testGroup.join('a')
  const log = group.mount('loud', new Loud())
  for (let command = 0; command < 75; command += 1) await log.propose(text(`${command}`), { id: `${command}`, version: 1 })
  const fresh = (await testGroup.join('b', new Map(), { members: [] })).group.mount('loud', new Loud())
  const adding = group.reconfigure({ addLearners: ['b'] })
  expect(await fresh.propose(text('fresh'), { id: 'fresh', version: 1 })).toMatchObject({ epoch: 1 })
  await adding
})
