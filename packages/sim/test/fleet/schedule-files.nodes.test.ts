import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { buildSync } from 'esbuild'
import { expect, test } from 'vitest'
import { drawSchedule, PLANS } from '../../src/fleet/draw-schedule.ts'
import { readSchedule } from '../../src/fleet/read-schedule.ts'
import { printSchedule } from '../../src/fleet/schedule.ts'
import { shrinkSchedule } from '../../src/fleet/shrink-schedule.ts'

const pathOf = (name: string) => fileURLToPath(new URL(name, import.meta.url))
const START = { do: 'start', workload: 'a' }
const withSteps = (...steps: object[]) => JSON.stringify({ fleet: { nodes: 3 }, steps })

test.each(Object.keys(PLANS))('a schedule of the plan %s reads back as it was printed', (plan) => {
  for (let seed = 0; seed < 50; seed++) {
    const schedule = drawSchedule(seed, { plan, isMixed: seed % 5 === 0 })
    expect(readSchedule('f', printSchedule(schedule))).toEqual(schedule)
  }
})

test('a schedule is found behind a byte order mark, with other line ends, and in the saved output of a failure', () => {
  const schedule = drawSchedule(1)
  const printed = printSchedule(schedule)
  const output = `> dwcp@3 simulate\n   0.100 SETTLE\n{\n  code: 'E'\n}\n${printed}\nseed 1: FAILED\n`
  for (const text of [`\uFEFF${printed}`, output, output.replaceAll('\n', '\r\n')]) expect(readSchedule('f', text)).toEqual(schedule)
})

test.each([
  ['', 'f: it is no JSON'],
  ['[]', 'f: fleet: it is missing'],
  ['{"fleet":{"nodes":3},"step":[]}', 'f: step: there is no such field, but about, isLong, fleet, steps'],
  [withSteps({ do: 'kil' }), 'f: steps.0.do: "kil" is none of: kill,'],
  [withSteps({ do: 'kill', on: 'leadr' }), 'f: steps.0.on: "leadr" is no node'],
  [withSteps({ do: 'kill', forMS: 500 }), 'f: steps.0.forMS: there is no such field'],
  [withSteps({ do: 'overload', strength: 50 }), 'f: steps.0.strength:'],
  [withSteps({ do: 'rot', files: '(' }), 'f: steps.0.files: it is no regular expression'],
  [withSteps({ ...START, as: { kind: 'progam', replica: 2 } }), /as\.kind: "progam" is none of.*\nf: steps\.0\.as\.replica: there is no/],
  [withSteps({ do: 'cut', on: 'n1', to: 'n1' }), 'f: steps.0: "on" and "to" are both n1'],
  [withSteps(START, { do: 'move', workload: 'b' }), 'f: steps.1: no step before it starts b'],
  [withSteps({ do: 'freeze', on: 'owner' }, START), 'f: steps.0: no step before it starts a workload'],
  [withSteps({ do: 'expect answers' }), 'f: steps.0: no step before it starts a workload'],
])('a mistake is refused with its place: %s', (text, message) => {
  expect(() => readSchedule('f', text)).toThrow(message)
})

test('a schedule shrinks to the steps that matter, at their times, and keeps the start that they need', async () => {
  const schedule = drawSchedule(3, { plan: 'storm' })
  const at = schedule.steps.findLastIndex((step) => step.forMs !== undefined)
  const needed = schedule.steps[at]
  const { steps } = await shrinkSchedule(schedule, async (smaller) => smaller.steps.some((step) => step.forMs === needed?.forMs))
  const afterMs = schedule.steps.slice(0, at + 1).reduce((sum, step) => sum + (step.afterMs ?? 0), 0)
  const start = schedule.steps.find((step) => step.do === 'start' && step.workload === needed?.workload)
  expect(steps.filter((step) => step.do !== 'settle')).toEqual([start, { ...needed, afterMs }])
})

test.each([
  [['1', '--seeds', '0'], '--seeds must be a whole number from 1 on'],
  [['99999999999999999999'], 'of at most 15 digits'],
  [['7', '3'], 'give one seed'],
  [['--sead'], "Unknown option '--sead'"],
  [['1', '--checkout', pathOf('.')], 'is no built checkout'],
])('the command refuses %j in one line, and not as it reports a failed run', (words, message) => {
  const { status, stderr } = spawnSync(process.execPath, [pathOf('../../../../scripts/simulate.mjs'), ...words], { encoding: 'utf8' })
  expect([status, stderr.trimEnd().split('\n')]).toEqual([2, [expect.stringContaining(message)]])
})

test('a loop that never ends is interrupted, and named', () => {
  const contents = `import { watchForLoops } from './watchdog.ts'
    watchForLoops(1, (stack) => (console.log(stack), process.exit(3)))
    setImmediate(function spin() { for (;;); })`
  const { outputFiles } = buildSync({
    stdin: { contents, resolveDir: pathOf('../../src/fleet') },
    bundle: true,
    write: false,
    platform: 'node',
  })
  const { status, stdout } = spawnSync(process.execPath, { input: outputFiles[0]?.text, encoding: 'utf8', timeout: 50_000 })
  expect([status, stdout.split('\n')[0]]).toEqual([3, expect.stringContaining('spin')])
})
