import { expect, test } from 'vitest'
import type { Message } from '../../../src/raft/message.ts'
import type { Raft } from '../../../src/raft/raft.ts'
import { Stage } from '../stage.ts'

const VOTERS = ['a', 'b', 'c']
const COMMAND = Uint8Array.of(1)

function elected(learnerCount: number): { stage: Stage; leader: Raft; learners: string[]; pass: (ms: number) => Message[] } {
  const stage = new Stage()
  const learners = Array.from({ length: learnerCount }, (_, at) => `l${at}`)
  for (const id of [...VOTERS, ...learners]) stage.add(id, { voters: VOTERS, learners })
  const leader = stage.elect('a')
  const pass = (ms: number): Message[] => {
    const delivered: Message[] = []
    for (let passedMs = 0; passedMs < ms; passedMs += 100) {
      for (const id of stage.ids) stage.pass(id, 100)
      stage.settle((message) => delivered.push(message))
    }
    return delivered
  }
  return { stage, leader, learners, pass }
}

function write(stage: Stage, leader: Raft): void {
  leader.propose(COMMAND)
  stage.work('a')
  stage.settle()
}

test('16 learners get an entry at once, and 17 within 2 s', () => {
  for (const count of [16, 17]) {
    const { stage, leader, learners, pass } = elected(count)
    pass(1000)
    write(stage, leader)
    const current = (): string[] => learners.filter((id) => stage.actor(id).raft.commitIndex === leader.lastIndex)
    expect(leader.commitIndex).toBe(leader.lastIndex)
    expect(current()).toEqual(count === 16 ? learners : [])
    pass(2000)
    expect(current()).toEqual(learners)
  }
})

test('a paced learner gets two messages a second and keeps its leader, however many writes and reads there are', () => {
  const { stage, leader, learners, pass } = elected(20)
  pass(1000)
  const delivered: Message[] = []
  for (let turn = 0; turn < 40; turn++) {
    leader.propose(COMMAND)
    leader.read(turn)
    delivered.push(...pass(100))
    expect(learners.filter((id) => stage.actor(id).raft.leaderId !== 'a')).toEqual([])
  }
  expect(delivered.filter(({ to }) => to === 'l7')).toHaveLength(8)
  expect(delivered.filter(({ from }) => from === 'l7').map(({ kind }) => kind)).toEqual(['append-reply', 'append-reply'])
})

test('a learner whose request waits gets the commit at once, and is paced again afterwards', () => {
  const { stage, leader, pass } = elected(20)
  pass(1000)
  const index = leader.lastIndex + 1
  leader.expedite('l3', index)
  write(stage, leader)
  write(stage, leader)
  expect(['l3', 'l4'].map((id) => stage.actor(id).raft.commitIndex)).toEqual([index, index - 1])
})

test('a new leader contacts ten learners in a heartbeat interval', () => {
  const { stage, learners, pass } = elected(25)
  const counts = [0, 100, 100, 100].map((ms) => pass(ms) && learners.filter((id) => stage.actor(id).raft.leaderId === 'a').length)
  expect(counts).toEqual([0, 10, 20, 25])
})

test('a paced learner catches up after lost batches and after the loss of its disk, and can then become a voter', () => {
  const { stage, leader, pass } = elected(20)
  pass(1000)
  stage.cut.add('l1')
  write(stage, leader)
  pass(2000)
  stage.cut.clear()
  stage.replaceDisk('l2', 77)
  pass(4000)
  expect(['l1', 'l2'].map((id) => stage.actor(id).raft.commitIndex)).toEqual([leader.lastIndex, leader.lastIndex])
  expect([leader.newcomers, stage.actor('l2').raft.isNewcomer]).toEqual([[], false])
  leader.reconfigure([{ kind: 'add', member: 'l2' }])
  write(stage, leader)
  expect(stage.actor('l2').raft.commitIndex).toBe(leader.lastIndex)
})
