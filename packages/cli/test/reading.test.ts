// Each file that a user names has a limit, and may be saved in any usual encoding. A command that watches ends with its reader.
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

test('a table of Windows-1252, or of UTF-16 without a mark, gives the same as one of UTF-8', async () => {
  const table = `trace;time_s;mbps\r\n${Array.from({ length: 12 }, (_, at) => `A–B;${at};5${at},5\r\n`).join('')}`
  const results = []
  for (const bytes of [Buffer.from(table), Buffer.from(table.replaceAll('–', '\x96'), 'latin1'), Buffer.from(table, 'utf16le')]) {
    writeFileSync(join(home, 'table.csv'), bytes)
    results.push((await run('forecast', join(home, 'table.csv'), '--json')).stdout)
  }
  expect(results[0]).toContain('"trace":"A–B"')
  expect(new Set(results).size).toBe(1)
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
