import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { createAuthority } from '@dwcp/core/security'
import { systemClock } from '@dwcp/interface'
import { buildProgram } from '@dwcp/program'
import { IS_WHOLE } from '@dwcp/sim'
import { expect, test } from 'vitest'
import type Greeter from './greeter.ts'
import { Members } from './members.ts'

const LONG = { timeout: 180_000 }
const DAY_MS = 86_400_000

test('a card is a problem from 90 days before its authority ends, until a new one is applied', LONG, async () => {
  const members = new Members('a')
  const { control, node } = await members.start('a')
  const apply = async (name: string, leftDays: number): Promise<void> => {
    const clock = { ...systemClock, nowMs: () => Date.now() - (5 * 366 - leftDays) * DAY_MS }
    const authority = await createAuthority(join(members.home, `${name}-${leftDays}`), { cluster: name, clock })
    await control.apply([{ kind: 'peer', name, authority: authority.certificates().join(''), nodes: { a: '127.0.0.1:1' } }])
  }
  const warnings = async (): Promise<readonly string[]> => {
    // A problem must have lasted for a minute.
    members.skip(61_000)
    return JSON.stringify(await node.operations.call('status', {})).match(/the authority in the card of [^"]*/g) ?? []
  }
  await apply('paris', 89)
  await apply('rome', 92)
  const ending = /^the authority in the card of paris ends on \d{4}-.*: apply a new card$/
  await eventually(async () => expect([...new Set(await warnings())]).toEqual([expect.stringMatching(ending)]))
  await apply('paris', 1000)
  await eventually(async () => expect(await warnings()).toEqual([]))
})

test('what a lower count has left behind shows in the use of its tenant', LONG, async () => {
  const { control } = await new Members('a').start('a')
  const web = { kind: 'workload', name: 'acme/web', program: 'kv', durable: false, demand: { cpu: 0.25, memory: '64MiB' } } as const
  await control.apply([{ kind: 'tenant', name: 'acme' }])
  for (const count of [3, 1]) await control.apply([{ ...web, count }], { wait: true })
  await eventually(async () =>
    expect((await control.get({ name: 'acme' })).specs[0]?.why).toMatch(
      /^workloads: 1,.*; left by a lower count, beside the quota: acme\/web-1, acme\/web-2 \(cores: 0.5, memory: 128MiB\)$/,
    ),
  )
})

test.runIf(IS_WHOLE)('shards that sleep count as running, and each has the digest of its class', LONG, async () => {
  const { control, node } = await new Members('a').start('a', { wasm: { sleepAfterMs: 2000 } })
  const program = await buildProgram(new URL('greeter.ts', import.meta.url))
  await control.apply([{ kind: 'workload', name: 'app', program, shards: 3 }], { wait: true })
  const listed = async () => (await control.get({ name: 'app' })).specs[0]
  await eventually(async () => expect(await listed()).toMatchObject({ status: 'sleeping', inStatus: 3 }))
  await eventually(async () => {
    await node.program<Greeter>('app').read()
    expect(await listed()).toMatchObject({ status: 'running', inStatus: 3 })
  })
  expect(node.workloads().filter(({ status }) => status === 'sleeping')).toHaveLength(2)
  const each = { program: Object((await listed())?.spec).program }
  expect(await node.operations.call('control.overview', {})).toMatchObject({ workloads: [each, each, each] })
  expect(each.program).toMatch(/^sha256:/)
})
