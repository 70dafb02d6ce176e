import { moduleTraits } from '@dwcp/wasm/internal'
import { expect, test } from 'vitest'
import { type TestProgram, type TestProgramOptions, testProgram } from '../../src/entries/testing.ts'
import { buildRoom, buildVersion, CROWD, SHARED_HEAP } from './builds.ts'
import type Room from './room.ts'
import type { Guest } from './room.ts'

const [first, second, shared] = await Promise.all([buildRoom(), buildVersion(2), buildRoom(SHARED_HEAP)])
const open = (options?: TestProgramOptions, module = first): Promise<TestProgram<Room>> => testProgram<Room>(module, options)
const putToSleep = (rooms: TestProgram<Room>): Promise<unknown> => Promise.all(CROWD.map((name) => rooms.object(name).list()))
const named = async (rooms: TestProgram<Room>): Promise<string[]> => (await rooms.objects()).filter((name) => !CROWD.includes(name))
const join = (rooms: TestProgram<Room>, object: string, name: string) => rooms.connect<Guest>('join', { object, headers: { name } })

test('closures, module variables, timers, waiting calls and effects go on after sleep', async () => {
  const paid = Promise.withResolvers<string>()
  const rooms = await open({ effects: { charge: () => paid.promise }, env: { CURRENCY: 'EUR' } })
  const ann = rooms.object('ann')
  const odd = rooms.object('ä "\\ \ud800 😀')
  expect([await ann.counts(), await ann.counts(), await odd.counts()]).toEqual([
    [1, 1],
    [2, 2],
    [1, 1],
  ])
  await ann.addAfter(5000, 'late')
  const waiting = [ann.waitForDoor(), odd.pay(1)]
  await putToSleep(rooms)
  await rooms.setEnv({ CURRENCY: 'USD' })
  await rooms.advance(5000)
  await putToSleep(rooms)
  paid.resolve('paid')
  await ann.knock('open')
  expect(await Promise.all(waiting)).toEqual(['open', 'paid'])
  expect([await ann.counts(), await ann.list(), await ann.currency()]).toEqual([[3, 3], ['late'], 'USD'])
  // A Date makes the request one of the typed encoding.
  expect(await odd.add(new Date(0) as never).catch(String)).toBe(1)
  expect(await named(rooms)).toEqual(['ann', 'ä "\\ \ud800 😀'])
})

test('an endless loop or a lack of memory undoes one turn of one object, which pauses after three in a minute', async () => {
  const rooms = await open()
  const ann = rooms.object('ann')
  const bob = rooms.object('bob')
  await Promise.all([ann.add('tea'), bob.add('jam')])
  const stopped = (why: string) => ({ code: 'ERR_PROGRAM_STOPPED', message: expect.stringContaining(why) })
  await expect(ann.spin()).rejects.toMatchObject({ ...stopped('endless loop'), stack: expect.stringContaining('room.ts:') })
  await expect(ann.hoard()).rejects.toMatchObject(stopped('out of memory'))
  await ann.addAfter(30, 'put off')
  const late = ann.spin(10).catch((error: unknown) => error)
  await rooms.advance(50)
  expect(await late).toMatchObject(stopped('endless loop'))
  await expect(ann.list()).rejects.toMatchObject(stopped('keeps failing'))
  expect(await bob.list()).toEqual(['jam'])
  await rooms.advance(60_000)
  expect(await ann.list()).toEqual(['tea', 'put off'])
  expect(rooms.logs.filter(({ level }) => level === 'error').map(({ object }) => object)).toEqual(['ann', 'ann', 'ann'])
})

test('forget() frees the name at once, and no key or position is used again; a refused name leaves nothing', async () => {
  const keys: string[] = []
  const rooms = await open({
    effects: {
      charge() {
        return String(keys.push(this.idempotencyKey))
      },
    },
  })
  const ann = rooms.object('ann')
  await Promise.all([ann.add('tea'), ann.counts(), ann.pay(1), ann.addAfter(50, 'never')])
  const closing = ann.close(100)
  await rooms.advance(1)
  expect([await named(rooms), await ann.counts(), await ann.pay(1)]).toEqual([[], [1, 1], '2'])
  await rooms.advance(100)
  expect([await closing, await ann.list(), new Set(keys).size]).toEqual([1, [], 2])
  expect((await (await join(rooms, 'ann', 'eva')).call.say('hi')) > 1).toBe(true)
  await expect(rooms.object('refused').list()).rejects.toThrow('no such room')
  await expect(rooms.connect('join', { object: 'cellar' })).rejects.toThrow('who are you?')
  expect(await named(rooms)).toEqual(['ann'])
})

