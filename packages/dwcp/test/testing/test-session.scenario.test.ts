import { buildProgram } from '@dwcp/program'
import { beforeAll, expect, test } from 'vitest'
import { testProgram } from '../../src/entries/testing.ts'
import type Chat from './chat.ts'
import type { Guest } from './chat.ts'

let module: Uint8Array
beforeAll(async () => void (module = await buildProgram(new URL('chat.ts', import.meta.url), { maxSteps: 300_000 })))

test('sessions outlast a crash, an upgrade, an endless loop and an idle hour', async () => {
  const chat = await testProgram<Chat>(module)
  const ann = await chat.connect<Guest>('join', { object: 'lobby', headers: { name: 'ann' } })
  const bob = await chat.connect<Guest>('join', { object: 'lobby', url: '/?name=bob' })
  expect(await Promise.all([ann.call.say('1'), ann.call.say('2')])).toEqual([new Date(1), new Date(2)])
  await expect(ann.call.say('')).rejects.toMatchObject({ name: 'RangeError', message: 'say something' })
  await expect(ann.call.spin()).rejects.toMatchObject({ code: 'ERR_PROGRAM_STOPPED' })
  await chat.crash({ downMs: 3_600_000 })
  await chat.upgrade(module)
  await chat.advance(3_600_000)
  const long = 'x'.repeat(40_000)
  for (const text of [long, long]) await ann.call.say(text)
  await ann.close()
  expect(await bob.events('said')).toEqual(['ann: 1', 'ann: 2', `ann: ${long}`, `ann: ${long}`, 'ann has left'])
  await expect(bob.events('name' as never)).rejects.toMatchObject({ code: 'ERR_PROGRAM_NO_MEMBER' })
})

test('a refused join leaves nothing, and a session that the class has ended says why', async () => {
  const chat = await testProgram<Chat>(module)
  await expect(chat.connect('join', { object: 'lobby' })).rejects.toMatchObject({ message: 'who are you?', status: 403 })
  expect(await chat.objects()).toEqual([])
  for (const [method, reason, objects] of [
    ['misbehave', 'out you go', ['lobby']],
    ['burn', 'the object was deleted', []],
  ] as const) {
    const guest = await chat.connect<Guest>('join', { object: 'lobby', url: '/?name=ann' })
    await guest.call[method]()
    await chat.advance(1)
    expect([guest.endReason, await chat.objects()]).toEqual([reason, objects])
    await expect(guest.call.say('more')).rejects.toThrow(reason)
  }
})
