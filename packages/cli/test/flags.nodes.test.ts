import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { startControl } from '@dwcp/control'
import { type NodeOptions, startNode } from '@dwcp/core'
import { expect, onTestFinished, test } from 'vitest'
import { lastObject, run } from './command-line.ts'
import { openHome, WAIT } from './durable-nodes.ts'

async function start(home: string, id: string, options: Partial<NodeOptions> = {}) {
  const node = await startNode({ id, dataDirectory: join(home, id), plaintext: true, control: true, mode: 'datacenter', ...options })
  onTestFinished(() => node.close())
  return { node, flags: (...words: readonly string[]) => run('flags', ...words, '--dir', join(home, id)) }
}

test('flags are set, shown, killed and restored, and a node that does not answer is named', async () => {
  const home = await openHome()
  const a = await start(home, 'a')
  const b = await start(home, 'b', { join: [a.node.address] })
  expect((await b.flags()).stdout).toMatch(/^no flag is set.*\n\n.*\na +v3\nb +v3\n$/)
  expect(await b.flags('set', 'enablev3compression=off', '--reason', 'too slow')).toMatchObject({ status: 0 })
  expect((await a.flags()).stdout).toMatch(/enableV3Compression +false +on b .* too slow\n[^]*a +v3, but v1 for compression/)
  expect(lastObject(await b.flags('unset', 'enableV3Compression', '--json'))).toHaveProperty('flags', {})
  for (const [words, said] of [
    [['set', 'compression=false'], 'did you mean "enableV3Compression"'],
    [['set', 'enableV3Transport'], 'write FLAG=true'],
    [['set', 'enableV3Transport=3'], 'enableV3Transport" has an invalid value'],
    [['rollout', '--steps', '50,10'], 'write rising percentages'],
    [['rollout', '--stop', '--detach'], 'take no other option'],
    [['rollout'], 'needs a member of a group'],
  ] as const)
    expect((await b.flags(...words)).stderr).toContain(said)

  await b.node.close()
  const killed = await a.flags('kill')
  expect(killed).toMatchObject({ status: 1, stderr: expect.stringContaining('the change is made, but b did not answer') })
  expect(killed.stdout).toMatch(/^the kill switch is on[^]*a +v1\nb +unknown/)
  await start(home, 'b', { join: [a.node.address] })
  await expect.poll(async () => (await a.flags('unkill')).stdout, WAIT).toMatch(/a +v3\nb +v3/)
})

test('a rollout names the nodes of each step, and is followed to its end or stopped', async () => {
  const { flags, node } = await start(await openHome(), 'a', { group: { members: ['a'] } })
  await using _control = startControl(node)
  expect((await flags('rollout', '--status')).stdout).toBe('there has been no rollout\n')
  const done = await flags('rollout', '--steps', '10,50%', '--wait', '10ms')
  expect(done).toMatchObject({ status: 0, stdout: expect.stringMatching(/^10 %: no further node\n50 %: a\n[^]*done at 50 %\n$/) })
  expect(lastObject(await flags('rollout', '--steps', '100', '--detach', '--json'))).toMatchObject({ state: 'running', backTo: 50 })
  expect((await flags('rollout', '--stop')).stdout).toContain('the rollout has stopped at 100 %')
})

test('with --log json, each line of a node is an entry in the Elastic Common Schema', async () => {
  const words = ['run', 'kv', '--node-id', 'a', '--dir', await openHome(), '--log', 'json']
  const child = spawn(process.execPath, [join(import.meta.dirname, '../dist/main.js'), ...words], { stdio: ['ignore', 'pipe', 'inherit'] })
  onTestFinished(() => void child.kill('SIGKILL'))
  let printed = ''
  child.stdout.on('data', (text) => (printed += text))
  await expect.poll(() => printed, WAIT).toContain('"workload"')
  child.kill('SIGTERM')
  await once(child, 'close')
  const entries = printed.split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line)]))
  for (const entry of entries) expect(entry).toMatchObject({ '@timestamp': expect.any(String), 'log.level': expect.any(String) })
  expect(entries[0].message).toMatch(/^a listens on/)
  expect(entries).toContainEqual(expect.objectContaining({ dwcp: expect.objectContaining({ event: 'workload', id: 'kv' }) }))
  expect(entries.at(-1).message).toBe('ending with this node: kv')
})
