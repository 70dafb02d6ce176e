// A durable class on three members, each behind a NAT of its own, with one public relay and clients that never stop calling and reading.
// DWCP_NAT_FAULTS says how many faults it goes through, and DWCP_SEED which. It needs root and nftables.
import { execFileSync } from 'node:child_process'
import { setTimeout as wait } from 'node:timers/promises'
import { natLabObstacle } from '@dwcp/sim/nat'
import { describe, expect, test } from 'vitest'
import type { WorkloadStatus } from '../../src/index.ts'
import { type Chance, openChance } from '../chance.ts'
import type { Entry, Way } from '../durable/ledger.ts'
import { LedgerJudge, SHARED } from '../durable/ledger-judge.ts'
import { NatFleet, RELAY } from './nat-fleet.ts'

const FAULT_COUNT = Number(process.env['DWCP_NAT_FAULTS'] ?? 0)
const MEMBERS = ['a', 'b', 'c']
/** Each of these processes has a client with a number of its own, and one that races for the shared number. */
const CLIENTS = { server: 'public', phone: 'hidden' } as const
const REST_MS = 100

type Roles = readonly [owner: string, keeper: string, third: string]

class Oracle {
  readonly fleet: NatFleet
  readonly chance: Chance = openChance()
  readonly #judge = new LedgerJudge()
  readonly #failures: unknown[] = []
  readonly #working = new Map<string, Promise<unknown>>()
  #isCalling = false

  constructor(fleet: NatFleet) {
    this.fleet = fleet
  }

  async begin(): Promise<void> {
    const { fleet } = this
    for (const id of [RELAY, ...MEMBERS]) await this.start(id)
    // An owner that may go on alone could drop its keeper just before it is killed.
    const durable = { whenFewer: 'wait', replicas: 1, logBytes: 64 * 1024 }
    await fleet.until('the start of the class', () => fleet.ask('a', 'run', { program: fleet.program, durable }))
    await this.startClients()
  }

  start(id: string): Promise<void> {
    return this.fleet.start(id, id === RELAY ? {} : { group: { members: MEMBERS } })
  }

  async startClients(): Promise<void> {
    for (const [id, where] of Object.entries(CLIENTS)) await this.fleet.startClients(id, where)
    this.#isCalling = true
    for (const id of Object.keys(CLIENTS)) {
      this.#repeat(id, () => this.#raise(id, id, id, 'timer'))
      this.#repeat(`racer on ${id}`, () => this.#raise(id, `racer on ${id}`, SHARED, 'at once'))
    }
    const reader = `reader ${this.#judge.progress.size}`
    this.#repeat(reader, async () => void (await this.#read(reader)))
    await this.answers()
  }

