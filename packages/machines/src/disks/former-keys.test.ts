import { execFileSync } from 'node:child_process'
import { randomBytes, randomUUID } from 'node:crypto'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { removeFormerKeys } from './former-keys.ts'

const newKey = (): string => `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAA${randomBytes(33).toString('base64')} someone`

test.runIf(process.platform === 'linux')('new user data removes the keys that only former data has named, once', () => {
  const root = mkdtempSync(join(tmpdir(), 'dwcp-guest-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const write = (path: string, ...lines: string[]): void => {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), `${lines.join('\n')}\n`, { mode: 0o600 })
  }
  const instance = (source: string, file: string, ...keys: string[]): string => {
    const folder = `var/lib/cloud/instances/${randomUUID()}`
    write(`${folder}/datasource`, source)
    write(`${folder}/${file}`, 'ssh_authorized_keys:', ...keys.map((key) => `- ${key}`))
    return folder
  }
  const dropped = newKey()
  const decoded = newKey()
  const kept = newKey()
  const foreign = newKey()
  const manual = newKey()
  instance('DataSourceOpenStack', 'user-data.txt', foreign)
  instance('DataSourceNoCloud', 'user-data.txt', dropped, kept)
  instance('DataSourceNoCloud', 'cloud-config.txt', decoded)
  symlinkSync(join(root, instance('DataSourceNoCloud', 'user-data.txt', kept)), join(root, 'var/lib/cloud/instance'))
  write('etc/passwd', 'root:x:0:0::/root:/bin/sh', 'ann:x:1000:1000:Ann B:/home/ann:/bin/sh')
  write('root/.ssh/authorized_keys', `no-port-forwarding ${dropped}`)
  const file = 'home/ann/.ssh/authorized_keys'
  write(file, dropped, kept, decoded, foreign, manual)
  const boot = (): string => {
    execFileSync('sh', ['-c', removeFormerKeys(root).replace('sync;', '')])
    return readFileSync(join(root, file), 'utf8')
  }

  expect(boot()).toBe(`${kept}\n${foreign}\n${manual}\n`)
  expect(readFileSync(join(root, 'root/.ssh/authorized_keys'), 'utf8')).toBe('')
  expect(statSync(join(root, file)).mode & 0o777).toBe(0o600)
  write(file, dropped)
  expect(boot()).toBe(`${dropped}\n`)
})
