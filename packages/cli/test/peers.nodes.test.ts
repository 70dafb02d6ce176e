import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { run } from './command-line.ts'
import { LONG, openHome, startIn, WAIT } from './durable-nodes.ts'

test('two clusters exchange their cards, list each other, and auto goes to the peer', LONG, async () => {
  const home = await openHome()
  const start = (cluster: string): ReturnType<typeof startIn> =>
    startIn(
      home,
      'node',
      '--node-id',
      cluster,
      '--identity',
      join(home, `${cluster}-id`),
      '--group',
      cluster,
      '--listen',
      '127.0.0.1:0',
      '--federation',
      '127.0.0.1:0',
    )
  // YAML would read this name as a number.
  for (const name of ['lab', '75']) await run('trust', 'init', '--cluster', name, '--node-id', name, '--identity', join(home, `${name}-id`))
  const [lab, paris] = await Promise.all([start('lab'), start('75')])
  const apply = async (at: typeof lab, text: string): Promise<string> => {
    await writeFile(join(home, 'spec.yaml'), text)
    return (await at.dwcp('apply', join(home, 'spec.yaml'), '--wait')).stdout
  }
  expect((await run('node', '--federation', '127.0.0.1:0')).stderr).toContain('--federation needs --group and --identity')
  expect((await lab.dwcp('peer', 'list')).stdout).toContain('no card was applied')

  expect(await apply(lab, (await paris.dwcp('peer', 'card')).stdout)).toContain('peer 75 created\n  it has no quota')
  expect((await lab.dwcp('peer', 'list')).stdout).toContain('75 is not linked')
  await apply(paris, `${(await lab.dwcp('peer', 'card')).stdout}quota: { workloads: 1, memory: 1GiB }\nprices: { usdPerCoreHour: 0.03 }\n`)
  await apply(paris, '{ kind: workload, name: tiles, program: kv, export: true }')
  const listed = /75 +linked .* \$0.03\/core\/h +1 workload, 1GiB +1 +live\n75 exports tiles\n/
  await vi.waitFor(async () => expect((await lab.dwcp('peer', 'list')).stdout).toMatch(listed), WAIT)

  await apply(lab, '{ kind: workload, name: cart, program: kv, peers: ["75"] }')
  expect((await lab.dwcp('migrate', 'cart', '--to', 'auto')).stdout).toContain('cart runs on cluster:75\n  no other node has room')

  await lab.prints('cart has ended: it was handed over to the cluster 75')
  expect((await lab.dwcp('migrate', 'cart', '--to', 'auto')).stderr).toContain('any more: it was handed over to the cluster 75')
  expect((await paris.dwcp('request', 'cart', '--hex', '03', '--identity', join(home, '75-id'))).status).toBe(0)
  expect(lab.printed() + paris.printed()).not.toContain('recovering')
})
