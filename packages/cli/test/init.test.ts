import { mkdir, readdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { run } from './command-line.ts'
import { openHome } from './durable-nodes.ts'

test.each(['room.ts', 'package.json', '.env', 'page'])('init writes nothing into a directory that has %s', async (name) => {
  const home = await openHome()
  await writeFile(join(home, name), 'mine')
  expect(await run('init', home)).toMatchObject({ status: 2, stderr: expect.stringContaining(`has ${name} already`) })
  expect(await readdir(home)).toEqual([name])
})

test('init quotes the directory in the command that it suggests, and refuses a file', async () => {
  const directory = join(await openHome(), "Ann's chat")
  await mkdir(directory)
  expect((await run('init', directory)).stdout).toMatch(/cd '.*Ann'\\''s chat'\n/)
  expect(await run('init', join(directory, 'room.ts'))).toMatchObject({ status: 2, stderr: expect.stringContaining('is no directory') })
})

test.each([
  ['missing.ts', 'there is no file missing.ts'],
  ['kv', 'give the .ts or .js file of a class'],
])('dev refuses %s', async (file, message) => {
  expect(await run('dev', file)).toMatchObject({ status: 2, stderr: expect.stringContaining(message) })
})
