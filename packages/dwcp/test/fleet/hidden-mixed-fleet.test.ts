// DWCP_THIRD_RELEASE names a build of 3.0.0, whose node and client run in this process beside today's.
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { eventually } from '@dwcp/compliance'
import { expect, test } from 'vitest'
import { kv, loadWorkload } from '../../src/index.ts'
import { Chain } from '../client/chain.ts'
import { type Build, openStage } from '../client/stage.ts'
import { hidden, identities, MOVE } from './hidden-nodes.ts'
import { acquainted } from './nodes.ts'

const RELEASED = process.env['DWCP_THIRD_RELEASE'] ?? ''

test.skipIf(RELEASED === '')('a released node and a released client work beside hidden nodes', { timeout: 300_000 }, async () => {
  const released: Build = await import(pathToFileURL(join(RELEASED, 'packages/dwcp/dist/index.js')).href)
  const as = await identities('old', 'a', 'b', 'app', 'former')
  const stage = openStage()
  const relay = await stage.node('op', as('op'))
  const startHidden = async (id: string) => stage.node(id, { ...as(id), ...(await hidden()), join: [relay.address] })
  const old = await stage.node('old', { ...as('old'), join: [relay.address] }, released)
  const [a, b] = await Promise.all([startHidden('a'), startHidden('b')])
  await acquainted(relay, old, a, b)
  await a.run(await loadWorkload('kv'), { id: 'store' })
  const chain = new Chain(await stage.client([relay], as('app')), { open: 4 })
  await chain.advance()
  // The released node still reads the records that name homes.
  expect(old.fleet.nodes().filter(({ capacity }) => capacity === undefined)).toEqual([])

  // The released client is told of homes that it cannot use, and gets its answer when the workload has left the hidden nodes.
  const answer = (await stage.client([relay], as('former'), released)).request('store', kv.count(), { timeoutMs: 240_000 })
  await a.migrate('store', 'b', MOVE)
  await chain.advance()
  await b.migrate('store', 'old', MOVE)
  expect((await answer).node).toBe('old')
  await old.migrate('store', 'b', MOVE)
  await chain.finish()

  // A node that goes back to the release reads an address book with homes: it finds the fleet without `join`.
  await a.close()
  const back = await stage.node('a', as('a'), released)
  await eventually(() => expect(back.fleet.nodes()).toContainEqual(expect.objectContaining({ id: 'op', state: 'alive' })))
})
