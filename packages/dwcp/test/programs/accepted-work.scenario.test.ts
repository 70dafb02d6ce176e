// Draws calls between classes, schedules and troubles of the platform, and compares what each class has seen with a model.
// DWCP_CALL_FAULTS is the number of troubles, and DWCP_SEED draws the same steps again.
import { join } from 'node:path'
import { systemClock } from '@dwcp/interface'
import { buildProgram } from '@dwcp/program'
import { reservePort } from '@dwcp/sim'
import { expect, test, vi } from 'vitest'
import type { DwcpNode } from '../../src/index.ts'
import { openChance } from '../chance.ts'
import { openStage } from '../client/stage.ts'
import type Teller from './teller.ts'
import { outcomeOf } from './teller.ts'

const FAULTS = Number(process.env['DWCP_CALL_FAULTS'] ?? 7)
const WAIT = { timeout: 120_000, interval: 20 }
const MEMBERS = ['a', 'b', 'c']
const OBJECTS = ['', 'ann', 'bob']
const STOPPED = 'ERR_CORE_STOPPED'
const MODULES: Readonly<Record<string, Uint8Array>> = {
  bank: await buildProgram(join(import.meta.dirname, 'teller.ts')),
  shop: await buildProgram(join(import.meta.dirname, 'sleeping-teller.ts')),
}
const WORKLOADS = Object.keys(MODULES)

/** What the model knows of a call. It is taken once and has its true outcome, but for these two documented exceptions. */
interface Call {
  /** The calling workload, or `client`. */
  readonly from: string
  readonly to: string
  readonly object: string
  /** Its callee was stopped before it had ended. A class is then refused only if the call is never taken. */
  mayBeRefused?: boolean
  /** Its caller was upgraded before it had ended, and the new code does not wait for it. */
  mayBeUnheard?: boolean
}

function must<Value>(value: Value | undefined): Value {
  if (value === undefined) throw new Error('a node or a workload is missing')
  return value
}

const chance = openChance()

