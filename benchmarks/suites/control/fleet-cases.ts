import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Explanation } from '@dwcp/control'
import { type FleetWorkload, hashChain, kv } from '@dwcp/core'
import type { Case, Measurement, Metric } from '../../harness/suite.js'
import { until } from '../durable/nodes.js'
import { Group } from './group.js'

const time = (name: string): Metric => ({ name, unit: 'ms', better: 'lower', exact: false })
/** Makes the loop start everything on a, until these specs are applied again without the reservation. */
const closed = (names: readonly string[]): readonly object[] => names.map((name) => ({ kind: 'node', name, reserved: { cpu: 64 } }))
const opened = (names: readonly string[]): readonly object[] => names.map((name) => ({ kind: 'node', name }))

/** The time runs from before the command's process starts. A class is built anew each time. The peer is the same start by hand. */
export function applyCase(what: 'a module' | 'a class'): Case {
  return {
    name: `apply ${what}, until its first answer`,
    metrics: [time('first answer')],
    runs: 5,
    async open() {
      const group = await Group.open(['a'])
      let runs = 0
      const measure = async (command: (name: string, program: string) => Promise<unknown>): Promise<Measurement> => {
        const name = `w${++runs}`
        const program = what === 'a module' ? 'kv' : join(group.root, `${name}.ts`)
        writeFileSync(join(group.root, `${name}.ts`), `export default class { name() { return '${name}' } }`)
        const isAnswered = async (): Promise<boolean> =>
          what === 'a module'
            ? kv.decodeCount((await group.client.request(name, kv.count())).payload) === 0
            : (await group.client.programs.call({ workload: name }, 'name', [])) === name
        const startMs = performance.now()
        const answered = until(`${name} answers`, async () => ((await isAnswered().catch(() => false)) ? performance.now() : undefined))
        const [answeredMs] = await Promise.all([answered, command(name, program)])
        return { 'first answer': answeredMs - startMs }
      }
      return {
        data: { kind: what === 'a module' ? 'the bundled program kv, durable' : 'a class of one line, durable', bytes: 0 },
        contenders: [
          { name: 'dwcp apply', ours: true, run: () => measure((name, program) => group.apply([{ kind: 'workload', name, program }])) },
          {
            name: 'dwcp start',
            ours: false,
            run: () => measure((name, program) => group.json('start', program, '--id', name, '--durable')),
          },
        ],
        [Symbol.asyncDispose]: () => group[Symbol.asyncDispose](),
      }
    },
  }
}

/** Each run has a new group. */
function groupCase(name: string, kind: string, metrics: readonly Metric[], run: (short: boolean) => Promise<Measurement>): Case {
  return {
    name,
    metrics,
    warmups: 0,
    open: async ({ short }) => ({
      data: { kind, bytes: 0 },
      contenders: [{ name: 'dwcp', ours: true, timeoutMs: 300_000, run: () => run(short) }],
      [Symbol.asyncDispose]: async () => undefined,
    }),
  }
}

