// Three members in processes of their own. Each client raises its number by compare-and-swap, so a lost or repeated answer shows at once.

import { setTimeout as wait } from 'node:timers/promises'
import { unlessEnded } from '@dwcp/sim/process'
import { kv } from '@dwcp/wasm'
import { expect, onTestFinished, test } from 'vitest'
import { connectClient } from '../../src/index.ts'
import { NodeFleet } from '../node-fleet.ts'

const MEMBERS = ['a', 'b', 'c']
const workload = 'store'

interface Stage {
  readonly fleet: NodeFleet
  /** Waits until each client has got further answers. */
  readonly answers: () => Promise<unknown>
  /** Waits until the workload has all its copies, and returns the owner, the keeper and the third member. */
  readonly roles: () => Promise<readonly [string, string, string]>
  /** Cuts "a" off, or connects it again. */
  readonly toggle: () => void
}

async function openStage(): Promise<Stage> {
  const fleet = await NodeFleet.open({ peers: MEMBERS, isGroup: true })
  onTestFinished(() => fleet[Symbol.asyncDispose]())
  const wires = await fleet.wire(['b', 'c'].map((other) => ['a', other] as const))
  await Promise.all(MEMBERS.map((id) => fleet.start(id)))
  // On a busy machine, an owner that may go on alone could drop its keeper just before it is killed.
  const durable = { whenFewer: 'wait', replicas: 1, takeOverMs: 1000, logBytes: 64 * 1024 }
  // These members wait only a second for their group, which a busy machine may miss.
  const run = () => fleet.node('a').call('run', { workload, program: 'kv', seed: 1, durable }).catch(String)
  await fleet.until('the workload', run, (result) => typeof result !== 'string')

  const counts = [0, 0, 0]
  const failures: unknown[] = []
  const ending = new AbortController()
  const raise = async (index: number): Promise<void> => {
    await using client = await connectClient({ nodes: MEMBERS.map((id) => fleet.address(id)), plaintext: true })
    const bytesOf = (count: number) => Buffer.from(String(count).padEnd(1000))
    for (let count = 0; !ending.signal.aborted; counts[index] = ++count) {
      const request = kv.cas(`key ${index}`, count === 0 ? undefined : bytesOf(count), bytesOf(count + 1))
      const { payload } = await client.request(workload, request, { signal: ending.signal, timeoutMs: 120_000 })
      expect(kv.decode(payload).status).toBe('done')
    }
  }
  const clients = counts.map((_, index) => raise(index).catch((error: unknown) => failures.push(error)))
  onTestFinished(async () => {
    ending.abort()
    await Promise.all(clients)
  })
  const statuses = () => Promise.all(MEMBERS.map((id) => unlessEnded(fleet.status(id, workload))))
  const keepersIn = (all: Awaited<ReturnType<typeof statuses>>) =>
    all.flatMap((status) => (status?.state === 'running' ? [status.durable?.keepers ?? []] : []))
  return {
    fleet,
    toggle: () => wires.toggle(),
    async answers() {
      const before = [...counts]
      await fleet.until(
        'answers',
        async () => counts,
        () => failures.length > 0 || before.every((count, index) => (counts[index] ?? 0) > count + 20),
      )
      expect(failures).toEqual([])
    },
    async roles() {
      const all = await fleet.until(
        'two copies',
        statuses,
        (seen) =>
          keepersIn(seen)
            .map(({ length }) => length)
            .join() === '2',
      )
      return [...new Set([...keepersIn(all).flat(), ...MEMBERS])] as [string, string, string]
    },
  }
}

async function kill({ fleet }: Stage, id: string): Promise<void> {
  fleet.node(id).kill()
  await fleet.node(id).exited
}

const FAULTS: Record<string, (stage: Stage) => Promise<unknown>> = {
  async 'the owner is cut off from all but the clients'({ answers, fleet, toggle }) {
    // A stall lets the clients try the addresses at which the owner knows the others, and those lead over its wires.
    fleet.node('a').kill('SIGSTOP')
    await wait(600)
    fleet.node('a').kill('SIGCONT')
    await answers()
    toggle()
    await answers()
    toggle()
  },
  async 'the program is upgraded'({ fleet, roles }) {
    const upgrade = async () =>
      fleet
        .node((await roles())[0])
        .call('upgrade', { workload, program: 'kv' })
        .then(() => 'done', String)
    await fleet.until('an upgrade', upgrade, (result) => result === 'done')
  },
}

for (const phase of ['stopped', 'transferring', 'starting'] as const) {
  for (const side of ['source', 'target']) {
    FAULTS[`the ${side} of a migration is killed in the phase "${phase}"`] = async (stage) => {
      const { answers, fleet, roles } = stage
      const [owner, keeper, third] = await roles()
      const to = phase === 'transferring' ? third : keeper
      const victim = side === 'source' ? owner : to
      const blow = { pid: fleet.node(victim).pid, signal: 'SIGKILL', name: phase, phase, delayMs: 0 } as const
      await unlessEnded(fleet.node(owner).call('migrate', { workload, to, blow }))
      await kill(stage, victim)
      await answers()
      await fleet.start(victim)
    }
  }
}

// Each case takes several seconds of processor time, so only the long form has them.
test.runIf(process.env['DWCP_WHOLE'] === '1').each(Object.entries(FAULTS))(
  'no answer is lost when %s, and then the owner is killed',
  { timeout: 180_000 },
  async (_, fault) => {
    const stage = await openStage()
    await stage.answers()
    await stage.roles()
    await fault(stage)
    await stage.answers()
    await kill(stage, (await stage.roles())[0])
    await stage.answers()
  },
)
