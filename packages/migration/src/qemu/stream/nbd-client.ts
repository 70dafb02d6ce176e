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

const COMMAND = { read: 0, write: 1, flush: 3, writeZeroes: 6, blockStatus: 7 } as const
const OPTION = { exportName: 1, structuredReply: 8, setMetaContext: 10 } as const
const FIXED_NEWSTYLE_WITHOUT_ZEROES = 3
const OPTION_ACKNOWLEDGED = 1
const REQUEST_MAGIC = 0x25609513
const SIMPLE_REPLY_MAGIC = 0x67446698
/** With this flag a read is answered in one chunk. */
const DO_NOT_FRAGMENT = 4
const CHUNK_IS_LAST = 1
const CHUNK_IS_ERROR = 0x8000

/** One connection to one disk. Wait for each call before the next. */
export class NbdClient implements Disposable {
  readonly #socket: Socket
  readonly #input: SocketReader

  private constructor(socket: Socket) {
    this.#socket = socket
    this.#input = new SocketReader(socket)
  }

  /** @param context - What `extents` reports, such as `base:allocation`. */
  static async open(socket: Socket, name: string, context = 'base:allocation'): Promise<NbdClient> {
    const client = new NbdClient(socket)
    const input = client.#input
    await input.read(18)
    const contexts = new ByteWriter().u32(name.length).raw(Buffer.from(name)).u32(1).u32(context.length).raw(Buffer.from(context)).finish()
    const hello = new ByteWriter().u32(FIXED_NEWSTYLE_WITHOUT_ZEROES)
    const option = (type: number, data: Uint8Array): unknown => hello.raw(Buffer.from('IHAVEOPT')).u32(type).u32(data.length).raw(data)
    option(OPTION.structuredReply, Buffer.alloc(0))
    option(OPTION.setMetaContext, contexts)
    option(OPTION.exportName, Buffer.from(name))
    socket.write(hello.finish())
    for (let acknowledged = 0; acknowledged < 2; ) {
      const reply = await input.read(20)
      const data = await input.read(reply.readUInt32BE(16))
      if (reply.readInt32BE(12) < 0) throw new Error(`QEMU does not serve the disk: ${data.toString()}`)
      if (reply.readInt32BE(12) === OPTION_ACKNOWLEDGED) acknowledged++
    }
    await input.read(10)
    return client
  }

  /** Describes the beginning of a range, or all of it, as parts with the flags of the context. */
  async extents(range: DiskRange): Promise<readonly (DiskRange & { readonly flags: number })[]> {
    this.#socket.write(request(COMMAND.blockStatus, range))
    const extents: (DiskRange & { readonly flags: number })[] = []
    await this.#replies(1, async (_, length) => {
      const list = await this.#input.read(length)
      for (let at = 4, { offsetBytes } = range; at < length; offsetBytes += list.readUInt32BE(at), at += 8)
        extents.push({ offsetBytes, lengthBytes: list.readUInt32BE(at), flags: list.readUInt32BE(at + 4) })
    })
    return extents
  }

  /** Reads the ranges into `target`, one after the other. */
  async read(ranges: readonly DiskRange[], target: Buffer): Promise<void> {
    let missingBytes = 0
    const requests = ranges.map((range) => {
      missingBytes += range.lengthBytes
      return request(COMMAND.read, range, DO_NOT_FRAGMENT, missingBytes - range.lengthBytes)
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
      this.#socket.write(request(range.bytes ? COMMAND.write : COMMAND.writeZeroes, range))
      if (range.bytes) this.#socket.write(range.bytes)
    }
    this.#socket.uncork()
    return this.#replies(ranges.length)
  }

  flush(): Promise<void> {
    this.#socket.write(request(COMMAND.flush, { offsetBytes: 0, lengthBytes: 0 }))
    return this.#replies(1)
  }

  [Symbol.dispose](): void {
    this.#socket.destroy()
  }

  async #replies(count: number, readPayload?: (cookie: number, length: number) => Promise<void>): Promise<void> {
    for (let left = count; left > 0; ) {
      const head = await this.#input.read(16)
      const isSimple = head.readUInt32BE() === SIMPLE_REPLY_MAGIC
      if (isSimple && head.readUInt32BE(4) !== 0) throw diskError(head.readUInt32BE(4))
      const length = isSimple ? 0 : (await this.#input.read(4)).readUInt32BE()
      if (!isSimple && head.readUInt16BE(6) & CHUNK_IS_ERROR) throw diskError((await this.#input.read(length)).readUInt32BE())
      if (length > 0) await (readPayload?.(head.readUInt32BE(12), length) ?? this.#input.read(length))
      if (isSimple || head.readUInt16BE(4) & CHUNK_IS_LAST) left--
    }
  }
}

function request(type: number, { offsetBytes, lengthBytes }: DiskRange, flags = 0, cookie = 0): Uint8Array {
  return new ByteWriter().u32(REQUEST_MAGIC).u16(flags).u16(type).u64(cookie).u64(offsetBytes).u32(lengthBytes).finishPooled()
}

/** The protocol has the error numbers of Linux. */
function diskError(number: number): Error {
  return new DwcpError(
    'ERR_MACHINE_DISKS',
    `QEMU could not read or write the disk: ${getSystemErrorMap().get(-number)?.[1] ?? `error ${number}`}`,
  )
}
