// Which nodes give a machine its bridge. The guests have empty disks, so they run only their firmware.
import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventuallyWithin } from '@dwcp/compliance'
import type { FleetMember, FleetWorkload } from '@dwcp/core'
import { inspectHost } from '@dwcp/core/machines'
import { canOpenLan, type LanHost } from '@dwcp/sim/lan'
import { expect, test } from 'vitest'
import { MAIN, openLanNodes } from './lan-nodes.ts'

const OPTIONS = { timeout: 280_000, skip: !canOpenLan || (await inspectHost()).problem !== undefined }
const OFFER = ['--allow-bridge', 'br0']
const eventually = eventuallyWithin(60_000, 300)
const LACKS = 'b: it was started without --allow-bridge br0'

/** A group in which only b lacks the bridge. */
async function openGroup() {
  const nodes = await openLanNodes()
  const start = (host: LanHost, ...flags: string[]) => nodes.start(host, '--group', 'a,b,c', ...flags)
  const fleet = async (): Promise<{ nodes: FleetMember[]; workloads: FleetWorkload[] }> => JSON.parse(await nodes.on('b', 'fleet --json'))
  await start('a', ...OFFER)
  await Promise.all([start('b'), start('c', ...OFFER)])
  await eventually(async () => expect((await fleet()).nodes.map(({ bridges }) => bridges)).toEqual([['br0'], [], ['br0']]))
  await eventually(() => nodes.on('b', 'fleet --check'))
  const image = join(nodes.home, 'empty.raw')
  writeFileSync(image, Buffer.alloc(1 << 20))
  writeFileSync(join(nodes.machines, 'rom'), Buffer.alloc(65536, 0xf4))
  const apply = (...specs: object[]): Promise<string> => {
    writeFileSync(join(nodes.home, 'specs.yaml'), specs.map((spec) => JSON.stringify(spec)).join('\n---\n'))
    return nodes.on('a', `apply ${join(nodes.home, 'specs.yaml')}`)
  }
  const find = async (name: string) => (await fleet()).workloads.find(({ id }) => id === name)
  return { ...nodes, start, image, apply, find }
}

test('a machine and its replicas are only on nodes that offer its bridge, and keep its MAC address', OPTIONS, async () => {
  const { find, image, lan, on, start } = await openGroup()
  const db = `start --machine db --disk-image ${image} --memory 16MiB --disk 1MiB`
  await expect(on('b', `${db} --bridge br0`)).rejects.toThrow('start the node with --allow-bridge br0')
  await expect(on('a', `${db} --bridge br0 --on b`)).rejects.toThrow(LACKS)
  await expect(on('a', `${db} --bridge eth1 --on auto`)).rejects.toThrow('a: it was started without --allow-bridge eth1')
  const [, mac] = /on the bridge br0, with the MAC address (\S+)/.exec(await on('b', `${db} --bridge br0 --durable --on a`)) ?? []
  const bridge = { name: 'br0', mac }
  await eventually(async () => expect(await find('db')).toMatchObject({ node: 'a', bridge, durable: { keepers: ['a', 'c'] } }))
  expect(await on('a', 'ps')).toContain(`${mac} on br0`)
  for (const order of ['migrate db --to b', 'migrate db --to b --prepare']) await expect(on('a', order)).rejects.toThrow(LACKS)

  lan.shell('c', 'ip link set br0 down')
  await eventually(() => expect(on('a', 'fleet --check')).rejects.toThrow(/may not be able to boot db.*the bridge br0 is down/))
  await expect(on('a', 'migrate db --to auto')).rejects.toThrow(/without --allow-bridge br0.*the bridge br0 is down/s)
  lan.shell('c', 'ip link set br0 up')
  await on('a', 'migrate db --to auto --exceed-downtime')
  await eventually(async () => expect(await find('db')).toMatchObject({ node: 'c', bridge }))

  await start('a')
  await eventually(() => expect(on('c', 'fleet --check')).rejects.toThrow(/short of copies.*without --allow-bridge br0/))
  await start('b', ...OFFER)
  await eventually(async () => expect((await find('db'))?.durable?.keepers.toSorted()).toEqual(['b', 'c']))
  await on('c', 'stop db --timeout 0s')
  await expect(on('c', 'migrate db --to a')).rejects.toThrow('without --allow-bridge br0')
  await expect(on('c', 'snapshot clone db twin')).rejects.toThrow(/twin has the MAC address 02:.*twin stays off.*no run of cloud-init/s)
  expect(await on('c', 'start --machine twin --no-durable')).toMatch(new RegExp(`MAC address (?!${mac})02:`))
  expect(await on('c', 'start --machine twin --bridge none')).toContain('at its next start it gets bridge none')
})

