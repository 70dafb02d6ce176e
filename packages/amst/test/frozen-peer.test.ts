import { setTimeout } from 'node:timers/promises'
import type { Address, PeerDirectory } from '@dwcp/interface'
import { expect, onTestFinished, test } from 'vitest'
import { type AmstTransport, createTransport } from '../src/index.ts'
import { openProxy, type Proxy } from './proxy.ts'

const directoryOf = (...addresses: Address[]): PeerDirectory => ({ lookup: () => addresses, async *changes() {} })

/** The limit of a close is longer than that of a test. */
async function linked(): Promise<{ readonly a: AmstTransport; readonly b: AmstTransport; readonly proxy: Proxy }> {
  const b = await createTransport({ self: 'b', directory: directoryOf(), plaintext: true, listen: {} })
  const proxy = await openProxy(b.address ?? { host: '', port: 0 })
  const a = await createTransport({
    self: 'a',
    directory: directoryOf(proxy.address),
    plaintext: true,
    limits: { closeTimeoutMs: 600_000 },
  })
  onTestFinished(async () => void (await Promise.all([proxy.close(), a.close(), b.close()])))
  return { a, b, proxy }
}

test('a close does not wait for a peer that is frozen, but does for one that is slow', async () => {
  const transfers = [true, false].map(async (isFrozen) => {
    const { a, b, proxy } = await linked()
    const begun = new Promise<void>((resolve) =>
      b.receiveObject('slow', async (_from, object) => {
        resolve()
        await setTimeout(2000)
        for await (const _piece of object.stream);
      }),
    )
    const sent = a.sendObject('b', 'slow', new Uint8Array(10), { class: 'bulk' }).then(
      () => 'arrived',
      (error: { code: string }) => error.code,
    )
    await begun
    if (isFrozen) proxy.freeze()
    await a.close()
    return sent
  })
  expect(await Promise.all(transfers)).toEqual(['ERR_AMST_CLOSED', 'arrived'])
})
