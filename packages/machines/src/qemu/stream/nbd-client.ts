// As much of the Network Block Device protocol as QEMU's server needs: https://github.com/NetworkBlockDevice/nbd/blob/master/doc/proto.md

import type { Socket } from 'node:net'
import { getSystemErrorMap } from 'node:util'
import { ByteWriter } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import { SocketReader } from './socket-reader.js'

/** A part of a disk. */
export interface DiskRange {
  readonly offsetBytes: number
  readonly lengthBytes: number
}

/** A part of a disk with the flags that a context gives it. */
interface Extent extends DiskRange {
  readonly flags: number
}

const COMMAND = { read: 0, write: 1, flush: 3, writeZeroes: 6, blockStatus: 7 } as const
const OPTION = { go: 7, structuredReply: 8, setMetaContext: 10, extendedHeaders: 11 } as const
const FIXED_NEWSTYLE_WITHOUT_ZEROES = 3
const OPTION_ACKNOWLEDGED = 1
const REQUEST_MAGIC = 0x25609513
const EXTENDED_REQUEST_MAGIC = 0x21e41c71
const SIMPLE_REPLY_MAGIC = 0x67446698
/** With this flag a read is answered in one chunk. */
const DO_NOT_FRAGMENT = 4
/** With this flag a question about extents is answered with the first one. */
const ONLY_ONE = 8
/** With extended headers, this flag says that the length is that of the bytes which follow. */
const HAS_PAYLOAD = 32
const CHUNK_IS_LAST = 1
const CHUNK_IS_ERROR = 0x8000
/** The longest range that a question without extended headers can name, in whole MiB. */
const STEP_BYTES = 2 ** 32 - 2 ** 20
/** So many questions about extents are sent together. */
const STEPS_AT_ONCE = 64

/** QEMU takes less than 2 GiB in one request. */
const MAX_ZEROS_BYTES = 1 << 30

/** Whether a part with these flags of `base:allocation` may hold other bytes than zeros. */
export const hasData = (flags: number): boolean => (flags & 2) === 0

/** One connection to one disk. Wait for each call before the next. */
export class NbdClient implements Disposable {
  readonly #socket: Socket
  readonly #input: SocketReader
  /** Whether lengths have 64 bits, as from QEMU 8.2 on. */
  #isExtended = false

  private constructor(socket: Socket) {
    this.#socket = socket
    this.#input = new SocketReader(socket)
  }

