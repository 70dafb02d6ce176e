// The typed client in a group with a node of the last release. `npm run test:released` runs this.
import { manage } from '@dwcp/core/manage'
import { expect, test } from 'vitest'
import { twoBuilds } from './two-builds.ts'

const RELEASED = process.env['DWCP_RELEASED'] ?? ''
const WAIT = { timeout: 60_000 }
const { directoryOf, groupOf } = twoBuilds(RELEASED)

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

  const draining = async (): Promise<string[]> => (await released.nodes.list()).flatMap(({ id, isDraining }) => (isDraining ? id : []))
  await today.nodes.get('old').drain()
  await expect.poll(draining, WAIT).toEqual(['old'])
  await today.nodes.get('old').undrain()
  await expect.poll(draining, WAIT).toEqual([])
  await released.nodes.get('new').drain()
  await expect.poll(draining, WAIT).toEqual(['new'])
})
