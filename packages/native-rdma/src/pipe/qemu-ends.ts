import type { Socket } from 'node:net'
import { checkBytes, onAbort } from '@dwcp/base'
import type { PageSink, PageSource } from '@dwcp/interface'
import { checkInteger } from '../addon/check-arguments.js'
import { checkLength, countOf, handleOf, type PlacedPages } from './named-pages.js'
import { connected, NativeSink, NativeSource, type Refusal } from './page-ends.js'
import { errorOf, ownSink, ownSource, requirePipes } from './pipe.js'

/** What the head of QEMU's migration stream has said. The numbers of the pages run on from block to block. @public */
export interface QemuLayout {
  /** The id by which later sections of memory refer to the first one. */
  readonly sectionId: number
  readonly blocks: readonly { readonly name: string; readonly pages: number }[]
}

/**
 * Reads the sections of memory in QEMU's migration stream. Pages of zeros are left out until they have had content. Its methods must not
 * be called during a run.
 *
 * @public
 */
export interface QemuSource extends PageSource {
  /** Takes the stream over behind the header of a section. @param bytes - What has been read from the socket beyond that header. */
  enter(bytes: Uint8Array, isLastSection: boolean): void
  /**
   * Gives the stream back if the runs have come to the footer of the last section, or to one that something else than memory follows.
   *
   * @returns what has been read from that footer on, or undefined if a further run is due.
   */
  leave(): Uint8Array | undefined
  /** The pages that had content when they were last read, ascending. */
  pagesWithContent(): Uint32Array
}

const PAGE_BYTES = 4096
/** `kBatchBytes` of native/pipe/batch.h. */
const BATCH_BYTES = 1 << 20
const MAX_NAME_BYTES = 255
const MAX_PAGES = 2 ** 32 - 1

/**
 * Passes one end of a new connection to a QEMU, for its command `getfd`. That end has a send buffer of up to 1 MiB, so QEMU and a pipe wait
 * less often for each other than on a connection that QEMU makes.
 *
 * @returns the descriptor of the other end, which the caller must close. It is undefined if that fails, or if a command is half written.
 * @public
 */
export function passSocket(monitor: Socket): number | undefined {
  const descriptor = monitor.writableLength > 0 ? -1 : requirePipes().passSocket(connected(monitor))
  return descriptor < 0 ? undefined : descriptor
}

/**
 * Reads the pages of QEMU's migration stream.
 *
 * @param socket - It must be paused from `enter` until `leave` has given the stream back. It needs the option `onread`, because
 * Node reads ahead from other sockets even while they are paused.
 * @param refusal - Gets the description of what the stream has and this version does not know.
 * @param placed - The pages that it has are left out.
 * @throws `ERR_NATIVE_UNAVAILABLE`
 * @public
 */
export function qemuSource(socket: Socket, layout: QemuLayout, refusal?: Refusal, placed?: PlacedPages): QemuSource {
  const addon = requirePipes()
  const reader = addon.qemuReaderCreate(...argumentsOf(layout), placed && handleOf(placed))
  return Object.assign(new NativeSource(() => addon.qemuSource(connected(socket), reader), refusal), {
    enter(bytes: Uint8Array, isLastSection: boolean): void {
      checkBytes('bytes', bytes)
      addon.qemuReaderEnter(reader, bytes, isLastSection)
    },
    leave: () => addon.qemuReaderLeave(reader),
    pagesWithContent: () => addon.qemuReaderPages(reader),
  })
}

/**
 * Does a run of a source without a pipe. It takes at most 100 ms, and ends early with `until`, or when less than 1 MiB of `to` is left.
 *
 * @param options - `pages` are those to read, ascending, unless the source is a stream.
 * @returns the pages that it has written to `to`. They ascend, and one that has come twice has its last content.
 * @public
 */
export async function gatherPages(
  source: PageSource,
  to: Uint8Array,
  { pages = new Uint32Array(0), until }: { readonly pages?: Uint32Array; readonly until?: AbortSignal } = {},
): Promise<Uint32Array> {
  countOf(pages)
  checkBytes('to', to)
  checkInteger('the length of to', to.length, BATCH_BYTES, Number.MAX_SAFE_INTEGER)
  const addon = requirePipes()
  const { open, refusal } = ownSource(source)
  const isDue = new Uint8Array(1)
  using _interrupt = onAbort(until, () => Atomics.store(isDue, 0, 1))
  const end = open(addon, pages)
  try {
    return new Uint32Array((await addon.pagesGather(to, isDue, end)).buffer)
  } catch (error) {
    throw errorOf(error, refusal)
  } finally {
    addon.sourceClose(end)
  }
}

/** Writes pages to a {@link qemuSink} without a pipe. All must lie in its mapped block, since a wait for the stream could not be ended. @public */
export async function scatterPages(sink: PageSink, pages: Uint32Array, bytes: Uint8Array): Promise<void> {
  checkLength('bytes', bytes, countOf(pages) * PAGE_BYTES)
  const addon = requirePipes()
  const { open, refusal } = ownSink(sink)
  const end = open(addon)
  try {
    await addon.pagesScatter(bytes, pages, end)
  } catch (error) {
    throw errorOf(error, refusal)
  } finally {
    addon.sinkClose(end)
  }
}

/** Where a block of memory lies in the process of a QEMU. @public */
export interface MappedBlock {
  readonly name: string
  readonly pid: number
  readonly address: number
  /** Set by {@link whenAllowed}. A write that the system refuses then fails, and never goes through the stream. */
  readonly isAllowed?: boolean
}

/** Returns the block if this process may write to it. It tries that with one byte, so its guest must not run. @public */
export function whenAllowed(mapped: MappedBlock): MappedBlock | undefined {
  checkInteger('pid', mapped.pid, 1, 2 ** 31 - 1)
  checkInteger('address', mapped.address, 0, Number.MAX_SAFE_INTEGER)
  return requirePipes().mayWriteProcess(mapped.pid, mapped.address) ? { ...mapped, isAllowed: true } : undefined
}

/**
 * Writes whole sections of memory to a QEMU that loads a machine. Nothing else may be waiting to be written to `socket`.
 *
 * @param mapped - The pages of this block are written straight into that QEMU, if the system allows it. The socket must have carried none
 * of them, and the process must have the whole block at that address.
 * @public
 */
export function qemuSink(socket: Socket, layout: QemuLayout, mapped?: MappedBlock): PageSink {
  const blocks = argumentsOf(layout)
  const { name, pid = 1, address = 0 } = mapped ?? {}
  checkInteger('pid', pid, 1, 2 ** 31 - 1)
  checkInteger('address', address, 0, Number.MAX_SAFE_INTEGER)
  const block = [...layout.blocks, { name }].findIndex((each) => each.name === name)
  return new NativeSink((addon) => addon.qemuSink(connected(socket), ...blocks, block, pid, address, mapped?.isAllowed === true))
}

function argumentsOf({ blocks, sectionId }: QemuLayout): [sectionId: number, names: Uint8Array, pages: Uint32Array] {
  checkInteger('sectionId', sectionId, 0, 2 ** 32 - 1)
  let leftPages = MAX_PAGES
  const names = blocks.map(({ name, pages }) => {
    checkInteger('the length of a name', name.length, 0, MAX_NAME_BYTES)
    checkInteger('pages', pages, 0, leftPages)
    leftPages -= pages
    return Buffer.from(String.fromCharCode(name.length) + name, 'latin1')
  })
  return [sectionId, Buffer.concat(names), Uint32Array.from(blocks, ({ pages }) => pages)]
}
