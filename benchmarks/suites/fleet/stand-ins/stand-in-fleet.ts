import type { DwcpNode, FleetMember } from '@dwcp/core'
import type { LabHost, NatLab } from '@dwcp/sim/nat'
import { type Peer, startPeer } from '../../../harness/process.js'
import { ipBytes } from '../../membership/detection-case.js'
import type { NodesOrder } from '../nodes-process.js'
import type { Admitted, Authority } from './population.js'
import type { RackOrder } from './rack-process.js'

/** What a real node has used since its process started. */
export interface Usage {
  readonly processorMs: number
  readonly sentBytes: number
  readonly receivedBytes: number
}

export type GroupStatus = ReturnType<DwcpNode['group']['status']>

export const VOTERS: readonly [string, ...string[]] = ['v1', 'v2', 'v3']
export const EARLY = 'early'
export const SECOND = 'early-too'
export const RECENT = 'fresh'
/** Two are there before the stand-ins, and one joins them. Their names come first, so one share has all, and they feed each other. */
export const LEARNERS: readonly string[] = [EARLY, SECOND, RECENT]
export const REAL_NODES: readonly string[] = [...VOTERS, ...LEARNERS]
/** The labels of the node that runs the classes. */
export const WORKER = { role: 'worker' } as const
const PORT = 7400
/** A stand-in that has been dialled has up to eight open files, and a process may be limited to 20,000. */
const RACK_SIZE_MAX = 2000

/** The processes of real nodes and of stand-ins. Each has a network namespace of its own, so that the kernel counts its bytes alone. */
export class StandInFleet implements AsyncDisposable {
  /** The processes of the stand-ins. The last has a tenth of them. */
  readonly racks: Peer[] = []
  readonly #lab: NatLab
  readonly #root: string
  readonly #build: string
  readonly #hosts = new Map<string, LabHost>()
  readonly #running = new Map<string, Peer>()

  /** @param root - Has the identities of the real nodes. */
  constructor(lab: NatLab, root: string, build: string) {
    this.#lab = lab
    this.#root = root
    this.#build = build
  }

  /** The real nodes that run. */
  get running(): readonly string[] {
    return REAL_NODES.filter((id) => this.#running.has(id))
  }

  /** Starts a real node, with the data that it has from before. */
  async start(id: string): Promise<void> {
    const host = this.#hosts.get(id) ?? (await this.#lab.addPublicHost())
    this.#hosts.set(id, host)
    const process = startPeer(new URL('../nodes-process.js', import.meta.url), (command) => host.command([...command, this.#build]))
    this.#running.set(id, process)
    const options = {
      id,
      listen: { host: host.address, port: PORT },
      join: [`${this.#hosts.get(VOTERS[0])?.address}:${PORT}`],
      group: { members: VOTERS.includes(id) ? VOTERS : [] },
      labels: id === EARLY ? WORKER : {},
      wasm: { sleepAfterMs: 1000 },
    }
    // The stand-ins pass on its first claim only if they know it by then.
    await this.#introduce()
    await this.ask(id, 'start', { root: this.#root, nodes: [options] } satisfies NodesOrder)
    await this.ask(id, 'openMonitor')
  }

  async kill(id: string): Promise<void> {
    const process = this.#processOf(id)
    this.#running.delete(id)
    await process[Symbol.asyncDispose]()
    await this.#introduce()
  }

  /** Starts the stand-ins, of which the real nodes hear nothing yet. */
  async startRacks(authority: Authority, standIns: readonly Admitted[]): Promise<void> {
    const { version = '' } = await this.ask<FleetMember>(EARLY, 'member', { id: EARLY, name: EARLY })
    const left = [...standIns]
    const tenth = left.splice(-Math.round(left.length / 10))
    const shares: (readonly Admitted[])[] = []
    while (left.length > 0) shares.push(left.splice(0, RACK_SIZE_MAX))
    for (const members of [...shares, tenth]) {
      const host = await this.#lab.addPublicHost()
      const rack = startPeer(new URL('rack-process.js', import.meta.url), (command) => host.command(command))
      this.racks.push(rack)
      await rack.ask({ method: 'start', argument: { authority, version, host: host.address, members } satisfies RackOrder })
    }
    await this.#introduce()
  }

  async ask<Answer>(id: string, method: string, argument: unknown = id): Promise<Answer> {
    return this.#processOf(id).ask({ method, argument })
  }

  askRacks<Answer>(method: string, argument?: unknown): Promise<Answer[]> {
    return Promise.all(this.racks.map((rack) => rack.ask<Answer>({ method, argument })))
  }

  /** Asks the process of the first stand-ins. */
  async askRack<Answer>(method: string, argument?: unknown): Promise<Answer> {
    const [rack] = this.racks
    if (rack === undefined) throw new Error('no stand-ins run')
    return rack.ask({ method, argument })
  }

  async usage(): Promise<ReadonlyMap<string, Usage>> {
    const usageOf = async (id: string): Promise<Usage> => ({
      processorMs: await this.ask<number>(id, 'processorMs'),
      sentBytes: await ipBytes(this.#processOf(id), 'OutOctets'),
      receivedBytes: await ipBytes(this.#processOf(id), 'InOctets'),
    })
    return new Map(await Promise.all(this.running.map(async (id) => [id, await usageOf(id)] as const)))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#running.values(), ...this.racks].map((process) => process[Symbol.asyncDispose]()))
  }

  #processOf(id: string): Peer {
    const process = this.#running.get(id)
    if (process === undefined) throw new Error(`${id} does not run`)
    return process
  }

  async #introduce(): Promise<void> {
    await this.askRacks('meet', new Map(this.running.map((id) => [id, { host: this.#hosts.get(id)?.address, port: PORT }])))
  }
}