test('readers and sockets wait while their objects sleep, and go on through an upgrade', async () => {
  const rooms = await open()
  const eva = await join(rooms, 'one', 'eva')
  const max = await join(rooms, 'two', 'max')
  const reader = rooms.object('one').said[Symbol.asyncIterator]()
  const next = reader.next()
  await rooms.advance(100_000)
  await putToSleep(rooms)
  await expect(max.call.spin()).rejects.toMatchObject({ code: 'ERR_PROGRAM_STOPPED' })
  expect([await eva.call.say('hi'), await max.call.say('ho'), (await next).value]).toEqual([1, 1, 'eva: hi'])
  const later = reader.next()
  await rooms.upgrade(second)
  expect([await eva.call.say('again'), (await later).value]).toEqual([2, 'eva: again'])
  await reader.return?.()
  await max.close()
  expect([await eva.events('said'), await rooms.events('said', { object: 'two' })]).toEqual([
    ['eva: hi', 'eva: again'],
    ['max: ho', 'max has left'],
  ])
})

test('an upgrade reaches each object when it is quiet, version by version, and one that cannot be carried keeps its code', async () => {
  const mended = ['/* more */', 'delete former.peer'] as const
  const welcoming = `static upgradesFrom = ['${moduleTraits(first).source?.slice(0, 8)}']\n  static sleeps`
  const [third, fourth] = await Promise.all([buildVersion(3, mended), buildVersion(4, mended, ['static sleeps', welcoming])])
  const rooms = await open()
  const ann = rooms.object('ann')
  const bob = rooms.object('bob')
  const cem = rooms.object('cem')
  await Promise.all([ann.remind(10_000, 'reminded'), bob.keepFunction(true)])
  const waiting = cem.waitForDoor()
  await cem.list()
  expect(await rooms.upgrade(second)).toMatchObject({
    objects: 4,
    tried: 3,
    notCarried: 1,
    changed: ['items'],
    keptSchedules: [{ method: 'add', count: 1 }],
    warnings: [expect.stringMatching(/"bob" cannot be carried.*a function/), expect.stringMatching(/^1 of .* have work under way/)],
  })
  expect([await bob.version(), await cem.version()]).toEqual([1, 1])
  await rooms.upgrade(third)
  await cem.knock('open')
  await rooms.advance(10_000)
  await rooms.crash()
  expect([await waiting, await ann.list(), await bob.list(), await cem.list()]).toEqual([
    'open',
    ['v2', 'v3', 'reminded'],
    [],
    ['v2', 'v3'],
  ])
  expect(await rooms.upgrade(fourth)).toMatchObject({ notCarried: 0 })
  expect([await bob.list(), await ann.list()]).toEqual([['v4'], ['v2', 'v3', 'reminded', 'v4']])
  await expect(rooms.upgrade(shared)).rejects.toThrow('cannot share one again')
  await expect(rooms.upgrade(await buildVersion(4, ['/* more */', 'throw new Error("no")']))).rejects.toThrow('the upgrade has failed: no')
  expect(await ann.version()).toBe(4)
})

test('an object that has missed upgrades takes each of them', async () => {
  const rooms = await open()
  const waiting = rooms.object('ann').waitForDoor()
  await rooms.object('ann').list()
  const born = (text: string): Promise<Uint8Array> => buildRoom(['peer: unknown', `born = '${text}'\n  peer: unknown`])
  for (const module of [await born('first'), await born('second')]) await rooms.upgrade(module)
  await rooms.upgrade(await buildVersion(4, ['/* more */', 'this.items.push(former.born)']))
  await rooms.object('ann').knock('open')
  expect([await waiting, await rooms.object('ann').list()]).toEqual(['open', ['v4', 'first']])
})

test('an upgrade fails if none of three named objects can be carried', async () => {
  const rooms = await open()
  for (const name of ['ann', 'bob', 'cem']) await rooms.object(name).keepFunction(true)
  await expect(rooms.upgrade(second)).rejects.toThrow(/none of the 3 named objects.*"ann" cannot be carried.*a function/)
  await rooms.object('cem').keepFunction(false)
  expect(await rooms.upgrade(second)).toMatchObject({ tried: 4, notCarried: 2 })
})

