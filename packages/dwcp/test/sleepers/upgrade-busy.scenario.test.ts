// An upgrade lets through the calls that it waits for, and no single object stops it.
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { openStage } from '../client/stage.ts'
import { buildSource } from './builds.ts'

const LONG = { timeout: 180_000 }
const WAIT = { timeout: 60_000 }

interface Bank {
  transfer(): number
}

const bank = (sleeps: boolean, version: number): Promise<Uint8Array> =>
  buildSource(`import { program } from '@dwcp/program'
  export default class {
    static sleeps = ${sleeps}
    async transfer() {
      await new Promise((resolve) => setTimeout(resolve, 400))
      await program('bank', 'bob').relay('other')
      return ${version}
    }
    relay(workload) { return workload === 'other' ? program('other', 'cem').relay('bank') : program('bank', 'ann').look() }
    look() {}
  }`)

test.each([false, true])(
  'a call that comes back through other objects and workloads is not held back (sleeps: %s)',
  LONG,
  async (sleeps) => {
    const [first, second] = await Promise.all([bank(sleeps, 1), bank(sleeps, 2)])
    const node = await openStage().node('a')
    for (const id of ['bank', 'other']) await node.run(first, { id, durable: true })
    const ann = node.program<Bank>('bank', 'ann', { timeoutMs: 120_000 })
    await ann.transfer()
    const calls: Promise<unknown>[] = []
    const timer = setInterval(() => calls.push(ann.transfer().catch(String)), 100)
    try {
      await sleep(500)
      await node.upgrade('bank', second)
      // It is held back until those before it have ended, which they could not if their own calls were.
      expect(await ann.transfer()).toBe(2)
    } finally {
      clearInterval(timer)
    }
    expect((await Promise.all(calls)).join('')).toMatch(/^1+2*$/)
  },
)

test('an object that hangs, loops or throws in upgraded fails neither the dry run nor the upgrade, and is listed', LONG, async () => {
  const source = (more: string): string => `export default class {
    static sleeps = true; static isUnbounded = true
    kind = ''
    be(kind) { this.kind = kind }
    ${more}
  }`
  const upgraded = `upgraded({ kind }) { while (kind === 'loops'); if (kind === 'throws') throw new Error('no') }
    version() { return 2 }`
  const [first, second] = await Promise.all([buildSource(source('')), buildSource(source(upgraded))])
  const node = await openStage().node('a', { wasm: { stopTimeoutMs: 2500 } })
  await node.run(first, { id: 'w', durable: true })
  const object = (name: string) => node.program<{ be(kind: string): void; version(): number }>('w', name, { timeoutMs: 120_000 })
  const kinds = { a: 'throws', b: 'throws', c: 'throws', d: 'loops', e: 'sound' }
  for (const [name, kind] of Object.entries(kinds)) await object(name).be(kind)
  const tried = await node.operations.call('upgrade', { workload: 'w', module: Buffer.from(second).toString('base64'), dryRun: true })
  expect(JSON.stringify(tried)).toContain('it takes longer than 2500 ms')
  await node.upgrade('w', second)
  const objects = ['a', 'b', 'c', 'd'].map((name) => ({ name, notUpgraded: expect.stringContaining('static upgradesFrom') }))
  await expect.poll(() => node.operations.call('objects', { workload: 'w', notUpgraded: true }), WAIT).toMatchObject({ objects })
  expect(await object('e').version()).toBe(2)
})
