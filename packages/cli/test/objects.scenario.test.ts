import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { startNode } from '@dwcp/core'
import { loadWorkload } from '@dwcp/core/samples'
import { buildProgram } from '@dwcp/program'
import { expect, onTestFinished, test } from 'vitest'
import { run } from './command-line.ts'
import { LONG } from './durable-nodes.ts'

test('dwcp objects lists the names of all shards, and a name stays one line of text', LONG, async () => {
  const folder = await mkdtemp(join(tmpdir(), 'dwcp-objects-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  await writeFile(join(folder, 'room.ts'), 'export default class Room { touch() {} }')
  await using node = await startNode({ id: 'a', dataDirectory: join(folder, 'a'), plaintext: true, control: true })
  await node.run(await buildProgram(join(folder, 'room.ts')), { id: 'room', shards: 2 })
  await node.run(await loadWorkload('kv'), { id: 'kv' })
  const odd = 'x\nforged\u001b[2J'
  for (const name of ['b1', odd, 'a', 'b2', 'b3']) await node.program<{ touch(): void }>('room', name).touch()
  const objects = (...words: string[]) => run('objects', ...words, '--dir', join(folder, 'a'))
  const { stdout } = await objects('room')
  expect(stdout.split('\n')).toEqual(['a', 'b1', 'b2', 'b3', expect.stringMatching(/^x\P{Cc}*$/u), ''])
  expect(JSON.parse((await objects('room', '--prefix', 'x', '--json')).stdout)).toMatchObject({ name: odd })
  expect(await objects('room', '--prefix', 'b', '--after', 'b1', '--limit', '1')).toMatchObject({ status: 0, stdout: 'b2\n' })
  expect(await objects('kv')).toMatchObject({ status: 1, stderr: expect.stringContaining('not built from a class') })
  expect(await objects('none')).toMatchObject({ status: 1, stderr: expect.stringContaining('none') })
})
