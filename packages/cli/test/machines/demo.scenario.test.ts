import { spawn } from 'node:child_process'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { createInterface } from 'node:readline'
import { shareOf } from '@dwcp/sim'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import type { MachineDemoReport } from '../../src/demo/machine-demo.ts'
import { buildGuest } from '../../src/guest.ts'
import { lastObject, run } from '../command-line.ts'
import { canRunGuest } from './two-nodes.ts'

const MAIN = join(import.meta.dirname, '..', '..', 'dist', 'main.js')
const PATIENT = { timeout: 600_000 }

afterEach(() => void vi.unstubAllEnvs())

/** Returns the command lines that name a file in this folder, as those of the demo's nodes and QEMUs do. */
function commandsIn(folder: string): readonly string[] {
  return readdirSync('/proc').flatMap((pid) => {
    try {
      const command = readFileSync(`/proc/${pid}/cmdline`, 'utf8')
      return command.includes(`${folder}/`) ? [command] : []
    } catch {
      return []
    }
  })
}

test.skipIf(!canRunGuest)(
  'demo --vm moves a Linux guest there, back and once more while it is off, then to its replica, kills its host, proves it, and leaves nothing behind',
  PATIENT,
  async () => {
    const result = await run('demo', '--vm', '--json', '--downtime', '5s')
    expect({ status: result.status, stderr: result.stderr }).toEqual({ status: 0, stderr: '' })
    const report = lastObject(result) as unknown as MachineDemoReport
    expect(report).toMatchObject({ verified: true, client: { wrong: 0 }, migrations: [{ to: 'demo-b' }, { to: 'demo-a' }] })
    for (const { proof, downtimeMs, wireBytes } of report.migrations) {
      expect(proof.text).toMatch(/^the same boot; 20,000 of 20,000 records as written; ([1-9]\d*) of \1 files/)
      expect(downtimeMs).toBeGreaterThan(0)
      expect(downtimeMs).toBeLessThanOrEqual(report.downtimeMs)
      expect(wireBytes).toBeLessThan(report.wireBytes)
    }
    expect(report.off).toMatchObject({ to: 'demo-b', proof: { verified: true } })
    expect(report.off.proof.text).toMatch(/^the guest has booted again; 20,000 of 20,000 records as written; ([1-9]\d*) of \1 files/)
    expect(report.toReplica).toMatchObject({ from: 'demo-b', proof: { verified: true } })
    expect(report.toReplica?.reusedBytes?.disksFromReplica).toBeGreaterThan(0)
    expect(report.toReplica?.prepared?.wireBytes).toBeGreaterThan(0)
    expect(report.takeOver).toMatchObject({ from: report.toReplica?.to, proof: { verified: true } })
    expect(report.takeOver?.proof.text).toMatch(/^100 of the last 100 answered writes are there; 20,000 of 20,000 records/)
    const folder = dirname(report.nodes[0]?.directory ?? '')
    expect({ commands: commandsIn(folder), hasFolder: existsSync(folder) }).toEqual({ commands: [], hasFolder: false })
  },
)

test.skipIf(!canRunGuest).each(shareOf('end of the demo', ['SIGINT', 'SIGKILL'] as const, 1))(
  '%s ends the QEMUs of the demo',
  PATIENT,
  async (signal) => {
    const demo = spawn(process.execPath, [MAIN, 'demo', '--vm', '--json'], { stdio: ['ignore', 'pipe', 'ignore'] })
    let folder = ''
    for await (const line of createInterface({ input: demo.stdout })) {
      folder = dirname(JSON.parse(line).nodes[0].directory)
      break
    }
    await expect.poll(() => commandsIn(folder).some((command) => command.includes('vmlinuz')), { timeout: 60_000 }).toBe(true)
    demo.kill(signal)
    await expect.poll(() => demo.exitCode ?? demo.signalCode, { timeout: 60_000 }).toBe(signal === 'SIGINT' ? 130 : signal)
    await expect.poll(() => [...commandsIn(folder), existsSync(folder)], { timeout: signal === 'SIGINT' ? 1 : 60_000 }).toEqual([false])
  },
)

test('demo --vm says what to install on a host without QEMU, and refuses the options of programs', async () => {
  vi.stubEnv('PATH', '')
  expect(await run('demo', '--vm')).toMatchObject({
    status: 3,
    stderr: expect.stringMatching(/ERR_CLI_NO_GUEST.*apt install qemu-system-x86/),
  })
  expect(await run('demo', '--vm', '--keep')).toMatchObject({ status: 2, stderr: expect.stringContaining('--keep') })
})

test('a host that cannot build the guest is told how to get one, and keeps no half of it', async () => {
  const cache = await mkdtemp(join(tmpdir(), 'dwcp-cache-'))
  onTestFinished(() => rm(cache, { recursive: true }))
  vi.stubEnv('XDG_CACHE_HOME', cache)
  vi.stubEnv('PATH', '')
  vi.stubEnv('DWCP_GUEST', undefined)
  await expect(buildGuest()).rejects.toThrow(/cannot be built here: .* needs Debian on x86-64.* DWCP_GUEST/s)
  expect(readdirSync(cache, { recursive: true })).toEqual(['dwcp'])
  vi.stubEnv('DWCP_GUEST', cache)
  await expect(buildGuest()).rejects.toThrow('lacks vmlinuz or initrd')
})
