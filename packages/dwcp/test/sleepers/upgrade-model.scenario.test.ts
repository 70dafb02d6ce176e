// An object that sleeps passes each version's `upgraded` in order or keeps its code, loses no call, and has its losses logged.
// This draws random steps, and compares the objects with a model that upgrades all of them at once. DWCP_UPGRADE_SEEDS counts the runs.
import { IS_WHOLE, SeededRandom } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { testProgram } from '../../src/entries/testing.ts'
import { buildSource, CROWD } from './builds.ts'

const SEED = Number(process.env['DWCP_SEED'] ?? 1)
const SEEDS = Number(process.env['DWCP_UPGRADE_SEEDS'] ?? (IS_WHOLE ? 40 : 1))
const STEPS = 50
const NAMES = ['ann', 'bob', 'cem', 'dan']
/** The builds in capitals have the method `upgraded`. */
const TAGS = ['a', 'b', 'C', 'D']
const converts = (tag: string): boolean => tag === tag.toUpperCase()
const upgraded = (tag: string): string => `upgraded(former) {
  if (former.poison === '${tag}') throw new Error('poisoned')
  this.trail = former.trail + '${tag}'
  void former.gift
}`
const sourceOf = (tag: string): string => `import { forget, schedule } from '@dwcp/program'
export default class {
  static sleeps = true
  trail = ''; poison = ''; calls = []; scheduled = 0; fired = 0
  async add(number, waitMs) {
    this.calls.push(number)
    if (waitMs > 0) await new Promise((resolve) => setTimeout(resolve, waitMs))
    return '${tag}'
  }
  plan(afterMs) { schedule(this, '_count', { afterMs }); setTimeout(() => this.fired++, afterMs) }
  leave() { forget() }
  _count() { this.scheduled++ }
  set(fields) { Object.assign(this, fields) }
  look() { return { tag: '${tag}', trail: this.trail, calls: this.calls, scheduled: this.scheduled, fired: this.fired } }
  ${converts(tag) ? upgraded(tag) : ''}
}`
const modules = new Map(await Promise.all(TAGS.map(async (tag) => [tag, await buildSource(sourceOf(tag))] as const)))

interface Ledger {
  add(number: number, waitMs: number): string
  plan(afterMs: number): void
  set(fields: object): void
  leave(): void
  look(): { fired: number }
}

test.each(Array.from({ length: SEEDS }, (_, at) => SEED + at))('random steps with the seed %i', { timeout: 300_000 }, async (seed) => {
  const random = new SeededRandom(seed)
  const pick = <Item>(items: readonly Item[]): Item => random.pick(items) as Item
  const program = await testProgram<Ledger>(modules.get('a') as Uint8Array)
  const history = ['a']
  const models = NAMES.map((name) => ({ name, at: 0, trail: '', poison: '', calls: [] as number[], plans: 0, hasGift: false, drops: 0 }))
  const answers: { of: { at: number }; given: Promise<string>; expected: (string | undefined)[] }[] = []
  /** A crowd pushes the others out of memory. It leaves again, so that no upgrade has to carry it. */
  async function sleep(): Promise<void> {
    for (const method of ['look', 'leave'] as const) await Promise.all(CROWD.slice(0, 32).map((name) => program.object(name)[method]()))
  }
  /** Lets time pass until a call is answered, since it may be held back. */
  async function ended<Result>(call: Promise<Result>): Promise<Result> {
    let isOver = false
    const result = call.finally(() => (isOver = true))
    for (let left = 100; left > 0 && !isOver; left--) await program.advance(100)
    expect(isOver).toBe(true)
    return result
  }
  // With one object that always takes the new code, no upgrade is refused.
  for (const name of [...NAMES, 'sound']) await program.object(name).look()

  for (let step = 0; step < STEPS; step++) {
    const model = pick(models)
    const object = program.object(model.name)
    const action = pick(['add', 'add', 'add', 'add', 'wait', 'plan', 'poison', 'gift', 'sleep', 'upgrade', 'upgrade', 'crash'] as const)
    if (action === 'add') {
      model.calls.push(step)
      answers.push({ of: model, given: object.add(step, pick([0, 200, 900])).catch(String), expected: [history[model.at]] })
      await program.advance(1)
    } else if (action === 'wait') await program.advance(pick([50, 500, 12_000]))
    else if (action === 'plan') await ended(object.plan(pick([100, 3000])).then(() => model.plans++))
    else if (action === 'poison') await ended(object.set({ poison: (model.poison = pick(['', 'C', 'D'])) }))
    else if (action === 'gift') await ended(object.set({ gift: (model.hasGift = true) }))
    else if (action === 'sleep') await sleep()
    else if (action === 'crash') await program.crash({ downMs: pick([0, 500]) })
    else {
      const tag = pick(TAGS)
      history.push(tag)
      await program.upgrade(modules.get(tag) as Uint8Array)
      for (const one of models) {
        for (const next of history.slice(one.at + 1)) {
          if (next === one.poison) break
          one.at++
          if (!converts(next)) continue
          Object.assign(one, { trail: one.trail + next, drops: one.drops + Number(one.hasGift), hasGift: false })
        }
      }
      // A call that is still held back gets a later build, and never an earlier one.
      for (const { of, expected } of answers) expected.push(history[of.at])
    }
  }

  await program.advance(30_000)
  for (const { given, expected } of answers) expect(expected).toContain(await given)
  for (const { name, at, trail, calls, plans, drops } of models) {
    const lines = program.logs.filter(({ object }) => object === name).map(({ text }) => text)
    const endedTimers = lines.reduce((sum, line) => sum + Number(/timers ended: (\d+) of plan/.exec(line)?.[1] ?? 0), 0)
    const expected = { tag: history[at], trail, calls, scheduled: plans, fired: plans - endedTimers }
    expect(await program.object(name).look(), name).toEqual(expected)
    expect(lines.filter((line) => line.includes('dropped: gift'))).toHaveLength(drops)
    if (at < history.length - 1) expect(lines.join()).toContain('keeps its former code: poisoned')
  }
})
