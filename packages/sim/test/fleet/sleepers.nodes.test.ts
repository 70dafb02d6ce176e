// A sleeping workload has no heartbeats. These are the ways in which its faults are noticed all the same.
import { describe, expect, test, vi } from 'vitest'
import type { NodeHost } from '../../src/fleet/node-host.ts'
import { IS_WHOLE } from '../../src/index.ts'
import { type Inside, Process } from '../../src/system/process.ts'
import { says } from './in-group.ts'
import { RUN_MS } from './products.ts'
import { type Trio, withTrio } from './trio.ts'

vi.setConfig({ testTimeout: RUN_MS })

/** Counts the messages of the replication from now on. */
function countMessages({ a, b, c }: Trio): () => number {
  let count = 0
  for (const on of [a, b, c]) on.messageFaults.add((_, protocol) => void (count += Number(protocol === 'replication')))
  return () => count
}

async function untilQuiet(trio: Trio): Promise<void> {
  await trio.until(15_000, () => trio.view?.status === 'sleeping')
  await trio.pass(2000)
}

/** Runs a script when "w" sleeps. Nobody calls it unless the script does. */
function withSleeper(script: (trio: Trio) => Promise<unknown>, fleet = {}): Promise<void> {
  const run = (trio: Trio): Promise<unknown> => untilQuiet(trio).then(() => script(trio))
  return withTrio({ kind: 'class', pauseMs: 1e9 }, run, Number(process.env['DWCP_SEED'] ?? 1), { sleepAfterMs: 2000, ...fleet })
}

function call(trio: Trio, withinMs: number): Promise<void> {
  const answered = trio.answers(withinMs)
  trio.run.fleet.simulation.later(1, () => trio.run.callers[0]?.hurry())
  return answered
}

test('a sleeper causes no message, outlasts a stall of 4 s, and fails over within 30 s after a silent death', () =>
  withSleeper(async (trio) => {
    const messages = countMessages(trio)
    await trio.pass(35_000)
    expect(messages()).toBe(0)
    for (const name of ['a', 'b']) {
      trio.fault('freeze', name)
      await trio.pass(4000)
      trio.end()
      await trio.pass(name === 'a' ? 20_000 : 5000)
    }
    expect([trio.view?.epoch, trio.keepers('c')]).toEqual([1, 'ab'])
    trio.fault('power cut', 'a')
    await trio.until(30_000, () => trio.keepers('c') === 'bc')
    await call(trio, 3000)
  }))

describe.runIf(IS_WHOLE)('a sleeper', () => {
  test.each([
    [0, 6000],
    [3000, 3000],
    [10_000, 3000],
  ])('that is called %i ms after the silent death of its owner answers within %i ms', (afterMs, withinMs) =>
    withSleeper(async (trio) => {
      trio.fault('power cut', 'a')
      await trio.pass(afterMs)
      await call(trio, withinMs)
    }),
  )

  test('answers as soon if the client knows only a node without a copy', () =>
    withSleeper(async (trio) => {
      const { applications, network, simulation } = trio.run.fleet
      const { host, product } = applications[0] as NodeHost
      let answer: unknown
      const main = async (inside: Inside): Promise<void> => {
        const { connectClient } = Object(await inside.load('core'))
        const client = await connectClient({ nodes: [trio.c.address], plaintext: 'trusted-network' })
        answer = await client.program('w').isHealthy()
      }
      trio.fault('power cut', 'a')
      await simulation.sleep(1)
      void new Process(network, host, { program: product, main })
      await trio.until(6000, () => answer)
    }))

  test('fails over when its timer is due', () =>
    withSleeper(async (trio) => {
      const source = 'export default class { rung = false; set() { setTimeout(() => (this.rung = true), 20_000) } }'
      trio.a.put('alarm.wasm', trio.a.product.buildClass(source))
      await says(trio.a, 'start alarm.wasm --id alarm --durable --replicas 1', 0)
      await says(trio.a, 'call alarm set', 0)
      const ownerOf = (): string | undefined => trio.c.peek(({ ownership }) => ownership.known('alarm')?.owner)
      await trio.pass(12_000)
      const messages = countMessages(trio)
      await trio.pass(5000)
      expect([messages(), ownerOf()]).toEqual([0, trio.a.name])
      trio.fault('power cut', 'a')
      await trio.until(3000 + 3000, () => ownerOf() !== trio.a.name)
      expect(trio.keepers('c')).toBe('ab')
    }))

  test('whose replica dies silently gets another within 30 s, and is quiet again', () =>
    withSleeper(async (trio) => {
      trio.fault('power cut', 'b')
      await trio.until(10_000, () => trio.view?.durable?.condition === 'short of copies')
      await trio.until(20_000, () => trio.keepers('c') === 'ac')
      await trio.pass(2000)
      const messages = countMessages(trio)
      await trio.pass(20_000)
      expect([messages(), trio.view?.epoch]).toEqual([0, 1])
    }))

  test('that is called after the link to its replica was cut answers within 3 s', () =>
    withSleeper(async (trio) => {
      trio.fault('cut replication', 'ab', 'ba')
      await trio.pass(5000)
      await call(trio, 3000)
    }))

  test.each([
    ['hung syncs', 'a', 20_000, /^b/],
    ['hung syncs', 'b', 20_000, /^ac$/],
    ['kill', 'a', 2500, /^b/],
    ['kill', 'b', 2500, /^ac$/],
  ] as const)('leaves the node after the fault "%s" of "%s" within %i ms', (fault, on, withinMs, keepers) =>
    withSleeper(async (trio) => {
      trio.fault(fault, on)
      await trio.until(withinMs, () => keepers.test(trio.keepers('c')))
    }),
  )

  test.each(['drain', 'cluster remove NAME --force'])('leaves its replica at once after "%s"', (line) =>
    withSleeper(async (trio) => {
      const done = trio.run.fleet.must(line === 'drain' ? trio.b : trio.c, line.replace('NAME', trio.b.name))
      await trio.until(5000, () => trio.keepers('c') === 'ac')
      await done
    }),
  )

  test('stays where it is although messages are doubled and late', () =>
    withSleeper(async (trio) => {
      const { random } = trio.run.fleet
      for (const on of [trio.a, trio.b])
        on.messageFaults.add((_, protocol) => (protocol === 'replication' ? [0, 1500 * random.unit()] : undefined))
      for (let round = 0; round < 3; round++) {
        await call(trio, 3000)
        await untilQuiet(trio)
        await trio.pass(8000)
      }
      const messages = countMessages(trio)
      await trio.pass(5000)
      expect([messages(), trio.view?.epoch, trio.keepers('c')]).toEqual([0, 1, 'ab'])
    }))
})
