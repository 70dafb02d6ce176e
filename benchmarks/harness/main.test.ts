import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { RELEASE } from './commit.ts'
import { runsOf } from './headlines.ts'
import { reported } from './report.ts'
import { keptResults } from './results.ts'

const main = fileURLToPath(new URL('../dist/harness/main.js', import.meta.url))
const bench = (...args: string[]): Promise<{ stdout: string; stderr: string }> =>
  promisify(execFile)(process.execPath, [main, ...args], { maxBuffer: 2 ** 24 })

const keptBefore = await keptResults()

test('the suites are listed with their purpose', async () => {
  const { stdout } = await bench('--list')
  for (const name of ['delta', 'upgrade', 'transport', 'migration']) expect(stdout).toMatch(new RegExp(`^${name} +[A-Z].+\\.$`, 'm'))
})

test('an unknown suite and a wrong number are refused', async () => {
  await expect(bench('speed')).rejects.toMatchObject({
    code: 1,
    stderr: expect.stringContaining('no suite speed; there are: '),
  })
  await expect(bench('state', '--runs', '0')).rejects.toMatchObject({ code: 1, stderr: expect.stringContaining('--runs is 0') })
})

test('a case that is not there is refused', async () => {
  await expect(bench('state', '--short', '--case', 'third')).rejects.toMatchObject({
    code: 1,
    stderr: expect.stringContaining('no such case'),
  })
})

test('a short run of one case prints its rows, machine and version as JSON, and keeps no result', async () => {
  const name = 'reconcile 100,000 equal items'
  const { stdout } = await bench('state', '--short', '--case', 'equal', '--json', '-')
  expect(JSON.parse(stdout)).toMatchObject([
    {
      command: 'pnpm bench state --short --case equal',
      short: true,
      machine: { node: process.version, cores: expect.any(Number) },
      data: { [name]: { bytes: expect.any(Number) } },
      cases: { [name]: { release: RELEASE } },
      rows: expect.arrayContaining([expect.objectContaining({ suite: 'state', case: name, unit: 'B', peer: 'Negentropy' })]),
    },
  ])
  expect(stdout).not.toContain('differ in 100')
  expect(await keptResults()).toEqual(keptBefore)
})

test('a table names the versions of the cases that it shows, and of no others', () => {
  const run = { date: '', command: '', loadAverage: 0, wallSeconds: 0 }
  const cases = { move: { ...run, release: '3.0.0' }, 'move, busy': { ...run, release: '3.1.0' }, stop: run }
  const results = keptBefore.filter(({ suite }) => suite === 'migration').map((result) => ({ ...result, cases }))
  const under = (...names: string[]): string =>
    runsOf(
      names.map((name) => ({ suite: 'migration', case: name })),
      results,
    )
  expect(under('move, busy')).toContain('`pnpm bench migration`: DWCP 3.1.0, ')
  expect(under('move, busy', 'move, dwcp', 'stop')).toContain(': DWCP 3.0.0 and DWCP 3.1.0 and an unrecorded version, ')
})

test('saved results are printed as tables', async () => {
  const { stdout } = await bench('tables', 'migration')
  expect(stdout).toMatch(/^## migration\n.*\| there and back /s)
  expect(stdout).not.toContain('## wan')
  await expect(bench('tables', 'speed')).rejects.toMatchObject({ stderr: expect.stringContaining('no result of speed is saved') })
})

test('`pnpm bench report` has nothing to change in the documents and the saved results', async () => {
  for (const { was, text } of await reported()) expect(was).toBe(text)
})
