// The nodes, the control plane, the metrics, the command and the dashboard have one word for how a workload does.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { connectClient } from '@dwcp/core'
import { reservePort } from '@dwcp/sim'
import { expect, onTestFinished, test, vi } from 'vitest'
import { callNode } from '../src/connection/control-socket.ts'
import { workloadRows } from '../src/dashboard/workload-rows.ts'
import { LONG, openHome, startIn, WAIT } from './durable-nodes.ts'

/** A call keeps a move waiting, and an upgrade lasts, for as long as this program counts. Its timer keeps it awake. */
const SOURCE = `export default class Slow {
  rounds = 0
  constructor() { setInterval(() => {}, 500) }
  count(rounds) { this.rounds = rounds; for (let at = 0; at < rounds; at++) 'x'.repeat(1e5).toUpperCase() }
  upgraded(former) { this.count(former.rounds) }
}`
/** Gossip holds the news of a move back for 1.5 s, and a call that takes 10 s traps. */
const COUNT_MS = 3000

async function startMember(home: string, id: string, ...words: readonly string[]) {
  const api = `127.0.0.1:${await reservePort()}`
  const node = await startIn(home, 'node', '--node-id', id, '--group', 'a,b,c', '--plaintext', '--api', api, '--public-metrics', ...words)
  const text = async (...command: readonly string[]): Promise<string> => (await node.dwcp(...command)).stdout
  const json = async (...command: readonly string[]) => JSON.parse(await text(...command, '--json'))
  const metrics = async (): Promise<string> => (await fetch(`http://${api}/metrics`)).text()
  /** What each surface of this node calls the workload. One that does not list it says nothing. */
  const surfaces: Record<string, () => Promise<string | undefined>> = {
    node: async () => (await json('ps')).nodes[0].workloads[0]?.status,
    fleet: () => json('fleet').then(({ down, unloaded, workloads }) => [...workloads, ...down, ...unloaded][0]?.status),
    control: async () => (await json('specs')).specs[0].status,
    metrics: async () => /^dwcp_fleet_workloads\{status="(\w+)"\} 1/m.exec(await metrics())?.[1],
    dashboard: async () => workloadRows(await json('fleet'), (await json('specs')).specs)[0]?.state,
    'dwcp ps': async () => /^ +w +(\w+)/m.exec(await text('ps'))?.[1],
    'dwcp fleet': async () => /^w .*  (\w+)/m.exec(await text('fleet'))?.[1],
    'dwcp specs': async () => /^workload +w +(\w+)/m.exec(await text('specs'))?.[1],
    'dwcp explain': async () => /^w: (\w+)/.exec(await text('explain', 'w'))?.[1],
  }
  return { ...node, id, json, surfaces }
}

type Member = Awaited<ReturnType<typeof startMember>>

/**
 * Waits until each surface of these members has said `status`. Until then, they may say only what is in `others`.
 *
 * @param cause - Brings about a status that passes. A busy host may not ask all surfaces in that time, so it is repeated for the rest.
 */
async function agreeOn(
  status: string,
  members: readonly Member[],
  others: readonly string[],
  cause?: () => Promise<{ readonly over: Promise<unknown> }>,
): Promise<void> {
  const silent = new Map(members.flatMap(({ id, surfaces }) => Object.entries(surfaces).map(([name, ask]) => [`${id}: ${name}`, ask])))
  const untilMs = performance.now() + 90_000
  while (silent.size > 0 && performance.now() < untilMs) {
    let isOver = false
    const caused = (await cause?.())?.over.finally(() => (isOver = true))
    caused?.catch(() => undefined)
    while (silent.size > 0 && !isOver && performance.now() < untilMs)
      for (const [name, ask] of silent) {
        const word = await ask()
        expect([undefined, status, ...others], name).toContain(word)
        if (word === status) silent.delete(name)
        else await delay(20)
      }
    await caused
  }
  expect([...silent.keys()], `those that have not said ${status}`).toEqual([])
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
  /** How many rounds take about COUNT_MS now. */
  const measure = async (): Promise<number> => {
    let tookMs = 0
    let rounds = 50
    while (tookMs < 300) {
      const startMs = performance.now()
      await slow.count((rounds *= 2))
      tookMs = performance.now() - startMs
    }
    return Math.round((rounds * COUNT_MS) / tookMs)
  }
  // Only one command line can run in this process at a time, so these orders are given at the socket.
  const caller = await callNode((await first.json('ps')).nodes[0].directory)
  onTestFinished(() => caller.close())
  const placeNow = async (): Promise<{ node: string; durable: { program: string } }> =>
    ((await caller.call('fleet', {})) as { workloads: [never] }).workloads[0]
  let owner = (await placeNow()).node
  await slow.count(1)
  await agreeOn('migrating', all, ['running', 'degraded', 'unknown'], async () => {
    const counting = slow.count(await measure())
    owner = all.find(({ id }) => id !== owner)?.id ?? ''
    return { over: Promise.all([counting, caller.call('fleet-migrate', { workload: 'w', to: owner, exceedDowntime: true })]) }
  })
  await agreeOn('running', all, ['migrating', 'degraded', 'unknown'])
  const target = all.find(({ id }) => id === owner) as Member

  let version = 1
  await agreeOn('upgrading', all, ['running'], async () => {
    const { program } = (await placeNow()).durable
    await apply(++version)
    return { over: vi.waitUntil(async () => (await placeNow()).durable.program !== program, WAIT) }
  })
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
