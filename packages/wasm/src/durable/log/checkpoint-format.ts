import { crc32 } from 'node:zlib'
import { ByteReader, ByteWriter } from '@dwcp/base'
import { announcedRuns, BATCH_PAGES, Count, frameHeader, Name, PAGE_BYTES, Reason, readFrames } from '@dwcp/base/moves'
import type { LogPosition, ReceiveRun, RunSender } from '@dwcp/interface'
import * as v from 'valibot'
import { maxHostStateBytes } from '../../driver/wasm-target.js'
import { invalidState } from '../../errors.js'
import { frameBuffer } from '../../module/buffers.js'
import { WASM_PAGE_BYTES } from '../../module/module-check.js'
import { sharedModule } from '../../module/shared-modules.js'
import type { Failures } from '../../worker/recorder.js'
import type { WasmLimits } from '../../worker/worker-limits.js'
import { type Profile, ProfileSchema } from './durable-settings.js'
import { type PipedPart, receivedPart } from './piped-pages.js'

/** Everything in a checkpoint but the module and the pages. */
export interface CheckpointState extends LogPosition, Failures {
  readonly profile: Profile
  readonly program: string
  readonly memoryBytes: number
  readonly maxMemoryBytes: number
  readonly memoryDigest: string
  readonly host: Uint8Array
  readonly asleep?: SleepMark | undefined
}

/** Says that the program was idle at a checkpoint, and what a node must know of it without loading it. Former versions drop it. */
export interface SleepMark {
  /** The outline of its module, in base64. */
  readonly outline: string
  readonly hasTimeOfDay: boolean
  /** Whether it had calls or effects under way. */
  readonly isBusy: boolean
  readonly note?: string | undefined
}

/** Where a disk has the module and the memory to which the pages of its last checkpoint are added. */
export interface ImageLayout {
  readonly name: string
  readonly moduleBytes: number
  readonly memoryBytes: number
  /** The file that has the module, if the image has none or a former one. */
  readonly moduleName?: string | undefined
}

/**
 * A checkpoint is a `module` if it is whole, or else the `base` that it changes, and a `module` if that changes too; then `pages`, of which the last copy counts; then its
 * `state`. On disk it begins with `image`. docs/internals/wire/durable.md describes each byte.
 */
export type CheckpointPart =
  | { readonly kind: 'module'; readonly module: Uint8Array }
  /** Stands for a module on the way to a replica. */
  | { readonly kind: 'module-name'; readonly sha256: string }
  | { readonly kind: 'base'; readonly digest: string }
  | { readonly kind: 'pages'; readonly pages: Uint32Array; readonly bytes: Uint8Array }
  | PipedPart
  | { readonly kind: 'state'; readonly state: CheckpointState }
  | { readonly kind: 'image'; readonly image: ImageLayout }

const KINDS = { module: 1, base: 2, pages: 3, state: 4, image: 5, piped: 7, 'module-name': 8 } as const
/** The state of a stopped program has a kind of its own, so that former versions, which would run the program, cannot read it. */
const STOPPED_STATE_KIND = 6
/** In a file or a stream, a part follows its length. */
export const LENGTH_BYTES = 4
/** A part begins with the CRC-32 of its other bytes. */
export const CRC_BYTES = 4
/** The most memory that WebAssembly can address. */
export const MAX_MEMORY_BYTES: number = 2 ** 32

const MemoryBytes = v.pipe(Count, v.multipleOf(WASM_PAGE_BYTES), v.maxValue(MAX_MEMORY_BYTES))
const LogEnd = v.object({ index: Count, term: Count, failure: v.nullable(Reason), refused: v.array(v.tuple([Name, Count])) })
const State = v.object({
  ...LogEnd.entries,
  profile: ProfileSchema,
  program: Name,
  memoryBytes: MemoryBytes,
  maxMemoryBytes: MemoryBytes,
  memoryDigest: Name,
  asleep: v.optional(v.object({ outline: v.string(), hasTimeOfDay: v.boolean(), isBusy: v.boolean(), note: v.optional(Name) })),
})

