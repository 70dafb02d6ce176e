import { spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { inspectHost } from './host.ts'
import { exportDisk, openExport } from './own-server.ts'
import { Qmp } from './qmp.ts'

const { problem } = await inspectHost()

test.skipIf(problem !== undefined)('a transaction that meets the handshake of a reader does not stall QEMU', async ({ signal }) => {
  const root = await mkdtemp(join(tmpdir(), 'dwcp-server-'))
  const slowDisk = 'null-co,node-name=disk,latency-ns=1000000000'
  const args = ['-M', 'none', '-display', 'none', '-blockdev', slowDisk, '-qmp', 'unix:qmp,server=on,wait=off']
  const child = spawn('qemu-system-x86_64', [...args, '-chardev', 'file,id=ready,path=ready'], { cwd: root, stdio: 'ignore' })
  onTestFinished(async () => {
    child.kill('SIGKILL')
    await rm(root, { recursive: true })
  })
  await expect.poll(() => existsSync(join(root, 'ready'))).toBe(true)
  const qmp = new Qmp(connect(join(root, 'qmp')), () => new Error('QEMU has ended'))
  await qmp.call('qmp_capabilities')
  const qemu = { qmp, pathOf: (name: string) => name, connect: async (name: string) => connect(join(root, name)) }
  await exportDisk(qemu as never, { id: 'disk', node: 'disk' })
  using first = await openExport(qemu as never, 'disk', signal)
  const slowRead = first.read([{ offsetBytes: 0, lengthBytes: 512 }], Buffer.alloc(512))

  let outcome: unknown
  qemu.connect = async (name) => {
    const socket = connect(join(root, name))
    await delay(100)
    void Promise.allSettled([qmp.call('transaction', { actions: [] })]).then(([{ status }]) => (outcome = status))
    return delay(100, socket)
  }
  using _second = await openExport(qemu as never, 'disk', signal)
  await slowRead
  await expect.poll(() => outcome).toBe('fulfilled')
})