  /** Waits for the calls under way. */
  async stopCalling(): Promise<void> {
    this.#isCalling = false
    await this.fleet.until('the last answers', () => Promise.all(this.#working.values()))
    this.#working.clear()
  }

  /** Waits until each client and the reader have got further. */
  async answers(): Promise<void> {
    const { progress } = this.#judge
    const goals = [...this.#working.keys()].map((name) => ({ name, goal: (progress.get(name) ?? 0) + 2 }))
    await this.fleet.until('answers', () => {
      const behind = goals.filter(({ name, goal }) => (progress.get(name) ?? 0) < goal)
      if (behind.length > 0 && this.#failures.length === 0) throw new Error(`no answers for ${behind.map(({ name }) => name).join(', ')}`)
    })
    if (this.#failures.length === 0) return
    throw this.#failures[0]
  }

  /** Waits until one member runs the class, and has its keeper. */
  roles(): Promise<Roles> {
    return this.fleet.until('two copies', async () => {
      const statuses = await Promise.all(MEMBERS.map((id) => this.fleet.ask<WorkloadStatus | undefined>(id, 'status')))
      const keepers = statuses.flatMap((status) => (status?.state === 'running' ? (status.durable?.keepers ?? []) : []))
      return keepers.length === 2 && ([...new Set([...keepers, ...MEMBERS])] as unknown as Roles)
    })
  }

  /** Compares what everybody was told with what the class has in the end. */
  async finish(): Promise<ReadonlyMap<string, number>> {
    await this.stopCalling()
    if (this.#failures.length > 0) throw this.#failures[0]
    await this.fleet.ask('server', 'raise', { client: 'the last reader', key: 'end', way: 'at once' })
    while ((await this.#read('the last reader')).key !== 'end') continue
    return this.#judge.finish(Object.keys(CLIENTS))
  }

  #repeat(name: string, step: () => Promise<void>): void {
    const work = async (): Promise<void> => {
      while (this.#isCalling) await step()
    }
    this.#working.set(
      name,
      work().catch((error: unknown) => this.#failures.push(error)),
    )
  }

  async #raise(id: string, client: string, key: string, way: Way): Promise<void> {
    this.#judge.answered(client, key, await this.fleet.ask(id, 'raise', { client, key, way }))
    await wait(REST_MS)
  }

  async #read(client: string): Promise<Entry> {
    const entry = await this.fleet.ask<Entry>('server', 'read', client)
    this.#judge.read(client, entry)
    return entry
  }
}

async function restart(oracle: Oracle, id: string): Promise<void> {
  await oracle.fleet.kill(id)
  // Half of the time the others must answer without it.
  if (id !== RELAY && oracle.chance.pick([true, false])) await oracle.answers()
  await oracle.start(id)
}

/** Each gets a victim that is drawn between the owner and the keeper. */
const FAULTS = {
  'a restart of the relay': (oracle) => restart(oracle, RELAY),
  'a restart of the owner': (oracle, _victim, [owner]) => restart(oracle, owner),
  'a restart of the keeper': (oracle, _victim, [, keeper]) => restart(oracle, keeper),
  async 'a new address'({ fleet }, victim) {
    const { host, router } = await fleet.place(victim)
    await router.renumber()
    await host.moveTo(router, host.address === '192.168.1.10' ? '192.168.1.77' : '192.168.1.10')
  },
  async 'a cut'(oracle, victim) {
    const { router } = await oracle.fleet.place(victim)
    await router.cut()
    await oracle.answers()
    await router.mend()
  },
  async 'a pause'(oracle, victim) {
    oracle.fleet.process(victim).kill('SIGSTOP')
    await oracle.answers()
    oracle.fleet.process(victim).kill('SIGCONT')
  },
  'forgotten flows': async ({ fleet }, victim) => (await fleet.place(victim)).router.forgetFlows(),
  async 'a move'(oracle) {
    const role = oracle.chance.pick([1, 2] as const)
    await oracle.fleet.until('a move', async () => {
      const roles = await oracle.roles()
      await oracle.fleet.ask(roles[0], 'migrate', roles[role])
    })
  },
} satisfies Record<string, (oracle: Oracle, victim: string, roles: Roles) => Promise<void>>

describe.skipIf(FAULT_COUNT === 0 || natLabObstacle() !== undefined)('a durable class behind NATs', () => {
  test('has each answer exactly once through faults of nodes, routers and the relay', {
    timeout: 300_000 + FAULT_COUNT * 60_000,
  }, async () => {
    const oracle = new Oracle(await NatFleet.open())
    const { chance } = oracle
    const draw = chance.deck(Object.keys(FAULTS) as (keyof typeof FAULTS)[])
    await oracle.begin()
    for (let number = 1; number <= FAULT_COUNT; number += 1) {
      const fault = draw()
      const role = chance.pick([0, 1] as const)
      const beganMs = performance.now()
      const roles = await oracle.roles()
      const what = `fault ${number} of ${FAULT_COUNT}, ${fault} (owner ${roles[0]}, keeper ${roles[1]}, victim ${roles[role]})`
      try {
        await FAULTS[fault](oracle, roles[role], roles)
        await oracle.answers()
      } catch (cause) {
        throw new Error(`DWCP_SEED=${chance.seed} fails at ${what}`, { cause })
      }
      console.log(`${new Date().toISOString().slice(11, 19)} ${what}: ${((performance.now() - beganMs) / 1000).toFixed(1)} s`)
    }
    console.log('entries of each key, none lost or repeated:', await oracle.finish())
  })

  test('is found out if all its disks go back', { timeout: 600_000 }, async () => {
    const oracle = new Oracle(await NatFleet.open())
    // The clients are new too, since one that has seen a later answer would make the class refuse its old copy.
    const restartAll = async (script: string): Promise<void> => {
      await oracle.stopCalling()
      for (const id of [...MEMBERS, ...Object.keys(CLIENTS)]) await oracle.fleet.kill(id)
      execFileSync('sh', ['-ec', `for id in ${MEMBERS.join(' ')}; do ${script}; done`], { cwd: oracle.fleet.root })
      await Promise.all(MEMBERS.map((id) => oracle.start(id)))
      await oracle.roles()
      await oracle.startClients()
    }
    await oracle.begin()
    await restartAll('cp -a $id $id.old')
    await expect(restartAll('rm -r $id; mv $id.old $id')).rejects.toThrow(/was lost or repeated|was given twice|entry \d+ of reader/)
  })
})