test(`each accepted call is carried out once and gets its true outcome (DWCP_SEED=${chance.seed})`, {
  timeout: 120_000 * FAULTS,
}, async () => {
  const stage = openStage()
  const ports = await Promise.all(MEMBERS.map(() => reservePort()))
  const addresses = ports.map((port) => ({ host: '127.0.0.1', port }))
  const nodes = new Map<string, DwcpNode>()
  let skippedMs = 0
  const clock = { ...systemClock, monotonicMs: () => systemClock.monotonicMs() + skippedMs }
  const start = (ids: readonly string[]) =>
    Promise.all(
      ids.map(async (id) => {
        const at = MEMBERS.indexOf(id)
        const options = { listen: { port: must(ports[at]) }, join: addresses.toSpliced(at, 1), mode: 'datacenter', clock } as const
        nodes.set(id, await stage.node(id, { ...options, group: { members: MEMBERS } }))
      }),
    )
  const close = async (ids: readonly string[]) => {
    const closing = ids.map((id) => must(nodes.get(id)))
    // The group goes first, so that the others learn as little as after a crash.
    await Promise.all(closing.map((node) => node.group.close()))
    await Promise.all(closing.map((node) => node.close()))
    for (const id of ids) nodes.delete(id)
  }
  const statusOf = (workload: string) => [...nodes.values()].flatMap((node) => node.workloads(workload)).find(({ durable }) => durable)
  const ownerOf = (workload: string): DwcpNode => must(nodes.get(statusOf(workload)?.owner ?? ''))
  const untilWhole = () => vi.waitFor(() => expect(WORKLOADS.map((id) => statusOf(id)?.status)).toEqual(['running', 'running']), WAIT)

  await start(MEMBERS)
  await Promise.all([...nodes.values()].map((node) => node.kv))
  await must(nodes.get('a')).run(must(MODULES['bank']), { id: 'bank', durable: { replicas: 1 } })
  // Without a replica it goes on while the other waits for its keeper.
  await must(nodes.get('c')).run(must(MODULES['shop']), { id: 'shop', durable: { replicas: 0 } })
  await untilWhole()
  const client = await stage.client([...nodes.values()])
  const teller = (workload: string, object: string) => client.program<Teller>(workload, object, { timeoutMs: 100_000 * FAULTS })

  const calls: Call[] = []
  const steps: string[] = []
  const ofClient: [number, string][] = []
  const followed: (number | string)[] = []
  const reading = new AbortController()
  const reader = (async () => {
    for await (const { event } of teller('bank', '').took.entries({ signal: reading.signal })) followed.push(event)
  })().catch((error) => reading.signal.aborted || followed.push(error.code))

  async function call(from: string, to: string, workMs: number): Promise<void> {
    const object = chance.pick(OBJECTS)
    const id = calls.push({ from, to, object }) - 1
    const errand = { id, workload: to, object, workMs }
    const afterMs = chance.pick([0, 0, 100, 600])
    if (from !== 'client') {
      const caller = teller(from, chance.pick(OBJECTS))
      return afterMs === 0 ? caller.send(errand) : caller.sendLater(errand, afterMs)
    }
    const outcome = teller(to, object).take(id, workMs)
    void outcome.catch((error) => (error.name === 'RangeError' ? error.message : error.code)).then((text) => ofClient.push([id, text]))
    // The calls of one client begin in order, so the other has been accepted then.
    await teller(to, object).look()
  }

  async function observe() {
    const seen = await Promise.all(
      WORKLOADS.flatMap((to) => OBJECTS.map(async (object) => ({ to, object, ...(await teller(to, object).look()) }))),
    )
    const outcomes = [...ofClient, ...seen.flatMap((one) => one.outcomes)]
    return calls.map((model, id) => ({
      ...model,
      id,
      takenBy: seen.flatMap(({ object, taken, to }) => taken.filter((one) => one === id).map(() => `${to}/${object}`)),
      heard: outcomes.flatMap(([one, outcome]) => (one === id ? [outcome] : [])),
    }))
  }
  const openCalls = async () => (await observe()).flatMap(({ heard, id }) => (heard.length === 0 ? [must(calls[id])] : []))

  const troubles: Readonly<Record<string, (workload: string) => Promise<unknown>>> = {
    async restart(workload) {
      const { id } = ownerOf(workload)
      await close([id])
      await start([id])
    },
    async 'take-over'() {
      const { id } = ownerOf('bank')
      await close([id])
      await vi.waitFor(() => expect(statusOf('bank')?.state).toBe('running'), WAIT)
      await start([id])
    },
    async 'lost quorum'(workload) {
      const others = MEMBERS.filter((id) => id !== ownerOf(workload).id)
      await close(others)
      await start(others)
    },
    async 'power cut'() {
      const late = must(statusOf('bank')?.durable?.keepers.find((id) => id !== ownerOf('shop').id))
      await close(MEMBERS)
      await start(MEMBERS.filter((id) => id !== late))
      await vi.waitFor(() => expect(statusOf('shop')?.state).toBe('running'), WAIT)
      // After 10 s the other keeper refuses calls, and names the node for which it waits.
      await vi.waitFor(() => {
        skippedMs += 100
        expect(statusOf('bank')?.durable?.waitsForKeeper || statusOf('bank')?.state === 'running').toBe(true)
      }, WAIT)
      const asked = ownerOf('shop').program<Teller>('bank', undefined, { timeoutMs: 1500 })
      for (let round = 0; round < 2; round++) await asked.look().catch(() => undefined)
      await start([late])
    },
    move(workload) {
      const owner = ownerOf(workload)
      return owner.migrate(workload, chance.pick(addresses.toSpliced(MEMBERS.indexOf(owner.id), 1)))
    },
    async upgrade(workload) {
      for (const open of await openCalls()) open.mayBeUnheard ||= open.from === workload
      await ownerOf(workload).upgrade(workload, must(MODULES[workload]))
    },
    // A reader gets the refusal of a stopped program, so the one that is followed is not stopped.
    async stop() {
      for (const open of await openCalls()) open.mayBeRefused ||= open.to === 'shop'
      for (const order of ['stop', 'start']) await ownerOf('shop').operations.call(order, { workload: 'shop' })
    },
  }

  const nextTrouble = chance.deck(Object.keys(troubles))
  for (let fault = 0; fault < FAULTS; fault++) {
    for (let left = chance.pick([2, 4, 6]); left > 0; left--)
      await call(chance.pick([...WORKLOADS, 'client']), chance.pick(WORKLOADS), chance.pick([1, 200, 800]))
    // One call in each direction is likely to be open when the trouble comes.
    await call('shop', 'bank', 800)
    await call('bank', 'shop', 800)
    const trouble = nextTrouble()
    const workload = chance.pick(WORKLOADS)
    steps.push(`${calls.length}: ${trouble} ${workload}`)
    await must(troubles[trouble])(workload)
    await untilWhole()
  }

  await vi.waitFor(
    async () => {
      const wrong = (await observe()).filter(({ from, heard, id, mayBeRefused, mayBeUnheard, object, takenBy, to }) => {
        const isTakenOnce = takenBy.join() === `${to}/${object}`
        if (mayBeRefused && heard.join() === STOPPED) return from === 'client' ? !isTakenOnce : takenBy.length > 0
        if (mayBeUnheard && heard.length === 0) return !isTakenOnce && !(mayBeRefused && takenBy.length === 0)
        return !isTakenOnce || heard.join() !== outcomeOf(id)
      })
      expect(wrong, steps.join('; ')).toEqual([])
      expect(followed).toEqual((await teller('bank', '').look()).taken)
    },
    { timeout: 60_000, interval: 200 },
  )
  reading.abort()
  await reader
})
