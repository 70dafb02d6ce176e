import { hash } from 'node:crypto'
import { disposable } from '@dwcp/base'
import type { SignedItem } from '@dwcp/interface'
import type { SimNode } from '@dwcp/sim'
import type { SyncHost } from '../../src/sync/sync-host.js'

export type Machine = SimNode<Uint8Array, never, Record<string, never>>

/** Stands in for the signature of a node's certificate. The signatures of batches are real. */
export const endorsementOf = (node: string, message: Uint8Array): Buffer =>
  hash('sha256', Buffer.concat([Buffer.from(node), message]), 'buffer')
export const isEndorsed = ({ signer, message, signature }: SignedItem): boolean => endorsementOf(signer, message).equals(signature)

export function simHost(machine: Machine, overrides: Partial<SyncHost>): SyncHost {
  return {
    random: machine.random,
    monotonicMs: () => machine.clock.nowMs(),
    after(delayMs, run) {
      let isCancelled = false
      machine.after(delayMs, () => isCancelled || run())
      return disposable(() => void (isCancelled = true))
    },
    send: (to, bytes) => machine.send(to, bytes),
    save: (onSaved) => machine.after(5, onSaved),
    verify: (items, done) => machine.after(1, () => done(items.map(isEndorsed))),
    suspect: () => undefined,
    pushesEverything: () => false,
    sharesWith: () => true,
    neighbours: () => undefined,
    ...overrides,
  }
}
