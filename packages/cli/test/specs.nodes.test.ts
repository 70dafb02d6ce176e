import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { inspectHost } from '@dwcp/core/machines'
import { expect, onTestFinished, test } from 'vitest'
import { LONG, openHome, startIn, WAIT } from './durable-nodes.ts'
import { processesIn } from './qemu-processes.ts'

test('specs are applied, listed, explained and deleted, and the audit log has it all', LONG, async () => {
  const home = await openHome()
  const start = (id: string, ...more: string[]): ReturnType<typeof startIn> =>
    startIn(home, 'node', '--node-id', id, '--listen', '127.0.0.1:0', ...more)
  const [{ dwcp }, lone] = await Promise.all([start('a', '--group', 'a'), start('lone')])
  const file = join(home, 'shop.yaml')
  const prints = async (words: string, text: string | RegExp, status = 0): Promise<void> => {
    const result = await dwcp(...words.split(' ').map((word) => (word === 'FILE' ? file : word)))
    expect(result.stdout + result.stderr).toMatch(text)
    expect(result.status).toBe(status)
  }
  writeFileSync(file, 'kind: workload\nname: cart\nprogram: kv\nnodeLables: { disk: ssd }\n')
  await prints('apply FILE', 'shop.yaml:4: "nodeLables" is unknown: did you mean "nodeLabels"?', 1)
  await prints('get', 'nothing is declared')
  writeFileSync(file, 'kind: workload\nname: cart\nprogram: kv\nnodeLabels: { disk: ssd }\n')
  expect((await lone.dwcp('apply', file)).stderr).toContain('start it with --group lone')
  await prints('apply FILE', 'cart waits: no node can take it (a: it lacks the label disk=ssd)')
  await prints('apply FILE --timeout 50ms', 'the loop is not done after 50 ms', 1)

  writeFileSync(file, 'kind: workload\nname: cart\nprogram: kv\n')
  await prints('apply FILE --dry-run', /workload cart would be changed\n  nodeLabels.disk: ssd → \(none\)\nstart cart on a/)
  await prints('apply FILE --wait', 'cart runs on a')
  await prints('control pause', 'the loop is paused')
  await prints('end cart', 'cart has ended')
  await prints('get cart', /cart +pending .*the loop is paused/)
  await prints('control resume', 'the loop runs')
  await prints('apply FILE --wait --json', '"state":"running"')
  await prints('explain cart', /a: it has the workload[^]*local@a +end cart[^]*loop +start cart on a +it has ended/)
  await prints('specs', /workload +cart +running/)
  await prints('diff FILE --check', 'nothing differs')
  writeFileSync(file, 'kind: workload\nname: cart\nprogram: kv\nupgradePause: 1s\n')
  await prints('diff FILE --check', 'cart would be changed\n  upgradePause: (none) → 1s', 4)
  await prints('apply FILE', 'cart changed')
  await prints('rollback cart --wait', /back to revision 2[^]*upgradePause: 1s → \(none\)[^]*cart runs on a/)
  await prints('history cart', /1 .* first revision\n2 .* nodeLabels.disk: ssd → \(none\)\n3 .*\n4 \(current\) .* rollback to 2/)
  await prints('delete cart --wait', 'workload cart is deleted\n  this destroys the state of cart on a')
  await prints('audit list --limit 1', /loop +end cart on a +its spec was deleted/)
  await prints('audit verify', /records 1 to \d+ form one chain/)
  await prints('kv del dwcp/control/audit/records/0000000000000002', '1 deleted')
  await prints('audit verify', 'record 2 is missing', 4)
})

const runsMachines = process.env['DWCP_WHOLE'] === '1' && (await inspectHost()).problem === undefined

test.runIf(runsMachines)(
  'a declared machine starts where its definition is, moves, starts anew when its QEMU dies, and ends',
  LONG,
  async () => {
    const home = await openHome()
    onTestFinished(() => processesIn(home).forEach((pid) => process.kill(pid, 'SIGKILL')))
    for (const folder of ['machines', 'others']) mkdirSync(join(home, folder))
    const definition = { memory: '16392KiB', accelerator: 'tcg', args: ['-nodefaults', '-name', home] }
    writeFileSync(join(home, 'machines', 'db.json'), JSON.stringify(definition))
    const start = (id: string, folder: string, ...more: string[]): ReturnType<typeof startIn> =>
      startIn(home, 'node', '--node-id', id, '--group', 'a,b,c', '--listen', '127.0.0.1:0', '--machines', join(home, folder), ...more)
    const { address, dwcp } = await start('a', 'others')
    const b = await start('b', 'machines', '--peer', `a=${address}`)
    await start('c', 'machines', '--peer', `a=${address}`, '--peer', `b=${b.address}`)
    await expect.poll(async () => (await dwcp('fleet')).stdout, WAIT).toContain('3 of 3 alive')
    const apply = async (more: string): Promise<string> => {
      writeFileSync(join(home, 'db.yaml'), `kind: workload\nname: db\nmachine: db\n${more}`)
      return (await dwcp('apply', join(home, 'db.yaml'), '--wait')).stdout
    }
    expect(await apply('')).toContain('db runs on b')
    expect((await dwcp('explain', 'db')).stdout).toMatch(/start db on a +failed: .*db\.json/)
    expect(await apply('---\nkind: node\nname: b\ndrain: true')).toContain('db runs on c')
    await expect.poll(() => processesIn(home), WAIT).toHaveLength(1)
    for (const pid of processesIn(home)) process.kill(pid, 'SIGKILL')
    await expect.poll(async () => (await dwcp('explain', 'db')).stdout, WAIT).toMatch(/^db: running[^]*start db on c +it has ended/)
    await dwcp('delete', 'db', '--wait')
    await expect.poll(() => processesIn(home), WAIT).toEqual([])
  },
)
