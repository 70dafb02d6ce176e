import { eventually } from '@dwcp/compliance'
import { buildProgram } from '@dwcp/program'
import { expect, test, vi } from 'vitest'
import { COUNT, counter } from './counter.ts'
import { Members } from './members.ts'

const LONG = { timeout: 120_000 }

test('a release sends its module once to a node, and no caller from afar gets one by its digest', LONG, async () => {
  const members = new Members('a', 'b', 'c')
  const all = await members.three()
  const [a] = all
  const calls = all.map(({ node }) => vi.spyOn(node.operations, 'call'))
  const release = (version: number) =>
    a.control.apply(
      [{ kind: 'workload', name: 'w', count: 3, replicas: 2, upgradePause: '0s', program: counter(version, { paddingMiB: 2 }) }],
      { wait: true },
    )
  await release(1)
  await release(2)
  const answers = await Promise.all([0, 1, 2].map((at) => a.node.request(`w-${at}`, COUNT)))
  expect(answers.map(({ payload }) => payload[1])).toEqual([2, 2, 2])
  const orders = calls.flatMap(({ mock }) => mock.calls).flatMap(([name, args]) => (name === 'upgrade' ? [Object(args)] : []))
  // The other nodes have it from the checkpoints for their replicas.
  expect(orders.filter((args) => 'module' in args)).toHaveLength(1)

  const [{ digest }] = orders
  for (const { node } of all)
    await expect(node.operations.call('upgrade', { workload: 'w-0', digest }, { role: 'admin' })).rejects.toMatchObject({
      code: 'ERR_CORE_DENIED',
    })
})

test('among many declared workloads, a class that nobody calls sleeps at once', LONG, async () => {
  const { control, node } = await new Members('a').start('a', { wasm: { sleepAfterMs: 3_600_000 } })
  const program = await buildProgram(new URL('greeter.ts', import.meta.url))
  await control.apply([{ kind: 'workload', name: 'first', program }], { wait: true })
  await control.apply([
    { kind: 'workload', name: 'many', count: 31, program: counter(1), nodeLabels: { role: 'absent' } },
    { kind: 'workload', name: 'last', program },
  ])
  await eventually(() => expect(node.workload('last')?.sleep).toBeDefined())
  expect(node.workload('first')?.sleep).toBeUndefined()
})

test('of a large start that is slow, only the orders under way are problems, and not the workloads that wait for their turn', async () => {
  const members = new Members('a')
  const { control, node } = await members.start('a')
  const run = vi.spyOn(node, 'run').mockReturnValue(new Promise(() => undefined))
  await control.apply([{ kind: 'workload', name: 'w', count: 12, program: counter(1) }])
  await eventually(() => expect(run).toHaveBeenCalledTimes(4))
  const ordered = run.mock.calls.map(([, options]) => options?.id)
  await eventually(() => {
    members.skip(2000)
    expect(node.fleet.reportedProblems?.().map(({ workload }) => workload)).toEqual(ordered)
  })
  expect((await control.explain('w-11')).why).toBe('it waits for its turn')
})
