// Small steps for scripts that place key-value programs exactly, and restart their nodes.
import type { Grant } from '@dwcp/interface'
import { expect } from 'vitest'
import type { Fleet } from '../../src/fleet/fleet.ts'
import type { NodeHost } from '../../src/fleet/node-host.ts'
import { says, soon } from './in-group.ts'

interface Samples {
  readonly kv: {
    put(key: string, value: Uint8Array): Uint8Array
    get(key: string): Uint8Array
    decode(reply: Uint8Array): { readonly value?: Uint8Array }
  }
}

/** By then all nodes have heard of a change. */
const GOSSIP_MS = 3000

const restarts = new WeakMap<NodeHost, () => Promise<void>>()

/** Kills nodes at the same moment, so that none of them hands anything over. */
export function kill(...nodes: readonly NodeHost[]): void {
  for (const node of nodes) restarts.set(node, node.stop('SIGKILL'))
}

/** Starts nodes that were killed, and does not wait for them. */
export async function release(...nodes: readonly NodeHost[]): Promise<void> {
  await Promise.all(nodes.map(async (node) => restarts.get(node)?.()))
}

export async function restart(fleet: Fleet, ...nodes: readonly NodeHost[]): Promise<void> {
  await release(...nodes)
  await soon(fleet, () => expect(nodes.filter(({ isUp }) => !isUp).map(({ name }) => name)).toEqual([]))
  await fleet.simulation.sleep(GOSSIP_MS)
}

export async function setDraining({ simulation }: Fleet, isDraining: boolean, ...nodes: readonly NodeHost[]): Promise<void> {
  await Promise.all(nodes.map((node) => node.call(async ({ fleet }) => fleet.setDraining(isDraining))))
  await simulation.sleep(GOSSIP_MS)
}

export const grantOn = (on: NodeHost, id: string): Grant | undefined => on.peek(({ ownership }) => ownership.known(id))

export const votersOn = (on: NodeHost): readonly string[] | undefined => on.peek(({ group }) => group.status().members.incoming.toSorted())

/** Starts a store whose one replica is on `keeper`, and writes its name into it. */
export async function store(fleet: Fleet, id: string, owner: NodeHost, keeper?: NodeHost): Promise<void> {
  const others = keeper ? fleet.nodes.filter((node) => node.isUp && node !== owner && node !== keeper) : []
  if (keeper) await setDraining(fleet, true, ...others)
  await says(owner, `start kv --id ${id} --durable --replicas ${keeper ? 1 : 0}`, 0)
  await soon(fleet, () => expect(grantOn(owner, id)?.keepers).toEqual(keeper ? [owner.name, keeper.name] : [owner.name]))
  await put(owner, id, id)
  if (keeper) await setDraining(fleet, false, ...others)
}

export const put = (on: NodeHost, id: string, value: string): Promise<string> => ask(on, id, (kv) => kv.put('key', Buffer.from(value)))

export const get = (on: NodeHost, id: string): Promise<string> => ask(on, id, (kv) => kv.get('key'))

function ask({ node, process }: NodeHost, id: string, requestOf: (kv: Samples['kv']) => Uint8Array): Promise<string> {
  if (node === undefined || process === undefined) expect.unreachable('the node does not run')
  return process.call(async (inside) => {
    const { kv } = await inside.load<Samples>('samples')
    const { payload } = await node.request(id, requestOf(kv), { timeoutMs: 40_000 })
    return Buffer.from(kv.decode(payload).value ?? []).toString()
  })
}
