import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { silentLogger } from '@dwcp/interface'
import { expect, onTestFinished, test } from 'vitest'
import { joinGroup, openWal } from '../../src/index.ts'
import { Journal, read, text } from './journal.ts'
import { TestGroup } from './test-group.ts'

const MEMBERS = ['a', 'b', 'c']
const QUICK = { electionTimeoutMs: 100, heartbeatMs: 20 }
const version = 1

/** Flips a bit of a command in the log. */
async function damage(directory: string, command: string): Promise<void> {
  for (const name of await readdir(directory)) {
    const path = join(directory, name)
    const bytes = await readFile(path)
    const at = bytes.indexOf(command)
    if (!name.endsWith('.wal') || at < 0) continue
    bytes[at] = (bytes[at] ?? 0) ^ 1
    return writeFile(path, bytes)
  }
  throw new RangeError(`"${command}" is nowhere in ${directory}`)
}

async function threesome(): Promise<TestGroup> {
  const testGroup = new TestGroup(MEMBERS)
  for (const id of MEMBERS) await testGroup.join(id)
  await testGroup.member('a').log.propose(text('first'), { id: 'first', version })
  return testGroup
}

test('a voter that lost its disk does not help to lose what it had acknowledged, and has a vote again once it has caught up', async () => {
  const testGroup = await threesome()
  const leader = await testGroup.leader()
  const [lost = '', late = ''] = MEMBERS.filter((id) => id !== leader.group.id)
  await testGroup.leave(late)
  await leader.log.propose(text('second'), { id: 'second', version })
  await testGroup.leave(lost)
  await testGroup.leave(leader.group.id)
  // Neither of these two members has the second command any more.
  await testGroup.join(lost, new Map())
  const { log } = await testGroup.join(late)
  const refusal = { code: 'ERR_LOG_REFUSED' }
  await expect(log.propose(text('x'), { id: 'x', version, signal: AbortSignal.timeout(1000) })).rejects.toMatchObject(refusal)
  await testGroup.join(leader.group.id)
  expect(read((await log.read(text(''))).result)).toBe('first second')
  const { group } = await testGroup.leader()
  for await (const { newcomers } of group.changes()) if (newcomers.length === 0) break
  await testGroup.leave(group.id === late ? leader.group.id : late)
  const left = testGroup.member(lost)
  await left.log.propose(text('third'), { id: 'third', version })
  expect(read((await left.log.read(text(''))).result)).toBe('first second third')
})

test.for([3, 2])('one of %i members that comes back with an old copy of its disk catches up, and counts again', async (size) => {
  const members = MEMBERS.slice(0, size)
  // The leader must outlast the restart.
  const testGroup = new TestGroup(members, { electionTimeoutMs: 300 })
  for (const id of members) await testGroup.join(id)
  const leader = await testGroup.leader()
  const [old = '', other] = members.filter((id) => id !== leader.group.id)
  await leader.log.propose(text('first'), { id: 'first', version })
  await testGroup.member(old).log.read(text(''))
  const copy = new Map([...testGroup.member(old).disk].map(([name, log]) => [name, { ...log, entries: [...log.entries] }]))
  if (other !== undefined) await testGroup.leave(other)
  await leader.log.propose(text('second'), { id: 'second', version })
  await testGroup.leave(old)
  const { log } = await testGroup.join(old, copy)
  await log.propose(text('third'), { id: 'third', version })
  expect(read((await log.read(text(''))).result)).toBe('first second third')
})

test('a member whose log is damaged gets from the others what it cannot read, and is whole again', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-damaged-'))
  onTestFinished(() => rm(directory, { recursive: true }))
  const testGroup = new TestGroup(MEMBERS)
  await testGroup.join('a')
  await testGroup.join('b')
  const withFiles = async () => {
    const transport = testGroup.network.transport('c')
    const storage = await openWal(directory)
    const warnings: string[] = []
    const logger = { ...silentLogger, warn: (_: unknown, message: string) => void warnings.push(message) }
    const group = await joinGroup({ members: MEMBERS, transport, storage, logger, ...QUICK })
    const journal = new Journal()
    return {
      warnings,
      log: group.mount('journal', journal),
      leave: () =>
        group
          .close()
          .then(() => transport[Symbol.asyncDispose]())
          .then(() => storage.close()),
    }
  }
  const before = await withFiles()
  for (let n = 0; n < 50; n += 1) await before.log.propose(text(`line${n}.`), { id: `${n}`, version })
  await before.leave()
  await damage(directory, 'line25.')
  for (const lines of [50, 51]) {
    const { leave, log, warnings } = await withFiles()
    // The member warns only the first time.
    expect(warnings).toHaveLength(lines === 50 ? 1 : 0)
    expect(read((await log.read(text(''))).result).split(' ')).toHaveLength(lines)
    await log.propose(text('more'), { id: `more ${lines}`, version })
    // By now the leader knows that this member is recovering.
    for await (const { newcomers } of (await testGroup.leader(['a', 'b'])).group.changes()) if (newcomers.length === 0) break
    await leave()
  }
  const wal = await openWal(directory)
  const id = wal.logs().find(({ group }) => group === 'main')
  expect(id && (await wal.log(id).recover())).toMatchObject({ isBallotKnown: true, unknownFrom: undefined })
  await wal.close()
})

test('a member that nobody else can help says so', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-damaged-'))
  onTestFinished(() => rm(directory, { recursive: true }))
  const testGroup = new TestGroup([])
  const transport = testGroup.network.transport('a')
  const storage = await openWal(directory)
  const group = await joinGroup({ members: ['a'], transport, storage, ...QUICK })
  const log = group.mount('journal', new Journal())
  for (let n = 0; n < 20; n += 1) await log.propose(text(`line${n}.`), { id: `${n}`, version })
  await group.close()
  await storage.close()
  await damage(directory, 'line7.')
  await using again = await openWal(directory)
  await expect(joinGroup({ members: ['a'], transport, storage: again, ...QUICK })).rejects.toMatchObject({ code: 'ERR_ACP_DAMAGED' })
  // One that has had others waits for them, and never goes on alone with a part of its log.
  await using waiting = await joinGroup({ members: ['a'], hasGrown: true, transport, storage: again, ...QUICK })
  const proposed = waiting.mount('journal', new Journal()).propose(text('x'), { id: 'x', version, signal: AbortSignal.timeout(500) })
  await expect(proposed).rejects.toMatchObject({ code: 'ERR_LOG_REFUSED' })
})