test('a spec puts its machine on a node with the bridge, and a tenant gets only the bridges of its spec', OPTIONS, async () => {
  const { apply, find, image, machines, on } = await openGroup()
  const small = { kind: 'workload', diskImage: image, memory: '16MiB', disk: '1MiB' }
  await apply({ ...small, name: 'dns', bridge: 'br0' }, { ...small, name: 'far', bridge: 'br9' })
  await eventually(async () => expect(await find('dns')).toMatchObject({ node: expect.stringMatching(/a|c/), bridge: { name: 'br0' } }))
  await eventually(async () => expect(await on('a', 'explain far').catch(String)).toContain('without --allow-bridge br9'))

  const definition = { memory: '16392KiB', bridge: 'br0', disks: [{ size: '1MiB' }], args: ['-nodefaults', '-bios', 'rom'] }
  writeFileSync(join(machines, 'vpn.json'), JSON.stringify(definition))
  const tenant = { kind: 'tenant', name: 'acme', machines: ['vpn'] }
  const REFUSED = 'the spec of the tenant acme has no br0 in "bridges"'
  await apply({ ...tenant, bridges: ['br1'] })
  await eventually(() => expect(on('a', 'start --machine vpn --id acme/vpn --on c')).rejects.toThrow(REFUSED))
  const explained = (id: string): Promise<string> => on('a', `explain ${id}`).catch(String)
  await apply({ kind: 'workload', name: 'acme/gate', machine: 'vpn' })
  for (const node of ['a', 'c'])
    await eventually(async () => expect(await explained('acme/gate')).toMatch(new RegExp(`^ +${node}: .*${REFUSED}`, 'm')))
  await apply({ ...tenant, bridges: ['br0'] })
  await eventually(() => on('a', 'start --machine vpn --id acme/vpn'))
  await eventually(async () => expect(await find('acme/gate')).toMatchObject({ status: 'running' }))
  await apply(tenant)
  await eventually(async () => expect(await explained('acme/gate')).toContain(`b: ${REFUSED}`))
  expect(await explained('acme/gate')).not.toContain('could take')
  await eventually(() => expect(on('a', 'fleet --check')).rejects.toThrow(`could not start there again: ${REFUSED}`))
  await expect(on('a', 'migrate acme/vpn --to c')).rejects.toThrow(REFUSED)
  await on('a', 'stop acme/vpn --timeout 0s')
  await expect(on('a', 'migrate acme/vpn --to c')).rejects.toThrow(REFUSED)
  await expect(on('a', 'start --machine acme/vpn')).rejects.toThrow(REFUSED)
})

test('the doctor names all that a user without root lacks for a bridge, and its advice works', OPTIONS, async () => {
  const { lan } = await openLanNodes()
  const examine = (bridge: string, ...limits: string[]): { status: string; detail: string; remedy: string } => {
    const script = `const { inspectBridge } = await import('@dwcp/core/internal/machines'); process.setgid(65534); process.setuid(65534)
      console.log(JSON.stringify((await inspectBridge('${bridge}')).filter((lack) => !lack.isTolerable)))`
    const [program = '', ...words] = lan.command('a', [
      'setpriv',
      '--clear-groups',
      ...limits,
      process.execPath,
      '--input-type=module',
      '-e',
      script,
    ])
    const lacks: { problem: string; remedy: string }[] = JSON.parse(String(execFileSync(program, words, { cwd: import.meta.dirname })))
    const all = (part: 'problem' | 'remedy'): string => lacks.map((lack) => lack[part]).join('; ')
    return { status: lacks.length === 0 ? 'ok' : 'missing', detail: all('problem'), remedy: all('remedy') }
  }
  // The advice changes the database of dpkg, so the host gets one of its own.
  const own = 'mkdir /etc/dpkg-own; cp /var/lib/dpkg/statoverride /etc/dpkg-own || :; mount --bind /etc/dpkg-own /var/lib/dpkg'
  lan.shell(
    'a',
    `${own}; rm /etc/qemu/bridge.conf; chmod 755 /usr/lib/qemu/qemu-bridge-helper; chmod 600 /dev/net/tun; ip link set br0 down`,
  )
  const { detail, remedy } = examine('br0')
  expect(detail).toMatch(/br0 is down; .*has no right.*; .*does not allow br0; .*cannot open \/dev\/net\/tun$/)
  lan.shell('a', remedy)
  expect(examine('br0').status).toBe('ok')
  expect(examine('br0', '--no-new-privs').remedy).toContain('NoNewPrivileges')
  expect(examine('br1').detail).toContain('this host has no bridge br1')
  expect(examine('eth1').detail).toContain('eth1 is not a bridge')
  expect(lan.shell('a', `"${process.execPath}" "${MAIN}" doctor --bridge br0`)).toMatch(/ok +bridges +root can put machines on br0/)
})
