// Tests in which an operator types commands on simulated members.
import { expect, test } from 'vitest'
import { Fleet } from '../../src/fleet/fleet.ts'
import type { NodeHost } from '../../src/fleet/node-host.ts'
import type { FleetOptions } from '../../src/fleet/schedule.ts'
import { Story } from '../../src/fleet/story.ts'
import { Simulation } from '../../src/system/simulation.ts'
import { RUN_MS, today } from './products.ts'

/** Few tests need so much virtual time. */
const LIMIT_MS = 200_000

type Play = (fleet: Fleet, a: NodeHost, b: NodeHost, c: NodeHost, d: NodeHost, e: NodeHost) => Promise<void>

type Options = Partial<FleetOptions> & { readonly hasMachines?: boolean; readonly limitMs?: number }

/** Defines a test on a healthy group of n0, n1 and n2, or of more nodes. */
export function inGroup(name: string, play: Play, { hasMachines = false, limitMs = LIMIT_MS, nodes = 3, ...options }: Options = {}): void {
  test(`in a group of ${options.members ?? nodes}, ${name}`, { timeout: RUN_MS }, async () => {
    const simulation = new Simulation(1)
    const story = new Story(simulation, undefined)
    // The nodes get the driver of machines if a step names one.
    const steps = hasMachines ? [{ do: 'start', as: { kind: 'machine' as const } }] : []
    const fleet = new Fleet(simulation, story, { fleet: { nodes, ...options }, steps }, { today: await today() })
    const failure = await simulation.run(async () => {
      simulation.later(limitMs, () => simulation.fail('an end', 'a command does not end'))
      await fleet.form()
      await simulation.sleep(8000)
      await play(fleet, ...(fleet.nodes as [NodeHost, NodeHost, NodeHost, NodeHost, NodeHost]))
    })
    for (const host of fleet.network.hosts) for (const process of host.processes.values()) process.end('SIGKILL')
    if (failure) throw new Error([failure.message, ...story.lines.slice(-30)].join('\n'), { cause: failure.cause })
  })
}

/** Types a command, and checks its exit status and what it prints. */
export async function says(on: NodeHost, line: string, code: number, text: RegExp | string = ''): Promise<string> {
  const outcome = await on.dwcp(line)
  expect(outcome.text, line).toMatch(text)
  expect(outcome.code, `${line}: ${outcome.text}`).toBe(code)
  return outcome.text
}

export const operate = <Result = object>(on: NodeHost, name: string, args = {}): Promise<Result> =>
  on.call(({ operations }) => operations.call<Result>(name, args))

/** Repeats a check in virtual time until it no longer throws, for up to 40 s. */
export function soon(fleet: Fleet, check: () => unknown): Promise<void> {
  return fleet.until('a check passes', 40_000, () => (async () => void (await check()))().catch(String))
}
