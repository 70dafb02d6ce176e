import { expect, test } from 'vitest'
import { SlotsByTarget } from './migration-slots.ts'

const { signal } = new AbortController()

test('two workloads stand still at once on their way to one target, and the next one hears that it had to wait', async () => {
  const targets = new SlotsByTarget()
  const departures = Array.from({ length: 4 }, () => targets.to('b'))
  for (const each of departures) await each.waitToBegin(signal)
  for (const each of departures) each.prepared()
  const [first, second, third, fourth] = departures
  expect(await first?.waitToStop(signal)).toBe(false)
  expect(await first?.waitToStop(signal)).toBe(false)
  expect(await second?.waitToStop(signal)).toBe(false)
  const order: string[] = []
  const waiting = [
    third?.waitToStop(signal).then((waited) => order.push(`third ${waited}`)),
    fourth?.waitToStop(signal).then(() => order.push('fourth')),
  ]
  // Another target has turns of its own.
  const elsewhere = targets.to('c')
  await elsewhere.waitToBegin(signal)
  elsewhere.prepared()
  expect(await elsewhere.waitToStop(signal)).toBe(false)
  expect(order).toEqual([])
  first?.[Symbol.dispose]()
  first?.[Symbol.dispose]()
  await waiting[0]
  expect(order).toEqual(['third true'])
  second?.[Symbol.dispose]()
  await waiting[1]
  expect(order).toEqual(['third true', 'fourth'])
})

test('four workloads with warm standbys stand still at once, and the fifth waits', async () => {
  const targets = new SlotsByTarget()
  const departures = Array.from({ length: 5 }, () => targets.to('b'))
  const waits = departures.map((each) => each.waitToStop(signal, true))
  departures[0]?.[Symbol.dispose]()
  expect(await Promise.all(waits)).toEqual([false, false, false, false, true])
})

test('the seventeenth waits to leave, and who gives up waiting is passed over', async () => {
  const targets = new SlotsByTarget()
  const leaving = Array.from({ length: 16 }, () => targets.to('b'))
  for (const each of leaving) await each.waitToBegin(signal)
  const abort = new AbortController()
  const impatient = targets.to('b').waitToBegin(abort.signal)
  const patient = targets.to('b').waitToBegin(signal)
  abort.abort(new Error('enough'))
  await expect(impatient).rejects.toThrow('enough')
  leaving[3]?.[Symbol.dispose]()
  await patient
})

test('nothing is stopped while the target makes a place for another one, and none is made while something is stopped', async () => {
  const targets = new SlotsByTarget()
  const first = targets.to('b')
  const second = targets.to('b')
  const third = targets.to('b')
  await first.waitToBegin(signal)
  await second.waitToBegin(signal)
  first.prepared()
  const order: string[] = []
  const stopped = first.waitToStop(signal).then((waited) => order.push(`first stops ${waited}`))
  const left = third.waitToBegin(signal).then(() => order.push('third leaves'))
  await new Promise(setImmediate)
  expect(order).toEqual([])
  second.prepared()
  await stopped
  await new Promise(setImmediate)
  expect(order).toEqual(['first stops true'])
  first.keepRunning()
  await left
  expect(order).toEqual(['first stops true', 'third leaves'])
})
