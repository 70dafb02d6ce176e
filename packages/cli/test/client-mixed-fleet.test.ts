// The typed client in a group with a node of the last release. `npm run test:released` runs this.
import { join } from 'node:path'
import { manage } from '@dwcp/core/manage'
import { createApiClient } from '@dwcp/gateway/client'
import { buildProgram } from '@dwcp/program'
import { reservePort } from '@dwcp/sim'
import { expect, test, vi } from 'vitest'
import { twoBuilds } from './two-builds.ts'

const RELEASED = process.env['DWCP_RELEASED'] ?? ''
const WAIT = { timeout: 60_000 }
const { directoryOf, groupOf, start } = twoBuilds(RELEASED)

test.skipIf(RELEASED === '')('it works through a released node, and each node drains the other', { timeout: 180_000 }, async () => {
  const group = groupOf(['new', 'old'])
  await group.enter('today', 'new')
  await group.enter('released', 'old')
  await group.write('today', 'new')
  await using today = manage({ dir: directoryOf('new') })
  await using released = manage({ dir: directoryOf('old') })
  for (const fleet of [today, released])
    await expect.poll(async () => (await fleet.nodes.list()).filter(({ free }) => free !== undefined), WAIT).toHaveLength(2)
  const store = await released.programs.create({ name: 'store', program: 'kv' })
  await today.programs.get('store').waitFor('running')
  const options = { exceedDowntime: true, onProgress: () => undefined }
  expect(await today.programs.get('store').migrate('new', options)).toMatchObject({ from: 'old', to: 'new' })
  await expect.poll(() => store.info(), WAIT).toMatchObject({ node: 'new', status: 'running' })
  expect(await store.migrate('old', options)).toMatchObject({ from: 'new', to: 'old' })

  // The released node sends whole views and confirms nothing, and today's cannot ask it for a record.
  for (const fleet of [today, released]) {
    const events = fleet.events()[Symbol.asyncIterator]()
    await events.next()
    const brief = await today.programs.create({ name: 'brief', program: 'kv', on: 'old' })
    const until = async (kind: string): Promise<void> => {
      for (let event; event?.kind !== kind || event.workload !== 'brief';) event = (await events.next()).value
    }
    await until('workload-added')
    expect(await fleet.programs.get('brief').waitFor('running')).toBe('running')
    await brief.end()
    await until('workload-removed')
    await events.return?.()
  }
  await expect(released.lock('lead')).rejects.toMatchObject({ code: 'ERR_CORE_OLDER_NODE' })
  const lock = await today.lock('lead')
  const held = Promise.withResolvers<{ token: number }>()
  released.call('kv.lock', { name: 'lead' }, { onEvent: held.resolve }).catch(held.reject)
  await lock.release()
  expect((await held.promise).token).toBeGreaterThan(lock.token)

  const draining = async (): Promise<string[]> => (await released.nodes.list()).flatMap(({ id, isDraining }) => (isDraining ? id : []))
  await today.nodes.get('old').drain()
  await expect.poll(draining, WAIT).toEqual(['old'])
  await today.nodes.get('old').undrain()
  await expect.poll(draining, WAIT).toEqual([])
  await released.nodes.get('new').drain()
  await expect.poll(draining, WAIT).toEqual(['new'])
})

test.skipIf(RELEASED === '')('the API of a released node takes a class in one piece, and gives its log', { timeout: 180_000 }, async () => {
  const port = await reservePort()
  await start('released', 'old', ['node', '--group', 'old', '--api', `127.0.0.1:${port}`])
  const { token } = await vi.waitFor(() => manage({ dir: directoryOf('old') }).call('token.create', { name: 't', role: 'admin' }), WAIT)
  const client = createApiClient(`http://127.0.0.1:${port}`, { token })
  await vi.waitFor(() => client.call('status', {}), WAIT)
  const module = await buildProgram(join(import.meta.dirname, '../../gateway/test/room.ts'))
  await client.call('run', { id: 'room', module: Buffer.from(module).toString('base64') })
  await client.invoke('room', 'log', ['hello', 1])
  const firstOf = (name: string, args: object): Promise<unknown> =>
    client.call(name, args, { onEvent: (event) => Promise.reject(event) }).catch((thrown: unknown) => thrown)
  expect(await firstOf('logs.read', { workload: 'room', follow: true })).toMatchObject({ line: { text: 'hello' } })
  expect(await firstOf('state.watch', { map: 'm' })).toEqual({ event: 'watching' })
})
