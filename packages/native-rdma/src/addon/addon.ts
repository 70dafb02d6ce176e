import { createRequire } from 'node:module'
import { constants } from 'node:os'
import { messageOf, packageFolder } from '@dwcp/base'
import type { NativeHandle } from './native-handle.js'
import type { PipeAddon } from './pipe-addon.js'

export type { NativeHandle }

/** Which implementation a capability uses, and why. @public */
export interface Backend {
  readonly kind: 'native' | 'js'
  /** For example `libzstd.so.1 1.5.4`, or why the native implementation is not used. */
  readonly reason: string
  /** Set if the addon itself could not be loaded. */
  readonly isAddonMissing?: true
}

/** The parts of the addon. Each may be unavailable on a host. */
export type Capability =
  'zstd' | 'dictionary' | 'lz4' | 'pages' | 'hash' | 'blake3' | 'chunk' | 'socket' | 'stream' | 'seal' | 'shared' | 'fabric'

/** The exports of native/binding/. They do not check their arguments: callers must. For `stop` see native-job.ts. */
export interface Addon extends FabricAddon, PipeAddon {
  readonly version: number
  library(name: Capability): {
    readonly usable: boolean
    readonly reason: string
  }
  /** The memory is not initialised. The result is undefined if there is not enough. */
  allocate(lengthBytes: number): Uint8Array<ArrayBuffer> | undefined
  zstdCompress(source: Uint8Array, prefix: Uint8Array, level: number, tableLogMax: number, stop?: Int32Array): Promise<Uint8Array>
  zstdDecompress(frame: Uint8Array, prefix: Uint8Array, maxBytes: number): Promise<Uint8Array>
  dictionaryTrain(samples: Uint8Array, lengths: Uint8Array, maxBytes: number): Promise<Uint8Array>
  dictionaryCompress(source: Uint8Array, dictionary: Uint8Array, level: number): Promise<Uint8Array>
  dictionaryDecompress(frame: Uint8Array, dictionary: Uint8Array, maxBytes: number): Promise<Uint8Array>
  lz4Compress(source: Uint8Array, prefix: Uint8Array): Promise<Uint8Array>
  lz4Decompress(block: Uint8Array, prefix: Uint8Array, lengthBytes: number): Promise<Uint8Array>
  match(target: Uint8Array, base: Uint8Array, position: number, effort: number, stop?: Int32Array): Promise<Uint8Array>
  apply(script: Uint8Array, base: Uint8Array, position: number, lengthBytes: number, stop?: Int32Array): Promise<Uint8Array>
  reference(script: Uint8Array, base: Uint8Array, position: number, lengthBytes: number, literalBytes: number): Promise<Uint8Array>
  pageDeltaEncode(newPages: Uint8Array, oldPages: Uint8Array, pageBytes: number, level: number): Promise<Uint8Array>
  pageDeltaApply(delta: Uint8Array, pages: Uint8Array, count: number, pageBytes: number): Promise<Uint8Array>
  scanPages(oldPages: Uint8Array, newPages: Uint8Array, pageBytes: number, kinds: Uint8Array): void
  tagPages(pages: Uint8Array, pageBytes: number, tags: Uint32Array): void
  imageCreate(shapes: Float64Array): NativeHandle<'image'>
  imageFork(origin: NativeHandle<'image'>, shapes: Float64Array, others: readonly NativeHandle<'image'>[]): NativeHandle<'image'>
  imageClose(image: NativeHandle<'image'>): void
  imageKeep(image: NativeHandle<'image'>): number
  imageUnkeep(image: NativeHandle<'image'>): number
  imageLength(image: NativeHandle<'image'>): number
  imageCountKnown(pages: Uint8Array, image: NativeHandle<'image'>, pageBytes: number): Promise<Uint8Array>
  readerCreate(image: NativeHandle<'image'> | undefined): NativeHandle<'reader'>
  readerClose(reader: NativeHandle<'reader'>): void
  /**
   * Writes the pages into `memory`, or into the lent memory whose number `lent` is, and returns their hashes. With neither (an empty
   * `memory` and 0) it returns the pages. An empty `check` means that there is none.
   */
  readerRead(
    payload: Uint8Array,
    memory: Uint8Array,
    reader: NativeHandle<'reader'>,
    region: number,
    pageBytes: number,
    pages: Uint32Array,
    outcomes: Uint8Array,
    references: Uint32Array,
    sources: Uint32Array,
    method: number,
    head: Uint8Array,
    check: Uint8Array,
    lent: number,
    stop?: Int32Array,
  ): Promise<Uint8Array>
  batchCreate(image: NativeHandle<'image'> | undefined): NativeHandle<'batch'>
  batchClose(batch: NativeHandle<'batch'>): void
  batchTake(
    pages: Uint8Array,
    numbers: Uint8Array,
    batch: NativeHandle<'batch'>,
    region: number,
    pageBytes: number,
    zeros: boolean,
    duplicates: boolean,
    delta: boolean,
    changedPages: number,
    stop?: Int32Array,
  ): Promise<Uint8Array>
  batchPack(batch: NativeHandle<'batch'>, method: number, level: number, spareBytes: number, stop?: Int32Array): Promise<Uint8Array>
  batchSample(batch: NativeHandle<'batch'>, now: Uint8Array, old: Uint8Array, pageBytes: number): number
  hash(bytes: Uint8Array, digest: Uint8Array): void
  hashAsync(bytes: Uint8Array): Promise<Uint8Array>
  hashPages(bytes: Uint8Array, pageBytes: number, digests: Uint8Array): void
  hashStreamCreate(): NativeHandle<'hash'> | undefined
  hashStreamUpdate(stream: NativeHandle<'hash'>, bytes: Uint8Array): void
  hashStreamDigest(stream: NativeHandle<'hash'>, digest: Uint8Array): void
  readonly blake3StateBytes: number
  blake3(bytes: Uint8Array, digest: Uint8Array): void
  blake3Update(bytes: Uint8Array, state: Uint8Array, stop?: Int32Array): Promise<Uint8Array>
  blake3Digest(state: Uint8Array, digest: Uint8Array): void
  chunk(
    bytes: Uint8Array,
    leastBytes: number,
    averageBytes: number,
    mostBytes: number,
    isLast: boolean,
    digests: number,
    stop?: Int32Array,
  ): Promise<Uint8Array>
  setCongestionControl(fd: number, name: string): boolean
  getCongestionControl(fd: number): string
  setMaxPacingRate(fd: number, bytesPerSecond: number): boolean
  setNotSentLowWater(fd: number, bytes: number): boolean
  /** Releases the free pages of `malloc`. Only with glibc, since other C libraries do that by themselves. */
  trimHeap?(): Promise<Uint8Array>
  /** Locks the file of `fd` until it is closed. @returns 0, or the system's error: EWOULDBLOCK if another descriptor has the lock. */
  lockFile(fd: number): number
  /** @returns the descriptor of the connection, or -1 if none waits. */
  acceptWaiting(fd: number): number
  /** @returns -1 if the process has no descriptors left. */
  duplicate(descriptor: number): number
  tcpInfo(fd: number, fields: Float64Array): boolean
  dirtyPagesStart(memory: ArrayBuffer): NativeHandle<'memory'> | string
  dirtyPagesCollect(tracker: NativeHandle<'memory'>, memory: ArrayBuffer): Uint32Array | string
  dirtyPagesStop(tracker: NativeHandle<'memory'>): void
  /** @returns undefined if the memory could move when it grows to `reachBytes`. */
  memoryLend(memory: ArrayBuffer, reachBytes: number): NativeHandle<'loan'> | undefined
  /** The number by which jobs of every thread find the memory. */
  memoryNumber(loan: NativeHandle<'loan'>): number
  /** @returns false if the memory has moved; the loan has then ended. */
  memoryExtend(loan: NativeHandle<'loan'>, memory: ArrayBuffer): boolean
  /** Ends the loan, after waiting for the jobs that use the memory. */
  memoryTakeBack(loan: NativeHandle<'loan'>): void
  /**
   * Copies pages into `into`, from `offsetBytes` on. @returns the number of copied pages (32 bits), the hash of each page, and for each
   * page whether it was copied.
   */
  memoryCopy(
    numbers: Uint8Array,
    into: Uint8Array,
    lent: number,
    pageBytes: number,
    offsetBytes: number,
    stop?: Int32Array,
  ): Promise<Uint8Array>
  /** @returns the numbers of the changed pages, 32 bits each. */
  memoryChanged(known: Uint8Array, lent: number, pageBytes: number, first: number, count: number, stop?: Int32Array): Promise<Uint8Array>
  /** A returned string is the reason why there is no carrier. */
  carrierPrepareShared(isCaller: boolean): NativeHandle<'carrier'> | string
  carrierInvitation(carrier: NativeHandle<'carrier'>): Uint8Array
  /** @returns why it failed, or an empty string. */
  carrierJoin(carrier: NativeHandle<'carrier'>, invitation: Uint8Array): string
  carrierClose(carrier: NativeHandle<'carrier'>): void
  /**
   * `carrier` is a socket's descriptor, which is duplicated, or a joined carrier, which is taken.
   * `rooms` has an entry for each type of frame: 0, or the longest body plus 1. The bytes of `received` are copied. A returned string is
   * the reason why the stream could not be opened.
   */
  streamOpen(
    carrier: number | NativeHandle<'carrier'>,
    rooms: Uint32Array,
    receiveQueueBytes: number,
    sendQueueBytes: number,
    received: Uint8Array,
    sendSecret: Uint8Array | undefined,
    receiveSecret: Uint8Array | undefined,
    rekeyBytes: number,
    notify: () => void,
  ): NativeHandle<'stream'> | string
  /** `body` is read until the frame counts as sent or the stream is closed. Small frames are sent by the next `streamFlush`. */
  streamWrite(
    stream: NativeHandle<'stream'>,
    type: number,
    id: number,
    sequence: number,
    ack: number,
    body: Uint8Array,
    digest: Uint8Array | undefined,
  ): void
  /** @returns how many frames were sent since the last report, by this function or `streamTake`. */
  streamFlush(stream: NativeHandle<'stream'>): number
  /**
   * Puts the received bodies into `bodies`. @returns the number of frames sent, the reason for the stream's end, and the system's error;
   * then for each received frame its type, id, sequence, ack, whether it is intact, and the bytes of its digest.
   */
  streamTake(stream: NativeHandle<'stream'>, wantsFrames: boolean, bodies: ArrayBuffer[]): Uint32Array
  streamEnd(stream: NativeHandle<'stream'>): void
  streamClose(stream: NativeHandle<'stream'>): void
  /** @returns the descriptor, the bytes sent or the bytes received. */
  streamCount(stream: NativeHandle<'stream'>, which: 0 | 1 | 2): number
  streamGiveBack(body: ArrayBuffer): void
  /** `done` is called after each write with 0 or the system's error. A returned string is the reason why there is no writer. */
  writerOpen(done: (errorNumber: number) => void): NativeHandle<'writer'> | string
  /** Copies the bytes. Call it only when the previous write is done. */
  writerWrite(writer: NativeHandle<'writer'>, file: number, bytes: Uint8Array, atBytes: number): void
  writerClose(writer: NativeHandle<'writer'>): void
}

