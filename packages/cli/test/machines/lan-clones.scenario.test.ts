// A real cloud image, its clone and a real DHCP server. systemd-networkd derives its client identifier from the machine id, and dnsmasq
// gives two clients with the same one a single lease, whatever their MAC addresses are.
import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { inspectHost, machineDirectory } from '@dwcp/core/internal/machines'
import { canOpenLan } from '@dwcp/sim/lan'
import { expect, test } from 'vitest'
import { canBuildCloudImage, cloudImage } from './cloud-image.ts'
import { openLanNodes } from './lan-nodes.ts'

const BOOT = { timeout: 900_000, interval: 3000 }
const canRun = canOpenLan && canBuildCloudImage && (await inspectHost()).problem === undefined
const USER_DATA = '#cloud-config\nssh_genkeytypes: [ed25519]\nruncmd: [\'echo "machine id $(cat /etc/machine-id)" >/dev/ttyS0\', sync]\n'

test.runIf(canRun)(
  'a clone on a bridge gets a lease of its own, and never asks for that of its original',
  { timeout: 3_600_000 },
  async () => {
    const image = await cloudImage()
    const { home, lan, on, start } = await openLanNodes()
    lan.serveDhcp()
    await start('a', '--allow-bridge', 'br0')
    writeFileSync(join(home, 'db.yaml'), USER_DATA)
    const leases = (): string[][] =>
      [...readFileSync(join(home, 'leases'), 'utf8').matchAll(/^\d+ (\S+ [\d.]+ \S+ \S+)$/gm)].map(([, row = '']) => row.split(' '))
    const seen = new Set<string>()
    const machineIdOf = async (machine: string): Promise<string | undefined> => {
      const history = async (): Promise<string> => {
        for (const [mac, , , client] of leases()) seen.add(`${mac} ${client}`)
        return on('a', `console ${machine} --history`)
      }
      await expect.poll(history, BOOT).toMatch(/Cloud-init .* finished/)
      return /machine id ([\da-f]{32})/.exec(await history())?.[1]
    }

    await on('a', `start --machine db --disk-image ${image} --memory 512MiB --bridge br0 --cloud-init ${join(home, 'db.yaml')}`)
    const original = await machineIdOf('db')
    const [lease] = leases()
    await on('a', 'pause db')
    expect(await on('a', 'snapshot clone db twin')).toContain('and runs')
    const own = await machineIdOf('twin')
    expect(own).toMatch(/^[\da-f]{32}$/)
    expect(own).not.toBe(original)
    expect(leases()).toContainEqual(lease)
    // Each column is another one for the clone: the MAC address, the address, the host name, and the client identifier with its DUID.
    const other = leases().find(([, , name]) => name === 'twin') ?? []
    expect(other.filter((value, column) => value !== lease?.[column])).toHaveLength(4)
    expect(other[3]).toMatch(/^ff:/)
    expect(seen.size).toBe(2)
    await on('a', 'end twin')

    // A machine from its disk is a second one of it too.
    const folderOf = (machine: string): string => machineDirectory(join(home, 'a', 'machines'), machine)
    await on('a', 'end db')
    await on('a', `start --machine copy --disk-image ${join(folderOf('db'), 'disk-root.qcow2')} --memory 16MiB --bridge br0`)
    const hasMachineId = (machine: string): boolean => {
      execFileSync('qemu-img', ['convert', '-U', join(folderOf(machine), 'cloud-init.qcow2'), join(home, 'seed')])
      return readFileSync(join(home, 'seed')).includes('"dwcp-machine-id"')
    }
    expect(['db', 'copy'].map(hasMachineId)).toEqual([false, true])
  },
)
