// What recover, bury and remove do with each copy that is left.
import { expect } from 'vitest'
import type { Fleet } from '../../src/fleet/fleet.ts'
import type { NodeHost } from '../../src/fleet/node-host.ts'
import { KV_PATH } from '../../src/fleet/workload.ts'
import { inGroup, operate, says, soon } from './in-group.ts'
import { get, grantOn, kill, put, release, restart, setDraining, store, votersOn } from './stores.ts'

const linesOf = ({ story }: Fleet, { name }: NodeHost): string => story.lines.filter((line) => line.includes(` ${name} `)).join('\n')
const regroup = (node: NodeHost, group: string): void => void (node.flags = `${node.flags?.replace(/ --group \S+/, '')} --group ${group}`)

inGroup(
  'recover takes all survivors along, says what is lost, lasts through restarts, and shuts the lost members out',
  async (fleet, a, b, c, d, e) => {
    await store(fleet, 'mine', b)
    await store(fleet, 'copied', c, b)
    await store(fleet, 'gone', d, e)
    await says(a, 'backup run --to backups', 0)
    await says(b, 'start kv --id plain', 0)
    await says(c, 'start kv --id fleeting', 0)
    await says(a, 'cluster recover --yes', 1, 'ERR_CORE_RECOVERY: a majority of the voters answers')

    // Only n1 of the survivors has the last write, and n0 has not applied its log since its restart.
    kill(a)
    await says(b, 'kv put late yes', 0)
    kill(c, d, e)
    await restart(fleet, a)
    const plan = await says(a, 'cluster recover --dry-run', 0, /\nn1 +epoch 1, entry \d+, the newest +plain, mine/)
    expect(plan).toContain('copied resumes from its copy on n1\nfleeting is lost: it is not durable\ngone is lost: no survivor has a copy')
    expect(plan).toContain('given up for good: n2, n3, n4\nthis was a dry run')
    await says(a, 'cluster recover', 2, '(n2, n3, n4)? Confirm it with --yes')
    await expect(operate(a, 'group.recover', { lost: ['n2', 'n3'] })).rejects.toThrow('are now n2, n3, n4: nothing was changed')
    await says(b, 'cluster recover --dry-run', 0, /gone is lost: .*; the last backup is of 20.*, written by n0 to .*backups\n/)
    expect(votersOn(b)).toHaveLength(5)

    await says(a, 'cluster recover --yes', 0, 'the group continues with n0, n1\n')
    expect(votersOn(b)).toEqual(['n0', 'n1'])
    await says(a, 'kv get late', 0, /^yes\n$/)
    expect([await get(a, 'mine'), await get(b, 'copied'), await get(a, 'plain')]).toEqual(['mine', 'copied', ''])
    expect(grantOn(b, 'gone')?.ended).toContain('declared dead')
    await soon(fleet, () => says(a, 'fleet --check', 1, 'gone is lost'))
    await says(a, 'end gone', 0)
    await soon(fleet, () => says(a, 'fleet --check', 0))

    kill(a, b)
    await restart(fleet, a, b)
    expect([await get(a, 'mine'), await get(b, 'copied')]).toEqual(['mine', 'copied'])

    // These three are a majority of the former group.
    await release(c, d, e)
    for (let leftMs = 5000; leftMs > 0; leftMs -= 10) {
      await fleet.simulation.sleep(10)
      for (const lost of [c, d, e]) expect(lost.peek(({ group }) => group.status().appliedIndex) ?? 0).toBe(0)
    }
    for (const lost of [c, d, e]) expect(linesOf(fleet, lost)).toContain('was given up as lost when its group was recovered')
    kill(a, b, c, d, e)
    const told = linesOf(fleet, d).length
    await release(d)
    await soon(fleet, () => expect(linesOf(fleet, d).slice(told)).toContain('ERR_CORE_NO_MEMBER'))
    // The last copy is still there.
    kill(d)
    regroup(d, 'n3 --cluster rescue --successor-of dwcp')
    await restart(fleet, d)
    expect(await get(d, 'gone')).toBe('gone')
  },
  { nodes: 5 },
)