type Endpoint = NativeHandle<'endpoint'>
type Link = NativeHandle<'link'>
type Region = NativeHandle<'region'>

/** The exports of native/binding/addon_fabric.cc. A returned string is the reason for a failure. An empty host means the first device. */
interface FabricAddon {
  fabricProbe(provider: string): { readonly version: string; readonly memlockBytes: number; readonly hasDevice: boolean } | string
  fabricOpen(provider: string, host: string): Promise<Endpoint | string>
  fabricPrepareCarrier(provider: string, host: string, takesAnyDevice: boolean): Promise<NativeHandle<'carrier'> | string>
  /** Accepts notifications with this token, and calls `announce` when there is something to take. @returns the endpoint's name. */
  fabricStart(endpoint: Endpoint, token: Uint8Array, announce: () => void): Uint8Array
  /** @returns undefined if the device cannot keep peers from writing into a region that they may only read. */
  fabricAllocate(
    endpoint: Endpoint,
    lengthBytes: number,
    isReadable: boolean,
    isWritable: boolean,
    pins: boolean,
  ): { readonly handle: Region; readonly buffer: ArrayBuffer; readonly remote: Uint8Array } | string | undefined
  fabricRevoke(region: Region): void
  fabricConnect(endpoint: Endpoint, name: Uint8Array): Link | string
  fabricDisconnect(endpoint: Endpoint, link: Link): void
  /** `pieces` has an offset, a remote offset and a length for each. @returns false if one is out of bounds. */
  fabricTransfer(
    endpoint: Endpoint,
    link: Link,
    job: number,
    region: Region,
    remote: Uint8Array,
    pieces: Float64Array,
    reads: boolean,
  ): boolean
  fabricNotify(endpoint: Endpoint, link: Link, job: number, token: Uint8Array, value: number): boolean
  /** Polls for up to `patienceUs`. @returns the number and the error of each finished job. Job 0 is the closing of the endpoint. */
  fabricTakeFinished(endpoint: Endpoint, patienceUs: number): readonly number[]
  /** Polls likewise. @returns the values, or else how many were dropped. If there is neither, the next one is announced. */
  fabricTakeNotifications(endpoint: Endpoint, patienceUs: number): Float64Array | number | undefined
  fabricDescribe(error: number): string
  fabricClose(endpoint: Endpoint): void
  /** Ends the announcements, which keep the event loop alive. */
  fabricRelease(endpoint: Endpoint): void
}

