import { mkdtempSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { type DwcpNode, type NodeOptions, startNode } from '@dwcp/core'
import { type Clock, systemClock } from '@dwcp/interface'
import { expect, onTestFinished } from 'vitest'
import { type Control, type ControlOptions, startControl } from '../src/index.ts'

export interface TestMember {
  readonly node: DwcpNode
  readonly control: Control
}

const tickClock: Clock = { ...systemClock, after: (delayMs, callback) => systemClock.after(delayMs / 5, callback) }

/** Members of one group in this process. The ticks of their control planes come five times as often, and `skip` moves their time of day. */
export class Members {
  readonly home: string = mkdtempSync(join(tmpdir(), 'dwcp-control-'))
  readonly #started: TestMember[] = []
  readonly #voters: readonly string[]
  #skippedMs = 0
  readonly clock: Clock = { ...systemClock, nowMs: () => Date.now() + this.#skippedMs }

  constructor(...voters: readonly string[]) {
    this.#voters = voters
    onTestFinished(async () => {
      await Promise.all(this.#started.map(({ node }) => node.close()))
      await Promise.all(this.#started.map(({ control }) => control.close()))
      await rm(this.home, { recursive: true, force: true })
    })
  }

  skip(ms: number): void {
    this.#skippedMs += ms
  }

  async start(id: string, options: Partial<NodeOptions> = {}, controlOptions: ControlOptions = {}): Promise<TestMember> {
    const others = this.#started.map(({ node }) => node).filter((node) => node.id !== id)
    const node = await startNode({
      id,
      dataDirectory: join(this.home, id),
      plaintext: true,
      mode: 'datacenter',
      capacity: { cpuMilli: 4000, memoryBytes: 2 ** 30 },
      group: { members: this.#voters.includes(id) ? this.#voters : [] },
      peers: Object.fromEntries(others.map((other) => [other.id, other.address])),
      ...options,
    })
    const member = {
      node,
      control: startControl(node, { clock: this.clock, tickClock: controlOptions.clock ?? tickClock, ...controlOptions }),
    }
    this.#started.push(member)
    return member
  }

  async three(): Promise<readonly [TestMember, TestMember, TestMember]> {
    const all = [await this.start('a'), await this.start('b'), await this.start('c')] as const
    await eventually(() => {
      for (const { node } of all) expect(node.fleet.nodes().filter(({ kinds, state }) => kinds && state === 'alive')).toHaveLength(3)
    })
    return all
  }
}

export const stateOf = async ({ control }: TestMember, name: string): Promise<string> => {
  const { state, why } = await control.explain(name)
  return `${state}: ${why}`
}

export const decisions = async ({ control }: TestMember, subject?: string): Promise<readonly string[]> =>
  (await control.records({ subject, limit: 1000 })).map(({ error, what, who }) => `${who} ${what}${error === undefined ? '' : ' failed'}`)
