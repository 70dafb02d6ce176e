import { join } from 'node:path'
import type { BackupReport } from '@dwcp/control/internal'
import { connectClient, type NodeOptions, type WorkloadClient } from '@dwcp/core'
import { simulation } from '@dwcp/core/samples'
import type { Address } from '@dwcp/interface'
import { type Peer, startPeer } from '../../harness/process.js'
import { type Memory, until } from '../durable/nodes.js'

/** The name of the durable workload that `fill` starts. */
export const WORKLOAD = 'memory'

/** The members of one group, each in a process of its own. */
export class Cluster implements AsyncDisposable {
  readonly #members = new Map<string, Peer>()
  #client: WorkloadClient | undefined

  async start(root: string, members: readonly string[], optionsOf: (id: string) => Partial<NodeOptions> = () => ({})): Promise<this> {
    const peers: Record<string, Address> = {}
    for (const id of members) {
      const peer = startPeer(new URL('./member-process.js', import.meta.url))
      const argument = { id, dataDirectory: join(root, id), plaintext: true, group: { members }, peers, ...optionsOf(id) }
      this.#members.set(id, peer)
      peers[id] = await peer.ask<Address>({ method: 'start', argument })
    }
    for (const peer of this.#members.values()) await peer.ask({ method: 'ready' })
    this.#client = await connectClient({ nodes: Object.values(peers), plaintext: true })
    return this
  }

  call<Result = BackupReport>(name: string, args: object, on?: string): Promise<Result> {
    return this.#member(on).ask({ method: 'call', argument: [name, args] })
  }

  async ask(request: Uint8Array): Promise<ReturnType<typeof simulation.decode>> {
    return simulation.decode((await this.#client?.request(WORKLOAD, request))?.payload ?? new Uint8Array(0))
  }

  async fill(memory: Memory): Promise<void> {
    await this.#member().ask({ method: 'run', argument: WORKLOAD })
    await this.ask(simulation.configure(memory))
    await until('the memory is filled', async () => (await this.ask(simulation.status())).filled === memory.pages || undefined)
  }

  /** Checks pages from all over the memory. */
  async check(memory: Memory): Promise<void> {
    for (let first = 0; first < memory.pages; first += memory.pages / 16) {
      const { checksum, written } = await this.ask(simulation.check(first, 16))
      if (checksum !== simulation.expectedChecksum(memory, first, 16, written)) throw new Error(`the pages from ${first} on are wrong`)
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#client?.close()
    await Promise.all([...this.#members.values()].map((peer) => peer[Symbol.asyncDispose]()))
  }

  #member(id = [...this.#members.keys()][0]): Peer {
    const member = this.#members.get(id ?? '')
    if (member === undefined) throw new Error(`the member ${id} does not run`)
    return member
  }
}