/** The version in native/binding/addon.cc. An addon with another value was built from other sources. */
const BINDING_VERSION = 23
const PACKAGE_NAME = '@dwcp/native-rdma'

type Loaded = { readonly addon: Addon } | { readonly problem: string }

let loaded: Loaded | undefined

/** The addon with all its functions, or the reason why there is none. Never throws. */
export function loadAddon(): Loaded {
  const found = loadKernels()
  return 'addon' in found && !Object.hasOwn(found.addon, 'lockFile')
    ? { problem: 'on Windows it has only BLAKE3, chunks and deltas' }
    : found
}

/** The same for callers that need nothing of the system, and so can use the addon for Windows too. The first call opens it. */
export function loadKernels(): Loaded {
  loaded ??= process.env['DWCP_NATIVE'] === 'off' ? { problem: 'DWCP_NATIVE=off' } : open()
  return loaded
}

interface Found {
  readonly backend: Backend
  readonly addon?: Addon
}

const capabilities = new Map<Capability, Found>()

/** The addon if it supports `name`, and a {@link Backend} that gives the reason for either case. Only the first call looks. */
export function addonWith(name: Capability): Found {
  const known = capabilities.get(name) ?? find(name)
  capabilities.set(name, known)
  return known
}

function find(name: Capability): Found {
  const found = loadKernels()
  if ('problem' in found) return { backend: { kind: 'js', reason: `no addon: ${found.problem}`, isAddonMissing: true } }
  const { usable, reason } = found.addon.library(name)
  return usable ? { backend: { kind: 'native', reason }, addon: found.addon } : { backend: { kind: 'js', reason } }
}