  /** @param context - What `extents` reports, such as `base:allocation`. */
  static open(socket: Socket, name: string, context = 'base:allocation'): Promise<NbdClient> {
    const contexts = new ByteWriter().u32(name.length).raw(Buffer.from(name)).u32(1).u32(context.length).raw(Buffer.from(context)).finish()
    return NbdClient.#negotiate(socket, name, [
      [OPTION.extendedHeaders, Buffer.alloc(0)],
      [OPTION.structuredReply, Buffer.alloc(0)],
      [OPTION.setMetaContext, contexts],
    ])
  }

  /** Opens a connection for each thread of a pipe, which reads or writes by itself. */
  static openForPipe(connect: () => Promise<Socket>, name: string, threads: number): Promise<readonly Socket[]> {
    const open = async (): Promise<Socket> => {
      const client = await NbdClient.#negotiate(await connect(), name, [])
      client.#input.handOver()
      return client.#socket
    }
    return Promise.all(Array.from({ length: threads }, open))
  }

  static async #negotiate(
    socket: Socket,
    name: string,
    options: readonly (readonly [type: number, data: Uint8Array])[],
  ): Promise<NbdClient> {
    const client = new NbdClient(socket)
    const input = client.#input
    await input.read(18)
    const hello = new ByteWriter().u32(FIXED_NEWSTYLE_WITHOUT_ZEROES)
    const go = new ByteWriter().u32(name.length).raw(Buffer.from(name)).u16(0).finish()
    for (const [type, data] of [...options, [OPTION.go, go] as const])
      hello.raw(Buffer.from('IHAVEOPT')).u32(type).u32(data.length).raw(data)
    socket.write(hello.finish())
    for (let isDone = false; !isDone;) {
      const reply = await input.read(20)
      const data = await input.read(reply.readUInt32BE(16))
      const asked = reply.readUInt32BE(8)
      const answer = reply.readInt32BE(12)
      if (asked === OPTION.extendedHeaders) client.#isExtended = answer === OPTION_ACKNOWLEDGED
      // Each server refuses one of the first two options, and the context needs one of them.
      if (asked === OPTION.extendedHeaders || asked === OPTION.structuredReply) continue
      if (answer < 0) throw new Error(`QEMU does not serve the disk: ${data.toString()}`)
      isDone = asked === OPTION.go && answer === OPTION_ACKNOWLEDGED
    }
    return client
  }

  /**
   * Describes the beginning of a range, or all of it.
   *
   * @param isInMemory - Whether QEMU need not read the disk for the answer, so that one question may cover any length.
   */
  async extents({ offsetBytes, lengthBytes }: DiskRange, isInMemory: boolean, flags = 0): Promise<readonly Extent[]> {
    const stepBytes = isInMemory && this.#isExtended ? lengthBytes : STEP_BYTES
    const steps = Array.from({ length: Math.min(STEPS_AT_ONCE, Math.ceil(lengthBytes / stepBytes)) }, (_, index) => ({
      offsetBytes: offsetBytes + index * stepBytes,
      lengthBytes: Math.min(stepBytes, lengthBytes - index * stepBytes),
    }))
    this.#socket.write(Buffer.concat(steps.map((step, index) => this.#request(COMMAND.blockStatus, step, flags, index))))
    const lists: Buffer[] = []
    await this.#replies(steps.length, async (index, length) => void (lists[index] = await this.#input.read(length)))
    const extents: Extent[] = []
    const fieldBytes = this.#isExtended ? 8 : 4
    let endBytes = offsetBytes
    for (const [index, step] of steps.entries()) {
      const list = lists[index]
      // An answer may describe less than was asked. The later ones are then of no use.
      if (list === undefined || endBytes !== step.offsetBytes) break
      for (let at = fieldBytes; at < list.length; at += 2 * fieldBytes) {
        const length = this.#isExtended ? Number(list.readBigUInt64BE(at)) : list.readUInt32BE(at)
        extents.push({ offsetBytes: endBytes, lengthBytes: length, flags: list.readUInt32BE(at + 2 * fieldBytes - 4) })
        endBytes += length
      }
    }
    if (endBytes === offsetBytes) throw new Error('QEMU has described nothing of the disk')
    return extents
  }

  /** Reads the ranges into `target`, one after the other. */
  async read(ranges: readonly DiskRange[], target: Buffer): Promise<void> {
    let missingBytes = 0
    const requests = ranges.map((range) => {
      missingBytes += range.lengthBytes
      return this.#request(COMMAND.read, range, DO_NOT_FRAGMENT, missingBytes - range.lengthBytes)
    })
    this.#socket.write(Buffer.concat(requests))
    await this.#replies(ranges.length, async (at, length) => {
      await this.#input.read(8)
      await this.#input.readInto(target.subarray(at, at + length - 8))
      missingBytes -= length - 8
    })
    if (missingBytes !== 0) throw new Error('QEMU has answered a read of the disk with too few bytes')
  }

  /** Writes the ranges, which must not overlap. One without bytes becomes zeros, which take no room. */
  write(ranges: readonly (DiskRange & { readonly bytes?: Uint8Array })[]): Promise<void> {
    this.#socket.cork()
    for (const range of ranges) {
      this.#socket.write(this.#request(range.bytes ? COMMAND.write : COMMAND.writeZeroes, range))
      if (range.bytes) this.#socket.write(range.bytes)
    }
    this.#socket.uncork()
    return this.#replies(ranges.length)
  }

  /** Yields the parts of a range, each with its flags. The range must lie within the disk. */
  async *parts({ lengthBytes, offsetBytes }: DiskRange, isInMemory = false): AsyncGenerator<Extent> {
    const endBytes = offsetBytes + lengthBytes
    for (let atBytes = offsetBytes; atBytes < endBytes;) {
      for (const extent of await this.extents({ offsetBytes: atBytes, lengthBytes: endBytes - atBytes }, isInMemory)) {
        const part = { ...extent, lengthBytes: Math.min(extent.lengthBytes, endBytes - atBytes) }
        atBytes += part.lengthBytes
        if (part.lengthBytes > 0) yield part
      }
    }
  }

  /** The first of the `parts` of a range, or its beginning. QEMU looks no further. */
  async firstPart({ lengthBytes, offsetBytes }: DiskRange): Promise<Extent> {
    const [first] = await this.extents({ offsetBytes, lengthBytes: Math.min(lengthBytes, STEP_BYTES) }, false, ONLY_ONE)
    if (first === undefined) throw new Error('QEMU has described nothing of the disk')
    return { ...first, lengthBytes: Math.min(first.lengthBytes, lengthBytes) }
  }

  /** Makes a range zeros. It writes only where there is data, since even zeros make the tables of an image grow. */
  async clear(range: DiskRange): Promise<void> {
    for await (const { flags, lengthBytes, offsetBytes } of this.parts(range))
      for (let at = 0; at < lengthBytes && hasData(flags); at += MAX_ZEROS_BYTES)
        await this.write([{ offsetBytes: offsetBytes + at, lengthBytes: Math.min(MAX_ZEROS_BYTES, lengthBytes - at) }])
  }

  flush(): Promise<void> {
    this.#socket.write(this.#request(COMMAND.flush, { offsetBytes: 0, lengthBytes: 0 }))
    return this.#replies(1)
  }

  [Symbol.dispose](): void {
    this.#socket.destroy()
  }

  async #replies(count: number, readPayload?: (cookie: number, length: number) => Promise<void>): Promise<void> {
    for (let left = count; left > 0;) {
      const head = await this.#input.read(16)
      const isSimple = head.readUInt32BE() === SIMPLE_REPLY_MAGIC
      if (isSimple && head.readUInt32BE(4) !== 0) throw diskError(head.readUInt32BE(4))
      const rest = isSimple ? undefined : await this.#input.read(this.#isExtended ? 16 : 4)
      const length = rest?.readUInt32BE(rest.length - 4) ?? 0
      if (!isSimple && head.readUInt16BE(6) & CHUNK_IS_ERROR) throw diskError((await this.#input.read(length)).readUInt32BE())
      if (length > 0) await (readPayload?.(head.readUInt32BE(12), length) ?? this.#input.read(length))
      if (isSimple || head.readUInt16BE(4) & CHUNK_IS_LAST) left--
    }
  }

  #request(type: number, { offsetBytes, lengthBytes }: DiskRange, flags = 0, cookie = 0): Uint8Array {
    const head = new ByteWriter().u32(this.#isExtended ? EXTENDED_REQUEST_MAGIC : REQUEST_MAGIC)
    head
      .u16(this.#isExtended && type === COMMAND.write ? HAS_PAYLOAD : flags)
      .u16(type)
      .u64(cookie)
      .u64(offsetBytes)
    return (this.#isExtended ? head.u64(lengthBytes) : head.u32(lengthBytes)).finishPooled()
  }
}

/** The protocol has the error numbers of Linux. */
const diskError = (number: number): Error => diskRefusal(getSystemErrorMap().get(-number)?.[1] ?? `error ${number}`)

/** @param reason - The text of an error number, as libuv or a pipe's C library has it. */
export function diskRefusal(reason: string): Error {
  const details = { isInputOutputError: /\bi(nput)?\/o(utput)? error/i.test(reason), isDiskFull: /no space left/i.test(reason) }
  return new DwcpError('ERR_MACHINE_DISKS', `QEMU could not read or write the disk: ${reason.toLowerCase()}`, { details })
}