test('after 10 s an upgrade ends waiting calls, loops of effects and what the newest class lets it interrupt', async () => {
  const charges: PromiseWithResolvers<string>[] = []
  const rooms = await open({ effects: { charge: () => charges[charges.push(Promise.withResolvers()) - 1]?.promise } })
  const door = rooms.object('door')
  const loop = rooms.object('loop')
  const poll = rooms.object('poll')
  const pay = rooms.object('pay')
  const versions = (): Promise<number[]> => Promise.all([door, loop, poll, pay].map((room) => room.version()))
  await loop.keepPaying()
  const calls = [door.waitForDoor(), poll.poll(), pay.pay(1)].map((call) => call.catch(({ code }) => code))
  await rooms.advance(1000)
  await rooms.upgrade(second)
  await rooms.advance(9000)
  // Only the first has no work that can end by itself, so the others hold their calls back.
  const held = [loop, poll, pay].map((room) => room.version())
  expect(await door.version()).toBe(1)
  await rooms.advance(2000)
  expect(await Promise.all(held)).toEqual([1, 1, 1])
  expect([await calls[0], await versions()]).toEqual(['ERR_PROGRAM_INTERRUPTED', [2, 1, 1, 1]])

  charges[0]?.resolve('paid')
  await expect.poll(() => loop.list()).toEqual(['paid', 'v2'])
  expect(rooms.logs.filter(({ level }) => level === 'warn')).toMatchObject([
    { object: 'door', text: expect.stringContaining('waiting calls ended: 1 of waitForDoor') },
    { object: 'loop', text: expect.stringContaining('effects whose results nobody takes: 1 of keepPaying') },
  ])
  charges[2]?.resolve('unheard')
  await rooms.upgrade(await buildVersion(3, ['static sleeps', "static interruptible = ['poll']\n  static sleeps"]))
  await rooms.advance(11_000)
  expect([await calls[1], await poll.list(), await versions()]).toEqual(['ERR_PROGRAM_INTERRUPTED', ['v2', 'v3'], [3, 3, 3, 1]])
  charges[1]?.resolve('late')
  expect([await calls[2], await pay.version(), await loop.list(), charges.length]).toEqual(['late', 3, ['paid', 'v2', 'v3'], 3])
})

test('a class with a shared heap is upgraded to one that sleeps, with its objects, schedules, sockets and env', async () => {
  const rooms = await open({ env: { CURRENCY: 'EUR' } }, shared)
  const ann = rooms.object('ann')
  const bob = rooms.object('bob')
  await Promise.all([ann.add('tea'), bob.remind(5000, 'reminded'), bob.fill(10)])
  const eva = await join(rooms, 'ann', 'eva')
  const max = await join(rooms, 'bob', 'max')
  await eva.call.say('hi')
  expect(await rooms.upgrade(second)).toMatchObject({ objects: 3, changed: ['items'], warnings: [] })
  await rooms.advance(5000)
  expect([await ann.list(), await bob.list(), await ann.currency()]).toEqual([['tea', 'v2'], ['v2', 'reminded'], 'EUR'])
  expect([await eva.call.say('ho'), await max.call.say('hey'), await ann.counts(), await bob.counts()]).toEqual([3, 2, [1, 1], [1, 1]])
  expect(await eva.events('said')).toEqual(['tea', 'eva: hi', 'eva: ho'])

  const linked = await open(
    {},
    await buildRoom(
      SHARED_HEAP,
      ["if (name === 'refused')", 'this.peer = globalThis.first ??= this; if (false)'],
      ["= ['calls']", "= ['calls', 'globalThis.first']"],
    ),
  )
  await linked.object('ann').list()
  await expect(linked.upgrade(first)).rejects.toThrow('the object "ann" refers to the object ""')
  expect(await linked.object('ann').add('still here')).toBe(1)
})

test('the calls of a socket wait in their order while its object ends its work, also through a crash, and find the new code', async () => {
  const paid = Promise.withResolvers<string>()
  const rooms = await open({ effects: { charge: () => paid.promise } })
  const eva = await join(rooms, 'ann', 'eva')
  const paying = rooms.object('ann').pay(1)
  await rooms.upgrade(second)
  const said = [eva.call.say('one'), eva.call.say('two')]
  const listed = rooms.object('ann').list()
  await rooms.advance(1000)
  await rooms.crash()
  expect(await rooms.events('said', { object: 'ann' })).toEqual([])
  paid.resolve('paid')
  expect([await paying, await Promise.all(said), await listed]).toEqual(['paid', [1, 2], ['v2']])
})
