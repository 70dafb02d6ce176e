import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type ControlHandler, openControlSocket } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { fleetLines } from '../src/commands/fleet/fleet-lines.ts'
import { lastObject, type Run, run } from './command-line.ts'
import { largeFleet, pageOfLargeFleet } from './large-fleet.ts'

/** Runs a command at a control socket that gives these answers. */
async function runAt(answers: Record<string, ControlHandler>, ...words: readonly string[]): Promise<Run> {
  const home = await mkdtemp(join(tmpdir(), 'dwcp-large-'))
  try {
    await using _socket = await openControlSocket(home, answers)
    return await run(...words, '--dir', home)
  } finally {
    await rm(home, { recursive: true, force: true })
  }
}

const fleet = async () => largeFleet()

test('a fleet of 500 nodes is summed up, and its only full disk is not lost among the dead', async () => {
  const { status, stdout, stderr } = await runAt({ fleet }, 'fleet', '--check')
  expect(stdout).toMatchInlineSnapshot(`
    "fleet test, as node-0 sees it: 450 of 500 alive
    group: led by node-0, 5 of 5 voters answer
    nodes: 449 alive, 50 gone, 1 alive (disk full)
    versions: 400 on 3.2.0, 50 on 3.1.0
    free: 1,350 of 1,800 cores, 2.64 TiB of 3.52 TiB
    node      address          state             version  link  free cores     free memory  labels
    node-7    10.0.0.7:7400    alive, disk full  3.2.0    —         3 of 4  6 GiB of 8 GiB  rack=r7
    node-450  10.0.1.194:7400  gone              3.1.0    —              —               —  rack=r50
    node-451  10.0.1.195:7400  gone              3.1.0    —              —               —  rack=r51
    node-452  10.0.1.196:7400  gone              3.1.0    —              —               —  rack=r52
    node-453  10.0.1.197:7400  gone              3.1.0    —              —               —  rack=r53
    node-454  10.0.1.198:7400  gone              3.1.0    —              —               —  rack=r54
    … and 45 more nodes that need attention

    workloads: 600 sleeping, 299 running, 100 unreachable, 1 degraded
    workload  node      cores  memory
    room-900  node-450      —       —  unreachable
    room-901  node-451      —       —  unreachable
    room-902  node-452      —       —  unreachable
    room-903  node-453      —       —  unreachable
    room-904  node-454      —       —  unreachable
    room-3    node-3      0.5   1 GiB  degraded
    … and 95 more workloads that need attention

    problems: 100 of the kind workload, 50 of the kind member, 1 of the kind disk
    ! member node-450 does not answer
    ! member node-451 does not answer
    ! member node-452 does not answer
    ! member node-453 does not answer
    ! member node-454 does not answer
    ! room-900 is unreachable: it was on node-450, which is gone
    ! room-901 is unreachable: it was on node-451, which is gone
    ! room-902 is unreachable: it was on node-452, which is gone
    ! room-903 is unreachable: it was on node-453, which is gone
    ! room-904 is unreachable: it was on node-454, which is gone
    ! node-7: its disk is full
    … and 140 more problems

    This is a summary: "dwcp fleet --all" lists everything.
    "
  `)
  expect([status, stderr]).toEqual([1, 'dwcp: ERR_CLI_UNHEALTHY: member node-450 does not answer (and 150 more)\n'])
})

test('the summary is the same from a page, and from a node that refuses to make one', async () => {
  const listed: number[] = []
  const paging: ControlHandler = async (args) => {
    const page = pageOfLargeFleet(args)
    listed.push(page.nodes.length)
    return page
  }
  const older: ControlHandler = async (args) =>
    'limit' in args ? Promise.reject(new DwcpError('ERR_CORE_OPERATION', 'no argument')) : fleet()
  const { stdout } = await runAt({ fleet }, 'fleet')
  for (const handler of [paging, older]) expect((await runAt({ fleet: handler }, 'fleet')).stdout).toBe(stdout)
  for (const flag of ['--all', '--json']) await runAt({ fleet: paging }, 'fleet', flag)
  expect(listed).toEqual([61, 500, 500])
})

