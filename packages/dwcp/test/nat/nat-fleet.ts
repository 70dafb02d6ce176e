import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { buildProgram } from '@dwcp/program'
import { type HiddenHost, type LabHost, type LabRouter, type NatLab, openNatLab } from '@dwcp/sim/nat'
import type { AnsweringProcess } from '@dwcp/sim/process'
import { onTestFinished } from 'vitest'
import { enroll, foundCluster, installBundle, openIdentity } from '../../src/entries/security.ts'
import type { NodeOptions } from '../../src/index.ts'

export const RELAY = 'relay'
const PORT = 7400
const LOG_LINES = 80

interface Place {
  readonly host: HiddenHost
  router: LabRouter
}

/**
 * A public relay, and hidden nodes that are given only its address. Each is in a process of its own, behind a router of its own, and
 * begins with the same private address. Everything ends with the test.
 */
export class NatFleet {
  readonly root: string = mkdtempSync(join(tmpdir(), 'dwcp-nat-'))
  /** The class `Ledger`, built. */
  readonly program: string = join(this.root, 'ledger.wasm')
  readonly #lab: NatLab
  readonly #relay: LabHost
  readonly #places = new Map<string, Place>()
  readonly #processes = new Map<string, AnsweringProcess>()
  readonly #identities = new Set([RELAY])
  readonly #nodes = new Set<string>()

  private constructor(lab: NatLab, relay: LabHost) {
    this.#lab = lab
    this.#relay = relay
  }

  static async open(): Promise<NatFleet> {
    const lab = await openNatLab()
    const fleet = new NatFleet(lab, await lab.addPublicHost())
    onTestFinished(async () => {
      await lab[Symbol.asyncDispose]()
      rmSync(fleet.root, { recursive: true, force: true })
    })
    await foundCluster(join(fleet.root, `${RELAY}.identity`), { cluster: 'lab', nodeId: RELAY })
    writeFileSync(fleet.program, await buildProgram(new URL('../durable/ledger.ts', import.meta.url)))
    return fleet
  }

  /** Starts a node, for the first time or after it was killed. */
  async start(id: string, options: Pick<NodeOptions, 'group'> = {}): Promise<void> {
    const address = { host: this.#relay.address, port: PORT }
    const place = id === RELAY ? { listen: address } : { listen: { port: PORT }, join: [address] }
    const host = id === RELAY ? this.#relay : (await this.place(id)).host
    this.#nodes.add(id)
    await this.#startProcess(id, host, 'startNode', { dataDirectory: join(this.root, id), ...place, ...options })
  }

  /** Starts a process for clients, which are given only the relay's address. */
  async startClients(id: string, where: 'public' | 'hidden'): Promise<void> {
    const host = where === 'public' ? await this.#lab.addPublicHost() : (await this.place(id)).host
    await this.#startProcess(id, host, 'startClients', { nodes: [`${this.#relay.address}:${PORT}`] })
  }

  async place(id: string): Promise<Place> {
    const known = this.#places.get(id)
    if (known !== undefined) return known
    const router = await this.#lab.addRouter()
    const place = { router, host: await router.addHiddenHost() }
    this.#places.set(id, place)
    return place
  }

  /** Calls a method of lab-process.mjs. */
  ask<Answer>(id: string, method: string, argument?: unknown): Promise<Answer> {
    return this.process(id).ask({ method, argument })
  }

  process(id: string): AnsweringProcess {
    const found = this.#processes.get(id)
    if (found === undefined) throw new RangeError(`no process ${id}`)
    return found
  }

  async kill(id: string): Promise<void> {
    await this.process(id)[Symbol.asyncDispose]()
  }

  /** Repeats `attempt` until it gives something other than false or an error. If time runs out, each node's view and log are printed. */
  async until<T>(what: string, attempt: () => Promise<T | false> | T | false, timeoutMs = 150_000): Promise<T> {
    const late = AbortSignal.timeout(timeoutMs)
    const timeIsUp = new Promise<false>((resolve) => late.addEventListener('abort', () => resolve(false)))
    let cause: unknown
    for (; !late.aborted; await wait(50)) {
      try {
        const result = await Promise.race([attempt(), timeIsUp])
        if (result !== false) return result
      } catch (error) {
        cause = error
      }
    }
    await this.describe()
    throw new Error(`waited ${timeoutMs} ms for ${what}`, { cause })
  }

  async describe(): Promise<void> {
    for (const id of this.#processes.keys()) {
      const view = this.#nodes.has(id) ? await Promise.race([this.ask(id, 'view').catch(String), wait(2000, 'no answer')]) : 'clients'
      const lines = readFileSync(join(this.root, `${id}.log`), 'utf8').split('\n')
      console.log(`--- ${id}: ${JSON.stringify(view)}\n${lines.slice(-LOG_LINES).join('\n')}`)
    }
  }

  async #startProcess(id: string, host: LabHost, method: string, options: object): Promise<void> {
    const identity = join(this.root, `${id}.identity`)
    if (!this.#identities.has(id)) {
      this.#identities.add(id)
      const request = await (await openIdentity(identity, { nodeId: id })).request()
      await installBundle(identity, (await enroll(join(this.root, `${RELAY}.identity`), request, { domain: 'trusted' })).bundle)
    }
    this.#processes.set(id, host.startNode([fileURLToPath(new URL('lab-process.mjs', import.meta.url))]))
    await this.ask(id, method, { id, identity, log: join(this.root, `${id}.log`), ...options })
  }
}
