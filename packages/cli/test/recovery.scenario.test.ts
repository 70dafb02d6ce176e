// Nodes run in this process, and the commands reach them by their control sockets.
import { cp, readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { startControl } from '@dwcp/control'
import { type DwcpNode, kv, loadWorkload, type NodeOptions, startNode } from '@dwcp/core'
import { reservePort } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { lastObject, type Run, run } from './command-line.ts'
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
  return { home, node, start, stop, dwcp, store, put, get, voting }
}

test('recover takes all survivors along, says what is lost, lasts through restarts, and shuts the lost members out', LONG, async () => {
  const { home, node, start, stop, dwcp, store, get, voting } = await openGroup(['a', 'b', 'c', 'd', 'e'])
  await store('mine', 'b')
  await store('copied', 'c', 'b')
  await store('gone', 'd', 'e')
  expect(await dwcp('a', 'backup', 'run', '--to', join(home, 'backups'))).toMatchObject({ status: 0 })
  await node('b').run(KV, { id: 'plain' })
  await node('c').run(KV, { id: 'fleeting' })
  expect((await dwcp('a', 'cluster', 'recover', '--yes')).stderr).toMatch(/ERR_CORE_RECOVERY: a majority of the voters answers/)

  // Only b of the survivors has the last write, and a has not applied its log since its restart.
  await stop('a')
  await (await node('b').kv).put('late', 'yes')
  await stop('c', 'd', 'e')
  await start('a')
  const { stdout: plan } = await dwcp('a', 'cluster', 'recover', '--dry-run')
  expect(plan).toMatch(/\nb +epoch 1, entry \d+, the newest +plain, mine/)
  expect(plan).toContain('copied resumes from its copy on b\nfleeting is lost: it is not durable\ngone is lost: no survivor has a copy')
  expect(plan).toContain('given up for good: c, d, e\nthis was a dry run')
  expect(await dwcp('a', 'cluster', 'recover')).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('(c, d, e)? Confirm it with --yes'),
  })
  await expect(node('a').operations.call('group.recover', { lost: ['c', 'd'] })).rejects.toThrow('are now c, d, e: nothing was changed')
  expect((await dwcp('b', 'cluster', 'recover', '--dry-run')).stdout).toMatch(
    /gone is lost: .*; the last backup is of 20.*, written by a to .*backups\n/,
  )
  expect(voting('b')).toHaveLength(5)

  expect((await dwcp('a', 'cluster', 'recover', '--yes')).stdout).toContain('the group continues with a, b\n')
  expect(voting('b')).toEqual(['a', 'b'])
  expect((await dwcp('a', 'kv', 'get', 'late')).stdout).toBe('yes\n')
  expect([await get('a', 'mine'), await get('b', 'copied'), await get('a', 'plain')]).toEqual(['mine', 'copied', ''])
  expect(node('b').ownership.known('gone')?.ended).toContain('declared dead')
  await expect.poll(async () => (await dwcp('a', 'fleet', '--check')).stderr, WAIT).toContain('gone is lost')
  expect((await dwcp('a', 'end', 'gone')).status).toBe(0)
  await expect.poll(async () => (await dwcp('a', 'fleet', '--check')).stderr, WAIT).toBe('')

  await stop('a', 'b')
  await Promise.all([start('a'), start('b')])
  expect([await get('a', 'mine'), await get('b', 'copied')]).toEqual(['mine', 'copied'])

  // These three are a majority of the former group.
  const back = await Promise.all(['c', 'd', 'e'].map((id) => start(id)))
  for (const lost of back) {
    await expect
      .poll(() => lost.operations.call('whoami').catch(String), WAIT)
      .toContain('was given up as lost when its group was recovered')
    expect(lost.group.status()).toMatchObject({ epoch: 1, appliedIndex: 0 })
  }
  await stop('a', 'b', 'c', 'd', 'e')
  await expect(start('d')).rejects.toMatchObject({ code: 'ERR_CORE_NO_MEMBER' })
  // The last copy is still there.
  await start('d', { group: { members: ['d'], cluster: 'rescue', recoverFromCluster: 'dwcp' } })
  expect(await get('d', 'gone')).toBe('gone')
})

