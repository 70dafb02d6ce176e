import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createMemoryNetwork } from '@dwcp/compliance'
import { DwcpError, type ReplicatedLog, type RosterEntry, type StateMachine } from '@dwcp/interface'
import { onTestFinished } from 'vitest'
import { type OpenedState, openState, type StateOptions } from '../src/index.ts'

export const STRONG = { consistency: 'strong' } as const

export function newDirectory(): string {
  const root = mkdtempSync(join(tmpdir(), 'dwcp-state-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  return join(root, 'state')
}

/** Nodes on a network in memory. Each takes all the others for alive. */
export function testFleet(...ids: readonly string[]): {
  cut(id: string): void
  heal(id: string): void
  open(id: string, options?: Partial<StateOptions>): Promise<OpenedState>
} {
  const network = createMemoryNetwork()
  return {
    cut: (id: string) => ids.map((other) => other === id || network.cut(id, other)),
    heal: (id: string) => ids.map((other) => other === id || network.heal(id, other)),
    async open(self: string, options: Partial<StateOptions> = {}) {
      const members = ids.filter((id) => id !== self).map((id): RosterEntry => ({ id, state: 'alive', region: '' }))
      const roster = { members: () => members, onChange: () => ({ [Symbol.dispose]() {} }) }
      const transport = network.transport(self)
      const state = await openState({ transport, roster, tuning: { gossipMs: 5, sealMs: 1, antiEntropyMs: 100, retryMs: 100 }, ...options })
      const close = async () => {
        await using _transport = transport
        await state.close()
      }
      onTestFinished(close)
      return { ...state, close }
    },
  }
}

/** A log in memory whose members apply a command only when they propose or read, which is as late as they may. */
export class LazyLog {
  readonly commands: Uint8Array[] = []
  version = 2
  /** With `refused` no command is applied. With `unanswered` the next one is, but its proposer does not learn that. */
  fate: 'done' | 'refused' | 'unanswered' = 'done'
  readonly #indexes = new Map<string, number>()

  member(): ReplicatedLog {
    return { mount: (_name, machine) => this.#mount(machine) } as ReplicatedLog
  }

  #mount(machine: StateMachine): ReturnType<ReplicatedLog['mount']> {
    const results: Uint8Array[] = []
    const catchUp = () => {
      for (const command of this.commands.slice(results.length))
        results.push(machine.apply({ index: results.length + 1, epoch: 1, timeMs: 0, version: 2, command }))
    }
    return {
      version: this.version,
      propose: async (command, { id }) => {
        if (this.fate === 'refused') throw new DwcpError('ERR_LOG_REFUSED', 'nobody leads')
        const index = this.#indexes.get(id) ?? this.commands.push(command)
        this.#indexes.set(id, index)
        catchUp()
        if (this.fate === 'done') return { index, epoch: 1, result: results[index - 1] as Uint8Array }
        this.fate = 'done'
        throw new DwcpError('ERR_LOG_OUTCOME_UNKNOWN', 'the leader has left', { retryable: true })
      },
      read: async (query) => {
        catchUp()
        return { index: results.length, result: machine.query(query) }
      },
    }
  }
}
