import { mkdtemp, open, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createMemoryNetwork } from '@dwcp/compliance'
import { expect, onTestFinished, test } from 'vitest'
import { beginEpoch } from '../../src/group/epochs/first-state.ts'
import { MemberLog } from '../../src/group/state/member-log.ts'
import { StateMachines } from '../../src/group/state/state-machines.ts'
import { joinGroup, openWal, type Wal } from '../../src/index.ts'
import { NO_MEMBERS, stateOf } from '../../src/raft/configuration.ts'
import type { Entry, SnapshotMark } from '../../src/raft/entry.ts'

const entries: readonly Entry[] = [{ index: 1, term: 2, payload: { kind: 'empty' } }]

const logOf = (wal: Wal, cluster: string, epoch: number): MemberLog => new MemberLog(wal.log({ cluster, group: 'main', epoch }))

/** The disk lost records of unknown logs. Since then this member has got all missing entries from its group. */
async function damaged({ isRepaired = true } = {}): Promise<Wal> {
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-repaired-'))
  onTestFinished(() => rm(directory, { recursive: true }))
  const write = async (): Promise<boolean> => {
    await using wal = await openWal(directory)
    const log = logOf(wal, 'dwcp', 1)
    const { isDamaged } = await log.recover()
    if (!isDamaged || isRepaired) await log.write({ term: 2, vote: undefined }, entries, undefined)
    return isDamaged
  }
  await write()
  await write()
  const segments = (await readdir(directory)).filter((name) => name.endsWith('.wal')).sort()
  const last = await open(join(directory, segments.at(-1) ?? ''), 'r+')
  await last.write(new Uint8Array(40))
  await last.close()
  expect(await write()).toBe(true)
  const wal = await openWal(directory)
  onTestFinished(() => wal.close())
  return wal
}

test.each([false, true])(
  'whoever was repaired has its word in the next epoch, unless it may have forgotten that one: %s',
  async (wasKnown) => {
    const log = logOf(await damaged(), 'dwcp', 2)
    const snapshot = (mark: SnapshotMark): AsyncIterable<Uint8Array> => new StateMachines().snapshot(mark)
    const next = { ...stateOf(NO_MEMBERS), incoming: ['a'] }
    await beginEpoch(log, { cluster: 'dwcp', name: 'main', number: 2 }, { index: 1, next, snapshot, isNewcomer: false, wasKnown })
    expect(await log.recover()).toMatchObject({ isDamaged: wasKnown })
  },
)

test('a member whose loss was repaired begins a successor of its cluster; one that lacks something may have begun it before', async () => {
  for (const isRepaired of [true, false]) {
    const transport = createMemoryNetwork().transport('a')
    const storage = await damaged({ isRepaired })
    await using group = await joinGroup({ members: [], transport, storage, cluster: 'next', recoverFromCluster: 'dwcp' })
    expect(group.status().members.incoming).toEqual(isRepaired ? ['a'] : [])
  }
})