export function encodePart(part: CheckpointPart): Uint8Array {
  return Buffer.concat(lendPart(part)).subarray(LENGTH_BYTES)
}

/** Gives a part behind its length, and copies none of its large bytes. So the last piece is valid only as long as the part. */
export function lendPart(part: CheckpointPart): readonly Uint8Array[] {
  const fields = new ByteWriter().u8(part.kind === 'state' && part.state.profile.stoppedBy ? STOPPED_STATE_KIND : KINDS[part.kind])
  const body = writeFields(fields, part)
  const head = Buffer.concat([new Uint8Array(LENGTH_BYTES + CRC_BYTES), fields.finish()])
  const check = crc32(head.subarray(LENGTH_BYTES + CRC_BYTES))
  head.writeUInt32BE(head.length - LENGTH_BYTES + (body?.length ?? 0))
  head.writeUInt32BE(body?.length ? crc32(body, check) : check, LENGTH_BYTES)
  return body?.length ? [head, body] : [head]
}

/** @returns the large bytes that follow the fields, if the part has any. */
function writeFields(head: ByteWriter, part: CheckpointPart): Uint8Array | undefined {
  switch (part.kind) {
    case 'module':
      return part.module
    case 'module-name':
      return void head.text16(part.sha256)
    case 'base':
      return void head.text16(part.digest)
    case 'image':
      head.text16(part.image.name).varint(part.image.moduleBytes).varint(part.image.memoryBytes)
      return void (part.image.moduleName && head.text16(part.image.moduleName))
    case 'pages':
      head.varint(part.pages.length)
      for (const page of part.pages) head.varint(page)
      return part.bytes
    case 'piped':
      return void head.varint(part.lengthBytes)
    case 'state': {
      const { host, ...others } = part.state
      const json = Buffer.from(JSON.stringify(others))
      head.varint(json.length).raw(json)
      return host
    }
  }
}

/**
 * Only the bytes of pages are a view of `frame`. All else is copied, because it is kept while later frames are read.
 *
 * @throws `ERR_MIGRATION_STATE_INVALID`
 */
export function decodePart(frame: Uint8Array, maxMemoryBytes: number = MAX_MEMORY_BYTES, receive?: ReceiveRun): CheckpointPart {
  const reader = new ByteReader(frame, unreadable)
  if (reader.u32() !== crc32(frame.subarray(CRC_BYTES))) throw reader.error('its checksum differs')
  const kind = reader.u8()
  switch (kind) {
    case KINDS.module:
      return { kind: 'module', module: sharedModule(reader.rest()) }
    case KINDS['module-name']:
      return { kind: 'module-name', sha256: reader.text16() }
    case KINDS.base:
      return { kind: 'base', digest: reader.text16() }
    case KINDS.image: {
      const image = { name: reader.text16(), moduleBytes: reader.varint(), memoryBytes: reader.varint() }
      return { kind: 'image', image: reader.isAtEnd ? image : { ...image, moduleName: reader.text16() } }
    }
    case KINDS.pages: {
      const pages = readPageNumbers(reader, maxMemoryBytes / PAGE_BYTES)
      return { kind: 'pages', pages, bytes: reader.take(pages.length * PAGE_BYTES) }
    }
    case KINDS.piped: {
      const lengthBytes = reader.varint()
      if (receive === undefined || lengthBytes > maxMemoryBytes)
        throw reader.error('it announces a run without a pipe, or beyond the memory')
      return receivedPart(lengthBytes, receive)
    }
    case STOPPED_STATE_KIND:
    case KINDS.state: {
      const state = parseJson(State, reader.take(reader.varint()))
      if (state.memoryBytes > maxMemoryBytes) throw reader.error(`its memory has more than ${maxMemoryBytes} bytes`)
      return { kind: 'state', state: { ...state, host: new Uint8Array(reader.rest()) } }
    }
    default:
      throw reader.error(`this version does not know its kind ${kind}`)
  }
}

