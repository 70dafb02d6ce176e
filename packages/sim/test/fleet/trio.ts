import type { DurableOwnership, Grant } from '@dwcp/interface'
import { expect } from 'vitest'
import type { NodeHost, WorkloadView } from '../../src/fleet/node-host.ts'
import { take } from '../../src/fleet/run-schedule.ts'
import type { Run } from '../../src/fleet/run-state.ts'
import type { FleetOptions, WorkloadOptions } from '../../src/fleet/schedule.ts'
import type { Workload } from '../../src/fleet/workload.ts'
import { passes } from './products.ts'

export type Name = 'a' | 'b' | 'c'

/** Three simulated members, for cases that need exact timing. At first "a" owns the workload "w", and "b" is its first replica. */
export class Trio {
  readonly run: Run
  readonly workload: Workload
  readonly a: NodeHost
  readonly b: NodeHost
  readonly c: NodeHost

  constructor(run: Run) {
    this.run = run
    this.workload = run.workloads.get('w') ?? expect.unreachable()
    const names = new Set([...(this.view?.durable?.keepers ?? []), 'n0', 'n1', 'n2'])
    ;[this.a, this.b, this.c] = [...names].map((name) => run.fleet.named(name)) as [NodeHost, NodeHost, NodeHost]
  }

  /** What the newest owner says. */
  get view(): WorkloadView | undefined {
    return this.workload.owners()[0]
  }

  viewOn(name: Name): WorkloadView | undefined {
    return this.workload.views()[this[name].name]
  }

  ownership(name: Name): DurableOwnership {
    return this[name].keeperParts?.ownership ?? expect.unreachable(`${name} keeps no copies yet`)
  }

  grant(on: Name): Grant | undefined {
    return this[on].peek(() => this[on].keeperParts?.ownership.known('w'))
  }

  /** The keepers in the record that a member has, the owner first, such as "ab". */
  keepers(on: Name): string {
    const { keepers = [], owner } = this.grant(on) ?? {}
    return [...new Set([owner, ...keepers])].map((id) => (['a', 'b', 'c'] as const).find((name) => this[name].name === id)).join('')
  }

  /** Begins a fault on hosts such as "a", or on ways such as "ab". */
  fault(name: string, ...places: string[]): void {
    for (const [on, to = on] of places) void take(this.run, { do: name, on: this[on as Name].name, to: this[to as Name].name, strength: 0 })
  }

  /** Ends the faults whose names begin so, or all. */
  end(name = '', on?: Name): void {
    for (const [key, end] of [...this.run.faults]) if (key.startsWith(on ? `${name} on ${this[on].name}` : name)) end()
  }

  /** Waits so long, or until `isDone`. */
  async pass(forMs: number, isDone: () => unknown = () => false): Promise<boolean> {
    for (let leftMs = forMs; leftMs > 0 && !isDone(); leftMs -= 20) await this.run.fleet.simulation.sleep(20)
    return Boolean(isDone())
  }

  async until(withinMs: number, isDone: () => unknown): Promise<void> {
    if (!(await this.pass(withinMs, isDone)))
      throw new Error(`not within ${withinMs} ms: ${String(isDone)}; ${JSON.stringify(this.workload.views())}`)
  }

  /** Waits for the answer to a call that has not begun yet. */
  answers(withinMs: number): Promise<void> {
    const { nowMs } = this.run.fleet.simulation
    return this.until(withinMs, () => this.run.callers.some(({ answeredSinceMs }) => answeredSinceMs > nowMs))
  }

  async isSilent(forMs: number): Promise<void> {
    await expect(this.answers(forMs)).rejects.toThrow('not within')
  }
}

export async function withTrio(
  options: Partial<WorkloadOptions>,
  script: (trio: Trio) => Promise<unknown>,
  seed = 1,
  fleet: Partial<FleetOptions> = {},
): Promise<void> {
  const as: WorkloadOptions = { kind: 'program', pauseMs: 200, durable: {}, ...options }
  const steps = [{ do: 'settle' }, { do: 'start', on: 'leader', as }, { do: 'settle' }]
  await passes({ fleet: { nodes: 3, ...fleet }, steps }, { seed, ending: async (run) => void (await script(new Trio(run))) })
}
