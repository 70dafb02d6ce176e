// What differs between distributions and between hosts, on files that stand where theirs would.
import { randomBytes } from 'node:crypto'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, onTestFinished, test, vi } from 'vitest'
import { prepareFirmware } from '../disks/built-in-drives.ts'
import { hugePageBytesFor } from '../move/target/huge-pages.ts'
import { inspectHost, qemuProgram, runTool } from './host.ts'
import { holdArguments } from './switchover-hold.ts'

const { problem } = await inspectHost()
const folder = mkdtempSync(join(tmpdir(), 'dwcp-host-'))
afterAll(() => rmSync(folder, { recursive: true }))

test('the QEMU of RHEL is used only if the PATH has none', () => {
  onTestFinished(() => void vi.unstubAllEnvs())
  vi.stubEnv('PATH', folder)
  const ofRhel = join(folder, 'qemu-kvm')
  expect(qemuProgram(ofRhel)).toBe('qemu-system-x86_64')
  writeFileSync(ofRhel, '')
  expect(qemuProgram(ofRhel)).toBe(ofRhel)
  writeFileSync(join(folder, 'qemu-system-x86_64'), '')
  expect(qemuProgram(ofRhel)).toBe('qemu-system-x86_64')
})

test.runIf(process.platform === 'linux')('QEMU is asked how it is held only once, and again when it has been replaced', async () => {
  onTestFinished(() => void vi.unstubAllEnvs())
  const bin = mkdtempSync(join(folder, 'bin-'))
  const install = (properties: string) =>
    writeFileSync(join(bin, 'qemu-system-x86_64'), `#!/bin/sh\necho >>${bin}/runs\necho "${properties}"\n`, { mode: 0o755 })
  vi.stubEnv('PATH', `${bin}:${process.env['PATH']}`)
  install('')
  expect([await holdArguments(), await holdArguments()]).toEqual([[], []])
  expect(readFileSync(join(bin, 'runs'), 'utf8')).toBe('\n')
  install('  switchover-ack-legacy=<bool>')
  expect(await holdArguments()).toEqual(['-global', 'migration.switchover-ack-legacy=on'])
})

test.runIf(problem === undefined)('a firmware in qcow2, as Fedora has it, is taken, and one of another size is passed over', async () => {
  const parts = { vars: randomBytes(540_672), code: randomBytes(3_653_632) }
  const vars = join(folder, 'vars')
  const code = join(folder, 'code')
  for (const [name, bytes] of Object.entries(parts)) {
    writeFileSync(join(folder, name), bytes)
    await runTool('qemu-img', ['convert', '-f', 'raw', '-O', 'qcow2', join(folder, name), join(folder, `${name}.qcow2`)])
  }
  await prepareFirmware(folder, { file: 'db.json' }, [
    [vars, vars],
    [`${vars}.qcow2`, `${code}.qcow2`],
  ])
  expect(readFileSync(join(folder, 'flash')).equals(Buffer.concat([parts.vars, parts.code]))).toBe(true)
})

test('free huge pages count only for a guest that uses them', async () => {
  const pools = join(folder, 'pools')
  for (const [size, free, reserved] of [
    [2048, 10, 4],
    [1_048_576, 2, 0],
  ]) {
    mkdirSync(join(pools, `hugepages-${size}kB`), { recursive: true })
    writeFileSync(join(pools, `hugepages-${size}kB`, 'free_hugepages'), `${free}\n`)
    writeFileSync(join(pools, `hugepages-${size}kB`, 'resv_hugepages'), `${reserved}\n`)
  }
  const bytesFor = (...args: string[]) => hugePageBytesFor({ args, file: join(folder, 'db.json') }, pools)
  const freeBytes = (12 << 20) + 2 ** 31
  expect(await bytesFor('-object', 'memory-backend-memfd,id=ram,size=1G,hugetlb=on')).toBe(freeBytes)
  expect(await bytesFor('-object', 'memory-backend-memfd,id=ram,size=1G')).toBe(0)
  expect(await bytesFor('-mem-path', folder)).toBe(0)
  const [, mount] = /^\S+ (\S+) hugetlbfs /m.exec(process.platform === 'linux' ? readFileSync('/proc/mounts', 'utf8') : '') ?? []
  if (mount === undefined) return
  expect(await bytesFor('-mem-path', mount)).toBe(freeBytes)
  expect(await bytesFor('-object', `memory-backend-file,id=ram,size=1G,mem-path=${mount}/db`)).toBe(freeBytes)
})
