// Notes the channels on which nodes of this process listen, and the messages that reach them. It passes everything on.
import { vi } from 'vitest'
import { createTransport } from '../../packages/amst/src/index.ts'
import { createPeerList } from '../../packages/dwcp/src/links/peer-directory.ts'
import type { MessageTransport } from '../../packages/interface/src/index.ts'

export interface TappedMessage {
  readonly from: string
  readonly to: string
  readonly channel: string
  readonly payload: Uint8Array
}

export interface ChannelTap extends Disposable {
  readonly ofMessages: ReadonlySet<string>
  readonly ofObjects: ReadonlySet<string>
  readonly messages: readonly TappedMessage[]
}

export async function tapChannels(): Promise<ChannelTap> {
  await using sample = await createTransport({ self: 'tap', directory: createPeerList(), plaintext: true })
  const prototype: MessageTransport = Object.getPrototypeOf(sample)
  // oxlint-disable-next-line typescript/unbound-method
  const { receive, receiveObject } = prototype
  const tap = { ofMessages: new Set<string>(), ofObjects: new Set<string>(), messages: [] as TappedMessage[] }
  const spies = [
    vi.spyOn(prototype, 'receive').mockImplementation(function (this: MessageTransport, channel, on) {
      tap.ofMessages.add(channel)
      return receive.call(this, channel, (from, payload, atMs) => {
        tap.messages.push({ from: from.nodeId, to: this.self, channel, payload: Buffer.from(payload) })
        on(from, payload, atMs)
      })
    }),
    vi.spyOn(prototype, 'receiveObject').mockImplementation(function (this: MessageTransport, channel, on) {
      tap.ofObjects.add(channel)
      return receiveObject.call(this, channel, on)
    }),
  ]
  return { ...tap, [Symbol.dispose]: () => spies.forEach((spy) => spy.mockRestore()) }
}
