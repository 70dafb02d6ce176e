// The frame of the state stream that announces a run of the pipe: docs/wire/pipe.md.
import { ByteReader, ByteWriter } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'

export interface PipeRun {
  readonly region: number
  /** No page of the run lies beyond this length of its region. */
  readonly lengthBytes: number
  /** Whether pages are left out that the target's baseline has. */
  readonly usesBaseline: boolean
}

/** The extension by which a target says that it waits for lanes. */
export const PIPE_EXTENSION = 'pipe'
export const PIPE_PAGE_BYTES = 4096
/** A frame of a codec begins with its version, which is far below this. */
const MARK = 0x50

export function encodePipeRun({ lengthBytes, region, usesBaseline }: PipeRun): Uint8Array {
  return new ByteWriter().u8(MARK).u8(Number(usesBaseline)).varint(region).varint(lengthBytes).finish()
}

/** Returns undefined for a frame of the codec. */
export function decodePipeRun(frame: Uint8Array): PipeRun | undefined {
  if (frame[0] !== MARK) return undefined
  const from = new ByteReader(frame.subarray(1), (why) => new DwcpError('ERR_MIGRATION_PROTOCOL', `a run of the pipe is malformed: ${why}`))
  const run = { usesBaseline: from.u8() === 1, region: from.varint(), lengthBytes: from.varint() }
  from.end()
  return run
}
