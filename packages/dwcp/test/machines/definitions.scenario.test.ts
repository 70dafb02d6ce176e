// What a machine gets from its definition, and what it keeps: its processor, its firmware, cloud-init's data and disks that have grown.
import { existsSync } from 'node:fs'
import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { host, moveChecked, openSite, qemuImg, type Site } from './tiny-machines.ts'

const MIB = 1 << 20
const grow = (site: Site, sizeBytes: number, disk = 0) => site.node.operations.call('grow-disk', { workload: 'vm', disk, sizeBytes })
const sizeOf = async (site: Site) => JSON.parse(await qemuImg('info', '-U', '--output=json', site.disk))['virtual-size']

async function pair(definition: NonNullable<Parameters<typeof openSite>[1]>['definition'] & object) {
  return [await openSite('a', { definition }), await openSite('b', { definition })] as const
}

async function isLevel2(site: Site) {
  const [{ 'qom-path': path }] = (await site.monitor('query-cpus-fast')) as [{ 'qom-path': string }]
  for (const property of ['pni', 'ssse3', 'sse4.1', 'sse4.2', 'popcnt', 'cx16', 'lahf-lm'])
    if ((await site.monitor('qom-get', { path, property })) !== true) return false
  return true
}

describe.runIf(host.problem === undefined)('a machine', { timeout: 120_000 }, () => {
  test.for([
    ['that is new has x86-64-v2', {}, true],
    ['that has had qemu64 keeps it', { cpu: 'qemu64' }, false],
  ] as const)('%s, also after a move and a boot', async ([, first, expected]) => {
    const disks = [{ size: '1MiB' }]
    const [a, b] = await pair({ disks })
    await a.define({ disks, ...first })
    await a.run()
    expect(await isLevel2(a)).toBe(expected)
    await moveChecked(a, b)
    await b.node.end('vm')
    await b.run()
    expect(await isLevel2(b)).toBe(expected)
  })

  test('reaches its disk as each host is told to, and moves between hosts that differ in that', async () => {
    const [a, b] = await pair({ disks: [{ size: '1MiB' }] })
    await a.define({ disks: [{ size: '1MiB', cache: 'none', io: 'native' }] })
    const isDirect = async (site: Site) => {
      const nodes = (await site.monitor('query-named-block-nodes')) as { drv: string; cache: { direct: boolean } }[]
      return nodes.find(({ drv }) => drv === 'file')?.cache.direct
    }
    await a.run()
    expect(await isDirect(a)).toBe(true)
    await a.onDisk('write -P 7 512 1024')
    await moveChecked(a, b)
    expect(await isDirect(b)).toBe(false)
    await b.onDisk('write -P 8 4096 512')
    await moveChecked(b, a)
  })

  test('says why it is emulated only if it has fallen back, also after a move and a restart of its node', async ({ skip }) => {
    skip(host.whyNoKvm === undefined)
    const [a, b] = await pair({ accelerator: 'auto' })
    expect(await a.run()).toMatchObject({ whyEmulated: host.whyNoKvm })
    await moveChecked(a, b)
    await b.restart()
    await expect.poll(() => b.node.workloads('vm')[0]?.whyEmulated, { timeout: 20_000 }).toBe(host.whyNoKvm)
    await b.node.end('vm')
    await b.define({ accelerator: 'tcg' })
    expect(await b.run()).not.toHaveProperty('whyEmulated')
  })

  test('keeps a disk that has grown through moves and boots, whoever has grown it', async () => {
    const [a, b] = await pair({ disks: [{ size: '16MiB' }] })
    await a.run()
    await a.onDisk('write -P 1 1M 4k')
    await moveChecked(a, b)
    await expect(grow(b, 8 * MIB)).rejects.toThrow('would lose its data')
    await expect(grow(b, 32 * MIB, 1)).rejects.toThrow('counted from 0')
    await expect(grow(b, 15 * 2 ** 40 + 1)).rejects.toThrow('15 TiB in all at most')
    expect(await grow(b, 32 * MIB - 1)).toMatchObject({ sizeBytes: 32 * MIB, condition: 'running' })
    await b.onDisk('write -P 2 31M 4k')
    await b.restart()
    await expect.poll(() => b.node.workloads()).toMatchObject([{ state: 'running' }])
    // The old copy on the other node is smaller.
    await moveChecked(b, a)
    await a.monitor('block_resize', { 'node-name': 'disk0', size: 48 * MIB + 512 })
    await expect(a.node.migrate('vm', b.node.address)).rejects.toThrow('in whole pages of 4 KiB')
    await a.monitor('block_resize', { 'node-name': 'disk0', size: 64 * MIB })
    await moveChecked(a, b)
    await b.node.end('vm')
    await b.run()
    expect([await sizeOf(b), await b.onDisk('read -q -P 1 1M 4k'), await b.onDisk('read -q -P 2 31M 4k')]).toEqual([64 * MIB, '', ''])
  })

  test.runIf(existsSync('/usr/share/OVMF/OVMF_CODE_4M.fd'))(
    'takes its firmware and its seed along, and keeps them when it gets another disk',
    async () => {
      const [a, b] = await pair({})
      const define = (site: Site, disks: readonly object[]) => {
        const args = ['-nodefaults', '-qmp', 'unix:user.sock,server=on,wait=off']
        const definition = { memory: '131080KiB', accelerator: 'tcg', firmware: 'uefi', cloudInit: { userData: 'user.yaml' }, disks, args }
        return writeFile(join(site.definitions, 'vm.json'), JSON.stringify(definition))
      }
      const contentOf = async (site: Site, name: string) => {
        await qemuImg('convert', '-U', join(site.directory, `${name}.qcow2`), join(site.definitions, 'raw'))
        return (await readFile(join(site.definitions, 'raw'))).toString('latin1')
      }
      // During a command the flash shows its status at e0000 in place of its content, and QEMU does not migrate that view.
      const pauseOutsideFlashCommand = async (site: Site) => {
        for (;;) {
          await site.node.operations.call('pause', { workload: 'vm' })
          const regions = await site.monitor('human-monitor-command', { 'command-line': 'info mtree -f' })
          if (!String(regions).includes('i/o): system.flash0')) return
          await site.node.operations.call('resume', { workload: 'vm' })
        }
      }
      for (const site of [a, b]) await define(site, [{ size: '1MiB' }])
      await expect(a.run()).rejects.toThrow(/user\.yaml for cloud-init, which cannot be read/)
      await writeFile(join(a.definitions, 'user.yaml'), '#cloud-config\nruncmd: [first]\n')
      await a.run()
      await rm(join(a.definitions, 'user.yaml'))
      const seed = await contentOf(a, 'cloud-init')
      for (const text of ['CIDATA', 'runcmd: [first]', '"local-hostname":"vm"']) expect(seed).toContain(text)
      // The firmware writes this variable at its first boot.
      const variable = Buffer.from('PlatformLang', 'utf16le').toString('latin1')
      const hasVariable = async (site: Site) => (await contentOf(site, 'firmware')).slice(0, 256 << 10).includes(variable)
      await expect.poll(() => hasVariable(a), { timeout: 90_000, interval: 500 }).toBe(true)
      await pauseOutsideFlashCommand(a)
      // `moveChecked` compares the variables. The guest then runs for a moment on the target, and may write further ones.
      const codeOf = async (site: Site) => (await contentOf(site, 'firmware')).slice(528 << 10)
      const code = await codeOf(a)
      await moveChecked(a, b)
      await b.node.end('vm')
      expect([await hasVariable(b), (await codeOf(b)) === code, (await contentOf(b, 'cloud-init')) === seed]).toEqual([true, true, true])
      for (const site of [a, b]) await define(site, [{ size: '1MiB' }, { size: '2MiB' }])
      await b.run()
      await pauseOutsideFlashCommand(b)
      await moveChecked(b, a)
      expect([await hasVariable(a), (await contentOf(a, 'cloud-init')) === seed]).toEqual([true, true])
    },
  )
})
