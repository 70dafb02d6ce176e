// An object ends up the same whether it slept or not. This draws releases and what happens between them, and compares a class that sleeps
// and the same class in a shared heap with a plain model. DWCP_UPGRADE_SEEDS counts the sequences, of which each tenth runs on a node.
import { cpSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { IS_WHOLE, reservePort, SeededRandom } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { testProgram } from '../../src/entries/testing.ts'
import { connectClient, formatAddress } from '../../src/index.ts'
import { TestNodes } from '../fleet/nodes.ts'
import { changedIn, PlainModel, type Refusal } from './plain-model.ts'
import { drawRelease, FIRST, type Fields, moduleOf, type Release, runningListOf } from './releases.ts'

interface Cart {
  change(fields: Fields): Promise<void>
  look(): Promise<Fields>
  isAtRest(): Promise<boolean>
  order(): Promise<string[]>
}

type Discard = (typeof DISCARDS)[number]

/** What runs the class. The test kit is quick and its sleepers stay asleep, and only a node has a past to go back to. */
interface Host {
  object(name: string): Cart
  upgrade(module: Uint8Array): Promise<unknown>
  restart(): Promise<unknown>
  /** Counts the lines in an object's log. Each attempt to carry it leaves one. */
  linesOf?(name: string): number
  wait(ms: number): Promise<void>
  revert?(): Promise<unknown>
  /** @returns the function that brings the present state back. */
  save?(how: Exclude<Discard, 'revert'>): Promise<() => Promise<void>>
}

const SEED = Number(process.env['DWCP_SEED'] ?? 1)
const SEEDS = Number(process.env['DWCP_UPGRADE_SEEDS'] ?? (IS_WHOLE ? 20 : 1))
const STEPS = 15
/** The sweep carries one object after each upgrade, so these keep it from the others. Every release can carry them. */
const FIRST_NAMES = ['', 'a', 'b', 'c']
const NAMES = ['ann', 'bob', 'cem']
const DISCARDS = ['revert', 'backup in place', 'backup', 'disk'] as const
const ACTIONS = ['change', 'change', 'release', 'release', 'release', 'release', 'rollback', 'rollback', 'other'] as const

function charge(this: { idempotencyKey: string }): string {
  return this.idempotencyKey
}

async function inKit(module: Uint8Array): Promise<Host> {
  const program = await testProgram<Cart>(module, { effects: { charge } })
  return {
    object: (name) => program.object(name),
    upgrade: (next) => program.upgrade(next),
    restart: () => program.crash(),
    linesOf: (name) => program.logs.filter(({ object }) => object === name).length,
    wait: (ms) => program.advance(ms),
  }
}

async function onNode(module: Uint8Array): Promise<Host> {
  const nodes = new TestNodes()
  const options = { listen: { port: await reservePort() }, effects: { charge }, group: { members: ['a'] } }
  let node = await nodes.start('a', options)
  const [disk = '', snapshot = ''] = ['a', 'snapshot'].map((name) => join(nodes.home, name))
  async function restart(between = (): void => {}): Promise<void> {
    await node.close()
    between()
    node = await nodes.start('a', options)
    await node.program<Cart>('cart').look()
  }
  async function saveBackup(isInPlace: boolean): Promise<() => Promise<void>> {
    const pieces: Buffer[] = []
    await node.backups.copy('cart', async (bytes) => {
      for await (const piece of bytes) pieces.push(Buffer.from(piece))
    })
    const image = { lengthBytes: Buffer.concat(pieces).length, stream: () => Readable.from(pieces) }
    return async () => {
      if (isInPlace) return expect(await node.backups.replace?.('cart', image, AbortSignal.timeout(120_000))).toBe(true)
      await node.end('cart')
      await node.run({ kind: 'wasm', isCheckpoint: true, image }, { id: 'cart', durable: true })
    }
  }
  async function saveDisk(): Promise<() => Promise<void>> {
    rmSync(snapshot, { recursive: true, force: true })
    await restart(() => cpSync(disk, snapshot, { recursive: true }))
    return async () => {
      await using client = await connectClient({ nodes: [formatAddress(node.address)], plaintext: true })
      const witness = client.program<Cart>('cart', undefined, { timeoutMs: 120_000 })
      await witness.change({})
      await restart(() => {
        rmSync(disk, { recursive: true })
        renameSync(snapshot, disk)
      })
      await expect(witness.look()).rejects.toMatchObject({ code: 'ERR_CORE_STORED_WORKLOAD' })
      await node.revive('cart')
    }
  }
  await node.run(module, { id: 'cart', durable: true })
  return {
    object: (name) => node.program<Cart>('cart', name, { timeoutMs: 120_000 }),
    upgrade: (next) => node.upgrade('cart', next),
    restart: () => restart(),
    wait: (ms) => sleep(ms),
    revert: () => node.operations.call('revert', { workload: 'cart' }),
    save: (how) => (how === 'disk' ? saveDisk() : saveBackup(how === 'backup in place')),
  }
}

/** The release that an error advises, if there is one. */
function advised(present: Release, next: Release, refusal: Refusal, message: string): Release | undefined {
  if (refusal === 'lost' && message.includes('`static migrations = {}`')) return { ...next, list: [], hasUpgraded: false }
  if (refusal === 'failed' && message.includes('make one at the top level')) return { ...next, setsUp: true }
  const [, number, digest] = /`(\d): \{ up, replaces: \['(\w+)'\]/.exec(message) ?? []
  const at = Number(number) - 1
  const { form } = runningListOf(present)[at] ?? {}
  if (form === undefined || digest === undefined || changedIn(runningListOf(present), runningListOf(next)) < 0) return undefined
  return { ...next, list: next.list?.map((one, index) => (index === at ? { ...one, replaces: { form, digest } } : one)) }
}

const runs = Array.from({ length: SEEDS }, (_, at) => SEED + at).flatMap((seed) => [true, false].map((sleeps) => [seed, sleeps] as const))

test.each(runs)('random steps with the seed %i (sleeps: %s)', { timeout: 600_000 }, async (seed, sleeps) => {
  const random = new SeededRandom(seed)
  const pick = <Item>(items: readonly Item[]): Item => random.pick(items) as Item
  const host = await (seed % 10 === 0 ? onNode : inKit)(await moduleOf(FIRST, sleeps))
  const linesAtLook = new Map<string, number | undefined>()
  const asleep = new Set<string>()
  const model = new PlainModel(FIRST, sleeps, (name) => asleep.has(name))
  const steps: string[] = []
  const given = new Set<string>()
  let beforeUpgrade: (() => void) | undefined

  /** Lets an object finish what its constructor has begun. */
  async function rest(name: string): Promise<void> {
    while (!(await host.object(name).isAtRest())) await host.wait(1)
  }

  async function look(name: string, change?: Fields): Promise<void> {
    asleep.clear()
    if (host.linesOf !== undefined && host.linesOf(name) === linesAtLook.get(name)) asleep.add(name)
    await rest(name)
    const shown = await host.object(name).look()
    expect(model.look(name, shown, change) ?? [shown], `${name} after ${steps.join('\n')}`).toEqual([shown])
    if (change !== undefined) await host.object(name).change(change)
    linesAtLook.set(name, host.linesOf?.(name))
  }

  async function order(): Promise<void> {
    for (const value of await host.object('').order()) {
      expect(given, steps.join('\n')).not.toContain(value)
      given.add(value)
    }
  }

  async function upgrade(next: Release | undefined): Promise<void> {
    const { present } = model
    // The method `upgraded` does not run twice for one build.
    if (next === undefined || (next.hasUpgraded && JSON.stringify(next) === JSON.stringify(present))) return
    const undo = model.save()
    const refusal = model.upgrade(next)
    steps.push(`${JSON.stringify(next)} ${refusal ?? ''}`)
    const error = await host.upgrade(await moduleOf(next, sleeps)).then(() => undefined, Object)
    const reason = error?.code === 'ERR_WORKLOAD_TRAPPED' ? 'failed' : (error?.details?.reason ?? error?.message)
    expect(reason, `${steps.join('\n')}\n${error}`).toBe(refusal)
    if (refusal === undefined) {
      beforeUpgrade = undo
      await rest('')
      await host.wait(2)
    } else if (pick([true, true, false])) await upgrade(advised(present, next, refusal, error.message))
  }

  async function discard(how: Discard): Promise<void> {
    if (how === 'revert' && beforeUpgrade === undefined) return
    const undo = how === 'revert' ? beforeUpgrade : model.save()
    const restore = how === 'revert' ? () => host.revert?.() : await host.save?.(how)
    await order()
    await look(pick(NAMES), { price: 1 })
    await restore?.()
    undo?.()
    beforeUpgrade = undefined
    await order()
  }

  for (const name of FIRST_NAMES) await look(name)
  for (const name of NAMES) await look(name, pick([{}, { visits: 1, note: 'first' }, { isOdd: true }, { line: 450 }]))
  for (let step = 0; step < STEPS; step++) {
    const action = pick(ACTIONS)
    const other = pick(host.revert ? (['restart', ...DISCARDS] as const) : (['restart', 'wait'] as const))
    steps.push(action === 'other' ? other : action)
    if (action === 'release') await upgrade(drawRelease(random, model.present))
    else if (action === 'rollback') await upgrade(pick([model.history.at(-2), model.history.at(-2), pick(model.history)]))
    else if (action === 'change')
      await look(
        pick([...NAMES, 'new']),
        pick([{ price: step }, { isOdd: true }, { isOdd: false }, { line: 450 }, { visits: 2 + step, note: `at ${step}` }, { stashed: 1 }]),
      )
    else if (other === 'restart') await host.restart()
    else if (other === 'wait') await host.wait(pick([20, 60]))
    else await discard(other)
  }
  // These are seldom drawn, and few sequences run on a node.
  for (const how of host.revert ? DISCARDS : []) await discard(how)
  for (const name of [...FIRST_NAMES, ...NAMES]) await look(name)
})
