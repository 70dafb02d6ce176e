import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Case, Measurement, Suite } from '../harness/suite.js'
import { Group } from './control/group.js'
import { until } from './durable/nodes.js'

/** The pause between two calls of one workload. */
const PAUSE_MS = 100
const CALLS_BEFORE = 30

/** Each call is counted, also one that then throws, so the count shows whether going back has lost any. */
const classOf = (isBad: boolean): string => `export default class {
  count = 0
  add() { this.count++; ${isBad ? "throw new Error('broken')" : 'return this.count'} }
  isWell() { return ${!isBad} }
}`

/** What the caller of one workload has seen. */
interface Caller {
  answers: number
  failedMs?: number
  wellAgainMs?: number
}

async function release(count: number, health: object | undefined): Promise<Measurement> {
  await using group = await Group.open(['a', 'b', 'c'])
  const program = join(group.root, 'cart.ts')
  const specs = [{ kind: 'workload', name: 'w', program, count, health }]
  writeFileSync(program, classOf(false))
  await group.apply(specs, '--wait')
  const callers = Array.from({ length: count }, (): Caller => ({ answers: 0 }))
  const over = new AbortController()
  const load = Promise.all(callers.map((caller, index) => call(group, `w-${index}`, caller, over.signal)))
  const run = async (): Promise<void> => {
    await until('all have had their calls', async () => callers.every(({ answers }) => answers >= CALLS_BEFORE) || undefined)
    writeFileSync(program, classOf(true))
    await group.apply(specs)
    await until('the release was rolled back', async () => {
      await sleep(PAUSE_MS)
      const isWell = callers.some(({ wellAgainMs }) => wellAgainMs) && callers.every((one) => !one.failedMs || one.wellAgainMs)
      return (isWell && (await group.json<{ why: string }>('explain', 'w')).why.endsWith('was rolled back')) || undefined
    })
  }
  await Promise.all([run().finally(() => over.abort()), load])
  const timesMs = callers.flatMap(({ failedMs, wellAgainMs = Number.NaN }) => (failedMs === undefined ? [] : [wellAgainMs - failedMs]))
  return { 'workloads reached': timesMs.length, 'well again': Math.max(...timesMs) }
}

async function call({ client }: Group, workload: string, caller: Caller, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const count = await client.programs.call({ workload }, 'add', []).catch((error: unknown) => {
      if (!(error instanceof Error && error.message === 'broken')) throw error
    })
    caller.answers++
    if (count === undefined) caller.failedMs ??= performance.now()
    else if (count !== caller.answers) throw new Error(`${workload} has lost or doubled calls: it has answered ${caller.answers}`)
    else if (caller.failedMs !== undefined) caller.wellAgainMs ??= performance.now()
    await sleep(PAUSE_MS)
  }
}

/** The time runs from a workload's first failed call to its next good one. */
function releaseCase(name: string, health?: object): Case {
  return {
    name,
    metrics: [
      { name: 'workloads reached', unit: 'workload', better: 'lower', exact: false },
      { name: 'well again', unit: 'ms', better: 'lower', exact: false },
    ],
    warmups: 0,
    open: async ({ short }) => ({
      data: { kind: `${short ? 3 : 20} durable classes on three nodes, each with up to ten calls a second`, bytes: 0 },
      contenders: [{ name: 'dwcp', ours: true, timeoutMs: 300_000, run: () => release(short ? 3 : 20, health) }],
      [Symbol.asyncDispose]: async () => undefined,
    }),
  }
}

export const suite: Suite = {
  name: 'releases',
  purpose: 'A release whose every call throws: how many workloads it reaches, and how soon they are well again.',
  tools: [],
  cases: async () => [releaseCase('judged by its calls'), releaseCase('judged by a health method', { method: 'isWell' })],
}
