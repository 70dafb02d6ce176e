import { randomUUID } from 'node:crypto'
import { LinkedAbort, messageOf, sleepUntilAborted, unlessAborted } from '@dwcp/base'
import type { Departure, FleetMigrateOptions, FleetMigrationReport } from '@dwcp/core'
import { DwcpError, isDwcpError, type NodeId, type WorkloadId } from '@dwcp/interface'
import type { Border } from '../border.js'
import type { Parts } from '../parts.js'
import { type Attempt, encodeRecords, type Message, sendMessage } from './messages.js'

/** One attempt of this node. */
interface Shipment {
  readonly workload: WorkloadId
  readonly to: NodeId
  readonly attempt: Attempt
  readonly departure: Departure
  readonly signal: AbortSignal
  records: number
  bytes: number
}

type Papers = Awaited<ReturnType<Parts['control']['handOvers']['papers']>>

const DOWNTIME_MS = 100
const MAX_ROUNDS = 8
const MAX_THROTTLE = 0.9
const BATCH_BYTES = 4 << 20
/** The target reads nothing while it copies a checkpoint to its keepers. */
const COPY_SILENCE_MS = 120_000
/** How long a paused workload waits for one step. */
const STEP_MS = 5000
const SETTLE_MS = 500
/** A question ends the attempt, so an offer that another node may still be making is left alone for this many looks. */
const PATIENT_LOOKS = 4

const refusal = (message: string, cause?: unknown): DwcpError => new DwcpError('ERR_CONTROL_HAND_OVER', message, { cause })

/** Hands the workloads of this member over to other clusters, and settles the offers that any member here has left open. */
export class Source {
  readonly #parts: Parts
  readonly #border: Border | undefined
  readonly #underWay = new Set<string>()

  constructor(parts: Parts, border: Border | undefined) {
    this.#parts = parts
    this.#border = border
  }

  async carry(workload: WorkloadId, cluster: string, options: FleetMigrateOptions): Promise<FleetMigrationReport> {
    const { clock, closing, control, node } = this.#parts
    const startMs = clock.monotonicMs()
    using ending = new LinkedAbort(options.signal, closing)
    const papers = await control.handOvers.papers(workload, ending.signal)
    const peer = control.peers().find(({ spec }) => spec.name === cluster)
    if (peer === undefined) throw refusal(`there is no peer ${cluster}: apply its card, or see dwcp peer list`)
    const finish = (report: Omit<FleetMigrationReport, 'workload' | 'from' | 'to' | 'totalMs'>): FleetMigrationReport => ({
      ...report,
      workload,
      from: node.id,
      to: `cluster:${cluster}`,
      totalMs: clock.monotonicMs() - startMs,
    })
    if (this.#border === undefined && peer.isLinked) return finish(await this.#carryByBorder(workload, cluster, options))
    const reasons: string[] = []
    for (const to of this.#border?.linked(cluster) ?? []) {
      const outcome = await this.#attempt({ workload, to, signal: ending.signal }, cluster, papers, options)
      if (typeof outcome !== 'string') return finish(outcome)
      reasons.push(`${to}: ${outcome}`)
    }
    throw refusal(`${workload} stays here, since ${cluster} has not taken it (${reasons.join('; ') || `${node.id} has no link to it`})`)
  }

  /** Runs until the federation closes. */
  async settleOffers(): Promise<void> {
    const { clock, closing, control, logger } = this.#parts
    let looks = new Map<string, number>()
    while (!closing.aborted) {
      await sleepUntilAborted(clock, SETTLE_MS, closing)
      const offers = [...control.handOvers.offered()].filter(([, { id }]) => !this.#underWay.has(id))
      looks = new Map(offers.map(([, { id }]) => [id, (looks.get(id) ?? 0) + 1]))
      const settle = async ([workload, attempt]: readonly [WorkloadId, Attempt]): Promise<void> => {
        const count = looks.get(attempt.id) ?? 0
        if (count < PATIENT_LOOKS) return
        await this.#settle(workload, attempt).catch((error: unknown) => {
          if (count === PATIENT_LOOKS) logger.warn({ workload, error }, `it stays paused until the cluster ${attempt.cluster} answers`)
        })
      }
      await Promise.all(offers.map(settle))
    }
  }

  /** Only border nodes have links, so the workload first moves to one. */
  async #carryByBorder(workload: WorkloadId, cluster: string, options: FleetMigrateOptions): Promise<FleetMigrationReport> {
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