test(
  'an interrupted recovery is finished by the same command, and a copy that the log does not list wins if it is the newest',
  LONG,
  async () => {
    const { home, node, start, stop, dwcp, store, put, get, voting } = await openGroup(['a', 'b', 'c', 'd'])
    await store('moved-on', 'c', 'a')
    // The copy goes to b, whose log then goes back to a time when it was not a keeper.
    await stop('b')
    await cp(join(home, 'b', 'consensus'), join(home, 'old-log'), { recursive: true })
    node('d').fleet.setDraining(true)
    await start('b')
    await expect
      .poll(
        () =>
          node('c')
            .fleet.nodes()
            .filter(({ isDraining, state }) => state === 'alive' && !isDraining),
        WAIT,
      )
      .toHaveLength(3)
    await stop('a')
    await expect.poll(() => node('c').ownership.known('moved-on')?.keepers, WAIT).toEqual(['c', 'b'])
    await put('c', 'moved-on', 'newer')
    await stop('b', 'c', 'd')
    await rm(join(home, 'b', 'consensus'), { recursive: true })
    await cp(join(home, 'old-log'), join(home, 'b', 'consensus'), { recursive: true })
    await Promise.all([start('a'), start('b')])

    // The caller gives up as soon as the next epoch has begun.
    const cancel = new AbortController()
    for (const id of ['a', 'b'])
      void (async () => {
        for await (const { epoch } of node(id).group.changes()) if (epoch > 1) return cancel.abort()
      })()
    const { lost, source } = lastObject({
      stdout: (await dwcp('a', 'cluster', 'recover', '--dry-run', '--json')).stdout.split('\n')[0] ?? '',
    })
    const first = String(source)
    await expect(node(first).operations.call('group.recover', { lost }, { signal: cancel.signal })).rejects.toThrow('aborted')
    expect(voting(first)).toEqual([first])
    await stop('a', 'b')
    await Promise.all([start('a'), start('b')])
    await node(first).kv

    expect(await dwcp(first === 'a' ? 'b' : 'a', 'cluster', 'recover', '--yes')).toMatchObject({ status: 0, stderr: '' })
    expect(voting(first)).toEqual(['a', 'b'])
    expect(await get('a', 'moved-on')).toBe('newer')
    expect(JSON.parse(await readFile(join(home, first, 'recovery.json'), 'utf8'))).toEqual({ cluster: 'dwcp', epoch: 2, lost: ['c', 'd'] })
    expect((await dwcp('a', 'cluster', 'recover', '--yes')).stdout).toContain('was recovered already')
  },
)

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

test('a buried node brings its last copies back, and each waits for revive or end, unless its name has begun anew', LONG, async () => {
  const { node, start, stop, dwcp, put, get } = await openGroup(['a', 'b', 'c'])
  for (const id of ['revived', 'crashed', 'ended', 'anew']) {
    await node('c').run(KV, { id, durable: { replicas: 0 } })
    await put('c', id, id)
  }
  await stop('c')
  await expect.poll(async () => (await dwcp('a', 'cluster', 'bury', 'c', '--force')).status, WAIT).toBe(0)
  await node('a').run(KV, { id: 'anew', durable: { replicas: 0 } })
  // A restore that fails takes an epoch, and replaces nothing.
  const { ownership } = node('a')
  await ownership.end(await ownership.create('revived', { durable: true }), 'could not begin: the disk is full')
  await start('c')
  await expect
    .poll(async () => (await dwcp('a', 'fleet')).stdout.match(/\w+(?= was lost, and this copy is left)/g)?.sort(), WAIT)
    .toEqual(['crashed', 'ended', 'revived'])
  expect((await dwcp('b', 'copies', 'revived')).stdout).toMatch(/revived +c +spare .*"dwcp revive revived" resumes from it/)

  expect(await dwcp('a', 'revive', 'revived')).toMatchObject({ status: 0, stderr: expect.stringContaining('copy that is left on c') })
  expect(await dwcp('b', 'end', 'ended')).toMatchObject({ status: 0, stderr: expect.stringContaining('gives up the lost state') })
  await expect.poll(async () => (await dwcp('a', 'copies', 'ended')).stderr, WAIT).toContain('no node that answers has a copy')
  expect((await dwcp('c', 'revive', 'ended')).status).not.toBe(0)
  expect((await dwcp('c', 'revive', 'anew')).stderr).not.toContain('copy that is left')
  // This is all that a revive has done if its node ends right after the first step.
  await node('c').ownership.create('crashed', { durable: true })
  await stop('c')
  await start('c')
  expect(await Promise.all(['revived', 'crashed', 'anew'].map((id) => get('a', id)))).toEqual(['revived', 'crashed', ''])
})

