import { onAbort } from '@dwcp/base'
import type { ExportControl, Region, StateChunk } from '@dwcp/interface'
import * as v from 'valibot'
import type { GuestPause } from '../../qemu/guest/guest-pause.js'
import type { QemuProcess } from '../../qemu/qemu-process.js'
import { GOODBYE } from '../../qemu/stream/stream-format.js'
import { StreamReader } from '../../qemu/stream/stream-reader.js'
import { allowSwitchover, holdSwitchover } from '../../qemu/switchover-hold.js'
import { encodeMessage } from '../reuse/messages.js'
import type { DiskExport } from './disk-export.js'
import type { MemoryExport } from './memory-export.js'

export interface ExportParts {
  readonly qemu: QemuProcess
  readonly disks: DiskExport
  readonly memory: Region
  readonly pause: GuestPause
  readonly pages: MemoryExport
  /** Whether QEMU's stream gets a large buffer. */
  readonly isWide: boolean
  /** Ends all connections of the export. */
  readonly signal: AbortSignal
}

const MEMORY_SOCKET = 'out.sock'
/** The memory is begun when no more than this is left of the disks, or when passes over them gain little. */
const SMALL_DISK_PASS_BYTES = 4 << 20
/** What QEMU may have put into the socket beyond what has been read, unless a whole round was smaller. */
const SOCKET_BYTES = { usual: 256 << 10, wide: 1 << 20 } as const
/** With less left, a slower guest gains nothing, and QEMU would take one of its pauses for the stop. */
const THROTTLED_BYTES = 1 << 20
const Progress = v.object({ ram: v.optional(v.object({ remaining: v.number() }), { remaining: 0 }) })

/**
 * Yields a running machine as docs/internals/wire/machines.md describes it. QEMU makes pass after pass over the memory, as fast as this
 * reads, and each pass ends a round. QEMU is kept from the switchover for as long as the guest runs. A QEMU that cannot be held so stops an
 * idle guest by itself.
 */
export async function* exportMachine(parts: ExportParts, control: ExportControl): AsyncGenerator<StateChunk, void, undefined> {
  for await (const chunk of readMachine(parts, control)) yield* parts.pages.pass(chunk)
}

async function* readMachine(parts: ExportParts, control: ExportControl): AsyncGenerator<StateChunk, void, undefined> {
  const { disks, isWide, qemu, pause, signal } = parts
  const { qmp } = qemu
  let beganMs = performance.now()
  yield encodeMessage({ type: 'opening', baseState: control.since ?? '' })
  yield* disks.firstPass(control.since)
  for (let before = Number.POSITIVE_INFINITY, left = await disks.writtenBytes(); left > SMALL_DISK_PASS_BYTES && left < before / 2;) {
    yield* disks.nextPass()
    before = left
    left = await disks.writtenBytes()
  }

  const [hasReturnPath] = await Promise.all([holdSwitchover(qmp), pause.look()])
  let passes = 0
  let passesSeen = 1
  let phase: 'running' | 'stopping' | 'ending' = 'running'
  /** Ends a run of the pipe, so that the loop below decides how to go on. */
  let attention = new AbortController()
  const countPass = (): void => {
    passes++
    if (phase === 'running') attention.abort(null)
  }
  qmp.events.on('MIGRATION_PASS', countPass)
  onAbort(signal, () => qmp.events.off('MIGRATION_PASS', countPass))
  let isAtSwitch = false
  const atSwitch = qmp.migrationReaches('pre-switchover', signal).then(() => {
    isAtSwitch = true
    attention.abort(null)
  })
  // A failure also ends the stream.
  atSwitch.catch(() => undefined)
  const socket = await qemu.migrate(MEMORY_SOCKET, signal, isWide)
  const completed = qmp.migrationReaches('completed', signal)
  const reader = await StreamReader.open(socket, parts.memory)
  yield encodeMessage({ type: 'stream-head', head: reader.head.bytes })
  yield* parts.pages.begin(reader, signal)

  async function* endRound(): AsyncGenerator<StateChunk, number, undefined> {
    yield* reader.flush()
    const [{ ram }, diskBytes] = await Promise.all([qmp.query(Progress, 'query-migrate'), disks.writtenBytes(), pause.look()])
    const leftBytes = ram.remaining + diskBytes
    const nowMs = performance.now()
    yield {
      kind: 'round',
      remainingBytes: leftBytes + Math.min(SOCKET_BYTES[isWide ? 'wide' : 'usual'], reader.takeReadBytes()),
      dirtyBytesPerSecond: (leftBytes * 1000) / (nowMs - beganMs),
    }
    beganMs = nowMs
    return leftBytes
  }

  while (!reader.isAtDevices) {
    if (phase !== 'ending') await Promise.race([reader.nextSection(), atSwitch])
    // All pages are in the socket by now. The move that follows a prefetch sends those that are not read.
    if (isAtSwitch && control.prefetchAs !== undefined) return void (yield* endRound())
    if (isAtSwitch && phase !== 'ending') {
      if (hasReturnPath) socket.write(GOODBYE)
      await pause.endThrottle()
      await pause.mark()
      if (phase === 'running') yield { kind: 'stopped' }
      phase = 'ending'
      yield* reader.flush()
      yield* disks.lastPass()
      // QEMU answers no command while it writes the rest of the stream, so that must be read meanwhile.
      qmp.call('migrate-continue', { state: 'pre-switchover' }).catch(() => socket.destroy())
    } else if (phase === 'running' && passes > passesSeen) {
      const leftBytes = yield* endRound()
      if (control.stop.aborted) {
        // QEMU holds only a running guest, so this also lets it go on to the end.
        await pause.stop(hasReturnPath ? () => allowSwitchover(qmp, socket) : undefined)
        phase = 'stopping'
        yield { kind: 'stopped' }
      } else {
        pause.throttle(leftBytes > THROTTLED_BYTES ? control.steering.throttleRatio : 0)
        // The disks come first, so that the round ends with a fresh count of the memory that has changed meanwhile.
        yield* disks.nextPass()
        passesSeen = passes
      }
      continue
    }
    attention = new AbortController()
    yield* parts.pages.next(reader, attention.signal)
  }
  yield* reader.flush()
  const devices = await reader.devices()
  // A stream also ends when QEMU fails.
  await completed
  yield encodeMessage({ type: 'device-state', shouldRun: pause.wasRunning, devices })
}
