import { randomBytes } from 'node:crypto'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Group, joinGroup, type Kv, openKv, openWal } from '@dwcp/acp'
import { createTransport } from '@dwcp/amst'
import { reservePort } from '@dwcp/sim'
import { expect, onTestFinished, test, vi } from 'vitest'
import { openRelay, type Relay } from './relay.ts'

const STORE_MIB = Number(process.env['DWCP_STORE_MIB'] ?? 64)
const VALUE_BYTES = 2 ** 18
const STEP_BYTES = (STORE_MIB * 2 ** 20) / 16

test(`a store of ${STORE_MIB} MiB gets to a new member over connections that are cut, without beginning again`, {
  timeout: 600_000,
}, async () => {
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-state-'))
  onTestFinished(() => rm(directory, { recursive: true }))
  const ports: Record<string, number> = { a: await reservePort(), b: await reservePort() }
  const relays: Record<string, Relay> = {}
  /** How much of the snapshot was left at each attempt. */
  const lengths: number[] = []
  // The cuts follow what the member has taken. What has passed the relays is ahead of that by an amount that depends on the host's load.
  const cutAfterSteps = (takenBytes: number): void => {
    // A session can outlive a cut, so the cuts go on until the attempt has ended.
    if (lengths.length < 4 && takenBytes >= STEP_BYTES) for (const relay of Object.values(relays)) relay.cut()
  }
  for (const [id, port] of Object.entries(ports)) {
    const relay = await openRelay(port, () => undefined)
    onTestFinished(() => relay[Symbol.asyncDispose]())
    relays[id] = relay
  }
  const comeIn = async (id: string): Promise<{ readonly group: Group; readonly kv: Kv }> => {
    const transport = await createTransport({
      self: id,
      plaintext: true,
      domainOf: () => 'trusted',
      listen: { host: '127.0.0.1', port: ports[id] ?? 0 },
      directory: { lookup: (node) => [{ host: '127.0.0.1', port: relays[node]?.port ?? 0 }], async *changes() {} },
    })
    const send = transport.sendObject.bind(transport)
    vi.spyOn(transport, 'sendObject').mockImplementation((to, channel, object, options) => {
      lengths.push(Object(object).lengthBytes)
      return send(to, channel, object, {
        ...options,
        onProgress(progress) {
          options?.onProgress?.(progress)
          cutAfterSteps(progress.ackedBytes)
        },
      })
    })
    const storage = await openWal(join(directory, id))
    const group = await joinGroup({ members: id === 'a' ? ['a'] : [], transport, storage, snapshotEntries: STORE_MIB })
    onTestFinished(async () => {
      await group.close()
      await transport.close()
      await storage.close()
    })
    return { group, kv: await openKv(group) }
  }
  const { group, kv } = await comeIn('a')
  await kv.configure({ storeBytesMax: 4 * 2 ** 30 })
  const values = Array.from({ length: (STORE_MIB * 2 ** 20) / VALUE_BYTES }, () => randomBytes(VALUE_BYTES))
  for (const [at, value] of values.entries()) await kv.put(`${at}`, value)
  const opened = comeIn('b')
  await group.reconfigure({ addLearners: ['b'] })
  const other = await opened
  for (const [at, value] of values.entries()) {
    const entry = await other.kv.get(`${at}`, { stale: true })
    expect(Buffer.from(entry?.value ?? []).equals(value)).toBe(true)
  }
  expect(lengths).toHaveLength(4)
  for (const at of [1, 2, 3]) expect(Number(lengths[at - 1]) - Number(lengths[at])).toBeGreaterThan(0.99 * STEP_BYTES)
})
