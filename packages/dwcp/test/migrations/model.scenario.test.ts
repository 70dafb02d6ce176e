// An object ends up the same whether it slept or not. This draws calls, sleeps, upgrades in both directions, repeats and crashes, and
// compares the objects with a model that migrates all of them at once. DWCP_UPGRADE_SEEDS counts the runs.
import { IS_WHOLE, SeededRandom } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { testProgram } from '../../src/testing.ts'
import { buildSource, CROWD } from '../sleepers/builds.ts'

type Fields = Record<string, unknown>

const SEED = Number(process.env['DWCP_SEED'] ?? 1)
const SEEDS = Number(process.env['DWCP_UPGRADE_SEEDS'] ?? (IS_WHOLE ? 10 : 1))
const STEPS = 24
const NAMES = ['', 'ann', 'bob', 'cem', 'dan']
/** Each leaves a mark in the trail, so one that is left out or runs twice shows. The third has no way down. */
const MIGRATIONS = [
  {
    up: `f.trail.push('+1'); f.cents = f.euros * 100; delete f.euros`,
    down: `f.trail.push('-1'); f.euros = f.cents / 100; delete f.cents`,
  },
  { up: `f.trail.push('+2 ' + f.bonus); delete f.bonus; f.level = 1`, down: `f.trail.push('-2'); delete f.level` },
  { up: `f.trail.push('+3 ' + f.note); f.level++` },
]
/** Some builds differ from their neighbours only in an initial value, or in a transient field. */
const BUILDS: readonly { number: number; initial: Fields; transient?: string[] }[] = [
  { number: 0, initial: { euros: 0 } },
  { number: 1, initial: { cents: 0 } },
  { number: 1, initial: { cents: 0, bonus: 5 } },
  { number: 1, initial: { cents: 0, bonus: 7, note: 'fresh' }, transient: ['note'] },
  { number: 2, initial: { cents: 0, level: 0 } },
  { number: 3, initial: { cents: 0, level: 0, bonus: 9 } },
]

function sourceOf({ number, initial, transient = [] }: (typeof BUILDS)[number], sleeps: boolean): string {
  const listed = MIGRATIONS.slice(0, number).map(
    ({ up, down }, at) => `${at + 1}: { up(f) { ${up} }, ${down ? `down(f) { ${down} }` : ''} }`,
  )
  return `import { forget } from '@dwcp/program'
  export default class {
    static sleeps = ${sleeps}
    static transient = ${JSON.stringify(transient)}
    static migrations = { ${listed.join()} }
    trail = []
    constructor() { Object.assign(this, ${JSON.stringify(initial)}) }
    set(fields) { Object.assign(this, fields) }
    look() { return { ...this } }
    leave() { forget() }
  }`
}

const built = new Map<string, Promise<Uint8Array>>()
const moduleOf = (source: string): Promise<Uint8Array> => built.get(source) ?? (built.set(source, buildSource(source)) && moduleOf(source))

const runs = Array.from({ length: SEEDS }, (_, at) => ['shared', 'own', 'shared, then own'].map((heaps) => [heaps, SEED + at] as const))

test.each(runs.flat())('random steps in %s heaps with the seed %i', { timeout: 300_000 }, async (heaps, seed) => {
  const random = new SeededRandom(seed)
  const pick = <Item>(items: readonly Item[]): Item => random.pick(items) as Item
  let build = BUILDS[0] as (typeof BUILDS)[number]
  const program = await testProgram<{ set(fields: Fields): void; look(): Fields; leave(): void }>(
    await moduleOf(sourceOf(build, heaps === 'own')),
  )
  const models = new Map<string, Fields>()
  const reach = (name: string): Fields => models.get(name) ?? (models.set(name, { trail: [], ...build.initial }) && reach(name))
  for (const name of NAMES.slice(0, -1)) expect(await program.object(name).look()).toEqual(reach(name))

  for (let step = 0; step < STEPS; step++) {
    const name = pick(NAMES)
    const action = pick(['set', 'look', 'sleep', 'wait', 'crash', 'repeat', 'upgrade', 'upgrade', 'upgrade', 'upgrade'] as const)
    if (action === 'set') {
      const fields = { ...(build.number === 0 ? { euros: step } : { cents: 100 * step }), ...('note' in reach(name) && { note: step }) }
      Object.assign(reach(name), fields)
      await program.object(name).set(fields)
    } else if (action === 'look') expect(await program.object(name).look(), `${name} at step ${step}`).toEqual(reach(name))
    else if (action === 'sleep')
      for (const method of ['look', 'leave'] as const) await Promise.all(CROWD.slice(0, 32).map((one) => program.object(one)[method]()))
    else if (action === 'wait') await program.advance(pick([20, 60]))
    else if (action === 'crash') await program.crash()
    else {
      // There is no way back from the last build, so it comes late.
      const next = action === 'repeat' ? build : pick(BUILDS.slice(0, step < 0.7 * STEPS ? -1 : undefined))
      const upgrade = program.upgrade(await moduleOf(sourceOf(next, heaps === 'own' || (heaps !== 'shared' && step > STEPS / 4))))
      const from = build.number
      const to = next.number
      if (MIGRATIONS.slice(to, from).some(({ down }) => down === undefined)) {
        await expect(upgrade).rejects.toMatchObject({ code: 'ERR_WORKLOAD_VERSION', details: { reason: 'no-way-down', from, to } })
        continue
      }
      expect((await upgrade).migrated).toEqual(from === to ? undefined : { from, to })
      const downs = MIGRATIONS.slice(to, from).map(({ down = '' }) => down)
      for (const [key, fields] of models) {
        for (const field of build.transient ?? []) delete fields[field]
        // oxlint-disable-next-line typescript/no-implied-eval -- The model runs the text from which the classes are built.
        for (const code of [...downs.toReversed(), ...MIGRATIONS.slice(from, to).map(({ up }) => up)]) new Function('f', code)(fields)
        for (const field of next.transient ?? []) delete fields[field]
        models.set(key, { ...next.initial, ...fields })
      }
      build = next
    }
  }
  for (const [name, fields] of models) expect(await program.object(name).look(), name).toEqual(fields)
  expect(program.logs.filter(({ level }) => level === 'error')).toEqual([])
})
