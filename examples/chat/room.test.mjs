// These tests run the class in its real engine, without a node: `npm test`.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { testProgram } from '@dwcp/core/testing'

const ROOM = new URL('room.ts', import.meta.url)

await test('a line outlives a crash', async () => {
  const room = await testProgram(ROOM)
  await room.fetch('/lines', { method: 'POST', body: 'name=ann&text=OK' })
  await room.crash()
  assert.deepEqual(await room.events('said'), [{ name: 'ann', text: 'OK' }])
})

await test('nobody speaks without a name', async () => {
  const room = await testProgram(ROOM)
  assert.equal((await room.fetch('/lines', { method: 'POST', body: 'text=hello' })).status, 400)
})
