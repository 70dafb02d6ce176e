// The test guest on the bridge of the LAN lab, first without replicas and then with one.
import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventuallyWithin } from '@dwcp/compliance'
import { addLanServers, canOpenLan, openLan } from '@dwcp/sim/lan'
import { expect, test } from 'vitest'
import { connectRedis } from '../../src/demo/guest/redis-connection.ts'
import { openGuestLab } from '../../src/guest.ts'
import { openLanNodes } from './lan-nodes.ts'
import { LanWatch } from './lan-watch.ts'
import { canReadSeeds, readSeed } from './read-seed.ts'
import { type HostName, ThreeHosts } from './three-hosts.ts'
import { canRunGuest } from './two-nodes.ts'

const GUEST = '10.0.2.15'
const workload = 'guest'
const eventually = eventuallyWithin(120_000, 100)

test.runIf(canRunGuest && canOpenLan)('a machine on a bridge keeps its MAC address and its connections', { timeout: 900_000 }, async () => {
  await using lab = await openGuestLab()
  const { folder } = await lab.define({ disks: [{ size: '64MiB' }], bridge: 'br0', kernelArgs: ['rdinit=/lan-init'] })
  addLanServers(folder)
  await using lan = await openLan(lab.directory)
  // Without the addon, a node cannot write to the tap device, which only a durable machine needs.
  await using hosts = new ThreeHosts(lab.directory, folder, (name) => (name === 'b' ? { env: { DWCP_NATIVE: 'off' } } : {}), lan)
  const watch = new LanWatch(lan, hosts)
  await hosts.open()
  const guest = lab.through(await lan.forward(GUEST, 80))
  const redisPort = await lan.forward(GUEST, 6379)
  const macOfGuest = (): Promise<string> => guest.bootId().then(() => guest.shell('cat /sys/class/net/eth0/address'))
  const move = (to: HostName, more: object): Promise<unknown> => hosts.call('a', 'fleet-migrate', { workload, to, ...more })
  /** Nobody speaks to the guest meanwhile, so only its announcement can tell the switch. */
  const isHeardOn = (place: HostName): Promise<void> => eventually(() => expect(watch.places.at(-1)).toBe(place))

  await eventually(() => hosts.call('a', 'run-machine', { machine: 'guest' }))
  const mac = await macOfGuest()
  using first = await connectRedis(redisPort)
  expect(await first.call('INCR', 'count')).toBe('1')
  await move('b', { prepare: true })
  await move('b', { exceedDowntime: true })
  await isHeardOn('b')
  await hosts.kill('b', { node: true })
  expect(await first.call('INCR', 'count'), 'the answer of a machine that is not durable, without its node').toBe('2')
  await hosts.start('b')
  await eventually(() => hosts.call('b', 'stop', { workload }))
  await eventually(() => hosts.call('b', 'fleet-migrate', { workload, to: 'a' }))

  await eventually(() => hosts.call('a', 'run-machine', { machine: 'guest', durable: { takeOverMs: 60_000 } }))
  expect(await macOfGuest()).toBe(mac)
  using second = await connectRedis(redisPort)
  expect(await second.call('INCR', 'count')).toBe('3')
  await eventually(() => hosts.owner())
  await hosts.kill('a', { node: true })
  const held = second.call('INCR', 'count')
  await expect(Promise.race([held, new Promise((resolve) => setTimeout(resolve, 1000, 'nothing'))])).resolves.toBe('nothing')
  await hosts.start('a')
  expect(await held).toBe('4')
  await eventually(() => hosts.owner())
  await expect(move('b', { exceedDowntime: true })).rejects.toThrow('needs the native addon')
  await move('c', { exceedDowntime: true })
  await isHeardOn('c')
  expect(await second.call('INCR', 'count')).toBe('5')

  await eventually(() => hosts.owner())
  await hosts.call('c', 'snapshot.take', { workload, name: 'one' })
  const before = await guest.bootId()
  await hosts.call('c', 'snapshot.restore', { workload, name: 'one' })
  await eventually(async () => expect(await guest.bootId()).not.toBe(before))
  expect({ mac: await macOfGuest(), macs: [...watch.macs], faults: watch.faults }).toEqual({ mac, macs: [mac], faults: [] })
  expect(watch.places).toEqual(['a', 'b', 'a', 'c'])
})

test.runIf(canRunGuest && canOpenLan && canReadSeeds)("cloud-init's default network follows the bridge", { timeout: 120_000 }, async () => {
  const { home, on, start } = await openLanNodes()
  await start('a', '--allow-bridge', 'br0')
  writeFileSync(join(home, 'empty.raw'), Buffer.alloc(1 << 20))
  writeFileSync(join(home, 'db.yaml'), '#cloud-config\n')
  const boot = async (flags: string) => {
    const [mac] = /02(:\w\w){5}/.exec(await on('a', `start --machine db ${flags}`)) ?? []
    await on('a', 'stop db --timeout 0s')
    const { userData, 'instance-id': instance } = readSeed(join(home, 'a'), 'db')
    const isForPorts = String(execFileSync('mtype', ['-i', join(home, 'a.seed'), '::vendor-data'])).includes('Domains=internal')
    return { instance, isForPorts, mac, userData }
  }
  const first = await boot(`--disk-image ${join(home, 'empty.raw')} --memory 16MiB --disk 1MiB --cloud-init ${join(home, 'db.yaml')}`)
  const bridged = await boot('--bridge br0')
  expect(bridged).toMatchObject({ isForPorts: false, userData: '#cloud-config\n', mac: expect.any(String) })
  expect(bridged.instance).not.toBe(first.instance)
  expect(await boot('--bridge br0')).toEqual(bridged)
  expect(await boot('--bridge none')).toMatchObject({ isForPorts: true, userData: '#cloud-config\n' })
  expect((await boot('--bridge br0')).mac).toBe(bridged.mac)
})
