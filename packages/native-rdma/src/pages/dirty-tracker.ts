import { isAnyArrayBuffer } from 'node:util/types'
import { checkFunction, wrongType } from '@dwcp/base'
import { type Addon, loadAddon, type NativeHandle } from '../addon/addon.js'
import { checkOptions } from '../addon/check-arguments.js'
import { closed, unavailable } from '../addon/errors.js'

/** Options of {@link trackDirtyPages}. @public */
export interface TrackDirtyPagesOptions {
  /** The size of a page. The kernel's page tables support only this one. @defaultValue 4096 */
  readonly pageBytes?: 4096
  /** Forces one method. @defaultValue userfaultfd where the host supports it, else compare */
  readonly backend?: 'userfaultfd' | 'compare'
}

/**
 * - `userfaultfd` (Linux 6.7 with the addon) reports a page when anything has written to it. The first write to a page costs 1.2 µs, a
 *   `collect` of 256 MiB takes less than a millisecond (see the README).
 * - `compare` reports a page when its content has changed. It costs a copy of the memory and a pass over both.
 * @public
 */
export interface DirtyTracker {
  readonly backend: 'userfaultfd' | 'compare'
  /** Why this backend is used. */
  readonly reason: string
  /**
   * Gives the ascending numbers of the pages that were written since the last call, or since the tracker was made, and watches them again
   * in the same step. After the memory has grown, new pages are reported if they hold anything but zeros. If the memory has moved or
   * shrunk, or the kernel suddenly refuses, every page is reported once, `process.emitWarning` says why, and tracking restarts.
   *
   * @throws `ERR_NATIVE_CLOSED` after `close`.
   */
  collect(): Uint32Array
  /** Stops the tracking. Idempotent. */
  close(): void
}

const PAGE_BYTES = 4096

/** One tracking method at work. `collect` returns a string, the reason, when it cannot continue. */
interface Tracking {
  readonly backend: DirtyTracker['backend']
  readonly reason: string
  collect(memory: ArrayBuffer): Uint32Array | string
  stop(): void
}

/**
 * Tracks which pages of a memory are written. `memory` is called at each collect, because growing a memory replaces its buffer:
 * `() => instance.memory.buffer`. The memory must stay alive until `close`. A memory can have only one tracker at a time.
 *
 * @throws `ERR_NATIVE_UNAVAILABLE` when `backend` asks for `userfaultfd` and the host refuses it.
 *
 * @example
 * ```ts
 * import { trackDirtyPages } from '@dwcp/native-rdma/memory'
 * const memory = new WebAssembly.Memory({ initial: 16 })
 * const tracker = trackDirtyPages(() => memory.buffer)
 * new Uint8Array(memory.buffer)[5000] = 1
 * console.log(tracker.collect()) // Uint32Array [ 1 ]
 * tracker.close()
 * ```
 * @public
 */
export function trackDirtyPages(memory: () => ArrayBuffer, options: TrackDirtyPagesOptions = {}): DirtyTracker {
  checkFunction('memory', memory)
  checkOptions(options, ['userfaultfd', 'compare'])
  const { backend } = options
  const pageBytes: number = options.pageBytes ?? PAGE_BYTES
  if (pageBytes !== PAGE_BYTES) throw new RangeError(`pageBytes must be ${PAGE_BYTES}, not ${pageBytes}`)
  const buffer = memory()
  if (!isAnyArrayBuffer(buffer)) throw wrongType('what memory returns', 'an ArrayBuffer', buffer)
  let tracking: Tracking | undefined = startTracking(buffer, backend)
  if (backend === 'userfaultfd' && tracking.backend !== backend) throw unavailable('dirty-page tracking by userfaultfd', tracking.reason)
  let { backend: kind, reason } = tracking

  return {
    get backend() {
      return kind
    },
    get reason() {
      return reason
    },
    collect() {
      if (tracking === undefined) throw closed('the tracker of dirty pages')
      const now = memory()
      const written = tracking.collect(now)
      if (typeof written !== 'string') return written
      tracking.stop()
      tracking = startTracking(now, backend)
      kind = tracking.backend
      reason = `${tracking.reason} (restarted: ${written})`
      process.emitWarning(`dirty-page tracking has restarted (${kind}), and every page counts as written once: ${written}`, {
        code: 'DWCP_TRACKING',
      })
      return Uint32Array.from({ length: Math.ceil(now.byteLength / PAGE_BYTES) }, (_, page) => page)
    },
    close() {
      tracking?.stop()
      tracking = undefined
    },
  }
}

function startTracking(memory: ArrayBuffer, backend: DirtyTracker['backend'] | undefined): Tracking {
  if (backend === 'compare') return trackByComparing(memory, 'asked for')
  const found = loadAddon()
  if ('problem' in found) return trackByComparing(memory, `no addon: ${found.problem}`)
  const started = found.addon.dirtyPagesStart(memory)
  return typeof started === 'string' ? trackByComparing(memory, started) : trackByUserfaultfd(found.addon, started)
}

function trackByUserfaultfd(addon: Addon, pages: NativeHandle<'memory'>): Tracking {
  return {
    backend: 'userfaultfd',
    reason: 'asynchronous write protection and PAGEMAP_SCAN',
    collect: (memory) => addon.dirtyPagesCollect(pages, memory),
    stop: () => addon.dirtyPagesStop(pages),
  }
}

/** Compares the memory with a copy. It works on every host, but costs the copy and a pass over the memory. */
function trackByComparing(memory: ArrayBuffer, reason: string): Tracking {
  let copy = Buffer.from(memory.slice(0))
  const collect = (present: ArrayBuffer): Uint32Array => {
    const now = Buffer.from(present)
    // New pages are compared with zeros.
    if (now.length !== copy.length) copy = Buffer.concat([copy], now.length)
    const pages: number[] = []
    for (let from = 0; from < now.length; from += PAGE_BYTES) {
      const to = Math.min(from + PAGE_BYTES, now.length)
      if (now.compare(copy, from, to, from, to) === 0) continue
      now.copy(copy, from, from, to)
      pages.push(from / PAGE_BYTES)
    }
    return Uint32Array.from(pages)
  }
  return { backend: 'compare', reason, collect, stop: () => {} }
}
