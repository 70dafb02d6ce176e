// Nodes run in this process, and the commands reach them by their control sockets. recovery.scenario.test.ts of @dwcp/sim has more.
import { join } from 'node:path'
import { startControl } from '@dwcp/control'
import { type DwcpNode, type NodeOptions, startNode } from '@dwcp/core'
import { inspectHost } from '@dwcp/core/machines'
import { kv, loadWorkload } from '@dwcp/core/samples'
import { reservePort } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { type Run, run } from './command-line.ts'
import { LONG, openHome, WAIT } from './durable-nodes.ts'

const KV = await loadWorkload('kv')

/** A group whose nodes keep their options, ports and directories through restarts. */
async function openGroup(voters: readonly string[], later: readonly string[] = [], protocol: 'raft' | 'pbft' = 'raft') {
  const home = await openHome()
  const ports = new Map<string, number>()
  for (const id of [...voters, ...later]) ports.set(id, await reservePort())
  const running = new Map<string, { node: DwcpNode; control: AsyncDisposable }>()
  const node = (id: string): DwcpNode => running.get(id)?.node ?? expect.unreachable(`${id} does not run`)
  const start = async (id: string, options: Partial<NodeOptions> = {}): Promise<DwcpNode> => {
    const started = await startNode({
      id,
      dataDirectory: join(home, id),
      plaintext: true,
      control: true,
      mode: 'datacenter',
      capacity: { cpuMilli: 8000, memoryBytes: 2 ** 32 },
      listen: { host: '127.0.0.1', port: ports.get(id) ?? 0 },
      peers: Object.fromEntries(voters.filter((other) => other !== id).map((other) => [other, `127.0.0.1:${ports.get(other)}`])),
      group: { members: voters.includes(id) ? voters : [], protocol },
      ...options,
    })
    running.set(id, { node: started, control: startControl(started) })
    return started
  }
  /** The nodes leave the group at the same moment, so that none of them hands anything over. */
  const stop = async (...ids: readonly string[]): Promise<void> => {
    const stopped = ids.flatMap((id) => running.get(id) ?? [])
    for (const id of ids) running.delete(id)
    await Promise.all(stopped.map((one) => one.node.group.close()))
    await Promise.all(stopped.map((one) => one.node.close().then(() => one.control[Symbol.asyncDispose]())))
    for (const { node: left } of running.values())
      await expect.poll(() => left.links().filter(({ peer, up }) => up && ids.includes(peer)), WAIT).toEqual([])
  }
  onTestFinished(() => stop(...running.keys()))
  await Promise.all(voters.map((id) => start(id)))
  for (const id of voters)
    await expect
      .poll(
        () =>
          node(id)
            .fleet.nodes()
            .filter(({ kinds }) => kinds),
        WAIT,
      )
      .toHaveLength(voters.length)
  const dwcp = (id: string, ...words: readonly string[]): Promise<Run> => run(...words, '--dir', join(home, id))
  /** Starts a store whose one replica is on `keeper`, and writes its name into it. */
  const store = async (id: string, owner: string, keeper?: string): Promise<void> => {
    const others = [...running.keys()].filter((one) => one !== owner && one !== keeper)
    for (const one of others) node(one).fleet.setDraining(true)
    const draining = (): readonly string[] =>
      node(owner)
        .fleet.nodes()
        .flatMap((one) => (one.isDraining ? [one.id] : []))
    await expect.poll(draining, WAIT).toEqual(others.toSorted())
    await node(owner).run(KV, { id, durable: { replicas: keeper === undefined ? 0 : 1 } })
    await expect.poll(() => node(owner).ownership.known(id)?.keepers, WAIT).toEqual(keeper === undefined ? [owner] : [owner, keeper])
    await put(owner, id, id)
    for (const one of others) expect((await dwcp(one, 'drain', '--undo')).stdout).toBe('the node takes workloads and copies again\n')
    await expect.poll(draining, WAIT).toEqual([])
  }
  const put = (at: string, id: string, value: string): Promise<unknown> =>
    node(at).request(id, kv.put('key', Buffer.from(value)), { timeoutMs: WAIT.timeout })
  const get = async (at: string, id: string): Promise<string> => {
    const { payload } = await node(at).request(id, kv.get('key'), { timeoutMs: WAIT.timeout })
    return Buffer.from(kv.decode(payload).value ?? []).toString()
  }
  const voting = (id: string): readonly string[] => node(id).group.status().members.incoming.toSorted()
  return { home, node, start, stop, dwcp, store, get, voting }
}

