import { once } from 'node:events'
import { mkdtempSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { connect, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { type Control, type PeerSpec, startControl } from '@dwcp/control'
import { type ClusterAccess, type DwcpNode, type NodeOptions, startNode } from '@dwcp/core'
import { enroll, foundCluster, installBundle, openIdentity, openTrustStore } from '@dwcp/core/security'
import { type Clock, systemClock } from '@dwcp/interface'
import { expect, onTestFinished } from 'vitest'
import { type Federation, startFederation } from '../src/index.ts'

export interface Member {
  readonly node: DwcpNode
  readonly control: Control
  readonly federation: Federation
  /** Its identity and trust store. That of the first member has the authority. */
  readonly directory: string
  readonly close: () => Promise<void>
}

export interface Cluster {
  readonly name: string
  readonly members: Member[]
  readonly first: Member
}

export interface ClusterOptions {
  /** The members that open a port for peers. @defaultValue all */
  readonly borders?: readonly string[]
  readonly node?: Partial<NodeOptions>
}

/** The rounds of the loop and of the catalogue come five times as often. */
const tickClock: Clock = { ...systemClock, after: (delayMs, callback) => systemClock.after(delayMs / 5, callback) }

/** What an administrator adds to a card. */
export type Terms = Partial<PeerSpec>

/** Clusters with authorities and groups of their own, in this process. Their links go through proxies, which can be cut. */
export class Clusters {
  readonly home: string = mkdtempSync(join(tmpdir(), 'dwcp-federation-'))
  /** Is added to the time of day of the loop and the federation. */
  skippedMs = 0
  readonly clock: Clock = { ...systemClock, nowMs: () => Date.now() + this.skippedMs }
  readonly #clusters = new Map<Cluster, { readonly ids: readonly string[]; readonly options: ClusterOptions }>()
  readonly #cut = new Set<string>()
  readonly #sockets = new Map<Socket, string>()
  readonly #proxies: { close(): unknown }[] = []

  /** @param onEnd - Takes the function that closes everything. */
  constructor(onEnd: (close: () => Promise<void>) => void = onTestFinished) {
    onEnd(async () => {
      await Promise.all([...this.#clusters.keys()].flatMap(({ members }) => members.map((member) => member.close())))
      for (const proxy of this.#proxies) proxy.close()
      for (const socket of this.#sockets.keys()) socket.destroy()
      await rm(this.home, { recursive: true, force: true })
    })
  }

  async start(name: string, ids: readonly string[] = ['a'], options: ClusterOptions = {}): Promise<Cluster> {
    const members: Member[] = []
    const cluster = {
      name,
      members,
      get first(): Member {
        return members[0] ?? expect.unreachable('a cluster has a member')
      },
    }
    this.#clusters.set(cluster, { ids, options })
    const [founder = '', ...others] = ids
    await foundCluster(this.#directory(cluster, founder), { cluster: name, nodeId: founder })
    const bundles = new Map<string, string>()
    // The second round gives each node the admissions of all the others.
    for (const id of [...others, ...others]) {
      using identity = await openIdentity(this.#directory(cluster, id), { nodeId: id })
      bundles.set(id, (await enroll(this.#directory(cluster, founder), await identity.request())).bundle)
    }
    for (const [id, bundle] of bundles) await installBundle(this.#directory(cluster, id), bundle)
    for (const id of ids) members.push(await this.#startMember(cluster, id))
    await eventually(() => {
      for (const { control, node } of members) {
        expect(node.fleet.nodes().filter(({ kinds, state }) => kinds && state === 'alive')).toHaveLength(ids.length)
        expect(control.borders.all().size).toBe((options.borders ?? ids).length)
      }
    })
    return cluster
  }

  /** Closes a member if it runs, and starts it with the same data. */
  async restart(cluster: Cluster, id: string): Promise<Member> {
    const index = cluster.members.findIndex(({ node }) => node.id === id)
    await cluster.members[index]?.close()
    const member = await this.#startMember(cluster, id)
    cluster.members[index] = member
    return member
  }

  /** Applies the card of `other` in `cluster`. */
  async apply(cluster: Cluster, other: Cluster, terms: Terms = {}): Promise<void> {
    const card = await other.first.federation.card()
    const nodes: Record<string, string> = {}
    for (const id of Object.keys(terms.nodes ?? card.nodes)) nodes[id] = await this.#proxy(pairOf(cluster, other), other, id)
    await cluster.first.control.apply([{ ...card, ...terms, nodes }])
  }

  /** Applies both cards, and waits until each border node has a link with each of the other side. */
  async link(one: Cluster, other: Cluster, terms: Terms = {}): Promise<void> {
    await Promise.all([this.apply(one, other, terms), this.apply(other, one, terms)])
    await this.linked(one, other)
  }

  async linked(one: Cluster, other: Cluster): Promise<void> {
    const sees = (cluster: Cluster, { members, name }: Cluster): void => {
      for (const { control, federation } of cluster.members) {
        expect(control.peers().find(({ spec }) => spec.name === name)).toMatchObject({ isLinked: true })
        if (federation.border) expect(federation.border.linked(name)).toHaveLength(members.filter((each) => each.federation.border).length)
      }
    }
    await eventually(() => {
      sees(one, other)
      sees(other, one)
    })
  }

  /** Enrols a client in a cluster. */
  async access(cluster: Cluster, name: string): Promise<ClusterAccess> {
    const { directory, node } = cluster.first
    const own = this.#directory(cluster, name)
    {
      using identity = await openIdentity(own, { nodeId: name })
      await installBundle(own, (await enroll(directory, await identity.request())).bundle)
    }
    const tls = await openIdentity(own)
    const trust = await openTrustStore(own)
    for (const opened of [tls, trust]) onTestFinished(() => opened[Symbol.dispose]())
    return { nodes: [node.address], tls, trust }
  }

  cut(one: Cluster, other: Cluster): void {
    this.#cut.add(pairOf(one, other))
    for (const [socket, pair] of this.#sockets) if (this.#cut.has(pair)) socket.destroy()
  }

  heal(one: Cluster, other: Cluster): void {
    this.#cut.delete(pairOf(one, other))
  }

  #directory({ name }: Cluster, id: string): string {
    return join(this.home, name, id, 'identity')
  }

  async #startMember(cluster: Cluster, id: string): Promise<Member> {
    const { ids = [], options = {} } = this.#clusters.get(cluster) ?? {}
    const directory = this.#directory(cluster, id)
    const tls = await openIdentity(directory)
    const trust = await openTrustStore(directory)
    const node = await startNode({
      id,
      dataDirectory: join(this.home, cluster.name, id, 'data'),
      tls,
      trust,
      membership: directory,
      mode: 'datacenter',
      capacity: { cpuMilli: 4000, memoryBytes: 2 ** 30 },
      group: { members: ids },
      peers: Object.fromEntries(cluster.members.flatMap((other) => (other.node.id === id ? [] : [[other.node.id, other.node.address]]))),
      ...options.node,
    })
    const control = startControl(node, { clock: this.clock, tickClock })
    const listen = (options.borders ?? ids).includes(id) ? { host: '127.0.0.1', port: 0 } : undefined
    const federation = await startFederation(node, control, { directory, listen, clock: this.clock, tickClock })
    const close = async (): Promise<void> => {
      await federation.close()
      await node.close()
      await control.close()
      for (const opened of [tls, trust]) opened[Symbol.dispose]()
    }
    return { node, control, federation, directory, close }
  }

  /** Opens a port that leads to a border node, also after that has restarted on another port. */
  async #proxy(pair: string, cluster: Cluster, id: string): Promise<string> {
    const server = createServer({ noDelay: true }, (caller) => {
      const address = cluster.members.find(({ node }) => node.id === id)?.federation.address
      if (address === undefined || this.#cut.has(pair)) return void caller.destroy()
      const ends = [caller, connect({ ...address, noDelay: true })] as const
      for (const [from, to] of [ends, [ends[1], ends[0]] as const]) {
        this.#sockets.set(from, pair)
        from.on('error', () => to.destroy()).pipe(to)
        from.on('close', () => this.#sockets.delete(from) && to.destroySoon())
      }
    })
    this.#proxies.push(server)
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const address = server.address()
    return `127.0.0.1:${typeof address === 'object' ? address?.port : 0}`
  }
}

const pairOf = (one: Cluster, other: Cluster): string => [one.name, other.name].sort().join(' ')
