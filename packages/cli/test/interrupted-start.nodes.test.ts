import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'

const MAIN = join(import.meta.dirname, '..', 'dist', 'main.js')
const PRELOAD = join(import.meta.dirname, 'interrupt-at-sync.mjs')
/** The first sync creates the journal, the second records the workload, and the third lets it run. */
const LAST_SYNC = '3'

test('dwcp run ends if Ctrl-C comes during the last write before its program runs', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-interrupted-'))
  const words = ['--import', PRELOAD, MAIN, 'run', 'hash-chain', '--node-id', 'a', '--dir', directory]
  const child = spawn(process.execPath, words, { env: { ...process.env, INTERRUPT_AT_SYNC: LAST_SYNC } })
  onTestFinished(async () => {
    child.kill('SIGKILL')
    await rm(directory, { recursive: true, force: true })
  })
  const [printed, [status]] = await Promise.all([text(child.stdout), once(child, 'exit')])
  expect(printed).toContain('a listens on')
  expect(status).toBe(0)
})
