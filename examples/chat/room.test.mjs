// These tests run the class in its real engine, without a node: `npm test`.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { testProgram } from '@dwcp/core/testing'

const ROOM = new URL('room.ts', import.meta.url)

await test('a line outlives a crash', async () => {
  const room = await testProgram(ROOM)
  const guest = await room.connect('join', { url: 'http://localhost/sockets?name=ann' })
  await guest.call.say('OK')
  await room.crash()
  assert.deepEqual(await room.events('said'), [{ name: 'ann', text: 'OK' }])
})

await test('a long line is refused', async () => {
  const room = await testProgram(ROOM)
  await assert.rejects(room.main.say('ann', 'a'.repeat(501)), /at most 500/)
})
