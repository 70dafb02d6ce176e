import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { GUEST_MAC } from '../network/addresses.ts'
import { makeSeed } from './built-in-drives.ts'
import { addSearchDomain } from './search-domain.ts'

test('a seed leaves the choice of the network to cloud-init, and adds the search domain only to that', () => {
  const seedWith = (networkConfig?: string) => makeSeed({ hostname: 'db', userData: '', networkConfig, hasCable: true }, 928 << 10)
  expect([seedWith().includes('NETWOR~1'), seedWith().includes('Domains=internal')]).toEqual([false, true])
  expect([seedWith('{}').includes('NETWOR~1'), seedWith('{}').includes('Domains=internal')]).toEqual([true, false])
})

test.runIf(process.platform === 'linux').for([
  ['lacks it', GUEST_MAC, 'search .', true],
  ['has it from its lease', GUEST_MAC, 'search lab internal', false],
  ['is on another network', '52:54:00:00:00:01', 'search .', false],
] as const)('the search domain of a guest that %s', ([, mac, search, isAdded]) => {
  const root = mkdtempSync(join(tmpdir(), 'dwcp-guest-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const files = { 'sys/class/net/ens3/address': mac, 'run/systemd/resolve/resolv.conf': search, systemctl: '#!/bin/sh\necho "$@"' }
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), `${text}\n`, { mode: 0o755 })
  }
  const printed = execFileSync('sh', ['-c', addSearchDomain(root)], { env: { PATH: `${root}:${process.env['PATH']}` } })
  const settings = join(root, 'run/systemd/resolved.conf.d/dwcp.conf')
  expect([String(printed), existsSync(settings) && readFileSync(settings, 'utf8')]).toEqual(
    isAdded ? ['try-restart systemd-resolved\n', '[Resolve]\nDNS=10.0.2.3\nDomains=internal\n'] : ['', false],
  )
})
