// A durable class on three members in processes of their own, with clients that never stop calling and reading. DWCP_CLASS_FAULTS says how
// many faults it goes through, and DWCP_SEED which.

import { once, setMaxListeners } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as wait } from 'node:timers/promises'
import { buildProgram } from '@dwcp/program'
import { unlessEnded } from '@dwcp/sim/process'
import { expect, onTestFinished, test } from 'vitest'
import { connectClient } from '../../src/index.ts'
import { type Chance, openChance } from '../chance.ts'
import { NodeFleet } from '../node-fleet.ts'
import type Ledger from './ledger.ts'
import type { Way } from './ledger.ts'
import { LedgerJudge, SHARED } from './ledger-judge.ts'

const MEMBERS = ['a', 'b', 'c']
/** The clients that have a number of their own, by its key. Calls to another workload overlap, since their order matters. */
const WAYS: Record<string, Way> = {
  plain: 'at once',
  timer: 'timer',
  fetch: 'fetch',
  function: 'function',
  call: 'call',
  call2: 'call',
  call3: 'call',
}
const LONG_RUN = Number(process.env['DWCP_CLASS_FAULTS'] ?? 0)
/** How long a client rests between its calls. */
const REST_MS = LONG_RUN > 0 ? 20 : 200
const PATIENCE_MS = 150_000
const workload = 'ledger'

/** Runs the class, and notes each contradiction that its clients, its readers and the server of its `fetch` see. */
class Oracle {
  readonly fleet: NodeFleet
  readonly chance: Chance
  readonly program: string
  readonly counts: Record<string, number> = {}
  readonly #failures: unknown[] = []
  readonly #working: Promise<unknown>[] = []
  readonly #ending = new AbortController()
  readonly #judge = new LedgerJudge()
  /** What came with each `Idempotency-Key`. */
  readonly #fetched = new Map<string, string>()
  #isOver = false

