import { chmodSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { openTrustStore } from '../src/index.ts'
import { inOneStep } from '../src/record-file.ts'
import { cluster } from './place.ts'

/** Counts how often the content of a file `trust` is parsed from now on. */
function countParses(): () => number {
  const parse = vi.spyOn(JSON, 'parse')
  onTestFinished(() => parse.mockRestore())
  return () => parse.mock.calls.filter(([text]) => text.includes('"invitations"')).length
}

test('the stores of one directory parse each version once, and each tells its own listeners', async () => {
  const { trust, clock, directory, join: joinCluster } = await cluster()
  const { keyId } = await joinCluster('a')
  const parses = countParses()
  using second = await openTrustStore(directory, { clock })
  using third = await openTrustStore(directory, { clock })
  expect(parses()).toBe(0)
  const changes = [second, third].map((store) => store.changes()[Symbol.asyncIterator]().next())
  await trust.revoke('a')
  clock.jump(200)
  for (const change of changes) expect((await change).value).toEqual({ kind: 'revoked', nodeId: 'a', keyId })
  expect(parses()).toBe(1)
})

test('a store that is closed twice closes no other, and the last one leaves nothing in memory', async () => {
  const { trust, clock, directory } = await cluster()
  const parses = countParses()
  const second = await openTrustStore(directory, { clock })
  second[Symbol.dispose]()
  second[Symbol.dispose]()
  ;(await openTrustStore(directory, { clock }))[Symbol.dispose]()
  expect(parses()).toBe(0)
  trust[Symbol.dispose]()
  using _again = await openTrustStore(directory, { clock })
  expect(parses()).toBe(1)
})

test('what a refused step has changed reaches no other store', async () => {
  const { trust, clock, directory, join: joinCluster } = await cluster()
  await joinCluster('a')
  const step = inOneStep(directory, { clock }, async (options) => {
    using staged = await openTrustStore(directory, options)
    await staged.revoke('a')
    expect([staged, trust].map((store) => store.list().members.length)).toEqual([0, 1])
    throw new Error('refused')
  })
  await expect(step).rejects.toThrow('refused')
  expect(trust.list().revoked).toEqual([])
})

test('a file that others can read is refused, also while another store has it open', async () => {
  const { directory } = await cluster()
  chmodSync(join(directory, 'trust'), 0o644)
  await expect(openTrustStore(directory)).rejects.toMatchObject({ code: 'ERR_SECURITY_UNSAFE_FILE' })
})
