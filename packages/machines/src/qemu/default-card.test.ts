import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { reservePort } from '@dwcp/sim'
import * as v from 'valibot'
import { describe, expect, onTestFinished, test } from 'vitest'
import { readHardware } from '../move/requirements.js'
import { createQemuDriver } from './driver/qemu-driver.js'
import { inspectHost } from './host.js'
import { MachineSite } from './machine-site.js'
import { QemuProcess } from './qemu-process.js'

const PCAP_HEADER_BYTES = 24

async function launch(args: readonly string[]) {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-card-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'vm.json'), JSON.stringify({ memory: '16392KiB', accelerator: 'tcg', args }))
  const site = new MachineSite(folder, join(folder, 'machines'))
  const plan = await site.plan('vm')
  const files = site.filesOf('vm')
  await files.create()
  const qemu = await QemuProcess.launch(files, plan)
  onTestFinished(() => qemu.end())
  const networks = await qemu.qmp.query(v.string(), 'human-monitor-command', { 'command-line': 'info network' })
  return { definition: plan.definition, files, folder, networks, qemu, hardware: await readHardware(qemu.qmp, plan.definition) }
}

describe.runIf((await inspectHost()).problem === undefined)("QEMU's default card", () => {
  test('is closed, and is the same hardware as the open one that a definition can name', async () => {
    const closed = await launch([])
    const open = await launch(['-nic', 'user'])
    expect(closed.networks.match(/restrict=\w+/g)).toEqual(['restrict=on'])
    expect(open.networks.match(/restrict=\w+/g)).toEqual(['restrict=off'])
    expect(closed.hardware).toEqual(open.hardware)
    expect((await launch(['-nodefaults'])).networks).toBe('')
  })

  test('is cut off when a node finds it open in a QEMU that runs, unless the definition has named it', async () => {
    const dumps: string[] = []
    for (const isNamed of [false, true]) {
      const { definition, files, folder, networks, qemu } = await launch(['-net', 'nic', '-net', 'user'])
      await files.writeRecord({ id: 'vm', run: 'run', definition: isNamed ? definition : { ...definition, args: [] } })
      const file = join(folder, 'frames')
      const port = await reservePort()
      await qemu.qmp.call('object-add', { 'qom-type': 'filter-dump', id: 'dump', netdev: /(\S+): \S+type=user/.exec(networks)?.[1], file })
      await qemu.qmp.call('human-monitor-command', { 'command-line': `hostfwd_add tcp:127.0.0.1:${port}-:80` })
      qemu.disconnect()
      const found = await createQemuDriver({ definitions: folder, directory: join(folder, 'machines') }).recover?.()
      expect(found).toHaveLength(1)
      onTestFinished(() => found?.[0]?.close())
      // This makes the network ask for the guest's address.
      const socket = connect(port, '127.0.0.1').on('error', () => undefined)
      onTestFinished(() => void socket.destroy())
      dumps.push(file)
    }
    const hasFrames = (file: string): boolean => statSync(file).size > PCAP_HEADER_BYTES
    await expect.poll(() => dumps.map(hasFrames), { timeout: 20_000 }).toEqual([false, true])
  })
})
