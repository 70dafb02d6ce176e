/** Runs some members on the real transport. It reads an order as one line, and prints a line for each change. */
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { type SwimTuning, startMembership } from '@dwcp/acp/swim'
import { createTransport } from '@dwcp/amst'
import type { TlsCredentials } from '@dwcp/interface'

export interface Order {
  readonly members: readonly { readonly id: string; readonly port: number; readonly tls: TlsCredentials }[]
  readonly seed: { readonly id: string; readonly port: number }
  readonly tuning: Partial<SwimTuning>
}

const host = '127.0.0.1'
/** The sessions that a node keeps with its neighbours, as in packages/dwcp/src/links/network.ts. */
const SESSIONS = { streams: () => 1, limits: { restMs: 50_000 } }

const input = createInterface({ input: process.stdin }).on('close', () => process.exit(0))
const { members, seed, tuning }: Order = JSON.parse(String(await once(input, 'line')))
for (const { id, port, tls } of members) {
  const addresses = new Map([[seed.id, [{ host, port: seed.port }]]])
  const directory = { lookup: (peer: string) => addresses.get(peer) ?? [], async *changes() {} }
  const transport = await createTransport({ self: id, directory, listen: { host, port }, tls, ...SESSIONS })
  const membership = startMembership(transport, { fleet: 'dwcp', address: String(port), tuning })
  membership.onChange((member) => {
    addresses.set(member.id, [{ host, port: Number(member.address) }])
    console.log(member.state, id, member.id)
  })
  membership.join(seed.id)
  // Members join one after the other, as those of memberlist do.
  if (id !== seed.id) await new Promise((resolve) => membership.onChange(resolve))
}
console.log('started')
