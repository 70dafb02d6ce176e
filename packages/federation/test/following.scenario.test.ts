import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { connectClient } from '@dwcp/core'
import { buildProgram } from '@dwcp/program'
import { expect, test } from 'vitest'
import { Clusters } from './clusters.ts'

test('a client follows a workload to the clusters that it was given and back, and each open call counts once and in order', async () => {
  const clusters = new Clusters()
  const [lab, paris] = await Promise.all([clusters.start('lab'), clusters.start('paris')])
  await clusters.link(lab, paris, { quota: { workloads: 1 } })
  await lab.first.node.run(await buildProgram(join(import.meta.dirname, 'cart.ts')), { id: 'cart', durable: true })
  const here = await clusters.access(lab, 'till')
  const there = await clusters.access(paris, 'till')
  await expect(connectClient({ ...here, clusters: { paris: await clusters.access(paris, 'other') } })).rejects.toThrow('the same name')
  await using client = await connectClient({ ...here, clusters: { paris: there } })
  await using homebound = await connectClient(await clusters.access(lab, 'kiosk'))

  const answers: unknown[] = []
  const stop = new AbortController()
  const calling = Promise.all(
    Array.from({ length: 8 }, async () => {
      while (!stop.signal.aborted) {
        const at = answers.push(undefined) - 1
        answers[at] = await client.programs.call({ workload: 'cart' }, 'add', [], { timeoutMs: 100_000 })
      }
    }),
  )
  const advance = (count = answers.length + 16): Promise<unknown> =>
    Promise.race([calling, eventually(() => expect(answers.length).toBeGreaterThan(count))])
  for (const [from, to] of [
    [lab, paris],
    [paris, lab],
    [lab, paris],
  ] as const) {
    await advance()
    await from.first.node.fleet.migrate('cart', `cluster:${to.name}`)
  }
  await advance()
  stop.abort()
  await calling
  expect(answers).toEqual(answers.map((_, at) => at + 1))
  await expect(homebound.programs.call({ workload: 'cart' }, 'add', [])).rejects.toMatchObject({ code: 'ERR_CORE_HANDED_OVER' })
}, 180_000)
