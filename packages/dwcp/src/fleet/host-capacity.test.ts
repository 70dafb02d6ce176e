import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { hostCapacity } from './host-capacity.ts'

const MIB = 2 ** 20

test.each([
  ['a container', '0::/', { 'cpu.max': '50000 100000', 'memory.max': 64 * MIB, 'memory.high': 'max' }, 500, 64],
  ['a share of several cores', '0::/', { 'cpu.max': '150000 100000', 'memory.high': 32 * MIB }, 1500, 32],
  ['a quota above the allowed cores', '0::/', { 'cpu.max': '6400000 100000', 'memory.max': MIB }, 5000, 1],
  [
    'a unit in a slice',
    '0::/a.slice/b.service',
    {
      'a.slice/cpu.max': '25000 100000',
      'a.slice/memory.max': 8 * MIB,
      'a.slice/b.service/cpu.max': 'max 100000',
      'a.slice/b.service/memory.max': 16 * MIB,
    },
    250,
    8,
  ],
  [
    'a container with cgroups of version 1',
    '5:memory:/docker/1f\n3:cpu,cpuacct:/docker/1f\n1:name=systemd:/',
    { 'cpu,cpuacct/cpu.cfs_quota_us': 75_000, 'cpu,cpuacct/cpu.cfs_period_us': 100_000, 'memory/memory.limit_in_bytes': 4 * MIB },
    750,
    4,
  ],
  ['no quota', '3:cpu:/\n0::/', { 'cpu/cpu.cfs_quota_us': -1, 'cpu/cpu.cfs_period_us': 100_000, 'memory.max': MIB }, 5000, 1],
])('the capacity in %s', (_, cgroup, limits, cpuMilli, mebibytes) => {
  const root = mkdtempSync(join(tmpdir(), 'dwcp-cgroup-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const files: (readonly [string, unknown])[] = [
    ['proc/self/cgroup', cgroup],
    ['proc/self/status', 'Name:\tnode\nCpus_allowed_list:\t0-3,8,100-127\nMems_allowed_list:\t0'],
    ['sys/devices/system/cpu/online', '0-63'],
    ...Object.entries(limits).map(([name, limit]) => [`sys/fs/cgroup/${name}`, limit] as const),
  ]
  for (const [name, text] of files) {
    mkdirSync(dirname(join(root, name)), { recursive: true })
    writeFileSync(join(root, name), `${String(text)}\n`)
  }
  expect(hostCapacity(root)).toEqual({ cpuMilli, memoryBytes: mebibytes * MIB })
})
