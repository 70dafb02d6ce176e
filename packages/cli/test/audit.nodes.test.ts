import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { AuditEvidence } from '@dwcp/control/internal'
import { expect, onTestFinished, test, vi } from 'vitest'
import { run } from './command-line.ts'
import { LONG, openHome, startIn } from './durable-nodes.ts'

const GUIDE = join(import.meta.dirname, '../../../docs/operating/prepare-for-an-audit.md')

test('a report fails in all three forms, and an administrator from afar cannot say where backups go', LONG, async () => {
  const home = await openHome()
  const start = (): ReturnType<typeof startIn> =>
    startIn(home, 'node', '--node-id', 'a', '--group', 'a', '--listen', '127.0.0.1:0', '--api', '0', '--plaintext')
  const a = await start()
  await a.prints('the API is at')
  const [, api = ''] = /the API is at (\S+)/.exec(a.printed()) ?? []
  const far = (...words: readonly string[]): ReturnType<typeof run> => run(...words, '--api', api)
  onTestFinished(() => void vi.unstubAllEnvs())
  vi.stubEnv('DWCP_TOKEN', (await a.dwcp('token', 'create', '--role', 'admin', '--name', 'root')).stdout)
  const page = join(home, 'report.html')
  const store = join(home, 'store.bak')
  await a.dwcp('backup', 'run', '--to', join(home, '<script>'))

  const text = await a.dwcp('audit', 'report', '--html', page)
  expect(text).toMatchObject({ status: 4, stderr: expect.stringContaining('4 of 8 checks have failed: tls, certificates, roles, drill') })
  expect(text.stdout).toMatch(/✗ failed tls: .*\n {2}✗ a takes links without TLS[^]*a has no trust store.*\n.*token root .* never expires/)
  expect(readFileSync(page, 'utf8')).toMatch(/4 of 8 checks have failed[^]*&#60;script&#62;/)
  expect(readFileSync(page, 'utf8')).not.toMatch(/<script|https?:/)
  const { checks }: AuditEvidence = JSON.parse((await far('audit', 'report', '--json')).stdout.split('\n')[0] ?? '')
  const rows = checks.map(({ controls, name }) => [
    '',
    `\`${name}\``,
    ...Object.values(controls).map((numbers) => numbers.join(', ') || '–'),
    '',
  ])
  expect(readFileSync(GUIDE, 'utf8')).toContain(rows.map((row) => row.join(' | ').trim()).join('\n'))

  await a.dwcp('cluster', 'backup', store)
  for (const words of [
    ['kv', 'put', 'dwcp/control/live/specs/backup/mine', '{}'],
    ['kv', 'del', '--prefix', 'dwcp/'],
    ['cluster', 'restore', store],
  ])
    expect((await far(...words)).stderr).toContain('from afar')
  expect((await fetch(`${api}/v1/status`, { method: 'POST' })).status).toBe(401)
  await a.stop('SIGTERM')
  const again = await start()
  expect((await again.dwcp('audit', 'list')).stdout).toContain('3 × token:root (HTTP 403), 1 × unknown@127.0.0.1 (HTTP 401)')
  // The backup has the log as it was then.
  expect((await again.dwcp('audit', 'list', '--at', '2999-01-01T00:00Z')).stdout).toMatch(/^RECORD.*\n1 .*token\.create root.*\n$/)
})