/** Reads the numbers from the first bytes of a `pages` part, and says where their content begins. Other parts give undefined. */
export function peekPages(head: Uint8Array, maxMemoryBytes: number): { readonly pages: Uint32Array; readonly atBytes: number } | undefined {
  if (head[CRC_BYTES] !== KINDS.pages) return undefined
  const reader = new ByteReader(head, unreadable, CRC_BYTES + 1)
  return { pages: readPageNumbers(reader, maxMemoryBytes / PAGE_BYTES), atBytes: head.length - reader.leftBytes }
}

const unreadable = (reason: string): Error => invalidState(`a part of a checkpoint cannot be read (${reason})`)

function readPageNumbers(reader: ByteReader, limit: number): Uint32Array {
  const count = reader.varint()
  if (count > BATCH_PAGES) throw reader.error(`it has ${count} pages`)
  let before = -1
  return new Uint32Array(count).map(() => {
    const page = reader.varint()
    if (page <= before || page >= limit) throw reader.error(`page ${page} follows ${before}, of at most ${limit}`)
    before = page
    return page
  })
}

/** @param pipe - Carries the pages of `piped` parts. Such a part is repeated before each of its runs. */
export async function* encodeParts(
  parts: AsyncIterable<CheckpointPart> | Iterable<CheckpointPart>,
  pipe?: RunSender,
): AsyncGenerator<Uint8Array> {
  for await (const part of parts) {
    const frame = encodePart(part)
    const framed = [frameHeader(frame), frame]
    if (part.kind !== 'piped') yield* framed
    else if (pipe === undefined || part.local === undefined) throw new TypeError('pages that were left to a pipe need one')
    else yield* announcedRuns(pipe, part.local, framed)
  }
}

/**
 * Reads the parts of a checkpoint. `bytes` may use one buffer for all its pieces, so the bytes of pages are valid only until the next part
 * is asked for.
 *
 * @param limits - Bounds what comes from another node. This node's own files stay readable if its limits are lowered.
 */
export async function* decodeParts(
  bytes: AsyncIterable<Uint8Array>,
  limits?: WasmLimits,
  receive?: ReceiveRun,
): AsyncGenerator<CheckpointPart> {
  const maxBytes = limits === undefined ? MAX_MEMORY_BYTES : maxPartBytes(limits)
  for await (const frame of readFrames(bytes, maxBytes, maxBytes, undefined, frameBuffer()))
    yield decodePart(frame, limits?.maxMemoryBytes, receive)
}

export const maxPartBytes = (limits: WasmLimits): number => limits.maxModuleBytes + maxHostStateBytes(limits)

/** Reads where the log of a migrating workload ends. @throws `ERR_MIGRATION_STATE_INVALID` */
export function decodeLogEnd(bytes: Uint8Array): LogPosition & Failures {
  return parseJson(LogEnd, bytes)
}

function parseJson<Value>(schema: v.GenericSchema<unknown, Value>, bytes: Uint8Array): Value {
  const result = v.safeParse(v.pipe(v.string(), v.parseJson(), schema), new TextDecoder().decode(bytes), { abortEarly: true })
  if (!result.success) throw invalidState(`the state of a durable workload cannot be read (${result.issues[0].message})`)
  return result.output
}

/** Passes on what follows the first part of a checkpoint, and makes sure that it is pages of the memory and then one state. */
export class CheckpointBody {
  readonly #parts: AsyncIterable<CheckpointPart>
  #state: CheckpointState | undefined

  constructor(parts: AsyncIterable<CheckpointPart>) {
    this.#parts = parts
  }

  get state(): CheckpointState {
    if (this.#state === undefined) throw invalidState('a checkpoint ends early')
    return this.#state
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<CheckpointPart> {
    let lastPage = -1
    for await (const part of this.#parts) {
      if (this.#state !== undefined) throw invalidState('something follows the end of a checkpoint')
      if (part.kind === 'pages') lastPage = Math.max(lastPage, part.pages.at(-1) ?? -1)
      else if (part.kind === 'piped') lastPage = Math.max(lastPage, part.lengthBytes / PAGE_BYTES - 1)
      else if (part.kind === 'state' && lastPage * PAGE_BYTES < part.state.memoryBytes) this.#state = part.state
      else throw invalidState(`the ${part.kind} of a checkpoint does not fit the parts before it`)
      yield part
    }
  }
}
