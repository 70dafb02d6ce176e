import type { NativeHandle } from './native-handle.js'

type Pipe = NativeHandle<'pipe'>
type Reader = NativeHandle<'qemu reader'>
type Placed = NativeHandle<'placed pages'>
type Index = NativeHandle<'disk index'>
type Referred = NativeHandle<'referred pages'>
type Image = NativeHandle<'image'>
/** A run takes its ends out of their handles, so each handle serves one run. */
export type SourceHandle = NativeHandle<'source'>
export type SinkHandle = NativeHandle<'sink'>

/** The exports of native/binding/addon_pipe.cc. native/pipe/pipe.h describes the runs and their results. */
export interface PipeAddon {
  /** @returns undefined if the system has no descriptors left. */
  pipeCreate(): Pipe | undefined
  /** `secrets` is empty, or has the secret for sending and then that for receiving. @returns false if the cipher fails. */
  pipeAddLane(pipe: Pipe, descriptor: number, secrets: Uint8Array, rekeyBytes: number, mayPack: boolean): boolean
  pipeInterrupt(pipe: Pipe): void
  /** Makes a run fail that is under way. Nothing may use the handle afterwards. */
  pipeClose(pipe: Pipe): void
  pipeSend(pipe: Pipe, source: SourceHandle, knownEndPage: number, packsWell: boolean, durationMs: number): Promise<Uint8Array>
  pipeReceive(pipe: Pipe, sink: SinkHandle, usesBaseline: boolean, image: Image | undefined): Promise<Uint8Array>
  pipeCopy(
    pipe: Pipe,
    source: SourceHandle,
    sink: SinkHandle | undefined,
    threads: number,
    durationMs: number,
    givesWay: boolean,
    runsBehind: boolean,
  ): Promise<Uint8Array>
  memorySource(lent: number, pages: Uint32Array): SourceHandle
  memorySink(lent: number, endPage: number): SinkHandle
  processSource(pid: number, address: number, pages: Uint32Array): SourceHandle
  /** Only Linux has these three, which native/system/thread_hold.h describes. */
  readonly holdThread?: (pid: number, thread: number) => boolean
  readonly releaseThread?: (thread: number) => boolean
  readonly borrowDescriptor?: (pid: number, descriptor: number) => number
  /** `extents` has pairs of a page and its offset. */
  fileSource(descriptor: number, extents: Float64Array, pages: Uint32Array): SourceHandle
  fileSink(descriptor: number, extents: Float64Array, endPage: number, isBlank: boolean): SinkHandle
  /** Empty if `fileHashCreate` can be used. */
  fileDigestProblem(): string
  fileHashCreate(kind: number, crc: number): NativeHandle<'file hash'>
  fileHashUpdate(
    hash: NativeHandle<'file hash'>,
    descriptor: number,
    offsetBytes: number,
    lengthBytes: number,
    stop?: Int32Array,
  ): Promise<unknown>
  /** Empty if a step has failed. */
  fileHashFinish(hash: NativeHandle<'file hash'>): Uint8Array
  recordSink(descriptor: number, entry: number, keepsZeros: boolean): SinkHandle
  imageSink(image: Image): SinkHandle
  nbdSource(descriptors: Int32Array, pages: Uint32Array): SourceHandle
  nbdSink(descriptors: Int32Array, endPage: number): SinkHandle
  qemuSource(descriptor: number, reader: Reader): SourceHandle
  /** `names` has the name of each block behind a byte with its length, and `pages` the number of pages of each. */
  /** A `block` behind the last one means that none is mapped. */
  qemuSink(
    descriptor: number,
    sectionId: number,
    names: Uint8Array,
    pages: Uint32Array,
    block: number,
    pid: number,
    address: number,
    isAllowed: boolean,
  ): SinkHandle
  pagesGather(to: Uint8Array, isDue: Uint8Array, source: SourceHandle): Promise<Uint8Array>
  pagesScatter(from: Uint8Array, pages: Uint32Array, sink: SinkHandle): Promise<unknown>
  /** A job leaves its end in the handle, which would keep a descriptor until it is collected. */
  sourceClose(source: SourceHandle): void
  sinkClose(sink: SinkHandle): void
  mayWriteProcess(pid: number, address: number): boolean
  passSocket(monitor: number): number
  namingSource(descriptor: number, pages: Uint32Array, offsets: Float64Array, key: Uint8Array): SourceHandle
  placedCreate(endPage: number, key: Uint8Array): Placed
  placedAdd(placed: Placed, pages: Uint32Array, names: Uint8Array, origin: number): boolean
  placedCounts(placed: Placed): Uint32Array
  /** Nothing may use the handle afterwards. */
  placedClose(placed: Placed): void
  placedExpect(placed: Placed, pages: Uint32Array): void
  placedWithdraw(placed: Placed, pages: Uint32Array): void
  placedHoldFrom(placed: Placed, page: number): void
  placedTakeOwed(placed: Placed, isLast: boolean): Uint32Array
  placedIsAwaited(placed: Placed): boolean
  diskIndexCreate(key: Uint8Array, firstPage: number, endPage: number): Index
  diskIndexFill(hints: Uint8Array, index: Index): Promise<unknown>
  diskIndexClose(index: Index): void
  referringSource(source: SourceHandle, index: Index): SourceHandle
  referredCreate(key: Uint8Array, endPage: number, pageWaitNs: number, longestWaitNs: number): Referred
  referredAdd(referred: Referred, descriptor: number, offsets: Float64Array): void
  referredEnd(referred: Referred): Uint32Array
  /** How many pages have been found, and how many are missing. */
  referredCounts(referred: Referred): Uint32Array
  referredClose(referred: Referred): void
  resolvingSink(sink: SinkHandle, referred: Referred): SinkHandle
  qemuReaderCreate(sectionId: number, names: Uint8Array, pages: Uint32Array, placed: Placed | undefined): Reader
  qemuReaderEnter(reader: Reader, bytes: Uint8Array, isLastSection: boolean): void
  qemuReaderLeave(reader: Reader): Uint8Array | undefined
  qemuReaderPages(reader: Reader): Uint32Array
}
