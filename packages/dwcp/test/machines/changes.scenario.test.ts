// The options that a machine without a file is given while it is on.
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { reservePort } from '@dwcp/sim'
import { expect, test } from 'vitest'
import type { MachineOptions, RunOptions, StartedWorkload } from '../../src/index.ts'
import { openTrio, whole } from './kept-sites.ts'
import { stop } from './off-sites.ts'
import { host, openSite, qemuImg, type Site } from './tiny-machines.ts'

const OPTIONS = { timeout: 120_000, skip: host.problem !== undefined }
const seed = (word: string): MachineOptions => ({ cloudInit: { userData: `marker-${word}\n` } })
const change = ({ node }: Site, changes: MachineOptions, options?: RunOptions): Promise<StartedWorkload> =>
  node.run({ machine: 'vm', ...changes }, options)

async function running(given: MachineOptions = seed('one'), site?: Site, options?: RunOptions): Promise<Site> {
  const a = site ?? (await openSite('a', { node: { capacity: { memoryBytes: 64 << 20 }, group: { members: ['a'] } } }))
  const diskImage = Buffer.alloc(4096)
  // A boot sector that halts.
  diskImage.write('faf4', 'hex')
  diskImage.write('55aa', 510, 'hex')
  await a.node.run({ machine: 'vm', diskImage, memory: '16MiB', disk: '4MiB', ...given }, options)
  return a
}

async function seedOn({ definitions, directory }: Site): Promise<readonly string[]> {
  await qemuImg('convert', '-U', join(directory, 'cloud-init.qcow2'), join(definitions, 'raw'))
  return (await readFile(join(definitions, 'raw'), 'latin1')).match(/"instance-id":"[^"]*"|marker-[a-z]+/g)?.sort() ?? []
}

test('data for cloud-init changes nothing before the next start', OPTIONS, async () => {
  const a = await running()
  const first = await seedOn(a)
  expect((await change(a, seed('two'))).pending).toContain('new data for cloud-init')
  await a.node.operations.call('snapshot.take', { workload: 'vm', name: 'then' })
  expect((await change(a, seed('one'))).pending).toBeUndefined()
  expect(await seedOn(a)).toEqual(first)
  await a.node.operations.call('snapshot.restore', { workload: 'vm', name: 'then' })
  expect(await seedOn(a)).toEqual(first)

  await change(a, seed('three'))
  await stop(a)
  await change(a, {})
  const [identity, marker] = await seedOn(a)
  expect([identity === first[0], marker]).toEqual([false, 'marker-three'])
})

test('a snapshot brings back no port and no host that was taken away', OPTIONS, async () => {
  const former = await reservePort()
  const later = await reservePort()
  const site = await openSite('a', { node: { allowFetch: ['a.test:443', 'b.test:443'] } })
  const a = await running({ ports: [`${former}:80`], allow: ['a.test:443'] }, site)
  const call = (verb: string, args?: object): Promise<unknown> =>
    a.node.operations.call(`snapshot.${verb}`, { workload: 'vm', name: 'then', ...args })
  const recorded = async (id: string): Promise<unknown> =>
    JSON.parse(await readFile(join(a.directory, '..', hash('sha256', id).slice(0, 16), 'machine.json'), 'utf8')).definition
  await call('take')
  const network = { ports: [`${later}:81`], allow: ['b.test:443'] }
  await change(a, network)
  // The first time, the change is still waiting.
  for (const _ of [1, 2]) {
    await call('restore')
    expect(await recorded('vm')).toMatchObject(network)
  }
  await call('clone', { as: 'twin' })
  expect(await recorded('twin')).toMatchObject({ ports: [expect.stringMatching(/:81$/)], allow: network.allow })
})

test('a machine without data has a drive for cloud-init, keeps its identity, and takes data while it runs', OPTIONS, async () => {
  const a = await running({})
  const first = await seedOn(a)
  expect(first).toEqual([expect.stringContaining('instance-id')])
  expect(await readFile(join(a.definitions, 'raw'), 'latin1')).toMatch(/"local-hostname":"vm".*Domains=internal/s)
  await stop(a)
  await change(a, { cpus: 2 })
  expect((await change(a, seed('one'))).pending).toContain('new data for cloud-init')
  expect(await seedOn(a)).toEqual(first)
  await stop(a)
  await change(a, {})
  expect(await seedOn(a)).toContain('marker-one')
})