test('a member that was removed, and not buried, counts nowhere', LONG, async () => {
  const { home, node, start, stop, dwcp, store, put, get } = await openGroup(['a', 'b', 'c'], ['d'])
  await store('waiting', 'a', 'c')
  await store('last', 'c')
  await store('spare', 'c', 'b')
  // The copy on b is no longer listed, and lacks an answer.
  node('a').fleet.setDraining(true)
  await expect
    .poll(
      () =>
        node('c')
          .fleet.nodes()
          .find(({ id }) => id === 'a')?.isDraining,
      WAIT,
    )
    .toBe(true)
  await stop('b')
  await put('c', 'spare', 'newer')
  await stop('a', 'c')
  await Promise.all([start('a'), start('b')])
  await Promise.all([node('a').kv, node('b').kv])

  const removed = await dwcp('b', 'cluster', 'remove', 'c', '--force')
  expect(removed.stdout).toBe('c removed\n')
  expect(removed.stderr).toContain('without c, last is lost: no survivor has a copy')
  expect(removed.stderr).toContain('without c, spare loses its last answers: only an older copy on b is left')
  // A take-over does not wait for it, and it is replaced as a keeper.
  expect(await get('a', 'waiting')).toBe('waiting')
  await expect.poll(() => node('a').ownership.known('waiting')?.keepers, WAIT).toEqual(['a', 'b'])
  // A backup does not wait for it, and says what it lacks.
  const backup = await dwcp('a', 'backup', 'run', '--to', join(home, 'backups'), '--json')
  expect(lastObject(backup)['leftOut']).toContain('the workload last, whose node c is not in the group')

  // Its burial does not end a workload of which an older copy is left.
  expect((await dwcp('a', 'cluster', 'bury', 'c', '--force')).stderr).toContain('without c, last is lost')
  expect(node('a').ownership.known('last')?.ended).toBeDefined()
  await expect.poll(() => node('a').ownership.known('spare'), WAIT).toMatchObject({ owner: 'b' })
  // The group's record comes first, and b starts the workload once it has seen that.
  await expect.poll(() => node('b').workloads('spare')[0]?.state, WAIT).toBe('running')
  await node('b').end('spare')
  await node('a').fleet.end('last')
  // It is not missed.
  await expect.poll(async () => (await dwcp('a', 'fleet', '--check')).stderr, WAIT).toBe('')

  // A removed node that still runs is no target, no candidate for a copy, and no copy that would make a removal safe.
  await start('d')
  expect((await dwcp('b', 'cluster', 'add', 'd')).status).toBe(0)
  await store('left', 'a', 'd')
  node('b').fleet.setDraining(true)
  await node('a').run(KV, { id: 'held', durable: { replicas: 1, whenFewer: 'wait' } })
  await expect.poll(() => node('a').ownership.known('held')?.keepers, WAIT).toEqual(['a', 'd'])
  expect((await dwcp('b', 'cluster', 'remove', 'd')).status).toBe(0)
  await expect.poll(() => node('a').ownership.known('left')?.keepers, WAIT).toEqual(['a'])
  await expect(node('a').migrate('left', 'd')).rejects.toMatchObject({ code: 'ERR_CORE_NO_MEMBER' })
  await expect(node('a').migrate('left', 'auto')).rejects.toThrow('not in the group')
  await expect.poll(() => node('a').workloads('held')[0]?.durable?.keepers, WAIT).toEqual(['a'])
  expect(lastObject(await dwcp('b', 'cluster', 'status', '--json'))['answering']).toEqual(['a', 'b'])
  await stop('d')
  expect(await node('a').operations.call('fleet-security')).toMatchObject({ nodes: [{ id: 'a' }, { id: 'b' }] })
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