inGroup(
  'an interrupted recovery is finished by the same command, and a copy that the log does not list wins if it is the newest',
  async (fleet, a, b, c, d) => {
    await store(fleet, 'moved-on', c, a)
    // The copy goes to n1, whose log then goes back to a time when it was not a keeper.
    kill(b)
    const restoreLog = b.host.disk.snapshot(/\/consensus\//)
    await setDraining(fleet, true, d)
    await restart(fleet, b)
    kill(a)
    await soon(fleet, () => expect(grantOn(c, 'moved-on')?.keepers).toEqual(['n2', 'n1']))
    await put(c, 'moved-on', 'newer')
    kill(b, c, d)
    restoreLog()
    await restart(fleet, a, b)

    const { lost, source } = JSON.parse((await says(a, 'cluster recover --dry-run --json', 0)).split('\n')[0] ?? '')
    const [first, second] = source === a.name ? [a, b] : [b, a]
    const recovered = first.call(({ group, operations }) => {
      // The caller gives up as soon as the next epoch has begun.
      const cancel = new AbortController()
      void (async () => {
        for await (const { epoch } of Object(group).changes()) if (epoch > 1) return cancel.abort()
      })()
      return operations.call('group.recover', { lost }, { signal: cancel.signal })
    })
    await expect(recovered).rejects.toThrow('aborted')
    expect(votersOn(first)).toEqual([first.name])
    kill(a, b)
    await restart(fleet, a, b)

    await says(second, 'cluster recover --yes', 0)
    expect(first.peek(({ group }) => group.status().epoch)).toBe(2)
    expect(votersOn(first)).toEqual(['n0', 'n1'])
    expect(await get(a, 'moved-on')).toBe('newer')
    const [, note = expect.unreachable()] = [...first.host.disk.walk('/')].find(([path]) => path.endsWith('/recovery.json')) ?? []
    const bytes = Buffer.alloc(note.sizeBytes)
    note.read(bytes, 0)
    expect(JSON.parse(bytes.toString())).toEqual({ cluster: 'dwcp', epoch: 2, lost: ['n2', 'n3'] })
    await says(a, 'cluster recover --yes', 0, 'was recovered already')
  },
  { nodes: 4 },
)

inGroup(
  'a buried node brings its last copies back, and each waits for revive or end, unless its name has begun anew',
  async (fleet, a, b, c) => {
    for (const id of ['revived', 'crashed', 'ended', 'anew']) await store(fleet, id, c)
    kill(c)
    await soon(fleet, () => says(a, 'cluster bury n2 --force', 0))
    await says(a, 'end anew', 0, 'gives up the lost state')
    await a.call(async (node) => {
      await node.run(a.product.installed(KV_PATH) ?? {}, { id: 'anew', durable: { replicas: 0 } })
      // A restore that fails takes an epoch, and replaces nothing.
      await node.ownership.end(await node.ownership.create('revived', { durable: true }), 'could not begin: the disk is full')
    })
    await restart(fleet, c)
    await soon(fleet, async () => {
      const left = (await says(a, 'fleet', 0)).match(/\w+(?= was lost, and this copy is left)/g)
      expect(left?.sort()).toEqual(['crashed', 'ended', 'revived'])
    })
    await says(b, 'copies revived', 0, /revived +n2 +spare .*"dwcp revive revived" resumes from it/)

    await says(a, 'revive revived', 0, 'copy that is left on n2')
    await says(b, 'end ended', 0, 'gives up the lost state')
    await soon(fleet, () => says(a, 'copies ended', 1, 'no node that answers has a copy'))
    await says(c, 'revive ended', 1)
    expect((await c.dwcp('revive anew')).text).not.toContain('copy that is left')
    // This is all that a revive has done if its node ends right after the first step.
    await c.call(({ ownership }) => ownership.create('crashed', { durable: true }))
    kill(c)
    await restart(fleet, c)
    expect([await get(a, 'revived'), await get(a, 'crashed'), await get(a, 'anew')]).toEqual(['revived', 'crashed', ''])
  },
)

inGroup('a member that was removed, and not buried, counts nowhere', async (fleet, a, b, c) => {
  await store(fleet, 'waiting', a, c)
  await store(fleet, 'last', c)
  await store(fleet, 'spare', c, b)
  // The copy on n1 is no longer listed, and lacks an answer.
  await setDraining(fleet, true, a)
  kill(b)
  await put(c, 'spare', 'newer')
  kill(a, c)
  await restart(fleet, a, b)

  const removed = await says(b, 'cluster remove n2 --force', 0, 'n2 removed\n')
  expect(removed).toContain('without n2, last is lost: no survivor has a copy')
  expect(removed).toContain('without n2, spare loses its last answers: only an older copy on n1 is left')
  // A take-over does not wait for it, and it is replaced as a keeper.
  expect(await get(a, 'waiting')).toBe('waiting')
  await soon(fleet, () => expect(grantOn(a, 'waiting')?.keepers).toEqual(['n0', 'n1']))
  // A backup does not wait for it, and says what it lacks.
  await says(a, 'backup run --to backups', 0, 'the workload last, whose node n2 is not in the group')

  // Its burial does not end a workload of which an older copy is left.
  await says(a, 'cluster bury n2 --force', 0, 'without n2, last is lost')
  expect(grantOn(a, 'last')?.ended).toBeDefined()
  await soon(fleet, () => expect(b.peek((node) => node.workloads().find(({ id }) => id === 'spare')?.state)).toBe('running'))
  for (const id of ['spare', 'last']) await says(b, `end ${id}`, 0)
  // It is not missed.
  await soon(fleet, () => says(a, 'fleet --check', 0))

  // A removed node that still runs is no target, no candidate for a copy, and no copy that would make a removal safe.
  fleet.giveUp(c)
  const d = await fleet.addSpare()
  await says(b, 'cluster add n3', 0)
  await store(fleet, 'left', a, d)
  await setDraining(fleet, true, b)
  await operate(a, 'run-durable', { program: 'kv', id: 'held', replicas: 1, whenFewer: 'wait' })
  await soon(fleet, () => expect(grantOn(a, 'held')?.keepers).toEqual(['n0', 'n3']))
  await says(b, 'cluster remove n3', 0)
  await soon(fleet, () => expect(grantOn(a, 'left')?.keepers).toEqual(['n0']))
  await expect(a.call((node) => node.migrate('left', 'n3', {}))).rejects.toMatchObject({ code: 'ERR_CORE_NO_MEMBER' })
  await expect(a.call((node) => node.migrate('left', 'auto', {}))).rejects.toThrow('not in the group')
  await soon(fleet, () => expect(a.peek((node) => node.workloads().find(({ id }) => id === 'held')?.durable?.keepers)).toEqual(['n0']))
  await says(b, 'cluster status --json', 0, '"answering":["n0","n1"]')
  kill(d)
  await fleet.simulation.sleep(10_000)
  expect(await operate(a, 'fleet-security')).toMatchObject({ nodes: [{ id: 'n0' }, { id: 'n1' }] })
})

inGroup(
  'lost members that do not believe the survivor keep running, and it reports the split',
  async (fleet, a, b, c) => {
    kill(b, c)
    await soon(fleet, () => says(a, 'cluster recover --yes', 0))
    await says(a, 'trust revoke n2 --identity identity', 0)
    // Each begins a group in which n0 is no member. Only n1 still gets a session.
    for (const rival of [b, c]) regroup(rival, `${rival.name} --cluster ${rival.name} --successor-of dwcp`)
    await restart(fleet, b, c)
    const processes = [b.process, c.process]
    await soon(fleet, async () => {
      const splits = ['n1 leads a second group', 'n2 was given up as lost, and still runs']
      const problems = splits.map((text) => expect.objectContaining({ kind: 'split', message: expect.stringContaining(text) }))
      expect((await a.survey())?.problems).toEqual(expect.arrayContaining(problems))
    })
    expect(processes.map((process) => process?.exit ?? 'runs')).toEqual(['runs', 'runs'])
  },
  { identities: true },
)

inGroup('the group keeps the only copy from going on from an old disk, until the workload is revived', async (fleet, a) => {
  await store(fleet, 'till', a)
  const goBack = a.host.disk.snapshot(/\/\.local\/.*(?<!lock)$/)
  await put(a, 'till', 'newer')
  // The group gets a mark at each start.
  kill(a)
  await restart(fleet, a)
  const epoch = grantOn(a, 'till')?.epoch
  await soon(fleet, () => says(a, 'kv get dwcp/durable/till', 0, ` ${epoch} `))
  kill(a)
  goBack()
  await restart(fleet, a)
  const message = expect.stringContaining('is an old one, since the group has seen a later state')
  await expect(get(a, 'till')).rejects.toMatchObject({ code: 'ERR_CORE_STORED_WORKLOAD', message })
  expect(a.peek((node) => node.workloads()[0]?.durable?.waitsForKeeper)).toBeFalsy()
  await says(a, 'revive till', 0)
  expect(await get(a, 'till')).toBe('till')
})
