// Moves of programs that meet a fault at each of their steps, and drains. Each run also demands one owner, and no lost or doubled answer.
import { describe, expect, test, vi } from 'vitest'
import { MOVE_PHASES } from '../../src/fleet/moves.ts'
import type { NodeHost } from '../../src/fleet/node-host.ts'
import { take } from '../../src/fleet/run-schedule.ts'
import type { Run } from '../../src/fleet/run-state.ts'
import type { FleetOptions, Step } from '../../src/fleet/schedule.ts'
import type { Workload } from '../../src/fleet/workload.ts'
import { shareOf } from '../../src/index.ts'
import { says } from './in-group.ts'
import { passes, RUN_MS } from './products.ts'

vi.setConfig({ testTimeout: RUN_MS })
const SETTLE = { do: 'settle' }
const WITHOUT_GROUP = { nodes: 2, members: 0 }

async function play(fleet: FleetOptions, ending: (run: Run) => Promise<void>): Promise<void> {
  await passes({ fleet, steps: [{ ...SETTLE, afterMs: 2000 }] }, { ending })
}

/** Starts a program that is not durable, and lets the applications call it. */
async function start(run: Run, workload: string, on: NodeHost, isDurable = false): Promise<Workload> {
  await take(run, { do: 'start', workload, on: on.name, as: { kind: 'program', isDurable, replicas: 0 } })
  await take(run, SETTLE)
  return run.workloads.get(workload) ?? expect.unreachable()
}

async function beginMove(run: Run, { id }: Workload, to: NodeHost, phase?: string): Promise<void> {
  await take(run, { do: 'begin a move', workload: id, on: 'owner', to: to.name, ...(phase && { phase }) })
  await run.fleet.simulation.sleep()
}

/** Such as "moved" or "lost". A node that has no record says nothing. */
function fateOn({ name }: NodeHost, workload: Workload): string | undefined {
  const { reason, state } = workload.views()[name] ?? {}
  return state === 'ended' && reason?.startsWith('lost') ? 'lost' : state
}

describe('in a group', () => {
  type Cast = Readonly<Record<'source' | 'target' | 'leader', NodeHost>>

  function castOf({ fleet }: Run): Cast {
    const leader = fleet.named(fleet.first.peek(({ group }) => group.status().leader) ?? '')
    const [source, target] = fleet.nodes.filter((node) => node !== leader) as [NodeHost, NodeHost]
    return { source, target, leader }
  }

  const cut = (one: NodeHost, other: NodeHost): Step => ({ do: 'cut', on: one.name, to: other.name })
  const FAULTS: readonly (readonly [string, (cast: Cast) => readonly Step[]])[] = [
    ['its source is killed', ({ source }) => [{ do: 'kill', on: source.name }]],
    ['its target is killed', ({ target }) => [{ do: 'kill', on: target.name }]],
    ['the leader is killed', ({ leader }) => [{ do: 'kill', on: leader.name }]],
    ['its source is cut off', ({ leader, source, target }) => [cut(source, target), cut(source, leader)]],
    ['its target is cut off', ({ leader, source, target }) => [cut(target, source), cut(target, leader)]],
    ['source and target are cut off from each other', ({ source, target }) => [cut(source, target)]],
  ]

  test.each(shareOf('faults of moves', FAULTS, 2))(
    'a program runs on in one place, or has ended for all, if %s in any phase of its move',
    (_, faultsOf) =>
      play({ nodes: 3 }, async (run) => {
        for (const phase of MOVE_PHASES) {
          const cast = castOf(run)
          const workload = await start(run, phase, cast.source)
          await beginMove(run, workload, cast.target, phase)
          expect(workload.move, `a move in the phase ${phase}`).toBeDefined()
          for (const fault of faultsOf(cast)) await take(run, fault)
          // This is long enough for an election.
          await run.fleet.simulation.sleep(3000)
          await take(run, SETTLE)
          const states = Object.values(workload.views()).map((view) => String(view?.state))
          expect(states.toSorted(), phase).toEqual(workload.isServing ? ['moved', 'moved', 'running'] : ['ended', 'ended', 'ended'])
          workload.isServing = false
        }
      }),
  )

  test('a source learns from the group that its target runs the program, although it cannot ask it', () =>
    play({ nodes: 3 }, async (run) => {
      const { source, target } = castOf(run)
      const workload = await start(run, 'w', source)
      await beginMove(run, workload, target, 'transferring')
      await run.fleet.simulation.sleep(2)
      await take(run, cut(source, target))
      await run.fleet.until('the move has ended', 40_000, () => workload.move && 'it has not')
      expect(run.fleet.story.lines).toContainEqual(expect.stringMatching(`w has moved to ${target.name}$`))
      expect(workload.views()[target.name]).toMatchObject({ state: 'running', epoch: 2 })
    }))

  test('what a dead node ran can begin elsewhere once it is buried, and the node learns that when it is back', () =>
    play({ nodes: 3 }, async ({ fleet }) => {
      const [a, b] = fleet.nodes as [NodeHost, NodeHost]
      await says(b, 'start kv --id w', 0)
      const restart = b.stop('SIGKILL')
      await fleet.simulation.sleep(25_000)
      await says(a, 'start kv --id w', 1, 'ERR_OWNERSHIP_EPOCH')
      await says(a, 'cluster bury n1', 0)
      await says(a, 'start kv --id w', 0)
      await restart()
      await fleet.simulation.sleep(5000)
      expect(b.peek((node) => node.workloads())).toMatchObject([{ id: 'w', state: 'moved', owner: 'n0', epoch: 2 }])
    }))
})

