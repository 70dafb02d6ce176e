// A node without durable programs does not load the code behind these.
import type { StoredBytes } from '@dwcp/interface'
import type * as durable from '@dwcp/wasm/internal/durable'

export type CheckpointSummary = durable.CheckpointSummary

export async function inspectCheckpoint(checkpoint: StoredBytes): Promise<CheckpointSummary> {
  return (await import('@dwcp/wasm/internal/durable')).inspectCheckpoint(checkpoint)
}

export async function sha256OfFile(descriptor: number, signal: AbortSignal): Promise<ReturnType<typeof durable.sha256OfFile>> {
  return (await import('@dwcp/wasm/internal/durable')).sha256OfFile(descriptor, signal)
}
