import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { inspectHost, qemuProgram } from './host.js'
import { imageName } from './image-definition.js'
import { MachineSite } from './machine-site.js'
import { guestMemoryOf, needsPadding } from './memory-padding.js'

const NAMES = [imageName({ memory: '1GiB' }), 'machine:memory=1GiB,cpus=1,disk=root:8GiB']
const GIB = 2 ** 30
const host = await inspectHost()

/** A site whose QEMU says that it has this version, in a fleet without other hosts. */
function siteWith(version: string): MachineSite {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-padding-'))
  const real = String(execFileSync('sh', ['-c', 'command -v "$0"', qemuProgram()])).trim()
  const script = `#!/bin/sh\n[ "$1" != --version ] || exec echo ${version}\nexec '${real}' "$@"\n`
  writeFileSync(join(folder, 'qemu-system-x86_64'), script, { mode: 0o755 })
  vi.stubEnv('PATH', `${folder}:${process.env['PATH']}`)
  onTestFinished(() => {
    vi.unstubAllEnvs()
    rmSync(folder, { recursive: true })
  })
  return Object.assign(new MachineSite(folder, join(folder, 'machines')), { hostsOf: async () => [] })
}

test.each([
  ['no traits yet', {}, 'kvm', true],
  ['no known QEMU', { tcg: '', kvm: '' }, 'kvm', true],
  ['emulation by QEMU 8.2', { qemu: '8.2.2' }, 'kvm', true],
  ['KVM and QEMU 8.2', { qemu: '8.2.2', kvm: '' }, 'tcg', true],
  ['KVM and QEMU 8.2', { qemu: '8.2.2', kvm: '' }, 'kvm', false],
  ['emulation by QEMU 9.0', { qemu: '9.0.0' }, 'tcg', false],
  ['emulation by QEMU 10.0', { qemu: '10.0.2' }, 'tcg', false],
  ['no QEMU', { problem: 'it is missing' }, 'tcg', false],
])('a host with %s (%j) needs the padding of a guest under %s: %s', (_what, traits, accelerator, isNeeded) => {
  expect(needsPadding(traits, accelerator)).toBe(isNeeded)
})

describe.runIf(host.problem === undefined && host.accelerator === 'tcg').each(NAMES)('%s', (name) => {
  test('boots without the padding, unless the other hosts are not known', async () => {
    const site = siteWith('9.0.0')
    expect(guestMemoryOf((await site.planBoot('vm', name)).definition)).toBe(GIB)
    site.hostsOf = undefined
    expect(guestMemoryOf((await site.planBoot('vm', name)).definition)).toBe(GIB + 8192)
  })

  test('boots and arrives only with the padding where QEMU 8.2 emulates', async () => {
    const site = siteWith('8.2.2')
    expect(guestMemoryOf((await site.planBoot('vm', name)).definition)).toBe(GIB + 8192)
    expect(guestMemoryOf((await site.plan(name, {})).definition)).toBe(GIB + 8192)
    await expect(site.plan(name, { padding: 'none' })).rejects.toThrow(/corrupts memory.*move the machine while it is off/)
  })
})
