import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { startNode } from '@dwcp/core'
import { openIdentity, openTrustStore } from '@dwcp/core/security'
import type { Case, Contender, Measurement } from '../../harness/suite.js'
import { makeIdentities } from '../crowd/identities.js'
import { Stage } from '../programs/stage.js'
import { fourthRelease } from './builds.js'
import { SEED, THIS_BUILD } from './whole-fleet.js'

interface Weighed extends AsyncDisposable {
  /** What Linux says of the process under this name, in MiB. */
  memory(field: string): Promise<number>
}

const WAYS = ['startNode', 'dwcp node'] as const
/** The rest of the resident memory is pages of Node's executable, which all its processes share. */
const FIELDS = { resident: 'VmRSS', 'of which private': 'RssAnon' } as const
const EMPTY = "process.stdin.resume(); process.stdout.write('started')"

/** The memory of a node with TLS that has joined a fleet and runs nothing, above that of an empty Node process. Nobody collects garbage. */
export const idleCase = (restMs: number, besideRelease: boolean): Case => ({
  name: 'an idle node',
  metrics: WAYS.flatMap((way) =>
    Object.keys(FIELDS).map((name) => ({ name: `${way}: ${name}`, unit: 'MiB', better: 'lower', exact: false })),
  ),
  warmups: 0,
  async open() {
    const contender = (name: string, build: string): Contender => ({
      name,
      ours: build === THIS_BUILD,
      timeoutMs: restMs + 120_000,
      run: () => measure(build, restMs),
    })
    return {
      data: { kind: `nodes with TLS, each alone in its process, ${restMs / 1000} s after they have joined`, bytes: 0 },
      contenders: [contender('dwcp', THIS_BUILD), ...(besideRelease ? [contender('3.1.0', await fourthRelease())] : [])],
      [Symbol.asyncDispose]: async () => undefined,
    }
  },
})

async function measure(build: string, restMs: number): Promise<Measurement> {
  await using stage = new Stage()
  const root = stage.folder
  await makeIdentities(root, SEED, ['library', 'command'])
  const membership = join(root, `id-${SEED}`)
  using tls = await openIdentity(membership)
  using trust = await openTrustStore(membership)
  await using seed = await startNode({ id: SEED, dataDirectory: join(root, SEED), tls, trust, membership })
  const address = `127.0.0.1:${seed.address.port}`

  const core = pathToFileURL(join(build, 'packages/dwcp/dist/index.js')).href
  const application = fileURLToPath(new URL('idle-process.js', import.meta.url))
  const flags = ['--identity', join(root, 'id-command'), '--dir', join(root, 'command'), '--listen', '127.0.0.1:0', '--join', address]
  await using empty = await start(['--eval', EMPTY])
  await using library = await start([application, core, 'library', join(root, 'id-library'), join(root, 'library'), address])
  await using command = await start([join(build, 'packages/cli/dist/main.js'), 'node', ...flags, '--attached'])
  await sleep(restMs)
  const alive = seed.fleet.nodes().filter(({ state }) => state === 'alive').length
  if (alive !== 1 + WAYS.length) throw new Error(`the seed counts ${alive} nodes as alive`)

  const processes = { startNode: library, 'dwcp node': command }
  const figures: Record<string, number> = {}
  for (const way of WAYS)
    for (const [name, field] of Object.entries(FIELDS))
      figures[`${way}: ${name}`] = (await processes[way].memory(field)) - (await empty.memory(field))
  return figures
}

/** Starts Node without any flag, and waits for its first output. */
async function start(words: readonly string[]): Promise<Weighed> {
  const child = spawn(process.execPath, words, { stdio: ['pipe', 'pipe', 'inherit'] })
  const ended = once(child, 'exit')
  await Promise.race([once(child.stdout, 'data'), ended])
  if (child.exitCode !== null) throw new Error(`${words[0]} has ended with ${child.exitCode}`)
  return {
    async memory(field) {
      const status = await readFile(`/proc/${child.pid}/status`, 'utf8')
      return Number(new RegExp(`^${field}:\\s+(\\d+) kB`, 'm').exec(status)?.[1]) / 1024
    },
    async [Symbol.asyncDispose]() {
      child.kill('SIGKILL')
      await ended
    },
  }
}