  constructor(fleet: NodeFleet, chance: Chance) {
    this.fleet = fleet
    this.chance = chance
    this.program = join(fleet.root, 'ledger.wasm')
    setMaxListeners(0, this.#ending.signal)
    onTestFinished(() => this.#ending.abort())
  }

  async begin(): Promise<void> {
    const { fleet, program } = this
    const building = buildProgram(new URL('./ledger.ts', import.meta.url), { maxSteps: 2_000_000 })
    await Promise.all([building.then((module) => writeFileSync(program, module)), ...MEMBERS.map((id) => fleet.start(id))])
    // On a busy machine, an owner that may go on alone could drop its keeper just before it is killed.
    const durable = { whenFewer: 'wait', replicas: 1, takeOverMs: 1000, logBytes: 64 * 1024 }
    const run = (id: string, name: string) =>
      this.retry(`the start of ${name}`, () => fleet.node(id).call('run', { workload: name, program, seed: 1, durable }))
    const [url] = await Promise.all([this.#serve(), run('a', workload), run('b', 'other')])
    for (const [key, way] of Object.entries(WAYS)) this.#watch(this.#raise(key, key, way, url))
    for (const name of ['one', 'two']) this.#watch(this.#raise(`racer ${name}`, SHARED, 'at once', url), this.#follow(`reader ${name}`))
    await this.answers()
  }

  /** Waits until each client and reader has got further. */
  async answers(): Promise<void> {
    const before = [...this.#judge.progress]
    const behind = async () => before.flatMap(([name, count]) => ((this.#judge.progress.get(name) ?? 0) < count + 2 ? [name] : []))
    await this.fleet.until('progress', behind, (names) => this.#failures.length > 0 || names.length === 0, PATIENCE_MS)
    expect(this.#failures).toEqual([])
  }

  /** Waits until both workloads have all their copies, and returns the class's owner, its keeper and the third member. */
  async roles(): Promise<readonly [string, string, string]> {
    const keepersOf = async (name: string): Promise<readonly string[]> => {
      const statuses = await Promise.all(MEMBERS.map((id) => unlessEnded(this.fleet.status(id, name))))
      return statuses.flatMap((status) => (status?.state === 'running' ? (status.durable?.keepers ?? []) : []))
    }
    const look = () => Promise.all([keepersOf(workload), keepersOf('other')])
    const [keepers] = await this.fleet.until('two copies', look, (both) => both.every(({ length }) => length === 2), PATIENCE_MS)
    return [...new Set([...keepers, ...MEMBERS])] as [string, string, string]
  }

  /** These members wait only a second for their group, which a busy machine may miss. */
  async retry(what: string, order: () => Promise<unknown>): Promise<void> {
    const attempt = () => order().then(() => 'done', String)
    await this.fleet.until(what, attempt, (result) => result === 'done', PATIENCE_MS)
  }

  async kill(id: string): Promise<void> {
    this.fleet.node(id).kill()
    await this.fleet.node(id).exited
    this.count('kills')
  }

  count(what: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1
  }

  async connect() {
    const client = await connectClient({ nodes: MEMBERS.map((id) => this.fleet.address(id)), plaintext: true })
    onTestFinished(() => client.close())
    return client.program<Ledger>(workload, { timeoutMs: PATIENCE_MS, signal: this.#ending.signal })
  }

  /** Compares what everybody was told with what the class has in the end. */
  async finish(): Promise<void> {
    this.#isOver = true
    await Promise.all(this.#working)
    const ledger = await this.connect()
    await ledger.raise('end', 'at once')
    await this.#follow('the last reader', 'end')
    expect(this.#failures).toEqual([])
    const counts = this.#judge.finish(Object.keys(WAYS))
    expect(this.#judge.entriesOf('spin')).toEqual([])
    // A fetch that had left before its state was durable would have a secret that the class has forgotten.
    expect([...this.#fetched.values()]).toEqual(this.#judge.entriesOf('fetch').map(({ secret }) => secret))
    Object.assign(this.counts, Object.fromEntries([...counts].map(([key, count]) => [`entries: ${key}`, count])))
  }

  #watch(...works: readonly Promise<void>[]): void {
    for (const work of works) this.#working.push(work.catch((error: unknown) => this.#failures.push(error)))
  }

  async #raise(name: string, key: string, way: Way, url: string): Promise<void> {
    this.#judge.progress.set(name, 0)
    const ledger = await this.connect()
    for (; !this.#isOver; await wait(REST_MS)) this.#judge.answered(name, key, await ledger.raise(key, way, url))
  }

  async #follow(name: string, lastKey?: string): Promise<void> {
    this.#judge.progress.set(name, 0)
    for await (const entry of (await this.connect()).entries) {
      this.#judge.read(name, entry)
      if (lastKey === undefined ? this.#isOver : entry.key === lastKey) return
    }
  }

  async #serve(): Promise<string> {
    const server = createServer((request, response) => {
      const answer = async (): Promise<void> => {
        const key = String(request.headers['idempotency-key'])
        const secret = await text(request)
        if (this.#fetched.has(key)) this.count('repeated fetches')
        if ((this.#fetched.get(key) ?? secret) !== secret) this.#failures.push(`the key ${key} has come with two bodies`)
        this.#fetched.set(key, secret)
        await wait(30)
        response.end(secret)
      }
      // A node may be killed while it sends.
      answer().catch(() => response.destroy())
    })
    onTestFinished(() => server.close().closeAllConnections())
    await once(server.listen(0, '127.0.0.1'), 'listening')
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
  }
}

const move = async (oracle: Oracle, role: 1 | 2): Promise<void> => {
  await oracle.retry('a move', async () => {
    const roles = await oracle.roles()
    const { code, message } = await oracle.fleet.node(roles[0]).call('migrate', { workload, to: roles[role] })
    if (code !== undefined) throw new Error(message)
  })
  oracle.count('moves')
}

/** @param isAwaited - Whether the others must answer without them. */
async function restart(oracle: Oracle, ids: readonly string[], isAwaited: boolean): Promise<void> {
  await Promise.all(ids.map((id) => oracle.kill(id)))
  if (isAwaited) await oracle.answers()
  await Promise.all(ids.map((id) => oracle.fleet.start(id)))
}

const FAULTS = {
  'a move to the keeper': (oracle) => move(oracle, 1),
  'a move to the third member': (oracle) => move(oracle, 2),
  'a take-over from a dead owner': (oracle, [owner]) => restart(oracle, [owner], true),
  'a restart of the owner': (oracle, [owner]) => restart(oracle, [owner], false),
  'a restart of the keeper': (oracle, [, keeper]) => restart(oracle, [keeper], false),
  'a restart of all members': (oracle) => restart(oracle, MEMBERS, false),
  async 'a take-over from a frozen owner'(oracle, [owner]) {
    oracle.fleet.node(owner).kill('SIGSTOP')
    await oracle.answers()
    oracle.fleet.node(owner).kill('SIGCONT')
  },
  async 'a kill in a move'(oracle, [owner, ...others]) {
    const { chance, fleet } = oracle
    const to = chance.pick(others)
    const phase = chance.pick(['stopped', 'transferring', 'starting'] as const)
    const victim = chance.pick([owner, to])
    const blow = { pid: fleet.node(victim).pid, signal: 'SIGKILL', name: phase, phase, delayMs: 0 } as const
    await unlessEnded(fleet.node(owner).call('migrate', { workload, to, blow }))
    await restart(oracle, [victim], true)
  },
  'an upgrade': (oracle) =>
    oracle.retry('an upgrade', async () =>
      oracle.fleet.node((await oracle.roles())[0]).call('upgrade', { workload, program: oracle.program }),
    ),
  async 'an endless loop'(oracle, [owner]) {
    await expect((await oracle.connect()).spin(oracle.chance.pick([false, true]))).rejects.toThrow('endless loop')
    // The kill also keeps the loops of a long run below three a minute on one node.
    await oracle.answers()
    await restart(oracle, [owner], false)
  },
} satisfies Record<string, (oracle: Oracle, roles: readonly [string, string, string]) => Promise<void>>
type Fault = keyof typeof FAULTS

test('calls, timers, feeds and effects of a class count once through moves, kills and take-overs', {
  timeout: 300_000 + LONG_RUN * 60_000,
}, async () => {
  await using fleet = await NodeFleet.open({ peers: MEMBERS, isGroup: true })
  const oracle = new Oracle(fleet, openChance())
  // Clients get an error if one of two restarted keepers is much slower than the other, as it may be on a busy machine.
  const draw = oracle.chance.deck((Object.keys(FAULTS) as Fault[]).filter((fault) => LONG_RUN > 0 || fault !== 'a restart of all members'))
  const faults: Fault[] = LONG_RUN > 0 ? Array.from({ length: LONG_RUN }, draw) : [draw(), 'a take-over from a dead owner']
  await oracle.begin()
  for (const [at, fault] of faults.entries()) {
    const roles = await oracle.roles()
    try {
      await FAULTS[fault](oracle, roles)
      await oracle.answers()
    } catch (cause) {
      // A process that has ended rejects with its exit status or its signal.
      const stateOf = (id: string) => Promise.race([fleet.status(id, workload).then(JSON.stringify, String), wait(5000, 'no answer')])
      const states = await Promise.all(roles.map(async (id) => `${id}: ${await stateOf(id)}`))
      throw new Error(`DWCP_SEED=${oracle.chance.seed} fails at fault ${at}, ${fault}, with the roles ${states.join('; ')}`, { cause })
    }
    oracle.count(fault)
  }
  await oracle.finish()
  if (LONG_RUN > 0) console.log(oracle.counts)
})
