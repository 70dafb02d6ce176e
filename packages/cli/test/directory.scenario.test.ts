import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Command } from 'commander'
import { expect, test } from 'vitest'
import { createProgram } from '../src/program.ts'
import { run } from './command-line.ts'
import { LONG, openHome, startIn } from './durable-nodes.ts'

/** The commands that open a connection of their own to the node of a directory. All others use only its control socket. */
const DIALLING: Readonly<Record<string, readonly string[]>> = { call: ['count', 'add'], request: ['kv', '--hex', '00'] }

const allOf = (command: Command): readonly Command[] => command.commands.flatMap((one) => [one, ...allOf(one)])
const has = (command: Command, flag: string): boolean => command.options.some(({ long }) => long === flag)

test('each command that is given the directory of a node with TLS needs nothing else', LONG, async () => {
  const dialling = allOf(createProgram('0')).filter((one) => has(one, '--dir') && has(one, '--tls-ca') && !has(one, '--listen'))
  // `get` and `serve` use these flags to copy files, and not to reach a node.
  expect(dialling.map((one) => one.name()).sort()).toEqual([...Object.keys(DIALLING), 'get', 'serve'].sort())

  const home = await openHome()
  const identity = join(home, 'identity')
  const source = join(home, 'count.ts')
  writeFileSync(source, 'export default class { n = 0; add() { return ++this.n } }')
  await run('trust', 'init', '--cluster', 'lab', '--node-id', 'a', '--identity', identity)
  const a = await startIn(home, 'node', '--identity', identity, '--listen', '127.0.0.1:0')
  for (const program of ['kv', source]) expect(await a.dwcp('start', program)).toMatchObject({ status: 0 })
  for (const [name, words] of Object.entries(DIALLING)) {
    expect(await a.dwcp(name, ...words), name).toMatchObject({ status: 0, stderr: '' })
    expect((await run(name, ...words, '--nodes', a.address)).stderr, name).toContain('needs --identity')
  }
})
