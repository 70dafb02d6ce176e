import { mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { checkRdma } from '../src/commands/doctor/addon-checks.ts'
import { runCheck } from '../src/commands/doctor/check.ts'
import { hasEverythingNeeded } from '../src/commands/doctor/doctor.ts'
import { checkKernel, checkKvm, checkQemu, checkStorage } from '../src/commands/doctor/host-checks.ts'
import { lastObject, run } from './command-line.ts'

const IDS = [
  'node',
  'zstd',
  'lz4',
  'xxh3',
  'socket-options',
  'sealed-streams',
  'dirty-tracking',
  'shared-memory',
  'rdma',
  'bbr',
  'ktls',
  'mptcp',
  'namespaces',
  'tun',
  'compiler',
  'qemu',
  'kvm',
  'processor',
  'bridges',
  'kernel',
  'storage',
]

test('doctor --json lists every check with a reason, and a remedy for all that is not ok', async () => {
  const result = await run('doctor', '--json')
  const { fit, checks } = lastObject(result) as { fit: boolean; checks: { id: string; status: string; detail: string; remedy?: string }[] }
  expect(checks.map(({ id }) => id)).toEqual(IDS)
  for (const { id, status, detail, remedy } of checks) {
    expect(['ok', 'missing', 'warning'], id).toContain(status)
    expect(detail, id).not.toBe('')
    if (status !== 'ok') expect(remedy, id).toBeTruthy()
  }
  expect(fit).toBe(true)
  expect(result.status).toBe(0)
})

test('doctor says the same to a person, one line and one remedy each', async () => {
  const { stdout, status } = await run('doctor')
  expect(stdout).toContain('Node.js')
  expect(stdout).toMatch(/data directory .*fdatasync/)
  expect(stdout).toContain('Everything that is needed is here.')
  expect(status).toBe(0)
})

test('a check that throws counts as missing, with the reason', async () => {
  const check = await runCheck({ id: 'x', title: 'X', needed: true, find: () => Promise.reject(new Error('no such thing')) })
  expect(check).toEqual({ id: 'x', title: 'X', needed: true, status: 'missing', detail: 'no such thing' })
  expect(hasEverythingNeeded([check])).toBe(false)
  expect(hasEverythingNeeded([{ ...check, needed: false }])).toBe(true)
})

test('a data directory that is not there yet is measured where it will be, and nothing is left behind', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'dwcp-doctor-test-'))
  try {
    expect((await checkStorage(join(folder, 'a', 'b'))).detail).toMatch(/a\/b: .* free, fdatasync /)
    expect(await readdir(folder)).toEqual([])
  } finally {
    await rm(folder, { recursive: true })
  }
})

test('says what a host lacks for machines, and warns of a QEMU that corrupts memory under emulation', () => {
  const emulating = { version: '7.2.22', accelerator: 'tcg', whyNoKvm: 'there is no /dev/kvm', types: {} } as const
  const withKvm = { version: '7.2.22', accelerator: 'kvm', types: {} } as const
  expect(checkQemu(emulating)).toMatchObject({ status: 'warning', remedy: expect.stringContaining('add 8 KiB') })
  expect(checkQemu({ ...emulating, version: '10.0.2' })).toEqual({ status: 'ok', detail: 'version 10.0.2' })
  expect(checkQemu({ ...withKvm, problem: 'qemu-img is missing' })).toMatchObject({ status: 'missing', detail: 'qemu-img is missing' })
  expect(checkKvm(emulating)).toMatchObject({ status: 'missing', detail: 'there is no /dev/kvm' })
  expect([checkQemu(withKvm).status, checkKvm(withKvm).status]).toEqual(['ok', 'ok'])
})

test('says where the kernel for images comes from, and how a system that is not Debian gets it', () => {
  const lacking = { folder: '/cache/kernel', isPresent: false, isGiven: false, debianPackage: 'linux-image' }
  expect(checkKernel(lacking, true).remedy).toContain('builds it from linux-image')
  expect(checkKernel(lacking, false).remedy).toMatch(/: run "dwcp kernel" on Debian.* DWCP_KERNEL$/)
  expect(checkKernel({ ...lacking, isGiven: true }, true).detail).toContain('DWCP_KERNEL is /cache/kernel, which lacks')
  expect(checkKernel({ ...lacking, isPresent: true }, true)).toEqual({
    status: 'ok',
    detail: '/cache/kernel, built from Debian’s linux-image',
  })
})

test('RDMA is ok only where sessions can use it, and each obstacle has its remedy', () => {
  const verbs = { name: 'verbs;ofi_rxm', kind: 'rdma' } as const
  const tcp = { name: 'tcp;ofi_rxm', kind: 'tcp' } as const
  const found = { available: true, reason: '', version: '1.17', memlockBytes: 64 << 20, providers: [verbs, tcp] }
  const lacks = (status: string, detail: string, remedy: string): unknown => ({
    status,
    detail: expect.stringContaining(detail),
    remedy: expect.stringContaining(remedy),
  })
  expect(checkRdma(found)).toEqual({ status: 'ok', detail: 'libfabric 1.17 with verbs;ofi_rxm' })
  expect(checkRdma({ ...found, memlockBytes: (64 << 20) - 1 })).toEqual(lacks('warning', 'may pin only', 'LimitMEMLOCK'))
  expect(checkRdma({ ...found, providers: [tcp] })).toEqual(lacks('missing', 'no device', 'ibverbs-providers'))
  expect(checkRdma({ ...found, memlockBytes: 0, providers: [tcp] }, tcp.name).status).toBe('ok')
  expect(checkRdma({ ...found, providers: [] }, 'efa')).toEqual(lacks('missing', 'DWCP_RDMA_PROVIDER is efa', 'unset'))
  expect(checkRdma({ ...found, version: undefined, reason: 'no library', providers: [] })).toEqual(
    lacks('missing', 'no library', 'libfabric-dev'),
  )
})
