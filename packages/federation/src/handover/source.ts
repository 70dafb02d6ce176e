import { randomUUID } from 'node:crypto'
import { LinkedAbort, messageOf } from '@dwcp/base'
import type { FleetMigrateOptions, FleetMigrationReport } from '@dwcp/core'
import { DwcpError, isDwcpError, type NodeId, type WorkloadId } from '@dwcp/interface'
import type { Border } from '../border.js'
import type { Parts } from '../parts.js'
import { type Figures, type Manifest, refusal } from './messages.js'
import type { Offers } from './offers.js'
import { handOverShards } from './shards.js'
import { Shipment } from './shipment.js'

/** What only a border node has. */
interface Links {
  readonly border: Border
  readonly offers: Offers
}

/** One hand-over of a workload of this node. */
interface Order {
  readonly workload: WorkloadId
  readonly cluster: string
  readonly manifest: Manifest
  readonly options: FleetMigrateOptions
  readonly signal: AbortSignal
}

/** The end of an attempt: the target runs the workload, or it certainly goes on here. */
type Outcome = { readonly isTaken: true; readonly figures: Figures } | { readonly isTaken: false; readonly error: unknown }

/** Hands the workloads of this member over to other clusters. */
export class Source {
  readonly #parts: Parts
  readonly #links: Links | undefined

  constructor(parts: Parts, links: Links | undefined) {
    this.#parts = parts
    this.#links = links
  }

  /** @throws `ERR_CONTROL_HAND_OVER` and `ERR_MIGRATION_NOT_CONVERGING` if the workload stays; `ERR_OWNERSHIP_OUTCOME_UNKNOWN` */
  async handOver(workload: WorkloadId, cluster: string, options: FleetMigrateOptions): Promise<FleetMigrationReport> {
    const { clock, closing, control, node } = this.#parts
    const startMs = clock.monotonicMs()
    using ending = new LinkedAbort(options.signal, closing)
    const manifest = await control.handOvers.papers(workload, ending.signal)
    const peer = control.peers().find(({ spec }) => spec.name === cluster)
    if (peer === undefined) throw refusal(`there is no peer ${cluster}: apply its card, or see dwcp peer list`)
    const order = { workload, cluster, manifest, options, signal: ending.signal }
    const send = (given: Manifest): Promise<Figures> =>
      this.#links === undefined && peer.isLinked ? this.#sendByBorderNode(order) : this.#send({ ...order, manifest: given })
    // The shard that leaves before it gives the program its identity, so the manifest of the first shard is read again.
    const sendFirstShard = async (): Promise<Figures> => send(await control.handOvers.papers(workload, ending.signal))
    const figures = await (manifest.shard === 0 ? handOverShards(this.#parts, order, sendFirstShard) : send(manifest))
    return { ...figures, workload, from: node.id, to: `cluster:${cluster}`, totalMs: clock.monotonicMs() - startMs }
  }

  /** Only border nodes have links, so the workload first moves to one. */
  async #sendByBorderNode({ cluster, options, workload }: Order): Promise<Figures> {
    const { control, node } = this.#parts
    const reasons: string[] = []
    for (const [id, { peers }] of control.borders.all()) {
      if (!peers.some(({ name, problem }) => name === cluster && problem === undefined)) continue
      const failure = await node.migrate(workload, id, options).then(() => undefined, messageOf)
      options.signal?.throwIfAborted()
      if (failure === undefined) return node.fleet.migrate(workload, `cluster:${cluster}`, options)
      reasons.push(`${id}: ${failure}`)
    }
    throw refusal(`${workload} must first move to a border node, and none has taken it (${reasons.join('; ')})`)
  }

  /** Tries the border nodes of the other cluster in turn. */
  async #send(order: Order): Promise<Figures> {
    const { cluster, signal, workload } = order
    const links = this.#links
    const stays = (why: string): DwcpError => refusal(`${workload} stays here, since ${cluster} has not taken it (${why})`)
    const targets = links?.border.linked(cluster) ?? []
    if (links === undefined || targets.length === 0) throw stays(`${this.#parts.node.id} has no link to it`)
    const reasons: string[] = []
    for (const to of targets) {
      let outcome = await this.#attempt(order, links, to)
      // A class that sleeps saves its objects for each checkpoint. If the target has to take one for a new keeper, its copy no longer
      // fits the next record. It notices that and gives the copy up, so a second attempt is safe.
      if (!outcome.isTaken && hasDiverged(outcome.error)) outcome = await this.#attempt(order, links, to)
      if (outcome.isTaken) return outcome.figures
      signal.throwIfAborted()
      if (isDwcpError(outcome.error, 'ERR_MIGRATION_NOT_CONVERGING')) throw outcome.error
      reasons.push(`${to}: ${messageOf(outcome.error).replace('the receiver rejected the object: ', '')}`)
    }
    throw stays(reasons.join('; '))
  }

  /** @throws `ERR_OWNERSHIP_OUTCOME_UNKNOWN` */
  async #attempt({ cluster, manifest, options, signal, workload }: Order, { border, offers }: Links, to: NodeId): Promise<Outcome> {
    const { clock, node } = this.#parts
    const departure = await node.handOvers.depart(workload)
    const attempt = { id: randomUUID(), cluster, life: departure.life, identity: manifest.identity }
    const shipment = new Shipment(this.#parts, { workload, attempt, departure, transport: border.transport, to, signal })
    using _underWay = offers.begin(attempt)
    try {
      await shipment.precopy(manifest, options)
    } catch (error) {
      await departure.release()
      // Before the offer nothing is in doubt, and the question only lets the target free its room at once.
      await offers.ask(workload, attempt, [to]).catch(() => undefined)
      return { isTaken: false, error }
    }

    const stoppedMs = clock.monotonicMs()
    let receiptMs: number | undefined
    let error: unknown
    try {
      await shipment.offer()
      receiptMs = clock.monotonicMs()
    } catch (thrown) {
      error = thrown
    }
    try {
      await departure.release()
      if (!(await offers.settle(workload, attempt, receiptMs !== undefined))) return { isTaken: false, error }
    } catch (cause) {
      const message = `it is not known yet whether ${cluster} has taken ${workload} (${messageOf(cause)}); dwcp explain ${workload} says when it is`
      throw new DwcpError('ERR_OWNERSHIP_OUTCOME_UNKNOWN', message, { cause, details: { workload } })
    }
    const pausedMs = (receiptMs ?? clock.monotonicMs()) - stoppedMs
    return { isTaken: true, figures: { epoch: departure.epoch, pausedMs, rawBytes: shipment.sentBytes, wireBytes: shipment.sentBytes } }
  }
}

const hasDiverged = (error: unknown): boolean => isDwcpError(error) && error.details['peerCode'] === 'ERR_WORKLOAD_DIVERGED'
