// A fleet is upgraded node by node, so nodes of the last release and of today must work together. `npm run test:released` runs this.
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import * as core from '@dwcp/core'
import { manage } from '@dwcp/core/manage'
import { kv } from '@dwcp/core/samples'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { type Build, testMovesBetweenBuilds, twoBuilds } from './two-builds.ts'

const RELEASED = process.env['DWCP_RELEASED'] ?? ''
const PATIENCE = { timeout: 60_000, interval: 200 }

/**
 * Lets a client of this build raise a number in the workload `store` by compare-and-swap, without a pause. If an answer is lost or a
 * request is carried out twice, the next one is refused. The result waits for one more answer, and throws if any has failed.
 */
async function keepCounting(build: Build, { connectClient }: typeof core, nodes: readonly string[]): Promise<() => Promise<void>> {
  const client = await connectClient({ nodes, plaintext: true })
  let count = 0
  let isOver = false
  const raise = async (): Promise<void> => {
    const swap = kv.cas(build, count === 0 ? undefined : Buffer.from(`${count}`), Buffer.from(`${count + 1}`))
    expect(kv.decode((await client.request('store', swap, { timeoutMs: 120_000 })).payload).status, `request ${count} of ${build}`).toBe(
      'done',
    )
    count++
    await new Promise((resolve) => setTimeout(resolve, 20))
  }
  const counting = (async () => {
    // oxlint-disable-next-line no-unmodified-loop-condition -- The end of the test sets it.
    while (!isOver) await raise()
  })()
  counting.catch(() => undefined)
  onTestFinished(async () => {
    isOver = true
    await client[Symbol.asyncDispose]()
  })
  return async () => {
    const before = count
    await Promise.race([counting, vi.waitUntil(() => count > before + 1, PATIENCE)])
  }
}

