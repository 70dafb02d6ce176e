import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '@dwcp/compliance'
import { buildProgram } from '@dwcp/program'
import { IS_WHOLE } from '@dwcp/sim'
import { expect, test, vi } from 'vitest'
import type Greeter from './greeter.ts'
import { Members, stateOf, type TestMember } from './members.ts'

test.runIf(IS_WHOLE)(
  'a declared sleeper wakes for a change of its env, and not for a restart, a backup or its logs',
  { timeout: 240_000 },
  async () => {
    const members = new Members('a')
    const program = await buildProgram(new URL('greeter.ts', import.meta.url))
    let slices = 0
    const start = () => members.start('a', { wasm: { sleepAfterMs: 100, record: () => void slices++ } })
    const asleep = ({ node }: TestMember) => eventually(() => expect(node.workload('app')?.sleep?.note).toBeDefined())
    const declare = ({ control }: TestMember, GREETING: string) =>
      control.apply([{ kind: 'workload', name: 'app', program, env: { GREETING } }], { wait: true })
    const first = await start()
    await declare(first, 'hello')
    await first.node.program<Greeter>('app').say('a line')
    await asleep(first)
    await first.node.close()
    await first.control.close()

    slices = 0
    const second = await start()
    await asleep(second)
    const { node } = second
    const before = node.workload('app')?.sleep
    await eventually(async () => expect(await stateOf(second, 'app')).toMatch(/^running/))
    await node.operations.call('backup.run', { to: join(members.home, 'backup') })
    const lines: string[] = []
    for await (const { text } of node.logs('app')) lines.push(text)
    expect([lines, slices, node.workload('app')?.sleep === before]).toEqual([['a line'], 0, true])

    await declare(second, 'hi')
    await eventually(() => expect(node.workload('app')?.sleep?.note ?? before?.note).not.toBe(before?.note))
    await node.env.setSecrets('app', { KEY: 'k' })
    expect(await node.program<Greeter>('app').read()).toEqual({ GREETING: 'hi', KEY: 'k' })
  },
)

test('the watch over a release leaves the module of a sleeper on the disk', { timeout: 60_000 }, async () => {
  const members = new Members('a')
  const { control, node } = await members.start('a', { wasm: { sleepAfterMs: 100 } })
  for (const version of [1, 2]) {
    const file = join(members.home, `app-${version}.js`)
    writeFileSync(file, `export default class App { version() { return ${version} } }`)
    await control.apply([{ kind: 'workload', name: 'app', program: await buildProgram(file), upgradePause: '0s' }], { wait: true })
  }
  await eventually(() => expect(node.workload('app')?.sleep).toBeDefined())
  const reads = vi.spyOn(node.workload('app') as { module: Uint8Array }, 'module', 'get')
  await sleep(1100)
  expect(reads.mock.calls.length).toBeLessThan(2)
})
