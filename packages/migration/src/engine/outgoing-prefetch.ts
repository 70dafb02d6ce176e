import { createHash, randomUUID } from 'node:crypto'
import { disposable, guarded, sleep, withoutUndefined } from '@dwcp/base'
import { frameHeader, isRefusal } from '@dwcp/base/moves'
import { type Digest, DwcpError, type NodeId, type StateChunk, type Workload } from '@dwcp/interface'
import { type MigrationContext, STATE_CHANNEL } from './migration-context.js'
import { streamHeader } from './migration-messages.js'
import type { PrefetchOptions, PrefetchReport } from './migration-report.js'
import { cancelTarget, prepareTarget } from './prepare-target.js'

/** How long a forecast of the link's free share is used. */
const HORIZON_MS = 1_000

/** Sends the first round of a running workload, which both sides keep as a baseline. The workload is never stopped for it. */
export async function sendPrefetch(
  context: MigrationContext,
  workload: Workload,
  to: NodeId,
  { signal, onProgress }: PrefetchOptions & { readonly signal: AbortSignal },
): Promise<PrefetchReport> {
  const { clock, codec, transport } = context
  const startedMs = clock.monotonicMs()
  const manifest = await workload.describe()
  const migration = randomUUID()
  // The pages are read at different times and are no state of the workload, so the prefetch itself names them.
  const name: Digest = `sha-256:${createHash('sha256').update(migration).digest('hex')}`
  const question = { question: 'prefetch', migration, name, manifest } as const
  const { baselines, extensions, knownState } = await prepareTarget(context, to, { workload, question, signal }).catch((error: unknown) => {
    if (!isRefusal(error, 'ERR_MIGRATION_PROTOCOL')) throw error
    throw new DwcpError('ERR_MIGRATION_REFUSED', `${to} has a version without prefetching: upgrade that node first`, { cause: error })
  })
  await context.linkNamed?.(to)
  const encoder = codec.encoder({ workload: workload.id, regions: manifest.regions, link: to, have: baselines, keepsImage: true })
  const sent = { rawBytes: 0, wireBytes: 0, ackedBytes: 0 }
  const steering = { bytesPerSecond: Number.POSITIVE_INFINITY, downtimeMs: Number.POSITIVE_INFINITY, throttleRatio: 0 }
  const failing = new AbortController()
  using _over = disposable(() => failing.abort())
  const target = context.replies.targetFor(context, { to, migration, workload, extensions }, failing.signal)
  const control = { steering, stop: new AbortController().signal, signal: failing.signal, prefetchAs: name }
  async function* encode(chunk: StateChunk): AsyncGenerator<Uint8Array> {
    for (const frame of await encoder.encode(chunk)) {
      const beganMs = clock.monotonicMs()
      yield* [frameHeader(frame), frame]
      sent.wireBytes += frame.length
      await waitForShare(context, to, { beganMs, lengthBytes: frame.length, signal: failing.signal })
    }
    if (chunk.kind === 'pages') sent.rawBytes += chunk.bytes.length
    guarded(
      context.logger,
      'onProgress',
      onProgress,
    )({
      phase: 'copying',
      round: 1,
      roundRawBytes: sent.rawBytes,
      ...sent,
      ...withoutUndefined({ pendingBytes: workload.pendingBytes }),
    })
  }
  async function* frames(): AsyncGenerator<Uint8Array, void, undefined> {
    const header = streamHeader(migration)
    yield* [frameHeader(header), header]
    for await (const chunk of workload.export({ ...control, ...withoutUndefined({ since: knownState, target }), extensions })) {
      if (chunk.kind === 'round') break
      yield* encode(chunk)
    }
    yield* encode({ kind: 'final', digest: name })
  }
  const stream = frames()
  try {
    await transport.sendObject(
      to,
      STATE_CHANNEL,
      { stream },
      { class: 'scavenger', signal, onProgress: ({ ackedBytes }) => void (sent.ackedBytes = ackedBytes) },
    )
  } catch (error) {
    failing.abort(error)
    await stream.return()
    encoder.close()
    cancelTarget(context, to, migration)
    throw error
  }
  encoder.close(name)
  const { rawBytes, wireBytes } = sent
  return { workload: workload.id, from: context.self, to, totalMs: clock.monotonicMs() - startedMs, rawBytes, wireBytes }
}

/** Waits until a frame has been paid for at the rate that the other traffic is forecast to leave. */
async function waitForShare(
  { advisor, clock }: MigrationContext,
  to: NodeId,
  { beganMs, lengthBytes, signal }: { readonly beganMs: number; readonly lengthBytes: number; readonly signal: AbortSignal },
): Promise<void> {
  // Ends when the frame is paid for, or with the prefetch.
  for (;;) {
    const forecast = advisor?.forecast(to, { horizonMs: HORIZON_MS, class: 'scavenger' })
    // On a link that nothing has filled yet, the transport's weights alone make the prefetch give way.
    if (forecast === undefined || forecast.source === 'prior' || !(forecast.shareBytesPerSecond.p50 > 0)) return
    const leftMs = beganMs + (lengthBytes * 1000) / forecast.shareBytesPerSecond.p50 - clock.monotonicMs()
    if (leftMs < 1) return
    await sleep(clock, Math.min(leftMs, HORIZON_MS), signal)
  }
}
