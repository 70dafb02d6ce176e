// The memory of a domain, from QEMU's stream on one host to QEMU's stream on the other. There is no QMP here: libvirt controls both ends.
import { randomUUID } from 'node:crypto'
import type { Socket } from 'node:net'
import { Notifier, unlessAborted } from '@dwcp/base'
import { frameHeader } from '@dwcp/base/moves'
import {
  type Digest,
  DwcpError,
  type EncoderStats,
  type MessageTransport,
  type NodeId,
  type StateChunk,
  type StateCodec,
} from '@dwcp/interface'
import { loadHash } from '@dwcp/native-rdma/hash'
import { GOODBYE, PAGE_BYTES, regionOf } from '../qemu/stream/stream-format.js'
import { StreamReader } from '../qemu/stream/stream-reader.js'
import { StreamWriter } from '../qemu/stream/stream-writer.js'
import { createTransferDigest } from '../qemu/stream/transfer-digest.js'
import { baselineName, headerFrame, MAX_PAGES, STREAM_CHANNEL } from './relay-messages.js'

export interface MemorySending {
  readonly transport: MessageTransport
  readonly codec: StateCodec
  readonly to: NodeId
  readonly token: string
  readonly domain: string
  readonly have: readonly Digest[]
  readonly signal: AbortSignal
  readonly onProgress: (stats: EncoderStats) => void
}

/** QEMU chooses the moment of the stop, so whatever is on its way then lengthens the pause. A batch waits until no more than this is. */
const UNACKED_BYTES = 256 << 10

/** Sends the stream that QEMU writes to `socket`. Resolves when the target has verified it and passed it on. */
export async function sendMemory(
  socket: Socket,
  sending: MemorySending,
): Promise<{ readonly digest: Digest; readonly encoding: EncoderStats }> {
  const { transport, codec, to, token, domain, have, signal, onProgress } = sending
  const digest = createTransferDigest(await loadHash())
  const reader = await StreamReader.open(socket, regionOf(MAX_PAGES * PAGE_BYTES))
  const { pages } = reader.head
  const encoder = codec.encoder({ workload: baselineName(domain), regions: [regionOf(pages * PAGE_BYTES)], link: to, have })
  const acked = new Notifier()
  let sentBytes = 0
  let ackedBytes = 0
  let value: Digest | undefined
  async function* chunks(): AsyncGenerator<StateChunk, void, undefined> {
    for await (const chunk of chunksOf(reader, socket)) {
      digest.add(chunk)
      yield chunk
    }
    value = digest.value()
    yield { kind: 'final', digest: value }
  }
  async function* frames(): AsyncGenerator<Uint8Array, void, undefined> {
    yield headerFrame({ kind: 'memory', token, domain, pages })
    for await (const chunk of chunks()) {
      const encoded = await encoder.encode(chunk)
      while (!reader.isAtDevices && sentBytes - ackedBytes > UNACKED_BYTES) await unlessAborted(signal, acked.wait())
      for (const frame of encoded) {
        const header = frameHeader(frame)
        sentBytes += header.length + frame.length
        yield* [header, frame]
      }
      onProgress(encoder.stats())
    }
  }
  const onAcked = (progress: { readonly ackedBytes: number }): void => {
    ackedBytes = progress.ackedBytes
    acked.notify()
  }
  try {
    await transport.sendObject(to, STREAM_CHANNEL, { stream: frames() }, { class: 'migration', signal, onProgress: onAcked })
  } catch (error) {
    encoder.close()
    throw error
  }
  const result = { digest: value ?? digest.value(), encoding: encoder.stats() }
  encoder.close(result.digest)
  return result
}

/** Writes what `sendMemory` has sent to QEMU. The state of the devices, without which no guest runs, is held back until all is verified. */
export async function receiveMemory(
  socket: Socket,
  frames: AsyncIterable<Uint8Array>,
  { codec, domain, pages }: { readonly codec: StateCodec; readonly domain: string; readonly pages: number },
): Promise<void> {
  const digest = createTransferDigest(await loadHash())
  const region = regionOf(pages * PAGE_BYTES)
  const decoder = codec.decoder({ workload: baselineName(domain), regions: [region] })
  const invalid = (why: string): DwcpError => new DwcpError('ERR_MIGRATION_STATE_INVALID', `the memory of ${domain} is refused: ${why}`)
  let opaques = 0
  let writer: StreamWriter | undefined
  let devices: Uint8Array | undefined
  let expected: Digest | undefined
  let verified: Digest | undefined
  try {
    for await (const frame of frames) {
      for (const chunk of await decoder.decode(frame)) {
        digest.add(chunk)
        if (chunk.kind === 'final') expected = chunk.digest
        else if (devices !== undefined) throw invalid('there is more after the state of the devices')
        else if (chunk.kind === 'pages' && writer !== undefined) await writer.pages(chunk.pages, chunk.bytes)
        else if (chunk.kind !== 'opaque') throw invalid('it does not begin with its list of blocks')
        // The memory of libvirt's QEMU may be a file that has been used, so it is cleared.
        else if (++opaques === 2) writer = await StreamWriter.open(socket, chunk.bytes, { region, isNew: false })
        else if (opaques === 3) devices = new Uint8Array(chunk.bytes)
      }
    }
    if (writer === undefined || devices === undefined) throw invalid('it ends before the state of the devices')
    if (expected !== digest.value()) throw new DwcpError('ERR_MIGRATION_DIGEST', `the memory of ${domain} has not arrived as it was sent`)
    await writer.end(devices)
    verified = expected
  } finally {
    decoder.close(verified)
    if (verified === undefined) socket.destroy()
  }
}

async function* chunksOf(reader: StreamReader, socket: Socket): AsyncGenerator<StateChunk, void, undefined> {
  // This makes the digest of each transfer its own, since that also names a baseline.
  yield { kind: 'opaque', bytes: Buffer.from(randomUUID()) }
  yield { kind: 'opaque', bytes: reader.head.bytes }
  while (!reader.isAtDevices) {
    yield* reader.section()
    // No page may wait for a full batch, since QEMU may stop the guest after any section.
    yield* reader.flush()
  }
  socket.write(GOODBYE)
  yield { kind: 'opaque', bytes: await reader.devices() }
}
