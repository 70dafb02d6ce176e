// A class on three members in processes of their own, which falls asleep after 20 ms. Its clients pause for about that long, so that calls,
// timers, results, moves and kills meet it in each step of falling asleep and waking. DWCP_SLEEP_FAULTS says how many faults there are.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import { buildProgram } from '@dwcp/program'
import { IS_WHOLE } from '@dwcp/sim'
import { unlessEnded } from '@dwcp/sim/process'
import { expect, onTestFinished, test } from 'vitest'
import { connectClient } from '../../src/index.ts'
import { openChance } from '../chance.ts'
import { NodeFleet } from '../node-fleet.ts'
import type Dozer from './dozer.ts'
import type { Deed } from './dozer.ts'

const MEMBERS = ['a', 'b', 'c']
const SLEEP_MS = 20
const FAULTS = Number(process.env['DWCP_SLEEP_FAULTS'] ?? 14)
const PATIENCE_MS = 150_000
const workload = 'dozer'

test.runIf(IS_WHOLE)(
  'each call, timer and effect of a class that sleeps all the time counts once through moves, kills and take-overs',
  { timeout: 300_000 + FAULTS * 60_000 },
  async () => {
    await using fleet = await NodeFleet.open({ peers: MEMBERS, isGroup: true, env: { DWCP_TEST_SLEEP_MS: String(SLEEP_MS) } })
    const chance = openChance()
    const program = join(fleet.root, 'dozer.wasm')
    const ending = new AbortController()
    onTestFinished(() => ending.abort())
    const until = <T>(what: string, look: () => Promise<T>, holds: (seen: T) => boolean) =>
      fleet.until(`${what} (DWCP_SEED=${chance.seed})`, look, holds, PATIENCE_MS)
    const retry = (what: string, order: () => Promise<unknown>) =>
      until(
        what,
        () => order().then(() => 'done', String),
        (result) => result === 'done',
      )
    const owners = async () => {
      const statuses = await Promise.all(MEMBERS.map((id) => unlessEnded(fleet.status(id, workload))))
      return statuses.flatMap((status) => (status?.state === 'running' && status.durable?.keepers.length === 2 ? [status.durable] : []))
    }
    /** The owner, the keeper and the third member. */
    const roles = async (): Promise<string[]> => [
      ...new Set([...((await until('two copies', owners, (all) => all.length === 1))[0]?.keepers ?? []), ...MEMBERS]),
    ]

    writeFileSync(program, await buildProgram(new URL('./dozer.ts', import.meta.url)))
    await Promise.all(MEMBERS.map((id) => fleet.start(id)))
    const durable = { whenFewer: 'wait', replicas: 1, takeOverMs: 1000 }
    await retry('the start', () => fleet.node('a').call('run', { workload, program, seed: 1, durable }))
    await using client = await connectClient({ nodes: MEMBERS.map((id) => fleet.address(id)), plaintext: true })
    const dozer = client.program<Dozer>(workload, { timeoutMs: PATIENCE_MS, signal: ending.signal })

    const told = new Map<string, number | undefined>()
    const read: Deed[] = []
    const reading = (async () => {
      for await (const deed of dozer.deeds) if (read.push(deed) && deed.key === 'end') return
    })()
    reading.catch(() => undefined)
    const counts: Record<string, number> = {}
    const count = (what: string): number => (counts[what] = (counts[what] ?? 0) + 1)
    /** Most pauses end while the class falls asleep, which takes a few times `SLEEP_MS`, and some long after that. */
    const someMs = (): number => Math.round(SLEEP_MS * 30 ** chance.fraction())
    const draw = chance.deck(['call', 'timer', 'effect', 'alarm'] as const)
    const act = async (way: Deed['way'] = draw()): Promise<void> => {
      const key = `${way} ${count(way)}`
      const answer = await dozer.act(key, way, way === 'call' ? 0 : someMs())
      told.set(key, answer || undefined)
    }
    const pause = async (): Promise<void> => {
      if (chance.fraction() < 0.3) await until('sleep', owners, ([owner]) => owner?.isAsleep === true)
      else await wait(someMs())
      count((await owners())[0]?.isAsleep ? 'pauses that ended asleep' : 'pauses that ended awake')
    }
    // Nobody calls meanwhile, so the timers themselves must wake the class, wherever it is by now.
    const settled = () =>
      until(
        'the alarms',
        async () => [...told.keys()].filter((key) => !read.some((deed) => deed.key === key)),
        (left) => left.length === 0,
      )
    const restart = async (ids: readonly string[], between?: () => Promise<unknown>): Promise<void> => {
      for (const id of ids) fleet.node(id).kill()
      await Promise.all(ids.map((id) => fleet.node(id).exited))
      await between?.()
      await Promise.all(ids.map((id) => fleet.start(id)))
    }
    const move = (role: number) =>
      retry('a move', async () => {
        const [owner = '', to = ''] = await roles().then((all) => [all[0], all[role]])
        const { code, message } = await fleet.node(owner).call('migrate', { workload, to })
        if (code !== undefined) throw new Error(message)
      })
    const faults: Record<string, (owner: string, keeper: string) => Promise<unknown>> = {
      'a move to the keeper': () => move(1),
      'a move to the third member': () => move(2),
      'a take-over': (owner) => restart([owner], () => until('a new owner', owners, (all) => all.length > 0)),
      'a restart of the owner': (owner) => restart([owner]),
      'a restart of the keeper': (_, keeper) => restart([keeper]),
      async 'a frozen owner'(owner) {
        fleet.node(owner).kill('SIGSTOP')
        await act('call')
        fleet.node(owner).kill('SIGCONT')
      },
      async 'a kill in a move'(owner, to) {
        const phase = chance.pick(['stopped', 'transferring', 'starting'] as const)
        const victim = chance.pick([owner, to])
        const blow = { pid: fleet.node(victim).pid, signal: 'SIGKILL', name: phase, phase, delayMs: 0 } as const
        await unlessEnded(fleet.node(owner).call('migrate', { workload, to, blow }))
        await restart([victim])
      },
    }

    const nextFault = chance.deck(Object.entries(faults))
    for (let left = FAULTS; left > 0; left--) {
      const [name, fault] = nextFault()
      const [owner = '', keeper = ''] = await roles()
      for (let calls = 0; calls < 4; calls++) await act().then(pause)
      await act('alarm')
      await Promise.all([pause().then(() => fault(owner, keeper)), chance.pick([true, false]) && wait(someMs()).then(() => act())])
      await settled()
      count(name)
    }
    await dozer.act('end', 'call')
    await reading
    const all = await dozer.list()
    expect(read).toEqual(all)
    expect(all.map(({ key }) => key).sort()).toEqual([...told.keys(), 'end'].sort())
    for (const deed of all) expect(told.get(deed.key) ?? deed.count, deed.key).toBe(deed.count)
    expect(counts['pauses that ended asleep']).toBeGreaterThan(0)
    if (process.env['DWCP_SLEEP_FAULTS'] !== undefined) console.log(counts)
  },
)
