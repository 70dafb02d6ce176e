// What the commands claim after a loss or before a stop is true.
import { expect } from 'vitest'
import type { Fleet } from '../../src/fleet/fleet.ts'
import type { NodeHost } from '../../src/fleet/node-host.ts'
import { Workload } from '../../src/fleet/workload.ts'
import { inGroup, says } from './in-group.ts'

function sever({ network }: Fleet, one: NodeHost, ...others: readonly NodeHost[]): void {
  const far = others.map(({ host }) => host)
  network.impair({ lossRatio: 1, from: [one.host], to: far })
  network.impair({ lossRatio: 1, from: far, to: [one.host] })
}

async function restart({ simulation }: Fleet, ...nodes: readonly NodeHost[]): Promise<void> {
  await Promise.all(nodes.map((node) => node.stop('SIGKILL')()))
  await simulation.sleep(6000)
}

const keepersOf = (on: NodeHost, id: string): readonly string[] =>
  on.peek((node) => node.workloads().find((one) => one.id === id)?.durable?.keepers) ?? []

inGroup('a workload without a spec is lost, and keeps its last backups, until it is restored or ended', async (fleet, a, b, c) => {
  for (const id of ['cart', 'till']) await says(c, `start kv --id ${id} --durable --replicas 0`, 0)
  const [, first = ''] = /wrote (\S+)/.exec(await says(a, 'backup run --to far', 0)) ?? []
  await says(c, 'backup run --to lost-too', 0)
  // The first backup may also stay as a base, so only a dry run tells whether it is wanted.
  const unwanted = (): Promise<string> => says(a, 'backup run --to far --keep 1 --dry-run', 0)
  fleet.giveUp(c)
  await fleet.simulation.sleep(25_000)
  await says(a, 'cluster remove n2 --force', 0)
  expect(await unwanted()).not.toContain(first)
  await says(a, 'cluster bury n2 --force', 0, 'which are lost')
  for (const on of [a, b]) await says(on, 'fleet --check', 1, /till +n2 .*lost[^]*! till is lost: .*give it up \(dwcp end till\)/)
  await says(b, 'explain till', 0, 'its state is lost')
  await says(b, 'request till hello', 1, /ERR_CORE_WORKLOAD_LOST.*till was lost.*restore it or give it up/)
  await says(b, 'stop till', 1, 'till is lost')
  for (const flags of ['', ' --durable', ' --durable --on n0', ' --durable --on auto'])
    await says(b, `start kv --id cart${flags}`, 1, /ERR_CORE_WORKLOAD_LOST.*cart is lost.*dwcp end cart/)
  await says(a, 'backup run --to far --keep 1', 0, 'left out: the workload till, which is lost')
  await says(a, 'copies', 0, '(cluster)')
  await restart(fleet, a, b)
  expect(await unwanted()).not.toContain(first)
  await says(b, 'ps --check', 1, /till +lost/)
  const { name } = await fleet.addSpare()
  expect(await says(a, `cluster replace n2 ${name}`, 0, /lost before.*: cart, till/)).not.toContain('no workload is lost')

  await says(a, `backup restore --from far --workload till --at ${first} --yes`, 0)
  await says(b, 'end cart', 0, 'gives up the lost state of cart')
  await fleet.simulation.sleep(5000)
  await says(a, 'fleet --check', 0)
  expect(await unwanted()).toContain(first)
  await says(a, 'start kv --id cart --durable', 0)
})

inGroup('a workload whose only copy is missing is lost until its files are back, or it is restored or ended', async (fleet, a, b, c) => {
  const { simulation } = fleet
  for (const id of ['cart', 'till', 'shelf']) await says(c, `start kv --id ${id} --durable --replicas 0`, 0)
  const [, first = ''] = /wrote (\S+)/.exec(await says(a, 'backup run --to far', 0)) ?? []
  const mount = c.snapshotCopies()
  await c.wipe()
  await simulation.sleep(20_000)
  for (const on of [a, c])
    await says(on, 'ps --check', 1, /! till is lost: its only copy is missing or damaged on n2.*--workload till --in-place/)
  expect((await b.survey())?.down?.map(({ status }) => status)).toEqual(['lost', 'lost', 'lost'])
  await says(b, 'revive till', 1, 'nothing to resume from')
  await says(a, 'backup run --to far --keep 1', 0, 'the workload till, which is lost')
  expect(await says(a, 'backup run --to far --keep 1 --dry-run', 0)).not.toContain(first)

  const restore = 'backup restore --from far --workload till --in-place --yes'
  await says(a, restore, 1, 'the newest backup with till is of')
  await says(a, `${restore} --at ${first}`, 0, 'till, which was not running')
  await says(b, 'end cart', 0, 'gives up the lost state of cart')
  await simulation.sleep(3000)
  expect((await b.survey())?.down).toMatchObject([{ id: 'shelf' }])
  await says(a, 'fleet', 0, /till .*running/)
  await says(a, 'end till', 0)
  const switchOn = c.cutPower()
  mount()
  await switchOn()
  await simulation.sleep(15_000)
  await says(a, 'fleet --check', 0, /shelf +n2 .*running/)
})

