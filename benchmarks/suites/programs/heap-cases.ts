import type { Remote } from '@dwcp/core'
import type { Case, Contender, Measurement } from '../../harness/suite.js'
import Computer from './classes/computer.js'
import type NextCart from './classes/next-cart.js'
import { callMany, moduleOf, Stage, storeOf } from './stage.js'

const WORKLOADS = 8
const ITEMS = ['apple', 'bread', 'cheese']

export const workloadCase: Case = {
  name: 'a workload without libraries',
  metrics: [{ name: 'memory', unit: 'MiB', better: 'lower', exact: false }],
  warmups: 0,
  open: async ({ short }) => ({
    data: { kind: `${WORKLOADS} further workloads on a node, with one key each`, bytes: 0 },
    contenders: (['store', 'kv'] as const).map((program) => ({
      name: program === 'kv' ? program : 'class',
      ours: program !== 'kv',
      run: () => measureWorkloads(program, short ? 1 : WORKLOADS),
    })),
    [Symbol.asyncDispose]: async () => undefined,
  }),
}

export const objectsCase: Case = {
  name: '100,000 small objects',
  metrics: [
    { name: "workload's memory for each", unit: 'B', better: 'lower', exact: false },
    { name: "node's memory for each", unit: 'B', better: 'lower', exact: false },
    { name: 'upgrade', unit: 'ms', better: 'lower', exact: false },
  ],
  warmups: 0,
  open: async ({ short }) => ({
    data: { kind: 'named objects, each with a Date and a Map of three items', bytes: 0 },
    contenders: [{ name: 'class', ours: true, run: () => measureObjects(short ? 500 : 100_000) }],
    [Symbol.asyncDispose]: async () => undefined,
  }),
}

export function computeCase(name: string, method: keyof Computer, fullCount: number): Case {
  return {
    name,
    metrics: [{ name: 'time', unit: 'ms', better: 'lower', exact: false }],
    runs: 5,
    warmups: 2,
    async open({ short }) {
      const stage = new Stage()
      const count = short ? fullCount / 100 : fullCount
      const remote = (await stage.client(await stage.node('computer'))).program<Computer>('store')
      const wanted = new Computer()[method](count)
      const contender = (engine: string, computer: Computer | typeof remote): Contender => ({
        name: engine,
        ours: computer === remote,
        async run() {
          const startedMs = performance.now()
          const result = await computer[method](count)
          if (result !== wanted) throw new Error(`${method} gave ${result}, and not ${wanted}`)
          return { time: performance.now() - startedMs }
        },
      })
      return {
        data: { kind: `${count.toLocaleString('en-US')} steps in one call`, bytes: 0 },
        contenders: [contender('class', remote), contender('V8', new Computer())],
        [Symbol.asyncDispose]: () => stage[Symbol.asyncDispose](),
      }
    },
  }
}

/** The first workload does not count, because the node loads its own code for it. */
async function measureWorkloads(program: 'store' | 'kv', count: number): Promise<Measurement> {
  await using stage = new Stage()
  const node = await stage.node()
  const client = await stage.client(node)
  const start = async (id: string): Promise<void> => {
    await node.ask({ method: 'run', argument: { id, module: await moduleOf(program) } })
    const store = storeOf(client, program, id)
    await store.put('key', id)
    if ((await store.get('key')) !== id) throw new Error(`${id} does not have what was put`)
  }
  await start('first')
  const beforeBytes = await node.ask<number>({ method: 'residentBytes' })
  for (let number = 0; number < count; number++) await start(`further-${number}`)
  return { memory: ((await node.ask<number>({ method: 'residentBytes' })) - beforeBytes) / count / 2 ** 20 }
}

async function measureObjects(count: number): Promise<Measurement> {
  await using stage = new Stage()
  const node = await stage.node('cart')
  const other = await stage.node()
  const client = await stage.client(node)
  const cart = (number: number): Remote<NextCart> => client.program<NextCart>('store', `cart-${number}`)
  const beforeBytes = await node.ask<number>({ method: 'residentBytes' })
  await callMany(count, (number) => cart(number).add(ITEMS, number + 1))
  const afterBytes = await node.ask<number>({ method: 'residentBytes' })
  // The report of a move is what tells the size of a workload's memory.
  const { rawBytes } = await node.move(other)
  const upgrade = await other.ask<number>({ method: 'upgrade', argument: { id: 'store', module: await moduleOf('next-cart') } })
  await callMany(count, async (number) => {
    if ((await cart(number).total()) !== ITEMS.length * (number + 1)) throw new Error(`cart-${number} has not kept its items`)
  })
  return { "workload's memory for each": rawBytes / count, "node's memory for each": (afterBytes - beforeBytes) / count, upgrade }
}