  /** @returns why the workload goes on here, if it does. @throws `ERR_OWNERSHIP_OUTCOME_UNKNOWN` */
  async #attempt(
    given: Pick<Shipment, 'signal' | 'to' | 'workload'>,
    cluster: string,
    papers: Papers,
    { downtimeMs = DOWNTIME_MS }: FleetMigrateOptions,
  ): Promise<string | Pick<FleetMigrationReport, 'epoch' | 'pausedMs' | 'rawBytes' | 'wireBytes'>> {
    const { clock } = this.#parts
    const { signal, workload } = given
    const departure = await this.#parts.node.handOvers.depart(workload)
    const attempt = { id: randomUUID(), cluster, life: departure.life, identity: papers.identity }
    const shipment = { ...given, attempt, departure, records: 0, bytes: 0 }
    let stoppedMs: number | undefined
    let failure: string | undefined
    this.#underWay.add(attempt.id)
    try {
      await this.#copy(shipment, papers, downtimeMs)
      stoppedMs = clock.monotonicMs()
      await this.#offer(shipment)
    } catch (error) {
      failure = messageOf(error).replace('the receiver rejected the object: ', '')
    }
    const pausedMs = (): number => clock.monotonicMs() - (stoppedMs ?? 0)
    const receivedMs = failure === undefined ? pausedMs() : undefined
    try {
      await departure.release()
      // Before the offer nothing is in doubt, and the question only lets the target free its room at once.
      if (stoppedMs === undefined) await this.#ask(workload, attempt, [given.to]).catch(() => undefined)
      else if (await this.#settle(workload, attempt, failure === undefined))
        return { epoch: departure.epoch, pausedMs: receivedMs ?? pausedMs(), rawBytes: shipment.bytes, wireBytes: shipment.bytes }
    } catch (cause) {
      if (stoppedMs === undefined) throw cause
      const message = `it is not known yet whether ${cluster} has taken ${workload} (${messageOf(cause)}); dwcp explain ${workload} says when it is`
      throw new DwcpError('ERR_OWNERSHIP_OUTCOME_UNKNOWN', message, { cause, details: { workload } })
    } finally {
      this.#underWay.delete(attempt.id)
    }
    signal.throwIfAborted()
    return failure ?? ''
  }

  /** Brings the target's copy close behind the workload, which runs on. */
  async #copy(shipment: Shipment, { program, ...papers }: Papers, downtimeMs: number): Promise<void> {
    const { clock } = this.#parts
    const { attempt, departure, signal } = shipment
    const timed = async (records: readonly Uint8Array[]): Promise<number> => {
      const startMs = clock.monotonicMs()
      await this.#sendRecords(shipment, records, false)
      return clock.monotonicMs() - startMs
    }
    await this.#send(shipment, [{ kind: 'admit', attempt: attempt.id, papers, durable: departure.durable }, [program]])
    await departure.send((bytes) => this.#send(shipment, [{ kind: 'checkpoint', attempt: attempt.id }, bytes]), signal)
    const roundTripMs = await timed([])
    for (let round = 1; round <= MAX_ROUNDS; round++) {
      if ((await timed(departure.take())) - roundTripMs <= downtimeMs / 2) break
      // The target replays all that the program computes, so it never catches up with one that is always busy.
      await departure.throttle(Math.min(MAX_THROTTLE, 1 - 2 ** -round))
    }
    signal.throwIfAborted()
  }

  /** Resolves when the target has taken the workload. */
  async #offer(shipment: Shipment): Promise<void> {
    const { control, node } = this.#parts
    const { attempt, departure, workload } = shipment
    await departure.stop()
    const last = departure.take()
    using limit = this.#limit()
    const [isOffered] = await unlessAborted(limit.signal, Promise.all([control.handOvers.offer(workload, attempt), departure.safe()]))
    // A keeper that takes over after this look finds the hold. One that has done so before may have answered since.
    const grant = await unlessAborted(limit.signal, node.ownership.current(workload))
    if (!isOffered || grant?.epoch !== departure.epoch || grant.ended !== undefined)
      throw new Error(`${workload} has left ${node.id} meanwhile`)
    await this.#sendRecords(shipment, last, true)
  }

  async #sendRecords(shipment: Shipment, records: readonly Uint8Array[], areLast: boolean): Promise<void> {
    let from = 0
    do {
      let to = from
      for (let bytes = 0; to < records.length && bytes < BATCH_BYTES; to++) bytes += records[to]?.length ?? 0
      const isLast = areLast && to === records.length
      const message = { kind: 'records', attempt: shipment.attempt.id, first: shipment.records, isLast } as const
      await this.#send(shipment, [message, [encodeRecords(records.slice(from, to))]], areLast ? STEP_MS : COPY_SILENCE_MS)
      shipment.records += to - from
      from = to
    } while (from < records.length)
  }

  async #send(shipment: Shipment, sent: Parameters<typeof sendMessage>[2], silenceMs = COPY_SILENCE_MS): Promise<void> {
    using limit = new LinkedAbort(this.#parts.closing, shipment.signal)
    const onProgress = limit.abortIfStalled(this.#parts.clock, silenceMs, () => silence(silenceMs))
    if (this.#border !== undefined)
      shipment.bytes += await sendMessage(this.#border.transport, shipment.to, sent, { signal: limit.signal, onProgress })
  }

  /** Records what the target has decided, and acts on it. @returns whether it has taken the workload. */
  async #settle(workload: WorkloadId, attempt: Attempt, isKnownToBeTaken = false): Promise<boolean> {
    const { control, node } = this.#parts
    const isTaken = isKnownToBeTaken || (await this.#ask(workload, attempt, this.#border?.linked(attempt.cluster) ?? []))
    await control.handOvers.conclude(workload, attempt, isTaken)
    // The owner does both by itself a moment later.
    using limit = this.#limit()
    await unlessAborted(limit.signal, isTaken ? control.handOvers.tidy(workload) : node.handOvers.review(workload)).catch(() => undefined)
    return isTaken
  }

  /** The answer is final, since the target records a refusal before it says so. */
  async #ask(workload: WorkloadId, attempt: Attempt, nodes: readonly NodeId[]): Promise<boolean> {
    const question: Message = { kind: 'ask', attempt: attempt.id, workload }
    let failure: unknown = new Error('there is no link to it')
    for (const to of nodes) {
      using limit = this.#limit()
      try {
        if (this.#border !== undefined) return (await sendMessage(this.#border.transport, to, [question], { signal: limit.signal })) > 0
      } catch (error) {
        if (isDwcpError(error) && error.details['peerCode'] === 'ERR_FEDERATION_NOT_TAKEN') return false
        failure = error
      }
    }
    throw failure
  }

  #limit(): LinkedAbort {
    return new LinkedAbort(this.#parts.closing).abortAfter(this.#parts.clock, STEP_MS, () => silence(STEP_MS))
  }
}

const silence = (limitMs: number): Error => new Error(`there was no answer for ${limitMs / 1000} s`)
