// A file system on a device that is full takes writes into its cache, and fails when they are flushed. Mounting one needs root.
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { writeDisk } from '../src/containers/disk-access.ts'
import { inspectHost } from '../src/qemu/host.ts'
import { imageDefinition, imageName } from '../src/qemu/image-definition.ts'
import { MachineFiles } from '../src/qemu/machine-files.ts'
import { QemuProcess } from '../src/qemu/qemu-process.ts'

const canMount = process.getuid?.() === 0 && spawnSync('losetup', ['-f']).status === 0 && spawnSync('unshare', ['-m', 'true']).status === 0
const run = (program: string, ...words: readonly string[]): Buffer => execFileSync(program, words, { stdio: 'pipe' })

test.runIf(canMount && (await inspectHost()).problem === undefined)('a write whose flush fails is an error', async () => {
  const home = mkdtempSync(join(tmpdir(), 'dwcp-flush-'))
  onTestFinished(() => rmSync(home, { recursive: true }))
  const mount = (name: string, ...words: readonly string[]): string => {
    mkdirSync(join(home, name))
    run('mount', ...words, join(home, name))
    onTestFinished(() => void run('umount', '--lazy', join(home, name)))
    return join(home, name)
  }
  const device = join(mount('memory', '-t', 'tmpfs', '-o', 'size=16m', 'none'), 'device')
  run('/sbin/mke2fs', '-q', '-t', 'ext4', '-O', '^has_journal', '-b', '4096', device, '64M')
  const files = new MachineFiles(mount('disk', '-o', 'loop', device))
  run('qemu-img', 'create', '-f', 'qcow2', files.disk(0), '128M')
  const definition = imageDefinition(home, imageName({ memory: '128MiB', disk: '128MiB' }))
  const qemu = await QemuProcess.launch(files, { definition, type: 'pc', accelerator: 'tcg', isIncoming: false })
  onTestFinished(() => qemu.end())

  await writeDisk({ files, qemu, index: 0 }, 0, Buffer.alloc(512, 1))
  run('mount', '-o', `remount,size=${statSync(device).blocks * 512}`, join(home, 'memory'))
  await expect(writeDisk({ files, qemu, index: 0 }, 1 << 20, Buffer.alloc(1 << 20, 2))).rejects.toThrow('could not be synced')
})