test('--all and --json give the whole of a large fleet', async () => {
  const { stdout } = await runAt({ fleet }, 'fleet', '--all')
  expect([/^node-\d+ /gm, /^room-\d+ /gm, /^! /gm].map((line) => stdout.match(line)?.length)).toEqual([500, 1000, 151])
  expect(stdout).not.toContain('summary')
  expect(lastObject(await runAt({ fleet }, 'fleet', '--json'))).toEqual(largeFleet())
})

test('50 nodes with 200 workloads are listed whole, and one more of either is summed up', () => {
  const view = largeFleet()
  const firstWords = (nodes: number, workloads: number): readonly string[] =>
    fleetLines({ ...view, nodes: view.nodes.slice(0, nodes), workloads: view.workloads.slice(0, workloads), down: [] }, false).flatMap(
      (line) => /^(nodes:|workloads:|node-2 |room-2 )/.exec(line)?.[1]?.trim() ?? [],
    )
  expect(firstWords(50, 200)).toEqual(['node-2', 'room-2'])
  expect(firstWords(51, 200)).toEqual(['nodes:', 'workloads:'])
  expect(firstWords(3, 201)).toEqual(['node-2', 'workloads:'])
})

test('more than 100 specs are counted, and those that need attention are named', async () => {
  const specsOf = (count: number) =>
    Array.from({ length: count }, (_, index) => {
      const kind = 'workload'
      const name = `room-${index}`
      const state = index === 70 ? { status: 'running', state: 'halted' } : index < 30 ? { status: 'pending', state: 'waiting' } : {}
      return { kind, name, spec: { kind, name, program: 'kv' }, status: 'sleeping', state: 'running', why: 'a reason', ...state }
    })
  const list = async (count: number, ...flags: readonly string[]): Promise<string> =>
    (await runAt({ fleet, 'spec.list': async () => ({ specs: specsOf(count), isPaused: false }) }, 'specs', ...flags)).stdout
  expect(await list(101)).toMatchInlineSnapshot(`
    "specs: 70 sleeping, 30 pending, 1 running (halted)
    KIND      NAME     STATE            NODE  RUNS  WHY
    workload  room-0   pending                kv    a reason
    workload  room-1   pending                kv    a reason
    workload  room-2   pending                kv    a reason
    workload  room-3   pending                kv    a reason
    workload  room-4   pending                kv    a reason
    workload  room-5   pending                kv    a reason
    workload  room-6   pending                kv    a reason
    workload  room-7   pending                kv    a reason
    workload  room-8   pending                kv    a reason
    workload  room-9   pending                kv    a reason
    workload  room-70  running, halted        kv    a reason
    … and 20 more specs that need attention
    This is a summary: "dwcp specs --all" lists everything.
    "
  `)
  expect((await list(101, '--all')).match(/room-/g)).toHaveLength(101)
  expect((await list(100)).match(/room-/g)).toHaveLength(100)
})

test('an explanation names a few nodes for each kind of reason', async () => {
  const reasonOf = (index: number): string => (index === 400 ? 'it has the workload' : `it has only ${index} MiB free`)
  const nodes = Object.fromEntries(largeFleet().nodes.map(({ id }, index) => [id, reasonOf(index)]))
  const answers = { fleet, explain: async () => ({ name: 'room', state: 'running', why: '', node: 'node-400', nodes, records: [] }) }
  expect((await runAt(answers, 'explain', 'room')).stdout).toMatch(
    /node-9: .*\n {2}node-400: it has the workload\n {2}… and 489 more nodes/,
  )
  expect((await runAt(answers, 'explain', 'room', '--all')).stdout.match(/^ {2}node-/gm)).toHaveLength(500)
})
