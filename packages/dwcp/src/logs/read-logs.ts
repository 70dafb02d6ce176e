// Gathers the log of a program from the nodes, since each has only the lines that were logged there.
import { CLOCK_TOLERANCE_MS, LinkedAbort, messageOf, Notifier, sleepUntilAborted } from '@dwcp/base'
import { type Clock, DwcpError, isDwcpError, type NodeId, type OwnershipLedger, type WorkloadId } from '@dwcp/interface'
import { LOGGED_NAME_LENGTH } from '@dwcp/program/internal/wire'
import * as v from 'valibot'
import { askEach } from '../fleet/ask-each.js'
import type { FleetCalls } from '../fleet/fleet-calls.js'
import type { LogRequest } from '../fleet/fleet-messages.js'
import type { FleetView } from '../fleet/fleet-view.js'
import { type NamedPlace, namedPlaces } from '../fleet/named-places.js'
import { isLaterShard } from '../programs/calls/shards.js'
import { programOfShard } from '../workloads/shard-count.js'
import type { LogBook } from './log-book.js'
import type { LogLine, LogOptions } from './log-types.js'

export interface LogParts {
  readonly self: NodeId
  readonly book: LogBook
  readonly calls: FleetCalls
  readonly view: FleetView
  readonly ownership: Pick<OwnershipLedger, 'allKnown' | 'known'>
  /** Whether this node is in a group, and that one is no member of it. */
  readonly isOutsideGroup: (node: NodeId) => boolean
  /** The workloads that the name of a spec stands for. */
  readonly workloadsOf: (name: string) => readonly WorkloadId[] | undefined
  readonly closing: AbortSignal
  readonly clock: Clock
}

interface Page {
  readonly lines: readonly LogLine[]
  readonly next: number
  readonly isAtEnd: boolean
  readonly hasGap: boolean
}

/** How far the log of each workload was read on each node. */
type Positions = readonly (readonly [NodeId, WorkloadId, number])[]

interface Batch {
  readonly lines: readonly LogLine[]
  readonly positions: Positions
}

export const LOG_LEVELS = ['debug', 'info', 'warn', 'error'] as const
export const MAX_LINES = 10_000
export const LineSchema: v.GenericSchema<LogLine> = v.object({
  timeMs: v.pipe(v.number(), v.minValue(0), v.maxValue(8.64e15)),
  level: v.picklist(LOG_LEVELS),
  workload: v.string(),
  object: v.string(),
  node: v.string(),
  text: v.string(),
})
export const PageSchema: v.GenericSchema<Page> = v.object({
  lines: v.array(LineSchema),
  next: v.number(),
  isAtEnd: v.boolean(),
  hasGap: v.boolean(),
})

/** How long a node holds a follower's question. It is less than the silence after which the follower gives that node up. */
const WAIT_MS = 3000
/** A follower holds lines back for this long, so that those of a move's source come before those of its target. */
const REORDER_MS = 100
const RETRY_MS = 1000
/** A follower looks for further nodes and logs at most this often. */
const LOCATE_MS = 500
/** A node holds a question about one log only, so the follower of a spec asks for each of its logs in turn, with this pause. */
const POLL_MS = 250
/** A program may log faster than it is read. The lines so far end after this many pages of a node. */
const MAX_PAGES = 48
/** The lines so far are cut to this many characters, so that they fit into one answer. */
const MAX_LENGTH = 2 << 20

/** Reads one page of this node's part of a log. */
export async function readPage({ book }: Pick<LogParts, 'book'>, request: LogRequest, signal: AbortSignal): Promise<Page> {
  const { workload, position, waits, object, level = 'debug', sinceMs = 0 } = request
  let piece = await book.read(workload, position)
  if (waits && piece.next === position) {
    await book.wait(workload, position, WAIT_MS, signal)
    piece = await book.read(workload, position)
  }
  const isWanted = (line: LogLine): boolean =>
    line.timeMs >= sinceMs &&
    LOG_LEVELS.indexOf(line.level) >= LOG_LEVELS.indexOf(level) &&
    (object === undefined || line.object === object.slice(0, LOGGED_NAME_LENGTH)) &&
    (!isLaterShard(workload) || line.workload === workload)
  return { ...piece, lines: piece.lines.flatMap(parseLine).filter(isWanted) }
}

/** Yields the lines so far in one batch, unless it goes on `after` an earlier reading, and with `follow` each later one. @throws `ERR_CORE_UNKNOWN_WORKLOAD` */
export async function* readLogs(parts: LogParts, workload: WorkloadId, options: LogOptions, after?: Positions): AsyncGenerator<Batch> {
  using ending = new LinkedAbort(options.signal, parts.closing)
  const reading = new Reading(parts, workload, { ...options, signal: ending.signal })
  try {
    if (after === undefined) yield reading.batchOf(await reading.soFar())
    else reading.resume(after)
    if (options.follow) yield* reading.follow()
  } finally {
    ending.abort()
  }
}