test('an option is stored only if the machine could boot with it, and one that is not stored is named', OPTIONS, async () => {
  const a = await running()
  const port = await reservePort()
  await using rival = createServer()
  await once(rival.listen(port, '127.0.0.1'), 'listening')
  await expect(change(a, { ports: [`${port}:22`] })).rejects.toThrow(`the port ${port}`)
  await expect(change(a, { memory: '1GiB' })).rejects.toThrow('room for 64 MiB')
  await expect(change(a, { cpu: 'none-such' })).rejects.toThrow('none-such')
  await expect(change(a, {}, { durable: true })).rejects.toThrow('is not durable; stop it first')
  const grow = (disk: string): Promise<unknown> => a.node.operations.call('grow-disk', { workload: 'vm', disk, sizeBytes: 16 << 20 })
  await expect(grow('logs')).rejects.toThrow('none of that name')
  expect((await change(a, { disk: '12MiB' })).pending).toContain('disk root:12MiB')
  await grow('root')
  expect(a.node.fleet.workloads()[0]?.pending).toBeUndefined()
  const { ignored, pending } = await change(a, { disk: '8MiB', disks: ['lgos:delete'] })
  expect([ignored, pending]).toEqual([expect.stringMatching(/root of vm keeps its 16 MiB.*no disk lgos/), undefined])
  expect(await change(a, { disk: '16MiB' }, { on: 'a', durable: false })).toEqual(
    expect.not.objectContaining({ ignored: expect.anything() }),
  )
  await expect(change(a, { cpus: 2 }, { durable: true, on: 'b' })).rejects.toThrow('with durable false, not true; and on "a", not "b"')
  await expect(change(a, { cpus: 2 }, { demand: { cpuMilli: 7 } })).rejects.toMatchObject({ code: 'ERR_CORE_OTHER_OPTIONS' })
  expect(a.node.fleet.workloads()[0]?.pending).toBeUndefined()
})

test('a start of a machine that is off names what it does not apply, and grows no disk unless it can boot', OPTIONS, async () => {
  const a = await running()
  await change(a, { disks: ['logs:1MiB'] })
  await stop(a)
  await expect(change(a, { cpu: 'none-such', disk: '64MiB' })).rejects.toThrow('could not boot with that change')
  expect((await change(a, { disk: '2MiB', disks: ['logs:delete', 'lgos:delete'] })).ignored).toBe(
    'the disk root of vm keeps its 4 MiB, since a disk never shrinks; vm has no disk lgos to delete',
  )
})

test('a change that is taken back leaves the replica of a durable machine too', OPTIONS, async () => {
  const { named, sites } = await openTrio()
  const a = await running({}, sites[0], { durable: { replicas: 1 } })
  const replica = named((await whole(a))[0])
  const lineage = (): Promise<string> => readFile(join(`${replica.directory}.kept`, 'lineage.json'), 'utf8')
  await change(a, { memory: '48MiB' })
  expect(await lineage()).toContain('"next"')
  expect((await change(a, { memory: '16MiB' })).pending).toBeUndefined()
  expect(await lineage()).not.toContain('"next"')
  await expect(change(a, {}, { durable: false })).rejects.toThrow('is durable; stop it first')
  await expect(change(replica, { cpus: 1 }, { durable: { replicas: 2 } })).rejects.toThrow('with replicas 1, not 2')
  await change(a, { disk: '1GiB' })
  expect((await change(a, { disk: '1MiB' })).ignored).toContain('no longer grows to 1GiB')
})

test('one part of the data for cloud-init keeps the other, unless that is given empty', OPTIONS, async () => {
  const a = await running({ cloudInit: { userData: 'marker-user\n', networkConfig: 'marker-net\n' } })
  const afterBoot = async (changes: MachineOptions): Promise<readonly string[]> => {
    await stop(a)
    await change(a, changes)
    return (await seedOn(a)).slice(1)
  }
  expect(await afterBoot(seed('two'))).toEqual(['marker-net', 'marker-two'])
  await change(a, seed('three'))
  await change(a, { cloudInit: { networkConfig: 'marker-lan\n' } })
  expect(await afterBoot({})).toEqual(['marker-lan', 'marker-three'])
  expect(await afterBoot({ cloudInit: { networkConfig: '' } })).toEqual(['marker-three'])
})
