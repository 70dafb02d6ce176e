// Tests in which an operator types commands on three simulated members.
import { expect, test } from 'vitest'
import { Fleet } from '../../src/fleet/fleet.ts'
import type { NodeHost } from '../../src/fleet/node-host.ts'
import { Story } from '../../src/fleet/story.ts'
import { Simulation } from '../../src/system/simulation.ts'
import { RUN_MS, today } from './products.ts'

/** No test needs so much virtual time. */
const LIMIT_MS = 200_000

type Play = (fleet: Fleet, a: NodeHost, b: NodeHost, c: NodeHost) => Promise<void>

type Options = Readonly<Partial<Record<'hasMachines' | 'identities', boolean>>>

/** Defines a test on a healthy group of n0, n1 and n2. */
export function inGroup(name: string, play: Play, { hasMachines = false, identities = false }: Options = {}): void {
  test(`in a group of three, ${name}`, { timeout: RUN_MS }, async () => {
    const simulation = new Simulation(1)
    const story = new Story(simulation, undefined)
    // The nodes get the driver of machines if a step names one.
    const steps = hasMachines ? [{ do: 'start', as: { kind: 'machine' as const } }] : []
    const fleet = new Fleet(simulation, story, { fleet: { nodes: 3, identities }, steps }, { today: await today() })
    const failure = await simulation.run(async () => {
      simulation.later(LIMIT_MS, () => simulation.fail('an end', 'a command does not end'))
      await fleet.form()
      await simulation.sleep(8000)
      await play(fleet, fleet.first, fleet.named('n1'), fleet.named('n2'))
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
