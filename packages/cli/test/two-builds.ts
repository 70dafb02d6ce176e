// Runs the commands of a release and of today side by side, each test in a folder of its own.
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { afterEach, beforeEach, expect, test } from 'vitest'

/** This only ends what hangs. A command may boot an emulated guest on a busy host. */
const COMMAND_MS = 240_000

export type Build = 'released' | 'today'

interface Started {
  readonly child: ChildProcess
  readonly address: string
}

interface MixedGroup {
  readonly addresses: () => readonly string[]
  readonly enter: (build: Build, id: string) => Promise<void>
  readonly replace: (build: Build, id: string) => Promise<void>
  readonly stop: (id: string, signal?: NodeJS.Signals) => Promise<void>
  /** Writes a key through this member, and reads all keys back on every member. */
  readonly write: (build: Build, id: string) => Promise<void>
}

interface TwoBuilds {
  readonly folders: Readonly<Record<Build, string>>
  readonly directoryOf: (id: string) => string
  readonly dwcp: (build: Build, ...words: readonly string[]) => Promise<string>
  /** Starts a command that keeps running, and resolves when it listens. */
  readonly start: (build: Build, id: string, command: readonly string[], port?: number) => Promise<Started>
  /** Runs a client of that build, which returns the value of `key` in the workload `store`. It stores `value` first, if that is given. */
  readonly ask: (build: Build, address: string, key: string, value?: string) => Promise<string>
  readonly groupOf: (ids: readonly string[]) => MixedGroup
}

/** @param released - The folder in which the release is built. */
export function twoBuilds(released: string): TwoBuilds {
  const folders = { released, today: join(import.meta.dirname, '..', '..', '..') }
  const mainOf = (build: Build): string => join(folders[build], 'packages', 'cli', 'dist', 'main.js')
  if (!existsSync(mainOf('today'))) throw new Error('these tests run the built command: pnpm build')

  let home: string
  let started: ChildProcess[]
  beforeEach(() => {
    home = mkdtempSync(join(tmpdir(), 'dwcp-mixed-'))
    started = []
  })
  afterEach(() => {
    for (const child of started) child.kill('SIGKILL')
    rmSync(home, { recursive: true, force: true })
  })

  const directoryOf = (id: string): string => join(home, id)
  const environment = (): NodeJS.ProcessEnv => ({ ...process.env, NO_COLOR: '1', XDG_STATE_HOME: home })
  const runFile = promisify(execFile)
  const dwcp = async (build: Build, ...words: readonly string[]): Promise<string> =>
    runFile(process.execPath, [mainOf(build), ...words], { env: environment(), timeout: COMMAND_MS }).then(
      ({ stdout }) => stdout,
      (error) => {
        // The summary of a run shows only the beginning of a message.
        error.message = `${error.killed ? `no end in ${COMMAND_MS} ms` : error.stderr.trim()}\n${error.message}`
        throw error
      },
    )

  async function start(build: Build, id: string, command: readonly string[], port = 0): Promise<Started> {
    const where = ['--node-id', id, '--dir', directoryOf(id), '--listen', `127.0.0.1:${port}`, '--plaintext', '--json']
    const child = spawn(process.execPath, [mainOf(build), ...command, ...where], {
      stdio: ['ignore', 'pipe', 'inherit'],
      env: environment(),
    })
    started.push(child)
    const [line] = await once(createInterface(child.stdout), 'line')
    child.stdout.resume()
    const { address } = JSON.parse(line)
    if (address === undefined) throw new Error(`"${id}" did not start: ${line}`)
    return { child, address: `${address.host}:${address.port}` }
  }

  async function ask(build: Build, address: string, key: string, value?: string): Promise<string> {
    const core = pathToFileURL(join(folders[build], 'packages', 'dwcp', 'dist', 'index.js'))
    const program = `
    import { connectClient } from ${JSON.stringify(core)}
    import { kv } from ${JSON.stringify(new URL('samples.js', core))}
    const [address, key, value] = process.argv.slice(1)
    const client = await connectClient({ nodes: [address], plaintext: true })
    if (value !== undefined) await client.request('store', kv.put(key, Buffer.from(value)))
    process.stdout.write(kv.decode((await client.request('store', kv.get(key))).payload).value)
    await client[Symbol.asyncDispose]()`
    const words = ['--input-type=module', '-e', program, address, key, ...(value === undefined ? [] : [value])]
    return (await runFile(process.execPath, words)).stdout
  }

  function groupOf(ids: readonly string[]): MixedGroup {
    const ports = new Map<string, number>()
    const members = new Map<string, Started>()
    const enter = async (build: Build, id: string): Promise<void> => {
      const peers = [...ports].filter(([peer]) => peer !== id).flatMap(([peer, port]) => ['--peer', `${peer}=127.0.0.1:${port}`])
      const member = await start(build, id, ['node', '--group', ids.join(','), ...peers], ports.get(id))
      ports.set(id, Number(member.address.split(':')[1]))
      members.set(id, member)
    }
    const stop = async (id: string, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> => {
      const child = members.get(id)?.child
      child?.kill(signal)
      if (child !== undefined) await once(child, 'exit')
    }
    const replace = async (build: Build, id: string): Promise<void> => {
      await stop(id)
      await enter(build, id)
    }
    const written: string[] = []
    const write = async (build: Build, id: string): Promise<void> => {
      const key = `key/${written.length}`
      await dwcp(build, 'kv', 'put', key, `by ${id}`, '--dir', directoryOf(id))
      written.push(`${key}\tby ${id}\n`)
      for (const other of ids) {
        expect(await dwcp(build, 'kv', 'get', '--prefix', 'key/', '--dir', directoryOf(other))).toBe(written.toSorted().join(''))
      }
    }
    const addresses = (): readonly string[] => [...members.values()].map(({ address }) => address)
    return { addresses, enter, replace, stop, write }
  }

  return { ask, directoryOf, dwcp, folders, groupOf, start }
}

export function testMovesBetweenBuilds({ ask, directoryOf, dwcp, folders, start }: TwoBuilds): void {
  test.each([
    ['released', 'today'],
    ['today', 'released'],
  ] as const)(
    'a workload goes from a node %s to one %s and back, and clients of both builds reach it',
    { timeout: 120_000 },
    async (from, to) => {
      const b = await start(to, 'b', ['node'])
      const program = join(folders[from], 'packages', from === 'today' ? 'wasm' : 'migration', 'dist', 'workloads', 'kv.wasm')
      const a = await start(from, 'a', ['run', program, '--id', 'store'])
      expect(await ask(to, a.address, 'first', 'one')).toBe('one')
      await dwcp(from, 'migrate', 'store', '--dir', directoryOf('a'), '--to', b.address, '--exceed-downtime')
      expect(await ask(from, b.address, 'first')).toBe('one')
      expect(await ask(to, a.address, 'second', 'two')).toBe('two')
      await dwcp(to, 'migrate', 'store', '--dir', directoryOf('b'), '--to', 'a', '--exceed-downtime')
      expect(await ask(from, a.address, 'second')).toBe('two')
      expect(await ask(to, b.address, 'first')).toBe('one')
    },
  )
}