describe('without a group', () => {
  /** Lets a fault strike instead of the end of that sync of the host's journal. */
  function strikeAtSync(run: Run, { host: { disk }, name }: NodeHost, count: number, fault: string): void {
    const { sync } = disk
    let left = count
    disk.sync = (inode, done) => {
      const isJournal = [...disk.walk('/')].some(([path, one]) => one === inode && path.endsWith('/ownership.journal'))
      if (!isJournal || --left > 0) return sync.call(disk, inode, done)
      disk.sync = sync
      run.fleet.simulation.later(0, () => void take(run, { do: fault, on: name, forMs: 1000 }))
    }
  }

  // The source writes `offered` and `moved`, and the target `held` and `active`. A kill leaves the record, and a power cut may tear or lose it.
  const STAYED = /^running, (moved)?$/
  test.each([
    ['source', 1, 'kill', /^lost, (moved)?$/],
    ['source', 1, 'power cut', /^lost, (moved)?$/],
    ['source', 2, 'kill', /^moved, running$/],
    ['source', 2, 'power cut', /^moved, running$/],
    ['target', 1, 'kill', STAYED],
    ['target', 1, 'power cut', STAYED],
    ['target', 2, 'kill', /^moved, lost$/],
    ['target', 2, 'power cut', /^(running, moved|moved, lost)$/],
  ] as const)('the journals decide when the %s meets, at its record %i, a %s', (side, record, fault, fates) =>
    play(WITHOUT_GROUP, async (run) => {
      const [source, target] = run.fleet.nodes as [NodeHost, NodeHost]
      const workload = await start(run, 'w', source)
      strikeAtSync(run, { source, target }[side], record, fault)
      await beginMove(run, workload, target)
      await take(run, SETTLE)
      expect(run.fleet.story.lines).toContainEqual(expect.stringContaining(`FAULT ${fault}`))
      expect([source, target].map((node) => fateOn(node, workload) ?? '').join(', ')).toMatch(fates)
    }),
  )

  test('what misses --drain-timeout goes on at the next start, and dwcp drain moves it', () =>
    play({ ...WITHOUT_GROUP, nodes: 3, flags: '--mode datacenter --drain-timeout 300ms' }, async (run) => {
      const { simulation, story } = run.fleet
      const [a, b, c] = run.fleet.nodes as [NodeHost, NodeHost, NodeHost]
      const till = await start(run, 'till', a, true)
      const startThird = c.stop('SIGKILL')
      await simulation.sleep(10_000)
      await take(run, { do: 'freeze', on: b.name })
      const { process } = a
      const restart = a.stop('SIGTERM')
      await simulation.sleep(1000)
      expect(story.lines).toContainEqual(expect.stringContaining('till stays on this disk: it did not move within 300 ms'))
      await take(run, { do: 'end the faults' })
      await restart()
      expect(process?.exit).toEqual({ code: 0 })
      await simulation.sleep(5000)
      await take(run, { do: 'expect answers' })
      expect(fateOn(a, till)).toBe('running')

      await says(a, 'start hash-chain', 0)
      const events = (await says(a, 'drain --json', 0))
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line))
      expect(events[0]).toMatchObject({ event: 'progress', total: 2, moved: [] })
      const moved = events.flatMap(({ event, to, workload }) => (event === 'moved' ? `${workload} ${to}` : []))
      expect(moved.sort()).toEqual(['hash-chain n1', 'till n1'])
      expect(events.at(-1)).toMatchObject({ event: 'drained' })
      expect(events.filter(({ time, level }) => !(Date.parse(time) > 0 && level === 'info'))).toEqual([])

      await startThird()
      await take(run, SETTLE)
      await says(b, 'drain', 0, /✓ 1\/2 \S+ runs on n2; .*\n✓ 2\/2 \S+ runs on n2; .*\nthe node is drained and can be stopped\n$/)
      await take(run, SETTLE)
    }))
})
