import { type ChildProcess, execFile, type SpawnOptions, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { networkInterfaces, tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll } from 'vitest'

export const WAIT = { timeout: 60_000, interval: 500 }

export interface Started {
  readonly child: ChildProcess
  readonly printed: () => string
  readonly closed: Promise<unknown[]>
}

/** Gives a test file a folder, and ways to run programs in it. All of that is gone when the file ends. */
export function openBench() {
  // cni0 is the bridge of the pods.
  if (!/^lo(,cni0)?$/.test(Object.keys(networkInterfaces()).join()))
    throw new Error('these tests run only through "npm run test:kube" or "npm run test:pods"')
  const home = mkdtempSync(join(tmpdir(), 'dwcp-deploy-'))
  const started: Started[] = []
  afterAll(async () => {
    for (const { child } of started) child.kill('SIGKILL')
    await Promise.all(started.map(({ closed }) => closed))
    rmSync(home, { recursive: true, force: true })
  })
  return {
    home,
    /** Runs a program to its end, and returns its output. The error of one that fails has all that it printed. */
    run: async (
      [command = '', ...words]: readonly string[],
      { input, ...options }: SpawnOptions & { input?: string } = {},
    ): Promise<string> => {
      const running = promisify(execFile)(command, words, { cwd: home, maxBuffer: 1 << 26, ...options, encoding: 'utf8' })
      running.child.stdin?.on('error', () => undefined).end(input)
      return running.then(
        ({ stdout }) => stdout,
        (error) => Promise.reject(new Error(`${error.message}${error.stdout}`)),
      )
    },
    start: ([command = '', ...words]: readonly string[], options: SpawnOptions = {}): Started => {
      const child = spawn(command, words, { cwd: home, ...options })
      let printed = ''
      for (const stream of [child.stdout, child.stderr]) stream?.on('data', (text) => (printed += text))
      const one = { child, printed: () => printed, closed: once(child, 'close') }
      started.push(one)
      return one
    },
  }
}

export type Bench = ReturnType<typeof openBench>

/** Splits a command whose words have no spaces. */
export const words = (text: string): string[] => text.trim().split(/\s+/)
