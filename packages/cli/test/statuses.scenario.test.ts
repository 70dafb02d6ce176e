// The nodes, the control plane, the metrics, the command and the dashboard have one word for how a workload does.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { connectClient } from '@dwcp/core'
import { reservePort } from '@dwcp/sim'
import { expect, onTestFinished, test, vi } from 'vitest'
import { callNode } from '../src/control/control-socket.ts'
import { workloadRows } from '../src/dashboard/workload-rows.ts'
import { LONG, openHome, startIn, WAIT } from './durable-nodes.ts'

/** A call keeps a move waiting, and an upgrade lasts, for as long as this program counts. Its timer keeps it awake. */
const SOURCE = `export default class Slow {
  rounds = 0
  constructor() { setInterval(() => {}, 500) }
  count(rounds) { this.rounds = rounds; for (let at = 0; at < rounds; at++) 'x'.repeat(1e5).toUpperCase() }
  upgraded(former) { this.count(former.rounds) }
}`
/** Gossip holds the news of a move back for 1.5 s. */
const COUNT_MS = 4000

async function startMember(home: string, id: string, ...words: readonly string[]) {
  const api = `127.0.0.1:${await reservePort()}`
  const node = await startIn(home, 'node', '--node-id', id, '--group', 'a,b,c', '--plaintext', '--api', api, ...words)
  const text = async (...command: readonly string[]): Promise<string> => (await node.dwcp(...command)).stdout
  const json = async (...command: readonly string[]) => JSON.parse(await text(...command, '--json'))
  /** What each surface of this node calls the workload. One that does not list it says nothing. */
  async function says(): Promise<Record<string, string | undefined>> {
    const fleet = await json('fleet')
    const { specs } = await json('specs')
    const metrics = await (await fetch(`http://${api}/metrics`)).text()
    return {
      node: (await json('ps')).nodes[0].workloads[0]?.status,
      fleet: [...fleet.workloads, ...fleet.down][0]?.status,
      control: specs[0].status,
      metrics: /^dwcp_fleet_workloads\{status="(\w+)"\} 1/m.exec(metrics)?.[1],
      dashboard: workloadRows(fleet, specs)[0]?.state,
      'dwcp ps': /^ +w +(\w+)/m.exec(await text('ps'))?.[1],
      'dwcp fleet': /^w .*  (\w+)/m.exec(await text('fleet'))?.[1],
      'dwcp specs': /^workload +w +(\w+)/m.exec(await text('specs'))?.[1],
      'dwcp explain': /^w: (\w+)/.exec(await text('explain', 'w'))?.[1],
    }
  }
  return { ...node, id, json, says }
}

type Member = Awaited<ReturnType<typeof startMember>>

/** Waits until each surface of these members says `status`. Until then, they may say only what is in `before`. */
async function agreeOn(status: string, members: readonly Member[], before: readonly string[]): Promise<void> {
  const heard = new Set<string | undefined>()
  for (const { id, says } of members)
    await vi.waitFor(
      async () => {
        const said = await says()
        for (const word of Object.values(said)) heard.add(word)
        expect(said, id).toEqual(Object.fromEntries(Object.keys(said).map((surface) => [surface, status])))
      },
      { timeout: 20_000, interval: 50 },
    )
  expect([undefined, status, ...before]).toEqual(expect.arrayContaining([...heard]))
}

test('all say the same during a move, an upgrade, a stop and a take-over', LONG, async () => {
  const home = await openHome()
  const seed = `127.0.0.1:${await reservePort()}`
  const all = await Promise.all(['a', 'b', 'c'].map((id) => startMember(home, id, id === 'a' ? '--listen' : '--join', seed)))
  const [first] = all as [Member]
  const apply = (version: number, ...words: readonly string[]) => {
    writeFileSync(join(home, 'slow.js'), SOURCE.replace('rounds = 0', `rounds = 0\n  version = ${version}`))
    writeFileSync(join(home, 'w.json'), JSON.stringify({ kind: 'workload', name: 'w', program: './slow.js', replicas: 1 }))
    return first.dwcp('apply', join(home, 'w.json'), ...words)
  }
  await expect.poll(() => apply(1, '--wait'), WAIT).toMatchObject({ status: 0 })
  await agreeOn('running', all, ['starting', 'degraded', 'unknown'])

  await using client = await connectClient({ nodes: all.map(({ address }) => address), plaintext: true })
  const slow = client.program<{ count(rounds: number): void }>('w')
  await slow.count(1)
  const startMs = performance.now()
  await slow.count(200)
  const counting = slow.count(Math.round((200 * COUNT_MS) / (performance.now() - startMs)))
  const ownerNow = async (): Promise<Member> => {
    const { node } = await first.json('explain', 'w')
    return all.find(({ id }) => id === node) as Member
  }
  const source = await ownerNow()
  const target = all.find((one) => one !== source) as Member
  // Only one command line can run in this process at a time, so the move is ordered at the socket.
  const caller = await callNode((await source.json('ps')).nodes[0].directory)
  onTestFinished(() => caller.close())
  const moved = caller.call('fleet-migrate', { workload: 'w', to: target.id, exceedDowntime: true })
  await agreeOn('migrating', all, ['running'])
  await expect(caller.call('stop', { workload: 'w' })).rejects.toMatchObject({ message: expect.stringContaining('w is migrating') })
  await Promise.all([counting, moved])
  await agreeOn('running', all, ['migrating', 'degraded', 'unknown'])

  await apply(2)
  await agreeOn('upgrading', all, ['running'])
  await agreeOn('running', all, ['upgrading'])

  await first.dwcp('stop', 'w')
  await agreeOn('stopped', all, ['running'])
  await expect(slow.count(1)).rejects.toMatchObject({ message: expect.stringContaining('w is stopped') })
  await first.dwcp('start', 'w')
  await agreeOn('running', all, ['stopped'])

  // The keeper is frozen, so that the workload stays without an owner until it is looked at.
  const { keepers } = (await first.json('fleet')).workloads[0].durable
  const keeper = all.find((one) => one !== target && keepers.includes(one.id)) as Member
  const third = all.find((one) => one !== target && one !== keeper) as Member
  keeper.child.kill('SIGSTOP')
  await target.stop('SIGKILL')
  await expect.poll(async () => (await third.json('ps')).nodes[0].workloads[0].status, WAIT).toBe('unreachable')
  await agreeOn('unreachable', [third], [])
  keeper.child.kill('SIGCONT')
  await agreeOn('running', [third, keeper], ['unreachable', 'recovering', 'degraded', 'unknown'])
  expect(await third.json('explain', 'w')).toMatchObject({ node: keeper.id })
})
