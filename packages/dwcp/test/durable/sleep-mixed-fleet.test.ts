// DWCP_THIRD_RELEASE names a build of 3.0.0. Its nodes keep and take over the workloads that sleep on today's.
import { join } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { eventually } from '@dwcp/compliance'
import { reservePort } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { type DwcpNode, formatAddress } from '../../src/index.ts'
import { loadWorkload } from '../../src/samples.ts'
import { type Build, openStage } from '../client/stage.ts'
import { Counter } from './counter.ts'

const RELEASED = process.env['DWCP_THIRD_RELEASE'] ?? ''
const members = ['a', 'b', 'c']
const TAKE_OVER_MS = 3000
const statusOn = (node: DwcpNode) => node.workloads().find(({ id }) => id === 'store')

test.skipIf(RELEASED === '')('older keepers hear the heartbeats of a sleeper, and take it over', { timeout: 180_000 }, async () => {
  const older: Build = await import(pathToFileURL(join(RELEASED, 'packages/dwcp/dist/index.js')).href)
  const stage = openStage()
  const peers = Object.fromEntries(await Promise.all(members.map(async (id) => [id, { host: '127.0.0.1', port: await reservePort() }])))
  const options = (id: string) => ({ peers, listen: peers[id], group: { members } })
  const [a, b, c] = await Promise.all([
    stage.node('a', { ...options('a'), wasm: { sleepAfterMs: 50 } }),
    stage.node('b', options('b'), older),
    stage.node('c', options('c'), older),
  ])
  const program = await loadWorkload('kv')
  await eventually(() => a.run(program, { id: 'store', durable: { replicas: 2, takeOverMs: TAKE_OVER_MS } }))
  const counter = await Counter.connect([a, b, c].map(({ address }) => formatAddress(address)))
  await counter.raise()
  await eventually(() => expect(statusOn(a)?.durable).toMatchObject({ isAsleep: true, keepers: { length: 3 } }))
  await eventually(() => expect(b.fleet.workloads()).toMatchObject([{ id: 'store', node: 'a', durable: { condition: 'running' } }]))
  // Nothing may happen in this time. Keepers that heard no heartbeat would take over.
  await wait(TAKE_OVER_MS + 1000)
  expect(statusOn(a)).toMatchObject({ state: 'running', epoch: 1, durable: { isAsleep: true } })
  await a.close()
  await counter.raise()
  expect([b, c].map((node) => statusOn(node)?.state)).toContain('running')
})
