// A copy counts only if it exists, and its node can run it.
import { expect } from 'vitest'
import type { NodeHost } from '../../src/fleet/node-host.ts'
import { inGroup, says, soon } from './in-group.ts'
import { get, grantOn, kill, put, restart, store } from './stores.ts'

const COPIES = /\/durable\//

const eraseCopies = (...nodes: readonly NodeHost[]): void => nodes.forEach(({ host }) => host.disk.erase(COPIES))

inGroup('a workload whose owner and replica have no copy is lost, holds up no backup, and is restored', async (fleet, a, b, c) => {
  await store(fleet, 'gone', b, c)
  await store(fleet, 'kept', a)
  await says(a, 'backup run --to backups', 0)
  kill(b, c)
  eraseCopies(b, c)
  await restart(fleet, b, c)
  for (const node of [a, b, c]) await soon(fleet, () => says(node, 'fleet --check', 1, 'gone is lost'))
  // The owner tries again meanwhile.
  await fleet.simulation.sleep(20_000)
  await says(c, 'fleet --check', 1, 'gone is lost')
  await expect(get(a, 'gone')).rejects.toMatchObject({ code: 'ERR_WORKLOAD_DAMAGED' })
  await says(b, 'start kv --id gone --durable', 1, 'gone is lost')
  for (const { name } of [b, c]) await says(a, `cluster remove ${name}`, 1, /gone would stay lost[^;]*; or give --force/)
  await says(a, 'backup run --to others', 0, 'gone, which is lost')
  await says(a, 'backup restore --from backups --workload gone --in-place --yes', 0)
  expect(await get(a, 'gone')).toBe('gone')
  await soon(fleet, () => says(a, 'fleet --check', 0))
})

inGroup('the advice for a lost first shard restores that one alone', async (fleet, a, b) => {
  b.put('shards.wasm', fleet.products.today.buildClass('export default class Counter { count = 0; add() { return ++this.count } }'))
  await says(b, 'start shards.wasm --id w --durable --shards 2 --replicas 0', 0)
  if (grantOn(b, 'w~1')?.owner !== a.name) await says(b, `migrate w~1 --to ${a.name} --exceed-downtime`, 0)
  await says(a, 'backup run --to backups', 0)
  kill(b)
  eraseCopies(b)
  await restart(fleet, b)
  await soon(fleet, () => says(a, 'fleet --check', 1, 'backup restore --workload w~0 --in-place'))
  expect(await says(a, 'backup restore --from backups --workload w~0 --in-place --yes', 0, 'w, which was not running')).not.toContain('w~1')
  await soon(fleet, () => says(a, 'fleet --check', 0))
})

inGroup('a lost workload goes on when the files of its replica are back', async (fleet, a, b, c) => {
  await store(fleet, 'w', b, c)
  await put(a, 'w', 'last')
  kill(b, c)
  const putBack = c.snapshotCopies()
  eraseCopies(b, c)
  await restart(fleet, b, c)
  await soon(fleet, () => says(a, 'fleet --check', 1, 'w is lost'))
  kill(c)
  putBack()
  await restart(fleet, c)
  await soon(fleet, () => says(a, 'fleet --check', 0))
  expect(await get(a, 'w')).toBe('last')
})

inGroup('the owner of the only copy is neither buried nor replaced while its replica has none', async (fleet, a, b, c) => {
  await store(fleet, 'w', b, c)
  kill(b, c)
  eraseCopies(c)
  await restart(fleet, c)
  const spare = await fleet.addSpare()
  for (const command of ['bury n1', 'remove n1', `replace n1 ${spare.name}`])
    await says(a, `cluster ${command}`, 1, 'w could be lost for good')
  await restart(fleet, b)
  expect(await get(a, 'w')).toBe('w')
})

inGroup('the owner is not buried while the copy of its replica has rotted, which nobody has read yet', async (fleet, a, b, c) => {
  await store(fleet, 'w', b, c)
  kill(b, c)
  expect(c.host.disk.rot(/\.image$/)).toBeDefined()
  c.logs.distrust()
  await restart(fleet, c)
  for (let tries = 0; tries < 2; tries++) await says(a, 'cluster bury n1', 1, 'w could be lost for good')
  await restart(fleet, b)
  expect(await get(a, 'w')).toBe('w')
})

inGroup(
  'a workload is lost if its owner is buried, and none of its two replicas has a copy',
  async (fleet, a, b, c, d, e) => {
    await says(b, 'start kv --id w --durable --replicas 2', 0)
    const keepers = [a, b, c, d, e].filter(({ name }) => b.peek(({ ownership }) => ownership.known('w')?.keepers?.includes(name)))
    const replicas = keepers.filter((node) => node !== b)
    kill(...keepers)
    eraseCopies(...replicas)
    await restart(fleet, ...replicas)
    await soon(fleet, () => says(a, 'cluster bury n1 --force --yes', 0))
    await soon(fleet, () => says(a, 'fleet --check', 1, 'w is lost'))
  },
  { nodes: 5 },
)

inGroup('recover takes no members that have just come back empty for a majority', async (fleet, ...all) => {
  const members = all.slice(0, 3)
  const leader = members.find((node) => node.peek(({ group }) => group.status().role === 'leader')) ?? expect.unreachable()
  const others = members.filter((node) => node !== leader)
  await Promise.all(others.map((node) => node.wipe()))
  await soon(fleet, () => expect(others.every(({ isUp }) => isUp)).toBe(true))
  await says(leader, 'cluster recover --yes', 0, 'the members that have lost their data may have continued')
  await says(leader, 'kv put colour red', 0)
})

for (const [what, files] of [
  ['all their data', /\/state\//],
  ['their logs', /\/consensus\//],
] as const)
  inGroup(`recover works with members that have lost ${what}, and know no group yet`, async (fleet, a, b, c) => {
    await store(fleet, 'w', b, c)
    kill(a, b, c)
    for (const node of [b, c]) {
      node.flags = node.flags?.replace(/--group \S+/, '--group -')
      node.logs.distrust()
      node.host.disk.erase(files)
    }
    await restart(fleet, a, b, c)
    await says(a, 'cluster recover --yes', 0)
    await says(a, 'kv put colour red', 0)
  })

inGroup('members that have all lost their data are told to begin anew', async (fleet, a, b, c) => {
  for (const node of [a, b, c]) node.flags = node.flags?.replace(/--group \S+/, '--group -')
  await Promise.all([a, b, c].map((node) => node.wipe()))
  await soon(fleet, () => says(a, 'cluster recover --yes', 1, 'a new --cluster'))
})

inGroup(
  'a member that was removed does not blame the others',
  async (fleet, a, _b, _c, d) => {
    await says(a, 'cluster remove n3', 0)
    await soon(fleet, () => says(d, 'fleet --check', 1, 'this node was removed'))
    expect(await says(d, 'fleet --check', 1)).not.toMatch(/no majority: (\d) of \1/)
  },
  { nodes: 4 },
)

inGroup('a new group says that all its first voters must run', async (fleet, a, b, c) => {
  kill(c)
  await Promise.all([a, b].map((node) => node.wipe()))
  await soon(fleet, () => says(a, 'kv get colour --timeout 3s', 1, 'all of them before a new group begins'))
  await restart(fleet, c)
  await says(c, 'cluster recover --yes', 0)
})
