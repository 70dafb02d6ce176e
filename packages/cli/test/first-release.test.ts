// Nodes of the first release, commit 4e39338, work together with today's. `npm run test:long` builds that release.
import { once } from 'node:events'
import { describe, expect, test } from 'vitest'
import { testMovesBetweenBuilds, twoBuilds } from './two-builds.ts'

const RELEASED = process.env['DWCP_FIRST_RELEASE'] ?? ''
const builds = twoBuilds(RELEASED)
const { ask, directoryOf, dwcp, groupOf, start } = builds

describe.skipIf(RELEASED === '')('with nodes of the first release', () => {
  test('their clients use a durable workload, and their nodes refuse to start one', { timeout: 120_000 }, async () => {
    const [a] = await Promise.all([start('today', 'a', ['node']), start('released', 'b', ['node'])])
    const startOn = (id: string): Promise<string> => dwcp('today', 'start', 'kv', '--id', 'store', '--durable', '--dir', directoryOf(id))
    await expect(startOn('b')).rejects.toThrow('ERR_CLI_CONTROL')
    await startOn('a')
    expect(await ask('released', a.address, 'key', 'kept')).toBe('kept')
    a.child.kill('SIGKILL')
    await once(a.child, 'exit')
    expect(await ask('released', (await start('today', 'a', ['node'])).address, 'key')).toBe('kept')
  })

  testMovesBetweenBuilds(builds)

  test('the fleet lists a node of the release, moves a workload to it, and leads its clients', { timeout: 120_000 }, async () => {
    const a = await start('today', 'a', ['node', '--capacity', 'cpu=0'])
    const old = await start('released', 'old', ['node'])
    await start('today', 'b', ['node', '--join', a.address, '--peer', `old=${old.address}`])
    const onA = (...words: readonly string[]): Promise<string> => dwcp('today', ...words, '--dir', directoryOf('a'))
    const listed = async (): Promise<unknown> => JSON.parse(await onA('fleet', '--json')).nodes
    const members = ['a', 'b'].map((id) => ({ id, state: 'alive' }))
    await expect.poll(listed, { timeout: 30_000 }).toMatchObject([...members, { id: 'old', state: 'alive', gossips: false }])
    expect(await onA('start', 'kv', '--id', 'store', '--on', 'auto')).toContain('store runs on b')
    expect(await ask('released', a.address, 'first', 'one')).toBe('one')
    await expect(onA('migrate', 'store', '--to', 'auto')).rejects.toThrow('old: its version does not report its room')
    await onA('migrate', 'store', '--to', 'old')
    expect(await ask('today', old.address, 'first')).toBe('one')
    await expect(dwcp('today', 'fleet', '--dir', directoryOf('old'))).rejects.toThrow('another version')
    old.child.kill('SIGTERM')
    await expect.poll(listed, { timeout: 30_000 }).toMatchObject([...members, { id: 'old', state: 'gone' }])
  })

  test('a group is upgraded member by member, and one goes back', { timeout: 300_000 }, async () => {
    const ids = ['a', 'b', 'c']
    const { enter, replace, write } = groupOf(ids)
    for (const id of ids) await enter('released', id)
    await write('released', 'a')
    for (const id of ids) {
      await replace('today', id)
      await write('today', id)
      await write('released', id)
    }
    await replace('released', 'b')
    await write('released', 'b')
    await write('today', 'c')
  })

  test('a group switches to PBFT only when none of its members runs the release, which then refuses its directory', {
    timeout: 300_000,
  }, async () => {
    const ids = ['a', 'b', 'c', 'd']
    const { enter, replace, stop, write } = groupOf(ids)
    const on = (id: string, ...words: readonly string[]): Promise<string> => dwcp('today', 'cluster', ...words, '--dir', directoryOf(id))
    for (const id of ids) await enter('released', id)
    await write('released', 'a')
    for (const id of ['a', 'b', 'c']) await replace('today', id)
    await write('today', 'a')
    await expect(on('a', 'switch', 'pbft')).rejects.toThrow('"d" runs a build without PBFT')
    await expect(on('d', 'switch', 'pbft')).rejects.toThrow('"d" runs a build without PBFT')
    expect(await on('d', 'status')).toContain('protocol raft, epoch 1')
    await replace('today', 'd')
    await write('today', 'd')
    expect(JSON.parse(await on('d', 'status', '--json'))).toMatchObject({ protocol: 'raft', epoch: 1 })

    await on('b', 'switch', 'pbft')
    await write('released', 'd')
    await stop('d')
    const { keys } = JSON.parse(await on('a', 'status', '--json'))
    const words = ['node', '--node-id', 'd', '--dir', directoryOf('d'), '--listen', '127.0.0.1:0', '--group', ids.join(',')]
    await expect(dwcp('released', ...words)).rejects.toMatchObject({ code: 1, stderr: expect.stringContaining('ERR_ACP_') })
    await enter('today', 'd')
    await write('today', 'd')
    // A member whose log is damaged loses its key, and gets a new one in another epoch.
    expect(JSON.parse(await on('d', 'status', '--json'))).toMatchObject({ protocol: 'pbft', epoch: 2, keys, problem: null, evidence: [] })

    // The member is rolled back as soon as it has a leader under Raft.
    await on('d', 'switch', 'raft')
    await replace('released', 'd')
    await write('released', 'd')
  })
})