inGroup('a damaged only copy is lost, holds up no backup, and gets the newest backup that is sound', async (fleet, a, b, c) => {
  await says(c, 'start kv --id till --durable --replicas 0', 0)
  await says(b, 'start kv --id cart --durable --replicas 0', 0)
  const backUp = async (): Promise<string> => /wrote (\S+)/.exec(await says(a, 'backup run --to far', 0))?.[1] ?? ''
  const sound = await backUp()
  a.host.disk.erase(new RegExp(`${await backUp()}/manifest`))
  const rotten = [await backUp(), await backUp()]
  for (const id of rotten) a.host.disk.erase(new RegExp(`${id}/workload-`))
  const switchOn = c.cutPower()
  expect(c.host.disk.rot(/\/durable\/.*image/)).toBeDefined()
  await switchOn()
  await fleet.simulation.sleep(15_000)
  const advice = async (): Promise<string> =>
    /dwcp (backup restore [^)]*)/.exec(await says(b, 'fleet --check', 1, 'till is lost'))?.[1]?.replaceAll("'", '') ?? ''
  await says(b, 'request till hello', 1, /till is lost.*restore it or give it up/)
  await says(a, 'backup run --to far --keep 1', 0, /1 durable workload[^]*the workload till, which is lost/)

  const failure = await says(a, `${await advice()} --yes`, 4, new RegExp(`${rotten[1]} is damaged.*The newest sound backup with till`))
  const [, next = ''] = /--at (\S+)/.exec(failure) ?? []
  expect(next.replaceAll(/\D/g, '')).toBe(sound.replaceAll(/\D/g, ''))
  await says(b, 'explain till', 0, 'a restore has found it damaged')
  await says(a, `${await advice()} --yes`, 0, `from the backup of ${next}`)
  await fleet.simulation.sleep(8000)
  await says(b, 'fleet --check', 0, /till .*running/)
})

inGroup('a directory that hangs in the middle of a backup is named, and is a problem', async (fleet, a, b) => {
  a.host.disk.hungPaths = /\/silent\/\.unfinished.*\/store$/
  const waiting = says(a, 'backup run --to silent', 0, /waiting for the directory \S*silent/)
  await fleet.simulation.sleep(40_000)
  await says(b, 'fleet --check', 1, /a backup waits for the directory \S*silent/)
  await says(a, 'backup run --to far', 0)
  a.host.disk.hungPaths = undefined
  a.host.disk.resume()
  await waiting
  await fleet.simulation.sleep(5000)
  await says(a, 'fleet --check', 0)
})

inGroup('a command that removes something can be repeated, and refuses a name that never existed', async (fleet, a, b) => {
  await says(a, 'start kv --id till --durable', 0)
  await says(a, 'token create --name ci --role viewer', 0)
  a.put('secret', 'made-up')
  await says(a, 'secret set shop KEY --file secret', 0)
  expect(await new Workload(fleet, 'cart', { kind: 'program', isDeclared: true }).start(a)).toBe(true)
  for (const line of ['end till', 'token revoke ci', 'secret delete shop KEY', 'delete cart']) {
    await says(a, `${line}x`, 1)
    await says(a, line, 0)
    await fleet.simulation.sleep(8000)
    await says(b, line, 0)
    await says(b, `${line}x`, 1)
  }
  await says(a, 'delete cart --kind backup', 1)
  const deletions = (await says(a, 'explain shop', 0)).split('\n').filter((line) => line.includes('secret.delete'))
  expect(deletions.map((line) => line.includes('failed: '))).toEqual([true, false, false, true])
})

inGroup('a declared workload on a wiped host is not started empty, and is restored in place', async (fleet, a, b) => {
  const till = new Workload(fleet, 'till', { kind: 'program', isDeclared: true, replicas: 0 })
  expect(await till.start(a)).toBe(true)
  await says(a, 'backup run --to far', 0)
  await till.owners()[0]?.on.wipe()
  await fleet.simulation.sleep(40_000)
  await says(b, 'explain till', 0, 'till: lost')
  await says(a, 'backup run --to near', 0)
  const [at] = /--at [^\s)]+/.exec(await says(b, 'fleet --check', 1)) ?? []
  await says(a, `backup restore --workload till --in-place ${at} --yes`, 0)
  await fleet.simulation.sleep(8000)
  await says(b, 'fleet --check', 0, /till .*running/)
})

