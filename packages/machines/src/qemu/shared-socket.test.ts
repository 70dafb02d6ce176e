import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { closeSync, mkdtempSync, readSync, rmSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pipeBackend } from '@dwcp/native-rdma/internal/pipe'
import { expect, onTestFinished, test, vi } from 'vitest'
import { inspectHost, qemuProgram } from './host.ts'
import { Qmp } from './qmp.ts'

const canRun = pipeBackend().kind === 'native' && (await inspectHost()).problem === undefined
const WAIT = { timeout: 30_000 }

test.runIf(canRun)('QEMU writes more of its stream into a shared socket than one of its own would hold', { timeout: 90_000 }, async () => {
  const cwd = mkdtempSync(join(tmpdir(), 'dwcp-shared-'))
  writeFileSync(join(cwd, 'pages'), randomBytes(4 << 20))
  const words =
    '-nodefaults -display none -S -m 16 -qmp unix:qmp.sock,server=on,wait=off -device loader,file=pages,addr=0x100000,force-raw=on'
  const qemu = spawn(qemuProgram(), words.split(' '), { cwd, stdio: 'ignore' })
  onTestFinished(() => {
    qemu.kill('SIGKILL')
    rmSync(cwd, { recursive: true })
  })
  const monitor = await vi.waitFor(async () => {
    const socket = connect(join(cwd, 'qmp.sock'))
    await once(socket, 'connect')
    return socket.on('error', () => undefined)
  }, WAIT)
  const qmp = new Qmp(monitor, () => new Error('QEMU has ended'))
  await qmp.call('qmp_capabilities', { enable: ['oob'] })
  const descriptor = (await qmp.shareSocket('stream')) as number
  onTestFinished(() => closeSync(descriptor))
  await qmp.call('migrate', { uri: 'fd:stream' })
  // Without a privilege, the buffer may only be twice the usual 208 KiB.
  const written = async () => ((await qmp.call('query-migrate')) as { ram?: { transferred: number } }).ram?.transferred ?? 0
  await expect.poll(written, WAIT).toBeGreaterThan((process.getuid?.() === 0 ? 768 : 256) << 10)
  const magic = Buffer.alloc(4)
  readSync(descriptor, magic)
  expect(magic.toString()).toBe('QEVM')
})