describe.skipIf(RELEASED === '')('with nodes of the last release', () => {
  const builds = twoBuilds(RELEASED)
  const { directoryOf, dwcp, groupOf } = builds
  const on = (build: Build, id: string, ...words: readonly string[]): Promise<string> => dwcp(build, ...words, '--dir', directoryOf(id))
  const load = async (build: Build): Promise<typeof core> =>
    build === 'today' ? core : import(pathToFileURL(join(RELEASED, 'packages/dwcp/dist/index.js')).href)

  testMovesBetweenBuilds(builds)

  test('a group with a durable workload and shared state is upgraded while clients write, and goes back', {
    timeout: 600_000,
  }, async () => {
    const ids = ['a', 'b', 'c']
    const { addresses, enter, replace, stop, write } = groupOf(ids)
    for (const id of ids) await enter('released', id)
    await on('released', 'a', 'start', 'kv', '--id', 'store', '--durable', '--replicas', '2')
    const counters = await Promise.all([
      keepCounting('released', await load('released'), addresses()),
      keepCounting('today', core, addresses()),
    ])
    let step = 0
    const expectAllWell = async (build: Build, id: string): Promise<void> => {
      const value = `step ${++step}`
      await write(build, id)
      await on(build, id, 'state', 'set', 'strong', 'key', value, '--strong')
      await on(build, id, 'state', 'set', 'eventual', value, id)
      const eventual = await on(build, id, 'state', 'list', 'eventual')
      expect(eventual.match(/step/g)).toHaveLength(step)
      for (const other of ids.filter((one) => one !== id)) {
        expect(await on(build, other, 'state', 'get', 'strong', 'key', '--strong')).toBe(`${value}\n`)
        await expect.poll(() => on(build, other, 'state', 'list', 'eventual'), PATIENCE).toBe(eventual)
      }
      for (const counted of counters) await counted()
    }
    const moveTo = async (id: string, from: string): Promise<void> => {
      const seen = (): Promise<string> => on('today', id, 'ps')
      await expect.poll(async () => /running.*3\/3/.test(await on('today', from, 'ps')), PATIENCE).toBe(true)
      await on('today', from, 'migrate', 'store', '--to', id, '--exceed-downtime')
      await expect.poll(seen, PATIENCE).toMatch(/running.*3\/3/)
    }
    await expectAllWell('released', 'a')

    // A keeper of today follows an owner of the release, gets the workload from it, and gives it back.
    await replace('today', 'b')
    await expectAllWell('today', 'b')
    await moveTo('b', 'a')
    await expectAllWell('released', 'c')
    await moveTo('a', 'b')

    // The owner is drained as it stops.
    await replace('today', 'a')
    await expectAllWell('today', 'a')

    // An owner of the release crashes, and a keeper of today goes on from the records that it was sent.
    const owner = async (): Promise<string> => JSON.parse(await on('today', 'a', 'fleet', '--json')).workloads[0].node
    if ((await owner()) !== 'c') await moveTo('c', await owner())
    await stop('c', 'SIGKILL')
    for (const counted of counters) await counted()
    await enter('today', 'c')
    await expectAllWell('today', 'c')

    // Two members go back, and one of them takes over from an owner of today.
    await replace('released', 'b')
    await expectAllWell('released', 'b')
    if ((await owner()) !== 'a') await moveTo('a', await owner())
    await replace('released', 'c')
    await expect.poll(() => on('today', 'a', 'ps'), PATIENCE).toMatch(/running.*3\/3/)
    await stop('a', 'SIGKILL')
    for (const counted of counters) await counted()
  })

  test('a PBFT group is upgraded member by member', { timeout: 300_000 }, async () => {
    const ids = ['a', 'b', 'c', 'd']
    const { enter, replace, write } = groupOf(ids)
    for (const id of ids) await enter('released', id)
    await write('released', 'a')
    await on('released', 'a', 'cluster', 'switch', 'pbft')
    for (const id of ids) {
      await replace('today', id)
      await write('today', id)
    }
    expect(JSON.parse(await on('today', 'd', 'cluster', 'status', '--json'))).toMatchObject({ protocol: 'pbft', epoch: 2, evidence: [] })
  })

  test('a move from and to a node of the release is a job, and the client still orders moves through that node', async () => {
    const start = async (build: Build, contacts: readonly core.DwcpNode[]): Promise<core.DwcpNode> => {
      const { startNode } = await load(build)
      return startNode({ id: build, dataDirectory: directoryOf(build), plaintext: true, join: contacts.map(({ address }) => address) })
    }
    await using old = await start('released', [])
    await using today = await start('today', [old])
    await vi.waitUntil(() => [today, old].every(({ fleet }) => fleet.nodes().filter(({ capacity }) => capacity).length === 2), PATIENCE)
    const store = await manage(today).programs.create({ name: 'store', program: 'kv', on: 'today' })
    for (const to of ['released', 'today'])
      for (const _ of ['first', 'repeated']) expect(await store.migrate(to, { key: to, exceedDowntime: true })).toMatchObject({ to })
    expect(await manage(today).jobs.list()).toMatchObject(['today', 'released'].map((key) => ({ key, node: 'today', state: 'succeeded' })))
    const throughOld = manage(old).workloads.get('store')
    await expect(throughOld.migrate('released', { key: 'own' })).rejects.toMatchObject({ code: 'ERR_CORE_OPERATION' })
    expect(await throughOld.migrate('released', { exceedDowntime: true })).toMatchObject({ to: 'released' })
  })

  test('nodes of both builds edit one document', async () => {
    const start = async (build: Build, contacts: readonly core.DwcpNode[]): Promise<core.DwcpNode> => {
      const { startNode } = await load(build)
      return startNode({ id: build, dataDirectory: directoryOf(build), plaintext: true, join: contacts.map(({ address }) => address) })
    }
    await using old = await start('released', [])
    await using today = await start('today', [old])
    const theirs = old.state.document('rules')
    const ours = today.state.document('rules')
    await theirs.editText('notes', () => 'kind')
    await expect.poll(() => ours.read(), PATIENCE).toEqual({ notes: 'kind' })
    await Promise.all([theirs.editText('notes', (text) => `Be ${text}`), ours.editText('notes', (text) => `${text}.`)])
    await ours.change((draft) => void Object.assign(draft, { banned: ['eve'] }))
    for (const document of [theirs, ours])
      await expect.poll(() => document.read(), PATIENCE).toEqual({ notes: 'Be kind.', banned: ['eve'] })
  })
})
