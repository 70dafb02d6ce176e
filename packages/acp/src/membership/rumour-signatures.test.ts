import type { SignedItem, Signer } from '@dwcp/interface'
import { expect, test } from 'vitest'
import type { Rumour } from '../swim/messages.ts'
import { RumourSignatures } from './rumour-signatures.ts'

const rumour = (id: string, signature: number): Rumour => ({
  kind: 'accusation',
  id,
  incarnation: 1,
  accuser: 'a',
  isWitness: true,
  signature: Uint8Array.of(signature),
})

test('copies of a rumour share the verification that is under way, and a forged one does not', async () => {
  const asked: SignedItem[] = []
  const signer: Signer = {
    sign: async () => Uint8Array.of(1),
    async verify(items) {
      asked.push(...items)
      return items.map(({ signature }) => signature[0] === 1)
    },
  }
  const signatures = new RumourSignatures(signer, 'fleet')
  const b = rumour('b', 1)
  const forged = rumour('b', 2)
  const c = rumour('c', 1)
  expect(await Promise.all([signatures.verified([b]), signatures.verified([forged, { ...b }, c])])).toEqual([[b], [b, c]])
  expect(asked).toHaveLength(3)
  await signatures.verified([b])
  expect(asked).toHaveLength(4)
})
