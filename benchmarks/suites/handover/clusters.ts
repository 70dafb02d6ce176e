import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { connect, createServer, type Server, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { kv } from '@dwcp/core/samples'
import { enroll, foundCluster, installBundle, openIdentity } from '@dwcp/core/security'
import type { PeerCard } from '@dwcp/federation'
import type { Address, Grant } from '@dwcp/interface'
import { removeAtExit } from '../../harness/cleanup.js'
import { type Peer, startPeer } from '../../harness/process.js'
import type { WanLab } from '../../wanlab/lab.js'
import { quietPort } from '../durable/wires.js'
import type { MemberSetup } from './member-process.js'

export type Side = 'a' | 'b'
export const SIDES: readonly Side[] = ['a', 'b']
export const NAME = 'cart'
export const otherSide = (side: Side): Side => (side === 'a' ? 'b' : 'a')
const LOOK_MS = 100
const MAX_LOOKS = 1200

/** Repeats a look, also after an error, until it gives something. */
export async function until<T>(what: string, look: () => Promise<T | undefined | false>): Promise<T> {
  let cause: unknown
  for (let looks = 0; looks < MAX_LOOKS; looks++, await sleep(LOOK_MS)) {
    const found = await look().catch((error: unknown) => void (cause = error))
    if (found !== undefined && found !== false) return found
  }
  throw new Error(`it has not happened in time that ${what}`, { cause })
}

/** The clusters a and b, each with members such as a1 in processes of their own. Without a lab, proxies join them, which can be cut. */
export class Clusters implements AsyncDisposable {
  isCut = false
  readonly #root = mkdtempSync(join(tmpdir(), 'dwcp-bench-handover-'))
  readonly #atExit = removeAtExit({ removeNow: () => this.#removeNow() })
  readonly #setups = new Map<string, MemberSetup>()
  readonly #processes = new Map<string, Peer>()
  readonly #started = new Set<string>()
  readonly #proxies: Server[] = []
  readonly #sockets = new Set<Socket>()
  #lab: WanLab | undefined

  /** Declares a `kv` in a, with this much data. */
  static async open({ bytes, lab, size }: { readonly bytes: number; readonly size: number; readonly lab?: WanLab }): Promise<Clusters> {
    const clusters = new Clusters()
    clusters.#lab = lab
    await Promise.all(SIDES.map((side) => clusters.#found(side, size)))
    await clusters.startAll()
    for (const side of SIDES) {
      const card = await until('a card names all', async () => {
        const found = await clusters.ask<PeerCard>(`${side}1`, 'card')
        return Object.keys(found.nodes).length === size && found
      })
      const nodes: Record<string, string> = { ...card.nodes }
      if (lab === undefined) for (const id of clusters.members(side)) nodes[id] = await clusters.#proxy(id)
      await clusters.ask(`${otherSide(side)}1`, 'apply', [{ ...card, nodes, quota: {} }])
    }
    await clusters.ask('a1', 'apply', [{ kind: 'workload', name: NAME, program: 'kv' }])
    await clusters.ask('a1', 'fill', { name: NAME, bytes })
    await clusters.whole()
    return clusters
  }

  /** The members of a cluster that run. */
  members(side: Side): readonly string[] {
    return [...this.#started].filter((id) => id.startsWith(side))
  }

  async ask<Answer>(id: string | undefined, method: string, argument?: unknown): Promise<Answer> {
    const member = this.#processes.get(id ?? '')
    if (member === undefined) throw new Error(`${id} is down`)
    return member.ask({ method, argument })
  }

  /** The grant of the workload in a cluster, unless it has ended there. */
  async grant(side: Side): Promise<Grant | undefined> {
    const grant = await this.ask<Grant | undefined>(this.members(side)[0], 'grant', NAME)
    return grant?.ended === undefined ? grant : undefined
  }

  async kill(id: string): Promise<void> {
    const member = this.#processes.get(id)
    this.#processes.delete(id)
    this.#started.delete(id)
    await member?.[Symbol.asyncDispose]()
  }

  async startAll(): Promise<void> {
    const start = async ([id, setup]: readonly [string, MemberSetup]): Promise<void> => {
      if (this.#processes.has(id)) return
      const around = (command: readonly string[]): readonly string[] => {
        const plain = [
          'env',
          '-u',
          'NODE_EXTRA_CA_CERTS',
          `NODE_COMPILE_CACHE=${join(this.#root, 'cache')}`,
          ...command.filter((word) => word !== '--expose-gc'),
        ]
        return this.#lab?.command(id.startsWith('a') ? 'a' : 'b', plain) ?? plain
      }
      this.#processes.set(id, startPeer(new URL('./member-process.js', import.meta.url), around))
      await this.ask(id, 'start', setup)
      this.#started.add(id)
    }
    await Promise.all([...this.#setups].map(start))
  }

  /** Waits until each member sees all of its own cluster, and has a link with each of the other. */
  async whole(): Promise<void> {
    const size = this.#setups.size / 2
    for (const side of SIDES)
      for (const id of this.members(side))
        await until(
          `${id} sees all`,
          async () => (await this.ask(id, 'alive')) === size && (await this.ask(id, 'links', otherSide(side))) === size,
        )
  }

  cut(): void {
    this.isCut = true
    for (const socket of this.#sockets) socket.destroy()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#processes.keys()].map((id) => this.kill(id)))
    for (const proxy of this.#proxies) proxy.close()
    this.cut()
    await this.#lab?.close()
    this.#removeNow()
    this.#atExit[Symbol.dispose]()
  }

  async #found(side: Side, size: number): Promise<void> {
    const [first = '', ...others] = Array.from({ length: size }, (_, index) => `${side}${index + 1}`)
    const identityOf = (id: string): string => join(this.#root, id, 'identity')
    const address = async (): Promise<Address> => ({ host: this.#lab?.address(side) ?? '127.0.0.1', port: await quietPort() })
    await foundCluster(identityOf(first), { cluster: side, nodeId: first })
    const bundles = new Map<string, string>()
    // The second round gives each node the admissions of all the others.
    for (const id of [...others, ...others]) {
      using identity = await openIdentity(identityOf(id), { nodeId: id })
      bundles.set(id, (await enroll(identityOf(first), await identity.request())).bundle)
    }
    for (const [id, bundle] of bundles) await installBundle(identityOf(id), bundle)
    const members: Record<string, Address> = {}
    for (const id of [first, ...others]) {
      members[id] = await address()
      this.#setups.set(id, { id, directory: join(this.#root, id), members, border: await address() })
    }
  }

  async #proxy(id: string): Promise<string> {
    const server = createServer({ noDelay: true }, (caller) => {
      if (this.isCut) return void caller.destroy()
      const callee = connect({ port: 0, ...this.#setups.get(id)?.border, noDelay: true })
      for (const [from, to] of [[caller, callee] as const, [callee, caller] as const]) {
        this.#sockets.add(from)
        from.on('error', () => to.destroy()).pipe(to)
        from.on('close', () => this.#sockets.delete(from) && to.destroySoon())
      }
    })
    const port = await quietPort()
    this.#proxies.push(server)
    await once(server.listen(port, '127.0.0.1'), 'listening')
    return `127.0.0.1:${port}`
  }

  #removeNow(): void {
    for (const member of this.#processes.values()) member.kill()
    rmSync(this.#root, { recursive: true, force: true })
  }
}

const bytesOf = (count: number): Uint8Array | undefined => (count === 0 ? undefined : Buffer.from(String(count)))

/**
 * Counts upwards in the workload by compare-and-swap, and repeats each call until some cluster answers it. So a call fails if an earlier
 * one was lost, or if it was carried out twice. Meanwhile it reads in the other cluster, which must never show an old count.
 */
export class Counter {
  count = 0
  side: Side = 'a'
  /** The longest time between two answers. */
  longestWaitMs = 0
  readonly #clusters: Clusters
  readonly #running: Promise<unknown>
  #fault: Error | undefined
  #isStopped = false

  /** @param gapMs - The time between two calls. */
  constructor(clusters: Clusters, gapMs: number, looksForSecondOwner: boolean) {
    this.#clusters = clusters
    this.#running = Promise.all([this.#count(gapMs), looksForSecondOwner && this.#look()])
  }

  /** Resolves after two more answers. @throws the first fault */
  async next(): Promise<void> {
    const { count } = this
    await until('the workload answers', async () => this.#fault !== undefined || this.count > count + 1)
    if (this.#fault !== undefined) throw this.#fault
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#running
  }

  async #request(side: Side, payload: Uint8Array, sequence?: number): Promise<ReturnType<typeof kv.decode>> {
    const members = this.#clusters.members(side)
    const member = members[Math.floor(Math.random() * members.length)]
    return kv.decode(await this.#clusters.ask(member, 'request', { name: NAME, payload, sequence }))
  }

  async #count(gapMs: number): Promise<void> {
    for (let lastMs = performance.now(); !this.#isStopped; await sleep(gapMs)) {
      const next = this.count + 1
      const reply = await this.#request(this.side, kv.cas('n', bytesOf(this.count), Buffer.from(String(next))), next).catch(
        (error: { readonly code?: string }) => void (error.code === 'ERR_CORE_HANDED_OVER' && (this.side = otherSide(this.side))),
      )
      if (reply === undefined) continue
      if (reply.status !== 'done')
        this.#fault ??= new Error(`call ${next} has found "${Buffer.from(reply.value).toString()}" in ${this.side}`)
      this.count = next
      this.longestWaitMs = Math.max(this.longestWaitMs, performance.now() - lastMs)
      lastMs = performance.now()
    }
  }

  async #look(): Promise<void> {
    for (; !this.#isStopped; await sleep(LOOK_MS)) {
      const side = otherSide(this.side)
      const { count } = this
      const reply = await this.#request(side, kv.get('n')).catch(() => undefined)
      const seen = Number(Buffer.from(reply?.value ?? []))
      if (reply !== undefined && seen < count) this.#fault ??= new Error(`${side} has answered with ${seen} after ${count}`)
    }
  }
}
