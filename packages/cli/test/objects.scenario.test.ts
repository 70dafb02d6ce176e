import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { startNode } from '@dwcp/core'
import { loadWorkload } from '@dwcp/core/samples'
import { buildProgram } from '@dwcp/program'
import { expect, onTestFinished, test } from 'vitest'
import { run } from './command-line.ts'
import { LONG, openHome } from './durable-nodes.ts'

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

test('an export waits for its reader, ends quietly when that leaves or at Ctrl-C, and fails when it breaks off', LONG, async () => {
  const folder = await openHome()
  const directory = join(folder, 'a')
  await writeFile(join(folder, 'room.ts'), 'export default class Room { put(text, count) { this.rows = Array(count).fill(text) } }')
  await using node = await startNode({ id: 'a', dataDirectory: directory, plaintext: true, control: true })
  await node.run(await buildProgram(join(folder, 'room.ts')), { id: 'room', durable: true })
  const room = (name: string) => node.program<{ put(text: string, count: number): void }>('room', name)
  await room('large').put('x'.repeat(1000), 20_000)
  await room('odd').put('\u009b\u202e\n', 1)
  const words = ['objects', 'room', '--export', '--dir', directory]
  expect((await run(...words, '--prefix', 'odd')).stdout).toBe(`${String.raw`{"name":"odd","fields":{"rows":["\u009b\u202e\n"]}}`}\n`)
  expect(await run(...words, '--limit', '1')).toMatchObject({ status: 2, stdout: '' })

  /** Starts an export, whose reader takes nothing. */
  const begin = async () => {
    const child = spawn(process.execPath, [join(import.meta.dirname, '..', 'dist', 'main.js'), ...words])
    onTestFinished(() => void child.kill('SIGKILL'))
    const ended = Promise.all([once(child, 'exit'), text(child.stderr)]).then(([[code, signal], stderr]) => ({
      status: code ?? signal,
      stderr,
    }))
    await once(child.stdout, 'readable')
    return { child, ended }
  }
  const left = await begin()
  left.child.stdout.destroy()
  expect(await left.ended).toEqual({ status: 0, stderr: '' })
  const interrupted = await begin()
  interrupted.child.kill('SIGINT')
  expect(await interrupted.ended).toEqual({ status: 'SIGINT', stderr: '' })
  const broken = await begin()
  await node.close()
  expect((await text(broken.child.stdout)).length).toBeLessThan(5_000_000)
  expect(await broken.ended).toEqual({ status: 1, stderr: expect.stringContaining('dwcp: ERR_') })
})