inGroup('an old copy that waits for a decision holds up no backup, and keeps its last one', async (fleet, a, _b, c) => {
  await says(c, 'start kv --id till --durable --replicas 0', 0)
  const goBack = c.snapshotCopies()
  for (const line of ['end till', 'start kv --id till --durable --replicas 0']) await says(c, line, 0)
  const [, first = ''] = /wrote (\S+)/.exec(await says(a, 'backup run --to far', 0)) ?? []
  await fleet.simulation.sleep(12_000)
  const switchOn = c.cutPower()
  goBack()
  await switchOn()
  await fleet.simulation.sleep(10_000)
  await says(a, 'backup run --to far --keep 1', 0, 'till, of which only an old copy is left')
  expect(await says(a, 'backup run --to far --keep 1 --dry-run', 0)).not.toContain(first)
  const { text } = await a.dwcp('cluster replace n1 n0 --dry-run')
  expect(text).toContain('till has failed on n2')
  expect(text).not.toContain('no workload is lost')
})

inGroup(
  'the name of a client is not taken for that of a node',
  async (fleet, a) => {
    const token = await a.dwcp('trust invite --node-id shop --domain trusted --identity identity')
    await says(fleet.newHost(), `trust join ${token.stdout.trim()} ${a.address} --node-id shop --identity identity`, 0)
    await says(a, 'cluster bury shop', 2, 'no node is called shop')
  },
  { identities: true },
)

inGroup('a survivor that was cut off says how old its copy is, and what may be lost', async (fleet, a, b, c) => {
  await says(a, 'start kv --id till --durable', 0)
  await fleet.simulation.sleep(2000)
  await says(a, 'copies till', 0, /till +n0 +owner +0 s/)
  sever(fleet, a, b, c)
  await fleet.simulation.sleep(42_000)
  for (const node of [b, c]) fleet.giveUp(node)
  await says(a, 'copies till', 0, /till +n0 +owner +4\d s/)
  expect(fleet.story.lines.join('\n')).toMatch(/asks a replica to take over.*its group does not answer/)
  const doubt = /n1, n2 may have continued without the survivors.*\ntill may lack the answers since 20/
  expect(await says(a, 'cluster recover --yes', 0, doubt)).not.toContain('no workload is lost')
})

inGroup('a name that never existed is refused, and that of a former member is not', async (fleet, a, b, c) => {
  const spare = await fleet.addSpare()
  await says(a, 'cluster add n3', 0)
  fleet.giveUp(spare)
  await fleet.simulation.sleep(25_000)
  for (const line of ['replace n4 n2', 'replace n3 n4 --dry-run', 'remove n3 n4', 'bury n4', 'bury n4 --force'])
    await says(a, `cluster ${line}`, 2, 'no node is called n4')
  await says(a, 'cluster remove n3', 0)
  await restart(fleet, a, b, c)
  for (const line of ['remove n3', 'bury n3', 'replace n3 n2']) await says(b, `cluster ${line}`, 0)
})

inGroup('a drain does not offer to stop a voter that the majority needs', async (fleet, a, b, c) => {
  await says(b, 'drain', 0, 'can be stopped')
  fleet.giveUp(c)
  await fleet.simulation.sleep(10_000)
  await says(b, 'drain', 1, 'no majority without it while n2 cannot vote')
  await says(a, 'cluster remove n2', 0)
  await says(b, 'drain', 0, 'too few voters to keep a majority')
})

inGroup('a drain keeps a copy that nobody can take, and names one that was dropped', async (fleet, a, b, c) => {
  await says(a, 'start kv --id everywhere --durable --replicas 2', 0)
  await says(a, 'start kv --id movable --durable', 0)
  await fleet.simulation.sleep(2000)
  const [keeper, other] = keepersOf(a, 'movable').includes('n1') ? [b, c] : [c, b]
  await says(keeper, 'drain', 1, 'still needed for everywhere')
  await fleet.simulation.sleep(3000)
  expect([keepersOf(a, 'everywhere').length, keepersOf(a, 'movable')[1]]).toEqual([3, other.name])

  await says(keeper, 'drain --undo', 0)
  await says(a, 'end everywhere', 0)
  await fleet.simulation.sleep(2000)
  sever(fleet, a, keeper)
  await says(other, 'drain', 1, 'movable lost a copy')
})

inGroup('a leader reports within seconds that a voter no longer answers it', async (fleet, a, b) => {
  const leader = fleet.named(a.peek(({ group }) => group.status().leader) ?? '')
  const voter = leader === a ? b : a
  sever(fleet, leader, voter)
  await fleet.simulation.sleep(8000)
  await says(leader, 'fleet --check', 1, `member ${voter.name} does not answer`)
})