export const killCase: Case = groupCase(
  '100 workloads after their node is killed',
  'kv with one key each, all on one of three nodes, with one replica',
  [time('all answer'), time('all have their copies')],
  async (short) => {
    await using group = await Group.open(['a', 'b', 'c'])
    const spec = { kind: 'workload', name: 'w', program: 'kv', count: short ? 4 : 100, demand: { memory: '1MiB' } }
    const names = Array.from({ length: spec.count }, (_, index) => `w-${index}`)
    const fleet = async (): Promise<readonly FleetWorkload[]> => (await group.json<{ workloads: FleetWorkload[] }>('fleet')).workloads
    await group.apply([...closed(['b', 'c']), spec], '--wait')
    // The loop would spread the workloads.
    await group.json('control', 'pause')
    await group.apply(opened(['b', 'c']))
    await Promise.all(names.map((name) => group.client.request(name, kv.put('key', Buffer.from(name)))))
    if ((await fleet()).filter(({ node }) => node === 'a').length !== names.length) throw new Error('not all workloads are on a')
    await group.json('control', 'resume')
    const startMs = performance.now()
    await group.kill('a')
    await Promise.all(
      names.map(async (name) => {
        const { payload } = await group.client.request(name, kv.get('key'), { timeoutMs: 120_000 })
        if (Buffer.from(kv.decode(payload).value ?? []).toString() !== name) throw new Error(`${name} has lost its key`)
      }),
    )
    const answeredMs = performance.now() - startMs
    await group.apply([spec], '--wait')
    const copiedMs = performance.now() - startMs
    const whole = (await fleet()).filter(({ durable }) => durable?.keepers.toSorted().join() === 'b,c')
    if (whole.length !== names.length) throw new Error(`only ${whole.length} workloads have their copies on b and c`)
    return { 'all answer': answeredMs, 'all have their copies': copiedMs }
  },
)

/** The time runs from before the returning node's process starts, and includes the 10 s for which the loop waits. */
export const spreadCase: Case = groupCase(
  'a failed node returns',
  'seven workloads of one spec, kv with one key and one replica each, on three nodes',
  [time('spread again')],
  async () => {
    await using group = await Group.open(['a', 'b', 'c'])
    const spec = { kind: 'workload', name: 'w', program: 'kv', count: 7 }
    const names = Array.from({ length: spec.count }, (_, index) => `w-${index}`)
    const ownersOfKeys = (): Promise<readonly string[]> =>
      Promise.all(
        names.map(async (name) => {
          const { node, payload } = await group.client.request(name, kv.get('key'), { timeoutMs: 120_000 })
          if (Buffer.from(kv.decode(payload).value ?? []).toString() !== name) throw new Error(`${name} has lost its key`)
          return node
        }),
      )
    await group.apply([spec], '--wait')
    await Promise.all(names.map((name) => group.client.request(name, kv.put('key', Buffer.from(name)))))
    await group.kill('a')
    if ((await ownersOfKeys()).includes('a')) throw new Error('a still answers')
    await group.apply([spec], '--wait')
    const startMs = performance.now()
    group.start('a')
    // It is bounded by the timeout of the case.
    for (;;) {
      const owners = await ownersOfKeys()
      if (['a', 'b', 'c'].every((id) => owners.filter((owner) => owner === id).length >= 2))
        return { 'spread again': performance.now() - startMs }
      await sleep(100)
    }
  },
)

/** The demands fit, so only the measured use shows that the node is too full. The time runs from when the programs are told to work. */
export const reliefCase: Case = groupCase(
  'a node becomes too full',
  'two programs that each use a core, on a node with 1.2 cores beside an empty one',
  [time('relieved')],
  async (short) => {
    await using group = await Group.open(['a', 'b'], 'cpu=1.2')
    const names = ['w-0', 'w-1']
    await group.apply([...closed(['b']), ...names.map((name) => ({ kind: 'workload', name, program: 'hash-chain' }))], '--wait')
    // On a busy host the programs get less than a core each.
    await group.apply([...opened(['b']), ...(short ? [{ kind: 'node', name: 'a', reserved: { cpu: 1.05 } }] : [])])
    const startMs = performance.now()
    await Promise.all(names.map((name) => group.client.request(name, hashChain.pace(0))))
    await until('one of the programs answers from b', async () => {
      await sleep(80)
      return (await Promise.all(names.map((name) => group.client.request(name, hashChain.status())))).find(({ node }) => node === 'b')
    })
    const relieved = performance.now() - startMs
    const records = (await Promise.all(names.map((name) => group.json<Explanation>('explain', name)))).flatMap((one) => one.records)
    if (!records.some(({ why }) => why?.startsWith('a is too full'))) throw new Error('no record says that a was too full')
    return { relieved }
  },
)
