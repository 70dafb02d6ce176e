// What a node does so that a class gives out no random value twice, and keeps the hashes that it has stored.
import { Readable } from 'node:stream'
import { decodeResult, encodeCall } from '@dwcp/program/internal/wire'
import type { DurableWorkload } from '@dwcp/wasm/durable'
import { describe, expect, test } from 'vitest'
import { openStore, run, started } from '../durable/store-lab.ts'
import { buildSource } from './exports.ts'

const SOURCE = `export default class {
  static sleeps = SLEEPS
  async draw() {
    const { publicKey } = await crypto.subtle.generateKey({ name: 'ECDH', namedCurve: 'P-256' }, true, ['deriveBits'])
    const point = new Uint8Array(await crypto.subtle.exportKey('raw', publicKey))
    return [Math.random(), crypto.randomUUID(), crypto.getRandomValues(new Uint8Array(12)).join(), point.join()]
  }
  hash(key, salt) { return crypto.subtle.deriveBits({ name: 'PBKDF2', hash: 'SHA-512', salt, iterations: 1 }, key, 256) }
}`

async function draw(workload: DurableWorkload, sequence: number): Promise<unknown[]> {
  const payload = encodeCall({ object: 'ann', method: 'draw', args: [] })
  return decodeResult(await workload.request({ client: 'c', sequence, payload })) as unknown[]
}

describe.each([
  ['a shared heap', await buildSource(SOURCE, false)],
  ['objects that sleep', await buildSource(SOURCE, true)],
])('a class with %s', { timeout: 120_000 }, (_kind, module) => {
  test('draws other random values after each start from a backup, and the same after a hand-over', async () => {
    await using store = await openStore()
    const original = await run(store, module)
    const drawn = await draw(original, 1)
    const parts: Uint8Array[] = []
    await original.copy(async (bytes) => {
      for await (const part of bytes) parts.push(Buffer.from(part))
    })
    const restore = (id: string, more = {}) => started(store.restore(Readable.from(parts), { id, epoch: 1, ...more }))
    const next = await draw(original, 2)
    for (const id of ['one', 'two']) {
      const copy = await restore(id)
      drawn.push(...(await draw(copy, 2)))
      // A dry run replays the log, and fails if that gives other answers.
      await copy.tryUpgrade(module)
    }
    expect(new Set([...drawn, ...next]).size).toBe(16)
    expect(await draw(await restore('handed-over', { life: 'same' }), 2)).toEqual(next)
  })

  test('warns at the upgrade from a build whose crypto.subtle has ignored its options', async () => {
    // Builds of 3.2.0 have no list of that name.
    const former = Buffer.from(module)
    former.write('"unread"', former.lastIndexOf('"subtle"'))
    await using store = await openStore()
    const workload = await run(store, former)
    const warned = { warnings: [expect.stringContaining('crypto.subtle ignored the hash of PBKDF2;')] }
    expect(await workload.tryUpgrade(module)).toMatchObject(warned)
    const reports: unknown[] = []
    await workload.upgrade(module, { onReport: (report) => reports.push(report) })
    expect(reports).toMatchObject([warned])
    expect(await workload.tryUpgrade(module)).toMatchObject({ warnings: [] })
  })
})
