import { sleepUntilAborted } from '@dwcp/base'
import type { Clock, HostedWorkload, NodeId, WorkloadId } from '@dwcp/interface'
import { BODY_METHOD, CLASS_REQUEST } from '@dwcp/interface/internal'
import { SOCKETS_METHOD } from '@dwcp/program/internal/wire'
import { spanOf } from '../links/clock-watch.js'
import type { FigurePoint, WorkloadFigures } from './figure-types.js'
import type { ReportedProblem } from './health-types.js'
import { Meter, POINT_MS } from './meter.js'
import { outlineOf, traitsOf } from './owned-programs.js'
import { innerPayload } from './shard-count.js'

type Metered = Pick<HostedWorkload, 'module' | 'outline'>

/** A request that a workload has been handed. */
export interface BegunRequest {
  readonly workload: Metered
  readonly payload: Uint8Array
  readonly startMs: number
  /** How many points the node had added by then. */
  readonly round: number
}

/** What has become of a request. */
interface Outcome {
  /** Absent if the workload has given none. */
  readonly answer?: Uint8Array | undefined
  readonly hasFailed: boolean
  readonly durationMs: number
}

/** Clients and gateways give up after this time, unless they are told otherwise. */
const OVERDUE_MS = 30_000
const CLOCK_REMEDY = 'upgrade the nodes of 3.4.0, build the program with this version, and upgrade it'
const NO_MEMBER = Buffer.from('E{"code":"ERR_PROGRAM_NO_MEMBER"')
const { feedRead, feedWaits, jsonCall, plainCall } = CLASS_REQUEST
const [JSON_CALL, PLAIN_CALL, FEED_READ, FEED_WAITS] = Buffer.from(jsonCall + plainCall + feedRead + feedWaits)
/** The name of the method follows that of the object, which is shorter than this. */
const HEAD_BYTES = 8192
const SOCKETS = Buffer.from(`","${SOCKETS_METHOD}","`)
const BODY_READ = Buffer.from(`","${BODY_METHOD}",`)
const JOIN = 'join'.charCodeAt(0)
/** The notice with the result of a call over a socket. Inside a text of JSON its quotes would be escaped. */
const RESULT = /\["result",\d+,"(E\{\\"code\\":\\"ERR_PROGRAM_(?:THREW|STOPPED|NO_MEMBER))?/g

/** Measures each workload of a node. The figures of one go when it leaves the node's memory. */
export class Meters {
  readonly #node: NodeId
  readonly #clock: Clock
  readonly #meters = new WeakMap<Metered, Meter>()
  /** A workload that is busy or stands still answers late, and is not asked again meanwhile. */
  readonly #asked = new WeakSet<Metered>()
  /** The oldest comes first. */
  readonly #open = new Set<BegunRequest>()
  #round = 0

  constructor(node: NodeId, clock: Clock) {
    this.#node = node
    this.#clock = clock
  }

