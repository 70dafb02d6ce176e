// The frame of the state stream that announces a run of the pipe: docs/internals/wire/pipe.md.
import { DwcpError, type PipeRun } from '@dwcp/interface/internal'
import { ByteReader } from '../byte-reader.js'
import { ByteWriter } from '../byte-writer.js'

/** The extension by which a target says that it waits for lanes. */
export const PIPE_EXTENSION = 'pipe'
/** The extension by which a target says that it will run a machine on the disks of its replica. */
export const REPLICA_EXTENSION = 'replica'
export const PIPE_PAGE_BYTES = 4096
/** The first byte of such a frame. A codec's frame begins with its version, which is far below this. */
const FIRST_BYTE = 0x50

export function encodePipeRun({ lengthBytes, region, usesBaseline }: PipeRun): Uint8Array {
  return new ByteWriter().u8(FIRST_BYTE).u8(Number(usesBaseline)).varint(region).varint(lengthBytes).finish()
}

/** Returns undefined for a frame of the codec. */
export function decodePipeRun(frame: Uint8Array): PipeRun | undefined {
  if (frame[0] !== FIRST_BYTE) return undefined
  const from = new ByteReader(frame.subarray(1), (why) => new DwcpError('ERR_MIGRATION_PROTOCOL', `a run of the pipe is malformed: ${why}`))
  const run = { usesBaseline: from.u8() === 1, region: from.varint(), lengthBytes: from.varint() }
  from.end()
  return run
}
