// Each file that a user names has a limit, and is refused unless its encoding is certain. A command that watches ends with its reader.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { run } from './command-line.ts'

const MAIN = join(import.meta.dirname, '..', 'dist', 'main.js')
const home = mkdtempSync(join(tmpdir(), 'dwcp-reading-'))
afterAll(() => rmSync(home, { recursive: true, force: true }))

const ENDLESS = '/dev/zero'
const NODE = ['node', '--node-id', 'a', '--dir', join(home, 'refused'), '--listen', '127.0.0.1:0']

test.each([
  [['forecast', ENDLESS]],
  [['place', '--nodes', ENDLESS, '--tasks', ENDLESS]],
  [['cluster', 'check-proof', ENDLESS]],
  [[...NODE, '--flags', ENDLESS]],
  [[...NODE, '--tls-key', ENDLESS, '--tls-cert', ENDLESS, '--tls-ca', ENDLESS]],
])('%j stops at the limit of a file that has no end', async (words) => {
  const { status, stderr } = await run(...words)
  expect(stderr).toContain(`${ENDLESS} is larger than the limit of`)
  expect(status).not.toBe(0)
})

test('a table of UTF-16 with a mark gives the same as one of UTF-8, and one without it or of Windows-1252 is refused', async () => {
  const table = `trace;time_s;mbps\r\n${Array.from({ length: 12 }, (_, at) => `A–B;${at};5${at},5\r\n`).join('')}`
  const forecast = (bytes: Buffer) => {
    writeFileSync(join(home, 'table.csv'), bytes)
    return run('forecast', join(home, 'table.csv'), '--json')
  }
  const { stdout } = await forecast(Buffer.from(table))
  expect(stdout).toContain('"trace":"A–B"')
  expect((await forecast(Buffer.from(`\uFEFF${table}`, 'utf16le'))).stdout).toBe(stdout)
  for (const bytes of [Buffer.from(table.replaceAll('–', '\x96'), 'latin1'), Buffer.from(table, 'utf16le')]) {
    const refused = await forecast(bytes)
    expect([refused.status, refused.stdout + refused.stderr]).toEqual([2, expect.stringMatching(/table\.csv .*save it as UTF-8/)])
  }
})

test('watches end when their reader has, and kv get --raw gives the bytes of a value', async () => {
  const at = ['--dir', join(home, 'a')]
  const begin = async (...words: readonly string[]) => {
    const child = spawn(process.execPath, [MAIN, ...words, ...at, '--json'], { stdio: ['ignore', 'pipe', 'inherit'] })
    onTestFinished(() => void child.kill('SIGKILL'))
    await once(child.stdout, 'data')
    return child
  }
  await begin('node', '--node-id', 'a', '--group', 'a', '--listen', '127.0.0.1:0')
  let round = 0
  const changes = [
    { watch: ['kv', 'watch', 'key'], change: () => run('kv', 'put', 'key', 'a\u001bb', ...at) },
    { watch: ['state', 'watch', 'map'], change: () => run('state', 'set', 'map', 'key', `${round++}`, ...at) },
  ]
  for (const { watch, change } of changes) {
    const watching = begin(...watch)
    let child: Awaited<typeof watching> | undefined
    void watching.then((begun) => (child = begun).stdout.destroy())
    await expect.poll(() => change().then(() => child?.exitCode), { timeout: 20_000 }).toBe(0)
  }
  expect((await promisify(execFile)(process.execPath, [MAIN, 'kv', 'get', 'key', '--raw', ...at])).stdout).toBe('a\u001bb')
})