class Reading {
  readonly #parts: LogParts
  readonly #workload: WorkloadId
  readonly #options: LogOptions & { readonly signal: AbortSignal }
  readonly #positions = new Map<NodeId, Map<WorkloadId, number>>()
  /** The logs that are read on each node. A follower goes on with the last lines of those that are no longer named. */
  readonly #asked = new Map<NodeId, Set<WorkloadId>>()
  /** Whether the name is that of a spec. */
  readonly #isSpec: boolean
  readonly #missing = new Set<NodeId>()

  constructor(parts: LogParts, workload: WorkloadId, options: LogOptions & { readonly signal: AbortSignal }) {
    this.#parts = parts
    this.#workload = workload
    this.#options = options
    this.#isSpec = parts.workloadsOf(workload) !== undefined
  }

  /** The caller may have made the positions up, so they add no log to those that the name stands for. */
  resume(after: Positions): void {
    const workloads = new Set(this.#workloads())
    for (const [node, workload, position] of after) {
      if (!workloads.has(workload)) continue
      this.#advance(node, workload, position)
      if (position > 0) this.#include(node, workload)
    }
  }

  /** `lines` must be all that were read and not yet given. */
  batchOf(lines: readonly LogLine[]): Batch {
    const positions = [...this.#positions].flatMap(([node, logs]) => [...logs].map((log) => [node, ...log] as const))
    return { lines, positions: positions.filter(([, , position]) => position > 0) }
  }

  async soFar(): Promise<readonly LogLine[]> {
    const { ownership, view } = this.#parts
    const { limit = 1000, onWarning, signal } = this.#options
    const workloads = this.#workloads()
    const named = this.#locate()
    const moved = named?.find(({ epoch }) => epoch > 1)?.workload
    if (moved !== undefined)
      onWarning?.(
        `in a fleet of this size, only the nodes that have or last had ${moved} are asked: for lines of an earlier one, ask there`,
      )
    // Any node may have the log of a workload that is forgotten.
    const asked = named?.length === 0 ? new Map([...this.#asked.keys(), ...view.members()].map((node) => [node, workloads])) : this.#asked
    let lines: readonly LogLine[] = []
    const placesMs = new WeakMap<LogLine, number>()
    const placeOf = (line: LogLine): number => placesMs.get(line) ?? line.timeMs
    const gather = async (node: NodeId): Promise<void> => {
      if (!this.#isUp(node)) return this.#miss(node, 'it is gone')
      for (const workload of asked.get(node) ?? []) {
        let own: readonly LogLine[] = []
        let page: Page | undefined
        for (let pages = 0; pages < MAX_PAGES && (pages === 0 || page?.isAtEnd === false); pages++) {
          page = await this.#next(node, workload, false)
          own = latest([...own, ...(page?.lines ?? [])], limit)
        }
        // A line that a wrong clock has dated too late stays before those that were written after it.
        let nextMs = Number.POSITIVE_INFINITY
        for (const line of own.toReversed()) {
          if (line.timeMs > nextMs + CLOCK_TOLERANCE_MS) placesMs.set(line, nextMs)
          nextMs = Math.min(nextMs, line.timeMs)
        }
        lines = latest(
          [...lines, ...own].sort((one, other) => placeOf(one) - placeOf(other)),
          limit,
        )
        if (page === undefined) return
      }
    }
    await askEach([...asked.keys()], gather)
    signal.throwIfAborted()
    const places = [...view.workloads(), ...view.workloadsOfGone()].filter(
      ({ id }) => workloads.includes(id) || workloads.includes(programOfShard(id)),
    )
    const hasLog = [...this.#positions.values()].some((positions) => positions.get(this.#workload))
    if (places.length === 0 && !this.#isSpec && ownership.known(this.#workload) === undefined && !hasLog)
      throw new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', `no node of the fleet runs ${this.#workload}, or has a log of it`)
    return lines
  }

  async *follow(): AsyncGenerator<Batch> {
    const { clock } = this.#parts
    const { signal } = this.#options
    const followed = new Set<NodeId>()
    const changed = new Notifier()
    const fresh: LogLine[] = []
    const followNode = async (node: NodeId): Promise<void> => {
      followed.add(node)
      while (!signal.aborted && this.#isUp(node)) {
        let pauseMs = this.#isSpec ? POLL_MS : 0
        for (const workload of this.#asked.get(node) ?? []) {
          // A slow reader holds up the questions, and is told of a gap if the log moves on meanwhile.
          while (fresh.length >= 1000 && !signal.aborted) await sleepUntilAborted(clock, REORDER_MS, signal)
          const page = await this.#next(node, workload, !this.#isSpec)
          if (page?.isAtEnd !== true) pauseMs = page === undefined ? RETRY_MS : 0
          if (page === undefined) break
          for (const line of page.lines) fresh.push(line)
          changed.notify()
        }
        if (pauseMs > 0) await sleepUntilAborted(clock, pauseMs, signal)
      }
      followed.delete(node)
    }
    let locatesAtMs = Number.NEGATIVE_INFINITY
    // Ends with the signal.
    for (;;) {
      // This goes through the fleet's workloads, which a busy log must not cause at each batch.
      if (clock.monotonicMs() >= locatesAtMs) {
        locatesAtMs = clock.monotonicMs() + LOCATE_MS
        this.#locate()
      }
      for (const node of this.#asked.keys()) if (!followed.has(node) && this.#isUp(node)) void followNode(node)
      await changed.until(() => fresh.length > 0, clock, RETRY_MS, signal)
      if (fresh.length > 0) await sleepUntilAborted(clock, REORDER_MS, signal)
      signal.throwIfAborted()
      if (fresh.length > 0) yield this.batchOf(byTime(fresh.splice(0)))
    }
  }

  /** Undefined if the node gives none. */
  async #next(node: NodeId, workload: WorkloadId, waits: boolean): Promise<Page | undefined> {
    const { calls, self } = this.#parts
    const { level, object, onWarning, signal, sinceMs } = this.#options
    const given = Object.entries({ level, object, sinceMs }).filter(([, value]) => value !== undefined)
    const request = {
      ...Object.fromEntries(given),
      kind: 'logs',
      workload,
      position: this.#positions.get(node)?.get(workload) ?? 0,
      waits,
    } as const
    try {
      const page =
        node === self ? await readPage(this.#parts, request, signal) : v.parse(PageSchema, await calls.call(node, request, signal))
      this.#advance(node, workload, page.next)
      this.#missing.delete(node)
      if (page.hasGap) onWarning?.(`lines of ${node} are missing, since they came faster than they were read`)
      return { ...page, lines: page.lines.map((line) => ({ ...line, node })) }
    } catch (error) {
      if (!signal.aborted) this.#miss(node, isDwcpError(error, 'ERR_CORE_NO_ANSWER') ? 'it does not answer' : messageOf(error))
      return undefined
    }
  }

  #advance(node: NodeId, workload: WorkloadId, position: number): void {
    this.#positions.set(node, (this.#positions.get(node) ?? new Map()).set(workload, position))
  }

  #miss(node: NodeId, why: string): void {
    const { isOutsideGroup, view } = this.#parts
    // The lines of a member that was removed were given up with it, and nobody can bring them back.
    if (isOutsideGroup(node) && !view.isAlive(node)) return
    if (!this.#missing.has(node)) this.#options.onWarning?.(`any lines that were logged on ${node} are missing: ${why}`)
    this.#missing.add(node)
  }

  #workloads(): readonly WorkloadId[] {
    return this.#isSpec ? (this.#parts.workloadsOf(this.#workload) ?? []) : [this.#workload]
  }

  /** Adds to the logs that are read: those of this node, and those of all others or of the named ones. @returns the named ones */
  #locate(): readonly NamedPlace[] | undefined {
    const { ownership, self, view } = this.#parts
    const workloads = new Set(this.#workloads())
    const logOf = (id: WorkloadId): WorkloadId => (workloads.has(id) ? id : programOfShard(id))
    const named = namedPlaces(view, ownership, (id) => workloads.has(logOf(id)))
    for (const node of [self, ...(named ? [] : view.members())]) for (const workload of workloads) this.#include(node, workload)
    for (const { node, workload } of named ?? []) this.#include(node, logOf(workload))
    return named
  }

  #include(node: NodeId, workload: WorkloadId): void {
    this.#asked.set(node, (this.#asked.get(node) ?? new Set<WorkloadId>()).add(workload))
  }

  #isUp(node: NodeId): boolean {
    return node === this.#parts.self || this.#parts.view.isAlive(node)
  }
}

const byTime = (lines: LogLine[]): LogLine[] => lines.sort((one, other) => one.timeMs - other.timeMs)

function latest(lines: readonly LogLine[], limit: number): readonly LogLine[] {
  let start = lines.length
  let length = 0
  while (start > 0 && lines.length - start < limit && length < MAX_LENGTH) length += lines[--start]?.text.length ?? 0
  return lines.slice(start)
}

function parseLine(text: string): LogLine[] {
  try {
    return [v.parse(LineSchema, JSON.parse(text))]
  } catch {
    return []
  }
}
