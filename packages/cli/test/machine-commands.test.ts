// The commands, on a real QEMU that runs only its firmware.
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { inspectHost } from '@dwcp/core/machines'
import { expect, onTestFinished, test } from 'vitest'
import { showMove } from '../src/commands/moves/move-progress.ts'
import { outputFor } from '../src/terminal/output.ts'
import { createProgressDisplay } from '../src/terminal/progress-display.ts'
import { lastObject } from './command-line.ts'
import { LONG, openHome, startIn, WAIT } from './durable-nodes.ts'
import { processesIn } from './qemu-processes.ts'

const { problem } = await inspectHost()

test.skipIf(problem !== undefined)(
  'a machine starts where its definition is, outlives its node, moves, drains and ends',
  LONG,
  async () => {
    const home = await openHome()
    onTestFinished(() => processesIn(home).forEach((pid) => process.kill(pid, 'SIGKILL')))
    const machines = join(home, 'machines')
    const others = join(home, 'others')
    for (const folder of [machines, others]) mkdirSync(folder)
    writeFileSync(
      join(machines, 'db.json'),
      JSON.stringify({ memory: '16392KiB', accelerator: 'tcg', args: ['-nodefaults', '-name', home] }),
    )
    const node = (...words: readonly string[]): ReturnType<typeof startIn> => startIn(home, 'node', '--listen', '127.0.0.1:0', ...words)
    const c = await node('--node-id', 'c', '--machines', others)
    let a = await node('--machines', machines, '--join', c.address)
    await expect.poll(async () => (await c.dwcp('fleet')).stdout, WAIT).toContain('2 of 2 alive')

    expect((await c.dwcp('start', '--machine', 'db')).stderr).toContain('db.json')
    expect(await c.dwcp('start', 'kv', '--machine', 'db')).toMatchObject({ status: 2 })
    expect(lastObject(await c.dwcp('start', '--machine', 'db', '--on', 'auto', '--json'))).toMatchObject({
      id: 'db',
      owner: expect.stringMatching(/-machines$/),
    })
    expect((await c.dwcp('fleet')).stdout).toMatch(/db +\S+-machines .* qemu/)
    const pids = processesIn(home)
    expect(pids).toHaveLength(1)
    await a.stop('SIGTERM')
    await a.prints('running on without this node, which adopts them at its next start: db')
    a = await node('--machines', machines, '--join', c.address)
    expect([processesIn(home), (await a.dwcp('ps')).stdout]).toEqual([pids, expect.stringMatching(/db +running +1 +qemu/)])

    expect((await a.dwcp('migrate', 'db', '--to', 'auto')).stderr).toMatch(/no place for db \(c: .*db\.json/)
    const b = await node('--node-id', 'b', '--machines', machines, '--join', c.address)
    await expect.poll(async () => (await a.dwcp('fleet')).stdout, WAIT).toContain('3 of 3 alive')
    expect(lastObject(await a.dwcp('migrate', 'db', '--to', 'b', '--exceed-downtime', '--json'))).toMatchObject({ to: 'b', budgetMs: 300 })
    expect((await b.dwcp('drain')).stdout).toMatch(/db runs on \S+-machines/)
    await expect.poll(async () => (await c.dwcp('fleet')).stdout, WAIT).toMatch(/db +\S+-machines/)
    expect(await c.dwcp('end', 'db')).toMatchObject({ status: 0 })
    // The QEMU that the guest has left stays until its baseline is made.
    await expect.poll(() => processesIn(home), WAIT).toEqual([])
  },
)

test('a long move says how much time is left, also without a terminal', async () => {
  const lines: string[] = []
  const records: object[] = []
  const output = {
    ...outputFor(false),
    live: false,
    line: (text = '') => void lines.push(text),
    record: (one: object) => void records.push(one),
  }
  let nowMs = 0
  const show = showMove('db', { output, display: await createProgressDisplay(output) }, () => nowMs)
  for (; nowMs <= 6_000; nowMs += 500)
    show({
      phase: 'copying',
      round: 1,
      rawBytes: nowMs * 1024,
      wireBytes: nowMs * 512,
      ackedBytes: 0,
      pendingBytes: (45_000 - nowMs) * 1024,
    })
  expect(lines).toEqual([expect.stringMatching(/^db: round 1, 2\.4\d* MiB sent, about 40(\.0+)? s left$/)])
  expect(records[0]).not.toHaveProperty('estimatedLeftMs')
  expect(records.at(-1)).toMatchObject({ event: 'progress', workload: 'db', estimatedLeftMs: 39_000 })
})
