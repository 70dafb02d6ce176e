import { availableParallelism } from 'node:os'
import type { Lanes, Logger, MessageTransport, NodeId, PeerPipe, TrafficClass } from '@dwcp/interface'
import { openPipe, pipeBackend } from '@dwcp/native-rdma/internal/pipe'

interface PeerPipeContext {
  readonly transport: MessageTransport
  readonly logger: Logger
  /** Whether the link to a peer is fast enough for a pipe. @defaultValue none is */
  readonly usesPipe?: ((peer: NodeId) => boolean) | undefined
}

/** The most lanes of a pipe. Further ones would only wait for the one socket of a QEMU. */
const MAX_LANES = 8

/** Opens a lane for each core, and `most` at most. Returns undefined if this host, the link or the session leaves the pages to the session. */
export async function openPeerLanes(
  { transport, usesPipe }: PeerPipeContext,
  to: NodeId,
  options: { readonly name: string; readonly class: TrafficClass; readonly most?: number },
): Promise<Lanes | undefined> {
  if (pipeBackend().kind !== 'native' || !usesPipe?.(to)) return undefined
  return transport.openLanes?.(to, options.name, {
    count: Math.min(availableParallelism(), MAX_LANES, options.most ?? MAX_LANES),
    class: options.class,
  })
}

/**
 * Opens a pipe to a peer that waits for lanes of this name.
 *
 * @param options - `level` is that of the log's line if no lanes can be opened.
 * @returns undefined if this host, the link or the peer leaves the pages to the session.
 */
export async function openPeerPipe(
  context: PeerPipeContext,
  to: NodeId,
  options: { readonly name: string; readonly class: TrafficClass; readonly workload: string; readonly level: 'debug' | 'warn' },
): Promise<PeerPipe | undefined> {
  let lanes: Lanes | undefined
  try {
    lanes = await openPeerLanes(context, to, options)
    if (lanes === undefined) return undefined
    const pipe = openPipe(lanes)
    const close = (): void => {
      pipe[Symbol.dispose]()
      lanes?.[Symbol.dispose]()
    }
    return { threads: lanes.each.length, send: pipe.send.bind(pipe), [Symbol.dispose]: close }
  } catch (error) {
    lanes?.[Symbol.dispose]()
    const { level, workload } = options
    context.logger[level]({ workload, to, error }, 'no lanes could be opened; the pages go through the session, which is slower')
    return undefined
  }
}
