import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { kv } from '@dwcp/core/samples'
import { enroll, foundCluster, installBundle, openIdentity } from '@dwcp/core/security'
import { systemClock } from '@dwcp/interface'
import { reservePort } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { run } from './command-line.ts'
import { LONG, openHome, startIn } from './durable-nodes.ts'

const isInstalled = spawnSync('promtool', ['--version']).status === 0
if (!isInstalled) console.warn('\nNOT TESTED WITH PROMETHEUS: apt-get install prometheus\n')

const WAIT = { timeout: 60_000, interval: 200 }
const DAY_MS = 86_400_000

/** Gives the flags for a certificate of seven days, of which `usedMs` are over. Nobody renews it. */
async function certify(home: string, nodeId: string, usedMs: number): Promise<readonly string[]> {
  const authority = join(home, 'authority')
  const directory = join(home, `${nodeId}.identity`)
  const clock = { ...systemClock, nowMs: () => Date.now() - usedMs }
  using unsigned = await openIdentity(directory, { nodeId })
  await installBundle(directory, (await enroll(authority, await unsigned.request(), { clock })).bundle)
  using identity = await openIdentity(directory)
  return (['key', 'cert', 'ca'] as const).flatMap((part) => {
    writeFileSync(join(directory, `tls-${part}`), identity.credentials()[part])
    return [`--tls-${part}`, join(directory, `tls-${part}`)]
  })
}

async function startPrometheus(home: string, targets: readonly string[], rules: string) {
  const config = {
    global: { scrape_interval: '500ms', evaluation_interval: '250ms' },
    rule_files: ['rules.yml'],
    scrape_configs: [{ job_name: 'lab', static_configs: [{ targets }] }],
  }
  // The alerts fire at once, and not after minutes.
  writeFileSync(join(home, 'rules.yml'), rules.replace(/^ +for: .*\n/gm, ''))
  writeFileSync(join(home, 'prometheus.yml'), JSON.stringify(config))
  const address = `127.0.0.1:${await reservePort()}`
  const words = ['--config.file=prometheus.yml', '--storage.tsdb.path=series', `--web.listen-address=${address}`]
  const child = spawn('prometheus', words, { cwd: home, stdio: 'ignore', env: { PATH: process.env['PATH'] } })
  const closed = once(child, 'close')
  onTestFinished(async () => void (child.kill('SIGKILL') && (await closed)))
  return async (query: string): Promise<readonly { metric: Record<string, string>; value: [number, string] }[]> => {
    const response = await fetch(`http://${address}/api/v1/query`, { method: 'POST', body: new URLSearchParams({ query }) })
    const { data, error } = JSON.parse(await response.text())
    if (error !== undefined) throw new Error(`${query}: ${error}`)
    return data.result
  }
}

test.skipIf(!isInstalled && process.env['CI'] !== 'true')('Prometheus answers the dashboard, and raises the alerts', LONG, async () => {
  const home = await openHome()
  const promtool = (input: string, ...words: readonly string[]) => spawnSync('promtool', ['check', ...words], { input, encoding: 'utf8' })
  const rules = (await run('telemetry', 'rules')).stdout
  writeFileSync(join(home, 'given.yml'), rules)
  expect(promtool('', 'rules', join(home, 'given.yml'))).toMatchObject({ status: 0 })
  const address = async (): Promise<string> => `127.0.0.1:${await reservePort()}`
  const apiA = await address()
  const apiB = await address()
  const apiC = await address()
  const seed = await address()
  const query = await startPrometheus(home, [apiA, apiB, apiC], rules)

  const clock = { ...systemClock, nowMs: () => Date.now() - 6 * DAY_MS }
  await foundCluster(join(home, 'authority'), { cluster: 'lab', nodeId: 'operator', clock })
  const tlsC = await certify(home, 'c', 6 * DAY_MS)
  const tlsA = await certify(home, 'a', 0)
  const tlsB = await certify(home, 'b', 0)
  const member = (id: string, ...words: readonly string[]) => startIn(home, 'node', '--node-id', id, '--group', 'a,b,c', ...words)
  const [a, b, c] = await Promise.all([
    member('a', '--api', apiA, '--public-metrics', ...tlsA, '--listen', seed),
    member('b', '--api', apiB, '--public-metrics', ...tlsB, '--join', seed),
    member('c', '--api', apiC, '--public-metrics', ...tlsC, '--join', seed),
  ])
  await expect.poll(async () => (await fetch(`http://${apiA}/readyz`)).status, WAIT).toBe(200)
  writeFileSync(join(home, 'specs.json'), JSON.stringify({ kind: 'workload', name: 'store', program: 'kv', replicas: 2 }))
  expect(await a.dwcp('apply', join(home, 'specs.json'), '--wait')).toMatchObject({ status: 0 })
  const moveTo = async (node: string): Promise<number> => (await a.dwcp('migrate', 'store', '--to', node, '--downtime', '5s')).status
  // This is refused if the workload has started there.
  await moveTo('b')
  await expect.poll(() => moveTo('a'), WAIT).toBe(0)
  const request = [
    'request',
    'store',
    '--nodes',
    seed,
    '--hex',
    Buffer.from(kv.count()).toString('hex'),
    ...(await certify(home, 'app', 0)),
  ]
  // A rate needs a sample from before the only call.
  await expect.poll(() => query(`dwcp_workload_call_duration_seconds_count{instance="${apiA}"} == 0`), WAIT).not.toEqual([])
  expect(await run(...request)).toMatchObject({ status: 0 })
  expect(promtool(await (await fetch(`http://${apiA}/metrics`)).text(), 'metrics')).toMatchObject({ status: 0, stdout: '', stderr: '' })

  const { panels }: { panels: { targets: [{ expr: string }] }[] } = JSON.parse((await run('telemetry', 'dashboard')).stdout)
  expect(panels.length).toBeGreaterThan(10)
  for (const { targets } of panels) {
    const expr = targets[0].expr.replaceAll('$instance', '.+').replaceAll('$__rate_interval', '1m')
    await expect.poll(() => query(expr), { ...WAIT, message: expr }).not.toEqual([])
  }
  await expect.poll(async () => (await query('sum(dwcp_requests_total)'))[0]?.value[1], WAIT).toBe('1')

  const firing = async (): Promise<readonly string[]> =>
    (await query('ALERTS{alertstate="firing"}')).map(({ metric }) => `${metric['alertname']} ${metric['peer'] ?? metric['instance']}`)
  await expect.poll(firing, WAIT).toEqual([`DwcpCertificateEnds ${apiC}`])
  await b.stop('SIGKILL')
  await expect.poll(firing, WAIT).toEqual(expect.arrayContaining([`DwcpNodeDown ${apiB}`, 'DwcpNodeMissing b', `DwcpCopyMissing ${apiA}`]))
  await c.stop('SIGKILL')
  await expect.poll(firing, WAIT).toContain(`DwcpNoMajority ${apiA}`)
  expect([(await fetch(`http://${apiA}/healthz`)).status, (await fetch(`http://${apiA}/readyz`)).status]).toEqual([200, 503])
})
