import { expect, test } from 'vitest'
import { Journal, read, text } from '../../../test/group/journal.ts'
import { NO_MEMBERS } from '../../raft/configuration.ts'
import type { Entry } from '../../raft/entry.ts'
import { createMemoryWal } from '../../wal/memory-wal.ts'
import { encodeProposal, withTimestamp } from './proposal.ts'
import { StateMachines } from './state-machines.ts'

const LARGE = new Uint8Array(8 * 2 ** 20)

function entry(index: number, id: string, sinceIndex: number, timeMs = index): Entry {
  const proposal = encodeProposal({ partition: 'journal', id, version: 1, sinceIndex, command: text(id) })
  return { index, term: 1, payload: { kind: 'command', command: withTimestamp(timeMs, proposal) } }
}

class LargeAnswers extends Journal {
  override apply(given: Parameters<Journal['apply']>[0]): Uint8Array {
    super.apply(given)
    return LARGE
  }
}

test('a command that may have been applied and forgotten is not applied again', async () => {
  const machines = new StateMachines()
  const journal = new LargeAnswers()
  await machines.mount('journal', journal)
  for (let index = 1; index <= 9; index += 1) machines.apply(entry(index, `${index}`, index - 1), 1)
  // These are 72 MiB of results, so the first one is forgotten.
  expect(machines.apply(entry(10, '1', 0), 1)).toEqual({ id: '1', result: undefined })
  for (const [index, id] of [
    [11, '2'],
    [12, 'new'],
  ] as const) {
    const outcome = machines.apply(entry(index, id, index - 3), 1)
    expect(typeof outcome === 'object' && outcome.result).toEqual(LARGE)
  }
  expect(journal.lines).toEqual(['1', '2', '3', '4', '5', '6', '7', '8', '9', 'new'])
})

test('what is remembered goes with the state, and to machines that are mounted later', async () => {
  const former = new StateMachines()
  const next = new StateMachines()
  await former.mount('journal', new Journal())
  for (const id of ['a', 'b']) former.apply(entry(1, id, 0), 1)
  const mark = { index: 2, term: 1, configuration: NO_MEMBERS }
  await next.restore(await createMemoryWal().log({ cluster: '', group: '', epoch: 1 }).store(former.snapshot(mark)))
  expect(next.apply(entry(3, 'c', 2), 1)).toBeUndefined()
  const journal = new Journal()
  await next.mount('journal', journal)
  const again = next.apply(entry(3, 'a', 0), 1)
  expect(typeof again === 'object' && again.result && read(again.result)).toBe('1')
  expect(journal.lines).toEqual(['a', 'b'])
  await expect(next.mount('journal', journal)).rejects.toBeInstanceOf(RangeError)
  expect(() => next.query('other', text(''))).toThrow(RangeError)
})
