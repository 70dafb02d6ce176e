import { setTimeout as sleep } from 'node:timers/promises'
import type { SpecList } from '@dwcp/control'
import { buildProgram } from '@dwcp/program'
import { type Peer, startPeer } from '../../harness/process.js'
import type { Case, Measurement } from '../../harness/suite.js'
import { makeIdentities } from '../crowd/identities.js'
import { Stage } from '../programs/stage.js'
import { THIS_BUILD } from './whole-fleet.js'

const FIRST = 'a'
const OTHERS = ['b', 'c']
const COSTS = { all: 'processor for each class', leader: 'processor for each class: leader' }
const SLEEP_AFTER_MS = 3000
/** Each look at the specs goes through all classes, so its pause grows with them, and it costs each class the same. */
const LOOK_MS_PER_CLASS = 10
const TIMEOUT_MS = 1_800_000

/** What a release costs for each class that it reaches. The nodes are the same for each number of classes. */
export const releaseCase = (name: string, classes: number): Case => ({
  name,
  metrics: Object.values(COSTS).map((cost) => ({ name: cost, unit: 'ms', better: 'lower', exact: false })),
  runs: 1,
  warmups: 0,
  open: async () => ({
    data: { kind: `${classes} durable classes that sleep, each with a replica, on three members with TLS`, bytes: 0 },
    contenders: [{ name: 'dwcp', ours: true, timeoutMs: TIMEOUT_MS, run: () => measure(classes) }],
    [Symbol.asyncDispose]: async () => undefined,
  }),
})

async function measure(classes: number): Promise<Measurement> {
  await using stage = new Stage()
  const root = stage.folder
  await makeIdentities(root, FIRST, OTHERS)
  const start = async (id: string, join: readonly string[]): Promise<Peer> => {
    const process = stage.hold(startPeer(new URL('nodes-process.js', import.meta.url), (command) => [...command, THIS_BUILD]))
    const options = {
      listen: { host: '127.0.0.1', port: 0 },
      group: { members: [FIRST, ...OTHERS] },
      wasm: { sleepAfterMs: SLEEP_AFTER_MS },
    }
    await process.ask({ method: 'start', argument: { root, nodes: [{ id, join, ...options }] } })
    return process
  }
  const first = await start(FIRST, [])
  const join = [`127.0.0.1:${await first.ask<number>({ method: 'port', argument: FIRST })}`]
  const members = [first, ...(await Promise.all(OTHERS.map((id) => start(id, join))))]
  const roll = async (file: string): Promise<void> => {
    const program = await buildProgram(new URL(file, import.meta.url))
    const specs = [
      { kind: 'workload', name: 'counter', count: classes, program, upgradePause: '0s', demand: { cpu: 0.001, memory: '1MiB' } },
    ]
    await first.ask({ method: 'apply', argument: { id: FIRST, specs } })
    // Bounded by the harness, which ends a run that takes too long.
    for (;;) {
      await sleep(LOOK_MS_PER_CLASS * classes)
      const [spec] = (await first.ask<SpecList>({ method: 'specs', argument: FIRST })).specs
      if (spec?.state === 'halted' || spec?.state === 'failed') throw new Error(`the spec has ${spec.state}: ${spec.why}`)
      // Falling asleep belongs to the cost.
      if (spec?.state === 'running') return sleep(2 * SLEEP_AFTER_MS)
    }
  }
  const usedMs = (): Promise<number[]> => Promise.all(members.map((member) => member.ask<number>({ method: 'processorMs' })))

  await roll('../idle/counter.js')
  const beforeMs = await usedMs()
  await roll('next-counter.js')
  const costsMs = (await usedMs()).map((ms, at) => (ms - (beforeMs[at] ?? 0)) / classes)
  const leads = await Promise.all(members.map((member, at) => member.ask<boolean>({ method: 'leads', argument: OTHERS[at - 1] ?? FIRST })))

  const names = Array.from({ length: classes }, (_, at) => `counter-${at}`)
  await first.ask({ method: 'openCounters', argument: { id: FIRST, names, timeoutMs: TIMEOUT_MS } })
  await first.ask({ method: 'sweep', argument: { isReleased: true } })
  return { [COSTS.all]: costsMs.reduce((sum, ms) => sum + ms), [COSTS.leader]: costsMs[leads.indexOf(true)] ?? Number.NaN }
}