function open(): Loaded {
  // These two end the process inside the addon, where nothing can be caught.
  const runtime = ['bun', 'deno'].find((name) => name in process.versions)
  if (runtime !== undefined) return { problem: `it works only in Node, and this is ${runtime}` }
  try {
    const root = packageFolder(import.meta.url, PACKAGE_NAME)
    if (root === undefined) return { problem: `${PACKAGE_NAME} was bundled away from its folder; keep it external to the bundle` }
    // The addon for Windows takes Node's functions from a file of that name, and would load a second Node to find them.
    if (/(?<!\\node)\.exe$/i.test(process.execPath)) return { problem: 'it works only in a program that is named node.exe' }
    const module = { exports: {} }
    process.dlopen(module, locate(root), dlopenFlags())
    const addon = module.exports as Addon
    if (addon.version !== BINDING_VERSION) return { problem: `it was built from other sources (binding ${addon.version}); build again` }
    return { addon }
  } catch (error) {
    return { problem: messageOf(error).split('\n', 1)[0] ?? '' }
  }
}

/** node-gyp-build knows musl only on Alpine. A Node that was built for musl lacks DEEPBIND on every distribution. */
function locate(root: string): string {
  const path = (createRequire(import.meta.url)('node-gyp-build') as { path(directory: string): string }).path(root)
  return 'RTLD_DEEPBIND' in constants.dlopen ? path : path.replace(/\.glibc\.node$/, '.musl.node')
}

/** DEEPBIND keeps the libraries that the addon opens from binding to symbols of node itself, since Node 24 exports its own ZSTD_*. */
function dlopenFlags(): number {
  const { RTLD_NOW = 0, RTLD_DEEPBIND = 0 }: Partial<Record<string, number>> = constants.dlopen
  return RTLD_NOW | RTLD_DEEPBIND
}