  begin(workload: Metered, payload: Uint8Array, startMs: number): BegunRequest {
    const request = { workload, payload, startMs, round: this.#round }
    this.#open.add(request)
    return request
  }

  /** A method that does not exist counts as a failure, since a release may have removed it. */
  end(request: BegunRequest, { answer, durationMs, hasFailed }: Outcome): void {
    const meter = this.#meterOf(request.workload)
    const isOverdue = !this.#open.delete(request)
    if (isBodyRead(request)) return hasFailed ? meter.failLate() : undefined
    if (!hasFailed && !isCall(request)) return answer && countResults(meter, bytesOf(answer))
    const isMissing = answer !== undefined && answer[0] === NO_MEMBER[0] && NO_MEMBER.equals(answer.subarray(0, NO_MEMBER.length))
    if (!isOverdue) meter.count(1, Number(hasFailed || isMissing))
    meter.time(durationMs)
  }

  /** Forgets a request, unless it has ended. Its client asks again, or was told that the workload is stopped. */
  withdraw(request: BegunRequest): void {
    this.#open.delete(request)
  }

  /** Call this when a workload has taken other settings of its spec. A new program is noticed without it. */
  beginRelease(workload: Metered | undefined): void {
    if (workload !== undefined) this.#meterOf(workload).beginRelease(this.#clock.nowMs())
  }

  figures(id: WorkloadId, workload: Metered): WorkloadFigures {
    return { workload: id, node: this.#node, ...this.#meterOf(workload).figures() }
  }

  usage(workload: Metered): ReturnType<Meter['usage']> {
    return this.#meterOf(workload).usage()
  }

  points(workload: Metered): readonly FigurePoint[] {
    return this.#meterOf(workload).points()
  }

  /** What is wrong with the objects of classes, and with the clocks of programs. */
  problems(workloads: readonly HostedWorkload[]): readonly ReportedProblem[] {
    return workloads.flatMap((workload) => {
      const { id } = workload
      const { isFull, notUpgraded, paused } = this.#meters.get(workload)?.shard ?? {}
      const messages = [
        this.#meters.get(workload)?.isHeapFull &&
          `the memory of ${id} is full, so it refuses the methods that fill it; delete data, or raise maxHeapBytes or demand.memory and upgrade it`,
        isFull && `${id} is full, and takes no new object; delete objects, or give it more memory and upgrade it`,
        notUpgraded && `objects of ${id} have kept their former code; dwcp objects --not-upgraded says why`,
        paused && `an object of ${id} keeps failing, and refuses calls for a minute; dwcp logs says why`,
      ]
      const aheadMs = this.#meters.get(workload)?.clockAheadMs
      const ahead = aheadMs && `the clock of ${id} is ${spanOf(aheadMs)} ahead of its node's, and cannot be set back: ${CLOCK_REMEDY}`
      return [
        ...messages.flatMap((message) => (message ? [{ kind: 'objects', workload: id, message }] : [])),
        ...(ahead ? [{ kind: 'clock', workload: id, message: ahead }] : []),
      ]
    })
  }

  /** Adds points until `signal` aborts. @param isHeldUp - Says whether a workload's answers wait for a disk, a replica or the group. */
  async run(workloads: () => readonly HostedWorkload[], signal: AbortSignal, isHeldUp?: (workload: WorkloadId) => boolean): Promise<void> {
    while (!signal.aborted) {
      await sleepUntilAborted(this.#clock, POINT_MS, signal)
      this.#round++
      if (!signal.aborted) this.#failOverdue(() => new Set(workloads().filter(({ id }) => isHeldUp?.(id))))
      for (const workload of signal.aborted ? [] : workloads()) void this.#addPoint(workload)
    }
  }

  /** Asks the driver for memory and processor time. One that has failed or is leaving keeps its last figures. */
  async measure(workload: HostedWorkload): Promise<void> {
    if (this.#asked.has(workload)) return
    this.#asked.add(workload)
    const use = await workload.stats().catch(() => undefined)
    this.#asked.delete(workload)
    if (use !== undefined) this.#meterOf(workload).measured(use, workload.sleep !== undefined)
  }

  /** A release that answers nothing must not look like one without calls. What its node holds up is not its fault. */
  #failOverdue(findHeldUp: () => ReadonlySet<Metered>): void {
    let heldUp: ReadonlySet<Metered> | undefined
    for (const request of this.#open) {
      if ((this.#round - request.round - 1) * POINT_MS < OVERDUE_MS) return
      this.#open.delete(request)
      heldUp ??= findHeldUp()
      if (isCall(request) && !isBodyRead(request) && !heldUp.has(request.workload)) this.#meterOf(request.workload).count(1, 1)
    }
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

/** What only waits for events is no call: it would thin out the failures and hide the latency. Calls over sockets count by their results. */
function isCall({ payload, workload }: BegunRequest): boolean {
  if (traitsOf(workload).source === undefined) return true
  const request = innerPayload(payload)
  const [letter] = request
  if (letter === undefined || letter === FEED_READ || letter === FEED_WAITS) return false
  const at = letter === JSON_CALL ? bytesOf(request).subarray(0, HEAD_BYTES).indexOf(SOCKETS) : -1
  return at < 0 || request[at + SOCKETS.length] === JOIN
}

/** A response counts once, however many pieces it has. */
function isBodyRead({ payload, workload }: BegunRequest): boolean {
  if (traitsOf(workload).source === undefined) return false
  const request = bytesOf(innerPayload(payload))
  // Only the method's name counts, and not an argument that reads the same.
  const at = request[0] === PLAIN_CALL ? request.subarray(0, HEAD_BYTES).indexOf('","') : -1
  return at >= 0 && BODY_READ.equals(request.subarray(at, at + BODY_READ.length))
}

function countResults(meter: Meter, answer: Buffer): void {
  if (!answer.includes('["result",')) return
  for (const [, error] of answer.toString('latin1').matchAll(RESULT)) meter.count(1, Number(error !== undefined))
}
