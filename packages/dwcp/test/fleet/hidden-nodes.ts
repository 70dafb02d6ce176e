import { reservePort } from '@dwcp/sim'
import type { NodeOptions } from '../../src/index.ts'
import { createCluster } from '../cluster.ts'

/** A busy host keeps no budget of downtime. */
export const MOVE = { downtimeMs: 10_000 } as const

/** Makes a node hidden: it announces a port on which nobody listens. */
export const hidden = async (): Promise<Pick<NodeOptions, 'advertise'>> => ({ advertise: `127.0.0.1:${await reservePort()}` })

/** Makes a cluster of "op" and the named members, who all know each other. @returns what gives the options `tls` and `trust` of each. */
export async function identities(...names: readonly string[]): Promise<(name: string) => Pick<NodeOptions, 'tls' | 'trust'>> {
  const members = await createCluster(600_000, ...names)
  return (name) => {
    const op = members[0]
    const member = members.find(({ identity }) => identity.nodeId === name)
    if (op === undefined || member === undefined) throw new Error(`${name} is no member`)
    return { tls: member.identity, trust: op.trust }
  }
}
