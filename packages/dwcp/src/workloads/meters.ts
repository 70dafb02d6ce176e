import { sleepUntilAborted } from '@dwcp/base'
import type { Clock, HostedWorkload, NodeId, WorkloadId } from '@dwcp/interface'
import { SOCKETS_METHOD } from '@dwcp/program/wire'
import type { FigurePoint, WorkloadFigures } from './figure-types.js'
import { Meter, POINT_MS } from './meter.js'
import { outlineOf, traitsOf } from './owned-programs.js'
import { innerPayload } from './shard-count.js'

type Metered = Pick<HostedWorkload, 'module' | 'outline'>

/** A request, and what has become of it. */
export interface EndedRequest {
  readonly payload: Uint8Array
  /** Absent if the workload has given none. */
  readonly answer?: Uint8Array | undefined
  readonly hasFailed: boolean
  readonly durationMs: number
}

const [JSON_CALL, FEED_READ, FEED_WAITS] = Buffer.from('JFW')
/** The name of the method follows that of the object, which is shorter than this. */
const HEAD_BYTES = 8192
const SOCKETS = Buffer.from(`","${SOCKETS_METHOD}","`)
const JOIN = 'join'.charCodeAt(0)
/** The notice with the result of a call over a socket. Inside a text of JSON its quotes would be escaped. */
const RESULT = /\["result",\d+,"(E\{\\"code\\":\\"ERR_PROGRAM_(?:THREW|STOPPED))?/g

/** Measures each workload of a node. The figures of one go when it leaves the node's memory. */
export class Meters {
  readonly #node: NodeId
  readonly #clock: Clock
  readonly #meters = new WeakMap<Metered, Meter>()
  /** A workload that is busy or stands still answers late, and is not asked again meanwhile. */
  readonly #asked = new WeakSet<Metered>()

  constructor(node: NodeId, clock: Clock) {
    this.#node = node
    this.#clock = clock
  }

  /** What only waits for events is no call: it would thin out the failures and hide the latency. */
  note(workload: Metered, { answer, durationMs, hasFailed, payload }: EndedRequest): void {
    const meter = this.#meterOf(workload)
    if (!hasFailed && traitsOf(workload).source !== undefined) {
      const request = innerPayload(payload)
      const [letter] = request
      if (letter === undefined || letter === FEED_READ || letter === FEED_WAITS) return
      const at = letter === JSON_CALL ? bytesOf(request).subarray(0, HEAD_BYTES).indexOf(SOCKETS) : -1
      if (at >= 0 && request[at + SOCKETS.length] !== JOIN) return answer && countResults(meter, bytesOf(answer))
    }
    meter.count(1, Number(hasFailed))
    meter.time(durationMs)
  }

  figures(id: WorkloadId, workload: Metered): WorkloadFigures {
    return { workload: id, node: this.#node, ...this.#meterOf(workload).figures() }
  }

  points(workload: Metered): readonly FigurePoint[] {
    return this.#meterOf(workload).points()
  }

  /** Adds points until `signal` aborts. */
  async run(workloads: () => readonly HostedWorkload[], signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await sleepUntilAborted(this.#clock, POINT_MS, signal)
      for (const workload of signal.aborted ? [] : workloads()) void this.#addPoint(workload)
    }
  }

  /** Asks the driver for memory and processor time. One that has failed or is leaving keeps its last figures. */
  async measure(workload: HostedWorkload): Promise<void> {
    if (this.#asked.has(workload)) return
    this.#asked.add(workload)
    const use = await workload.stats().catch(() => undefined)
    this.#asked.delete(workload)
    if (use !== undefined) this.#meterOf(workload).measured(use)
  }

  async #addPoint(workload: HostedWorkload): Promise<void> {
    const meter = this.#meterOf(workload)
    await this.measure(workload)
    meter.addPoint(this.#clock.nowMs())
  }

  #meterOf(workload: Metered): Meter {
    let meter = this.#meters.get(workload)
    if (meter === undefined) {
      meter = new Meter(outlineOf(workload), this.#clock.nowMs())
      this.#meters.set(workload, meter)
    }
    meter.follow(outlineOf(workload), this.#clock)
    return meter
  }
}

const bytesOf = ({ buffer, byteOffset, length }: Uint8Array): Buffer => Buffer.from(buffer, byteOffset, length)

function countResults(meter: Meter, answer: Buffer): void {
  if (!answer.includes('["result",')) return
  for (const [, error] of answer.toString('latin1').matchAll(RESULT)) meter.count(1, Number(error !== undefined))
}