test('replace works from a member that does not lead, keeps a last copy unless it is forced, and can be repeated', LONG, async () => {
  const { node, start, stop, dwcp, store, get, voting } = await openGroup(['a', 'b', 'c'], ['d'])
  await store('copied', 'c', 'a')
  await store('only', 'c')
  await start('d')
  expect((await dwcp('a', 'cluster', 'replace', 'cc', 'd')).stderr).toContain('no node is called cc')
  expect((await dwcp('a', 'cluster', 'replace', 'c', 'd')).stderr).toContain('c still runs: run "dwcp cluster add d", then "dwcp drain"')
  await stop('c')
  expect(await get('a', 'copied')).toBe('copied')
  const follower = node('a').group.status().role === 'leader' ? 'b' : 'a'
  expect(await dwcp(follower, 'cluster', 'replace', 'c', 'd')).toMatchObject({
    status: 1,
    stdout: expect.stringContaining('only is lost: no survivor has a copy; no backup of it is known'),
    stderr: expect.stringContaining('ERR_CORE_DATA_AT_RISK'),
  })
  expect(await dwcp(follower, 'cluster', 'replace', 'c', 'd', '--force', '--dry-run')).toMatchObject({ status: 0 })
  expect([voting('a'), node('a').ownership.known('only')?.ended]).toEqual([['a', 'b', 'c'], undefined])
  for (const force of [['--force'], []])
    expect((await dwcp(follower, 'cluster', 'replace', 'c', 'd', ...force)).stdout).toContain(
      'd is a member of the group, and c is not\nc is buried\n',
    )
  expect(voting(follower)).toEqual(['a', 'b', 'd'])
  expect((await dwcp(follower, 'end', 'only')).status).toBe(0)
  await expect.poll(async () => (await dwcp('d', 'fleet', '--check')).stderr, WAIT).toBe('')
})

test('a second survivor joins a successor with its workloads, and a directory with workloads keeps its name', LONG, async () => {
  const { home, node, start, stop, dwcp, store, get } = await openGroup(['a', 'b'])
  await store('ledger', 'b')
  await node('a').ownership.grants()
  await stop('a', 'b')
  await expect(start('b', { id: 'renamed' })).rejects.toThrow(`${join(home, 'b')} belongs to the node b, and has ledger: start it as b`)
  await start('a', { group: { members: ['a'], cluster: 'second', recoverFromCluster: 'dwcp' } })
  await expect(start('b', { group: { members: [], cluster: 'second' } })).rejects.toThrow(
    /add --successor-of dwcp to take them along[^,]*$/,
  )
  const b = await start('b', { group: { members: [], cluster: 'second', recoverFromCluster: 'dwcp' } })
  expect(b.group.status().members.incoming).toEqual([])
  await node('a').kv
  expect((await dwcp('a', 'cluster', 'add', 'b')).status).toBe(0)
  expect(await get('b', 'ledger')).toBe('ledger')
})

test('recover refuses for a PBFT group, and names the other way', LONG, async () => {
  const { node, stop, dwcp } = await openGroup(['a', 'b', 'c', 'd'], [], 'pbft')
  await node('a').kv
  await stop('c', 'd')
  expect((await dwcp('a', 'cluster', 'recover', '--yes')).stderr).toMatch(/ERR_CORE_RECOVERY: under PBFT .*--successor-of/)
})

test.skipIf((await inspectHost()).problem)('replace warns of lost snapshots, and of a new host without machines', LONG, async () => {
  const { home, node, start, stop, dwcp } = await openGroup(['a'], ['old', 'fit', 'unfit'])
  for (const id of ['old', 'fit']) await start(id, { machines: home })
  await start('unfit')
  await expect
    .poll(
      () =>
        node('a')
          .fleet.nodes()
          .filter(({ kinds }) => kinds),
      WAIT,
    )
    .toHaveLength(4)
  expect((await dwcp('a', 'cluster', 'add', 'old', '--learner')).status).toBe(0)
  await stop('old')
  await expect
    .poll(
      () =>
        node('a')
          .fleet.nodes()
          .find(({ id }) => id === 'old')?.state,
      WAIT,
    )
    .toBe('gone')
  expect((await dwcp('a', 'cluster', 'replace', 'old', 'fit', '--dry-run')).stderr).toBe('dwcp: any snapshots on old are lost with it\n')
  expect(await dwcp('a', 'cluster', 'replace', 'old', 'unfit')).toMatchObject({
    status: 0,
    stderr: expect.stringContaining('start it with --machines'),
  })
})
