import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { findKernel, inspectHost } from '@dwcp/core/internal/machines'

export const canBoot: boolean = findKernel().isPresent && (await inspectHost()).problem === undefined

/** Writes an image as `docker save` does, whose command is a shell script. Its only program is the busybox of the kernel's initrd. */
export function writeScriptImage(folder: string, script: string, config: object = {}): string {
  const root = `${folder}.root`
  for (const each of [folder, join(root, 'bin')]) mkdirSync(each, { recursive: true })
  // In an archive of cpio, the length of a file is 56 bytes before its name.
  const initrd = readFileSync(join(findKernel().folder, 'initrd'))
  const at = initrd.indexOf('bin/busybox\0')
  const start = initrd.indexOf('\x7fELF', at)
  const length = Number.parseInt(initrd.toString('latin1', at - 56, at - 48), 16)
  writeFileSync(join(root, 'bin/busybox'), initrd.subarray(start, start + length), { mode: 0o755 })
  symlinkSync('busybox', join(root, 'bin/sh'))
  writeFileSync(join(root, 'script'), script)
  execFileSync('tar', ['-cf', join(folder, 'layer.tar'), '--owner=0', '--group=0', '-C', root, '.'])
  const digest = createHash('sha256')
    .update(readFileSync(join(folder, 'layer.tar')))
    .digest('hex')
  const all = {
    os: 'linux',
    architecture: 'amd64',
    config: { Cmd: ['sh', '/script'], ...config },
    rootfs: { diff_ids: [`sha256:${digest}`] },
  }
  writeFileSync(join(folder, 'config'), JSON.stringify(all))
  writeFileSync(join(folder, 'manifest.json'), JSON.stringify([{ Config: 'config', Layers: ['layer.tar'] }]))
  return folder
}
