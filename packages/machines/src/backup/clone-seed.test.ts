import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { makeSeed } from '../disks/built-in-drives.ts'
import { fileOfVolume } from '../disks/fat-volume.ts'
import { takeMachineId } from '../disks/machine-id.ts'
import { BUILT_IN_BYTES } from '../qemu/definition.ts'
import { inspectHost } from '../qemu/host.ts'
import { renewSeed } from './clone-seed.ts'

const { problem } = await inspectHost()
const FORMER = '02:aa:00:00:00:01'
const OWN = '02:bb:00:00:00:02'
const volumeBytes = BUILT_IN_BYTES['cloud-init']

function openFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-clone-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return folder
}

async function cloneOf({ userData = '', networkConfig = undefined as string | undefined, isOnLan = true, hasRun = true }) {
  const folder = openFolder()
  const [raw = '', path = '', disk = ''] = ['raw', 'seed', 'disk'].map((name) => join(folder, name))
  const original = makeSeed({ hostname: 'db', userData, networkConfig, digest: 'digest' }, volumeBytes)
  const former = JSON.parse(String(fileOfVolume(original, 'meta-data')))
  writeFileSync(raw, original)
  writeFileSync(disk, hasRun ? former['instance-id'] : '')
  execFileSync('qemu-img', ['convert', '-f', 'raw', '-O', 'qcow2', raw, path])
  const network = { isOnLan, isBridged: isOnLan, macs: new Map([[FORMER, OWN]]) }
  const shared = await renewSeed('twin', { ...network, path, volumeBytes, disks: [disk], signal: AbortSignal.timeout(20_000) })
  execFileSync('qemu-img', ['convert', '-O', 'raw', path, raw])
  const read = (name: string): string => String(fileOfVolume(readFileSync(raw), name))
  return { shared, former, read, meta: JSON.parse(read('meta-data')) }
}

describe.skipIf(problem)('the seed of a clone', () => {
  test('has its own instance, name, machine id and MAC address, and keeps the rest', async () => {
    const userData = `#cloud-config\nusers:\n  - name: ännchen\n    hostname: no key of cloud-init\n${'# padding\n'.repeat(300)}`
    const card = `match: { macaddress: "${FORMER.toUpperCase()}" }, dhcp4: true, nameservers: { addresses: [10.0.0.1] }`
    const networkConfig = `version: 2\nethernets: { lan: { ${card}, routes: [{ to: 10.1.0.0/16, via: 10.0.0.1 }] } }`
    const { former, meta, read, shared } = await cloneOf({ userData, networkConfig })
    expect(shared).toEqual([])
    expect(meta).toMatchObject({ 'local-hostname': 'twin', 'dwcp-data': 'digest', dsmode: 'local' })
    expect(meta['instance-id']).not.toBe(former['instance-id'])
    expect(read('vendor-data')).toContain(takeMachineId(meta['dwcp-machine-id']))
    expect(read('user-data')).toBe(userData)
    expect(read('network-config')).toBe(networkConfig.replace(FORMER.toUpperCase(), OWN))
  })

  test.each([
    [{ networkConfig: 'ethernets:\n  e:\n    addresses:\n      - 10.0.0.5/24' }, 'network configuration has a static address'],
    [{ networkConfig: '{"ethernets":{"e":{"addresses":["fd00::5/64"]}}}' }, 'network configuration has a static address'],
    [{ networkConfig: 'subnets:\n  - type: static\n    address: 10.0.0.5' }, 'network configuration has a static address'],
    [{ networkConfig: 'dhcp4-overrides: { hostname: db }' }, 'has a host name'],
    [{ networkConfig: 'macaddress: 52:54:00:00:00:07' }, '52:54:00:00:00:07'],
    [{ userData: '#cloud-config\nhostname: db' }, 'sets the host name'],
    [{ userData: '#cloud-config\n{"users":[],"fqdn":"db.example"}' }, 'sets the host name'],
    [{ userData: '#cloud-config\nssh_keys:\n  rsa_private: x' }, 'SSH host keys'],
    [{ userData: '#cloud-config\nvendor_data: { enabled: false }' }, 'vendor data'],
    [{ userData: '#!/bin/sh\necho Address=10.0.0.5/24 >> lan.network' }, 'user data has a static address'],
    [{ userData: '#!/bin/sh\nifconfig eth0 10.0.0.5 netmask 255.0.0.0' }, 'sets a static address'],
    [{ userData: '#cloud-config\nruncmd:\n  - [ip, addr, add, 10.0.0.5, dev, eth0]' }, 'sets a static address'],
    [{ userData: '#!/bin/sh\nhostname web1' }, 'set the host name'],
    [{ userData: '#cloud-config\nruncmd:\n  - hostnamectl set-hostname web1' }, 'set the host name'],
    [{ userData: '#include\nhttp://config.example/db' }, 'includes other data'],
    [{ hasRun: false }, 'no run of cloud-init'],
  ])('with %j says what it shares on a LAN, and only there', async (data, what) => {
    expect((await cloneOf(data)).shared).toEqual([expect.stringContaining(what)])
    const apart = await cloneOf({ ...data, isOnLan: false })
    expect([apart.shared, apart.meta.dsmode]).toEqual([[], undefined])
  })
})

test.runIf(process.platform === 'linux')('the guest of a clone takes its machine id, and forgets its leases, once', () => {
  const root = openFolder()
  const ids = ['etc/machine-id', 'var/lib/dbus/machine-id']
  const secrets = ['var/lib/dhcp/dhclient.eth0.leases', 'var/lib/dhcpcd/duid', 'var/lib/NetworkManager/secret_key']
  const fill = (): void => {
    for (const path of [...ids, ...secrets, 'var/lib/cloud/other']) {
      mkdirSync(dirname(join(root, path)), { recursive: true })
      writeFileSync(join(root, path), 'former')
    }
  }
  const boot = (machineId: string): unknown[] => {
    execFileSync('sh', ['-c', takeMachineId(machineId, root).replace('sync;', '')])
    return [...ids, ...secrets].map((path) => existsSync(join(root, path)) && readFileSync(join(root, path), 'utf8'))
  }
  fill()
  expect(boot('1a')).toEqual(['1a\n', '1a\n', false, false, false])
  fill()
  expect(boot('1a')).toEqual(Array(5).fill('former'))
  expect(boot('2b')).toEqual(['2b\n', '2b\n', false, false, false])
})
