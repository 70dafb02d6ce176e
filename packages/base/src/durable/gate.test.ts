import { expect, test, vi } from 'vitest'
import { Gate } from './gate.ts'

function openGate(...disks: readonly string[]): Gate {
  const gate = new Gate()
  for (const disk of disks) gate.require(disk)
  gate.open()
  return gate
}

/** Returns the indexes that have passed so far. */
function ask(gate: Gate, ...indexes: readonly number[]): () => Promise<readonly number[]> {
  const passed: number[] = []
  for (const index of indexes) void Promise.resolve(gate.pass(index)).then(() => passed.push(index))
  return () => Promise.resolve().then(() => passed)
}

test('nothing passes before the gate is opened, while it is held, or after it was shut', async () => {
  const gate = new Gate()
  const passed = ask(gate, 1)
  expect(await passed()).toEqual([])
  gate.hold(true)
  gate.open()
  expect(await passed()).toEqual([])
  gate.hold(false)
  expect(await passed()).toEqual([1])
  gate.shut()
  gate.open()
  const waiting = gate.pass(2)
  gate.close(new Error('it has ended'))
  await expect(waiting).rejects.toThrow('it has ended')
  await expect(gate.pass(3)).rejects.toThrow('it has ended')
})

test('an answer waits for the slowest required disk, and for no other', async () => {
  const gate = openGate('a', 'b')
  const passed = ask(gate, 1, 2, 3)
  gate.synced('a', 3)
  gate.synced('c', 0)
  expect(await passed()).toEqual([])
  gate.synced('b', 2)
  expect(await passed()).toEqual([1, 2])
  gate.forget('b')
  expect(await passed()).toEqual([1, 2, 3])
})

test('a step that breaks a rule is refused, and reported even if its caller goes on', () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined)
  const gate = openGate()
  expect(gate.pass(5)).toBeUndefined()
  expect(() => gate.pass(4)).toThrow('in their order')
  gate.synced('a', 4)
  expect(() => gate.checkCaughtUp('a')).toThrow('answers wait for a disk')
  gate.require('a')
  expect(() => gate.checkCaughtUp('a')).toThrow('each answer that has gone out')
  gate.synced('a', 5)
  gate.checkCaughtUp('a')
  expect(warn).toHaveBeenCalledTimes(3)
})
