// These tests run the class in its real engine, without a node: `npm test`.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { testProgram } from '@dwcp/core/testing'

const BOARD = new URL('board.ts', import.meta.url)

await test('a picture outlives a crash and an upgrade', async () => {
  const boards = await testProgram(BOARD)
  await boards.object('lobby').paint(5, 2, 'ann')
  await boards.crash()
  await boards.upgrade(BOARD)
  await boards.object('lobby').paint(6, 2, 'bob')
  const strokes = await boards.events('news', { object: 'lobby' })
  assert.deepEqual(strokes, [
    { cell: 5, colour: 2, by: 'ann', strokes: 1 },
    { cell: 6, colour: 2, by: 'bob', strokes: 2 },
  ])
})

await test('a stroke outside the board is refused', async () => {
  const boards = await testProgram(BOARD)
  for (const cell of [-1, 0.5, 576, 'length']) await assert.rejects(boards.main.paint(cell, 1, 'ann'), /no such cell/)
})

await test('who leaves is no longer present', async () => {
  const boards = await testProgram(BOARD)
  const join = (name) => boards.connect('join', { object: 'lobby', url: `http://localhost/sockets/lobby?name=${name}` })
  const ann = await join('ann')
  const bob = await join('bob')
  await ann.close()
  assert.deepEqual((await bob.call.look()).present, ['bob'])
})
