import { createHash } from 'node:crypto'
import { appendFile, mkdir, open, readdir, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { isSystemError, Notifier, readInto, SerialQueue } from '@dwcp/base'
import type { Clock, Logger, NodeId, WorkloadId } from '@dwcp/interface'
import { decodeLogLine, LOGGED_NAME_LENGTH } from '@dwcp/program/internal/wire'
import type { ProgramLine } from '@dwcp/wasm'
import { programOfShard } from '../workloads/shard-count.js'
import type { LogLine } from './log-types.js'

interface LogBookParts {
  readonly self: NodeId
  readonly directory: string
  readonly clock: Clock
  readonly logger: Logger
}

/** A file of a log. Its name is the position of its first byte. */
interface Segment {
  readonly start: number
  bytes: number
}

/** Whole lines of a log, as JSON. */
export interface LogPiece {
  readonly lines: readonly string[]
  /** Where the next piece begins. */
  readonly next: number
  readonly isAtEnd: boolean
  /** Whether lines after the position that was asked for are no longer kept. */
  readonly hasGap: boolean
}

/** What a node keeps of one program with all its shards. */
const LOG_BYTES = 2 << 20
const SEGMENT_BYTES = 256 << 10
const MAX_SEGMENTS = 32
const PIECE_BYTES = 256 << 10
const MAX_LOGS = 512
const KEPT_MS = 7 * 86_400_000
const SWEEP_MS = 3_600_000
/** The worker has cut what a program logs to as many bytes. This also bounds the reason of a failure. */
const MAX_TEXT_LENGTH = 4096
/** Lines wait this long, so that a busy program causes few writes. */
const FLUSH_MS = 50
const NEWLINE = 0x0a

/**
 * Keeps the lines that programs have logged on this node, in files that outlast a move, the workload's end and a restart. Nothing waits
 * for it and nothing is synced, so a crash or a full disk loses the last lines.
 */
export class LogBook implements AsyncDisposable {
  readonly #parts: LogBookParts
  readonly #turns = new SerialQueue()
  readonly #written = new Notifier()
  readonly #pending = new Map<string, { lines: string[]; length: number; droppedCount: number }>()
  /** The segments of the logs that this process has written to, by their directories. It appends only to segments of its own. */
  readonly #segments = new Map<string, Segment[]>()
  #timer: Disposable | undefined
  #sweptMs = Number.NEGATIVE_INFINITY
  #hasFailed = false
  #isClosed = false

  constructor(parts: LogBookParts) {
    this.#parts = parts
  }

  /** Takes what a program has passed to its import `log`. @returns the text without its marks. */
  take(workload: WorkloadId, { isFailure, text, timeMs }: ProgramLine): string {
    const logged = isFailure ? ({ level: 'error', object: '', text } as const) : decodeLogLine(text)
    if (this.#isClosed) return logged.text
    const line: LogLine = {
      timeMs,
      level: logged.level,
      workload,
      object: logged.object.slice(0, LOGGED_NAME_LENGTH),
      node: this.#parts.self,
      text: logged.text.slice(0, MAX_TEXT_LENGTH),
    }
    const program = programOfShard(workload)
    const json = JSON.stringify(line)
    const pending = this.#pending.get(program) ?? { lines: [], length: 0, droppedCount: 0 }
    this.#pending.set(program, pending)
    pending.lines.push(json)
    pending.length += json.length
    if (pending.length > LOG_BYTES / 2) {
      const dropped = pending.lines.splice(0, pending.lines.length >> 1)
      pending.length -= dropped.reduce((sum, one) => sum + one.length, 0)
      pending.droppedCount += dropped.length
    }
    this.#timer ??= this.#parts.clock.after(FLUSH_MS, () => void this.#turns.run(() => this.#flush()))
    return logged.text
  }

  /** Reads from a position that an earlier piece has named, or from the oldest line with 0. */
  read(workload: WorkloadId, position: number): Promise<LogPiece> {
    return this.#turns.run(async () => {
      await this.#flush()
      const directory = this.#directoryOf(programOfShard(workload))
      const segments = this.#segments.get(directory) ?? (await segmentsIn(directory))
      const segment = segments.find(({ bytes, start }) => start + bytes > position)
      if (segment === undefined) return { lines: [], next: position, isAtEnd: true, hasGap: false }
      const from = Math.max(0, position - segment.start)
      const bytes = Buffer.alloc(Math.min(PIECE_BYTES, segment.bytes - from))
      await readAt(join(directory, String(segment.start)), from, bytes)
      // A crash may have left half a line at the end of a segment.
      const length = from + bytes.length === segment.bytes ? bytes.length : bytes.lastIndexOf(NEWLINE) + 1 || bytes.length
      const next = segment.start + from + length
      return {
        lines: bytes.toString('utf8', 0, length).split('\n').slice(0, -1),
        next,
        isAtEnd: segment === segments.at(-1) && from + length === segment.bytes,
        hasGap: position > 0 && position < segment.start,
      }
    })
  }

  /** Resolves when a log has lines after a position, or after `withinMs`. */
  async wait(workload: WorkloadId, position: number, withinMs: number, signal: AbortSignal): Promise<void> {
    const directory = this.#directoryOf(programOfShard(workload))
    await this.#written.until(() => endOf(this.#segments.get(directory) ?? [], 0) > position, this.#parts.clock, withinMs, signal)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true
    await this.#turns.run(() => this.#flush())
  }

  async #flush(): Promise<void> {
    this.#timer?.[Symbol.dispose]()
    this.#timer = undefined
    const all = [...this.#pending]
    this.#pending.clear()
    for (const [program, { droppedCount: count, lines }] of all) {
      const gap = { level: 'warn', object: '', text: `${count} lines were left out, since they came faster than they are stored` }
      if (count > 0) lines.unshift(JSON.stringify({ ...JSON.parse(lines[0] ?? '{}'), ...gap }))
      const directory = this.#directoryOf(program)
      try {
        await this.#append(directory, Buffer.from(`${lines.join('\n')}\n`))
        this.#hasFailed = false
      } catch (error) {
        this.#segments.delete(directory)
        if (!this.#hasFailed) this.#parts.logger.warn({ workload: program, error }, 'lines of a program could not be stored for dwcp logs')
        this.#hasFailed = true
      }
      this.#written.notify()
    }
  }

  async #append(directory: string, bytes: Buffer): Promise<void> {
    const nowMs = this.#parts.clock.nowMs()
    const isNew = !this.#segments.has(directory) && (await mkdir(directory, { recursive: true, mode: 0o700 })) !== undefined
    const known = this.#segments.get(directory)
    const segments = known ?? (await segmentsIn(directory))
    let last = known?.at(-1)
    if (last === undefined || last.bytes >= SEGMENT_BYTES) {
      // A log that was deleted begins again after all its former positions, since none grows by a gigabyte in a second.
      last = { start: endOf(segments, Math.floor(nowMs) * 1000), bytes: 0 }
      segments.push(last)
    }
    await appendFile(join(directory, String(last.start)), bytes, { mode: 0o600 })
    last.bytes += bytes.length
    this.#segments.set(directory, segments)
    while (segments.length > MAX_SEGMENTS || (segments.length > 1 && endOf(segments, 0) - (segments[0]?.start ?? 0) > LOG_BYTES))
      await rm(join(directory, String(segments.shift()?.start)), { force: true })
    if (isNew || Math.abs(nowMs - this.#sweptMs) > SWEEP_MS) await this.#sweep(nowMs)
  }

  /** Deletes the logs that have had no line for a week, and the oldest ones of too many. */
  async #sweep(nowMs: number): Promise<void> {
    const root = this.#parts.directory
    const logs: { readonly directory: string; readonly changedMs: number }[] = []
    const names = await readdir(root)
    if (names.length <= MAX_LOGS && Math.abs(nowMs - this.#sweptMs) <= SWEEP_MS) return
    this.#sweptMs = nowMs
    for (const directory of names.map((name) => join(root, name))) {
      const last = (await segmentsIn(directory)).at(-1)
      logs.push({ directory, changedMs: last === undefined ? 0 : (await stat(join(directory, String(last.start)))).mtimeMs })
    }
    for (const [index, { changedMs, directory }] of logs.sort((one, other) => other.changedMs - one.changedMs).entries()) {
      if (index < MAX_LOGS && nowMs - changedMs < KEPT_MS) continue
      this.#segments.delete(directory)
      await rm(directory, { recursive: true, force: true })
    }
  }

  #directoryOf(program: string): string {
    return join(this.#parts.directory, createHash('sha256').update(program).digest('hex').slice(0, 32))
  }
}

function endOf(segments: readonly Segment[], otherwise: number): number {
  const last = segments.at(-1)
  return last === undefined ? otherwise : last.start + last.bytes
}

async function segmentsIn(directory: string): Promise<Segment[]> {
  const names = await readdir(directory).catch((error: unknown) => (isSystemError(error, 'ENOENT', 'ENOTDIR') ? [] : Promise.reject(error)))
  const starts = names.filter((name) => /^[1-9]\d{0,15}$/.test(name)).map(Number)
  const found = starts
    .sort((one, other) => one - other)
    .map(async (start) => ({ start, bytes: (await stat(join(directory, String(start)))).size }))
  return (await Promise.all(found)).filter(({ bytes }) => bytes > 0)
}

/** Leaves zeros where somebody has deleted the file. */
async function readAt(path: string, position: number, bytes: Uint8Array): Promise<void> {
  const file = await open(path).catch((error: unknown) => (isSystemError(error, 'ENOENT') ? undefined : Promise.reject(error)))
  try {
    if (file !== undefined) await readInto(file, position, bytes)
  } finally {
    await file?.close()
  }
}
