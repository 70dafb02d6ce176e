import { LinkedAbort } from '@dwcp/base'
import type { Clock, MessageTransport, NodeId } from '@dwcp/interface'

const SILENCE_MS = 30_000

/** Sends a large file to a node, and gives up if that node stands still, since it would otherwise hold the file's source for ever. */
export async function sendStream(
  { clock, transport }: { readonly clock: Clock; readonly transport: MessageTransport },
  {
    channel,
    isBulk,
    signal,
    to,
  }: { readonly to: NodeId; readonly channel: string; readonly isBulk?: boolean; readonly signal: AbortSignal },
  source: Parameters<MessageTransport['sendObject']>[2],
): Promise<void> {
  using ending = new LinkedAbort(signal)
  const onProgress = ending.abortIfStalled(clock, SILENCE_MS, () => new Error(`${to} took nothing for ${SILENCE_MS} ms`))
  await transport.sendObject(to, channel, source, { class: isBulk ? 'bulk' : 'migration', signal: ending.signal, onProgress })
}
