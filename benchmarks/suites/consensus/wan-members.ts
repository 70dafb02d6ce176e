import { type Peer, startPeer } from '../../harness/process.js'
import type { WanLab } from '../../wanlab/lab.js'
import { certificatesFor } from '../transport/certificates.js'
import type { Hold } from '../wan/in-lab.js'
import { temporaryDirectory } from './cluster.js'
import type { MemberSettings } from './member-process.js'

export const WAN_LINK = { rttMs: 100, lossRatio: 0.01, rateBitsPerSecond: 500e6, queueMs: 50 } as const

const MEMBER_PORT = 7000
const CLIENT_PORT = 8000
const ELECTION_TIMEOUT_MS = 1000

/** Starts the members n1, n2, … on these sides of the lab. They talk by TLS. Clients reach a member from its own side only. */
export async function startWanMembers(
  lab: WanLab,
  hold: Hold,
  sides: readonly ('a' | 'b')[],
  group: MemberSettings['group'] = {},
): Promise<readonly { readonly peer: Peer; readonly clientPort: number }[]> {
  const directory = hold(await temporaryDirectory('wan')).path
  const members = sides.map((side, at) => ({
    id: `n${at + 1}`,
    address: { host: lab.address(side), port: MEMBER_PORT + at },
    clientPort: CLIENT_PORT + at,
    peer: hold(startPeer(new URL('./member-process.js', import.meta.url), (command) => lab.command(side, command))),
  }))
  const addresses = Object.fromEntries(members.map(({ address, id }) => [id, address]))
  const certificates = await certificatesFor(members.map(({ id }) => id))
  await Promise.all(
    members.map(({ clientPort, id, peer }) => {
      const tls = certificates.get(id)
      if (tls === undefined) throw new TypeError(`no certificate was made for ${id}`)
      const argument: MemberSettings = { directory, addresses, electionTimeoutMs: ELECTION_TIMEOUT_MS, id, clientPort, tls, group }
      return peer.ask({ method: 'start', argument })
    }),
  )
  return members
}
