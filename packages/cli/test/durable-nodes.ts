import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, writeFileSync } from 'node:fs'
import { mkdir, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connectClient } from '@dwcp/core'
import { kv } from '@dwcp/core/samples'
import { defaultSecurity } from '@dwcp/core/transfer'
import { expect, onTestFinished } from 'vitest'
import { type Run, run } from './command-line.ts'

interface StartedNode {
  readonly child: ChildProcess
  readonly address: string
  readonly prints: (text: string | RegExp) => Promise<void>
  readonly printed: () => string
  /** Resolves to the exit code and the signal. */
  readonly stop: (signal: NodeJS.Signals) => Promise<unknown[]>
  /** Runs a command on this node. */
  readonly dwcp: (...command: readonly string[]) => Promise<Run>
}

const MAIN = join(import.meta.dirname, '..', 'dist', 'main.js')
export const WAIT = { timeout: 60_000 }
export const LONG = { timeout: 180_000 }

/** Makes the folder in which the nodes of one test keep their state. */
export async function openHome(): Promise<string> {
  const home = await mkdtemp(join(tmpdir(), 'dwcp-durable-'))
  onTestFinished(() => rm(home, { recursive: true }))
  return home
}

/** Gives the processes whose `XDG_STATE_HOME` is `home` the key of this process, so that its nodes and clients reach theirs. */
async function shareUserKey(home: string): Promise<void> {
  const { tls } = await defaultSecurity('test', {})
  await mkdir(join(home, 'dwcp-user'), { recursive: true })
  const path = join(home, 'dwcp-user', 'key.pem')
  if (!existsSync(path)) writeFileSync(path, tls?.key ?? '', { mode: 0o600 })
}

/** Starts a command in a process of its own, which ends with the test. */
export async function spawnIn(home: string, ...words: readonly string[]): Promise<Omit<StartedNode, 'address' | 'dwcp'>> {
  await shareUserKey(home)
  const env = { ...process.env, XDG_STATE_HOME: home }
  const child = spawn(process.execPath, [MAIN, ...words], { env, stdio: ['ignore', 'pipe', 'inherit'] })
  const closed = once(child, 'close')
  const stop = (signal: NodeJS.Signals): Promise<unknown[]> => {
    child.kill(signal)
    return closed
  }
  onTestFinished(async () => void (await stop('SIGKILL')))
  let printed = ''
  child.stdout.on('data', (text) => (printed += text))
  const prints = (text: string | RegExp): Promise<void> => expect.poll(() => printed, WAIT).toMatch(text)
  return { child, prints, printed: () => printed, stop }
}

/** Starts a node in a process of its own, and waits until it listens. */
export async function startIn(home: string, ...words: readonly string[]): Promise<StartedNode> {
  const started = await spawnIn(home, ...words)
  await started.prints('state in')
  const [, address = '', directory = ''] = /listens on (\S+), state in (.+)/.exec(started.printed()) ?? []
  return { ...started, address, dwcp: (...command: readonly string[]) => run(...command, '--dir', directory) }
}

/** Returns a function that raises a number in the workload `kv`, and names the node that has answered. */
export async function counterAt(address: string): Promise<() => Promise<string>> {
  const client = await connectClient({ nodes: [address] })
  onTestFinished(() => client.close())
  let count = 0
  return async () => {
    const request = kv.cas('count', count === 0 ? undefined : Uint8Array.of(count), Uint8Array.of(++count))
    const { payload, node } = await client.request('kv', request, { timeoutMs: WAIT.timeout })
    expect(kv.decode(payload).status).toBe('done')
    return node
  }
}
