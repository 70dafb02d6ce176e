import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { IS_WHOLE } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { reported } from './report.ts'
import { keptResults } from './results.ts'

const main = fileURLToPath(new URL('../dist/harness/main.js', import.meta.url))
const bench = (...args: string[]): Promise<{ stdout: string; stderr: string }> =>
  promisify(execFile)(process.execPath, [main, ...args], { maxBuffer: 2 ** 24 })

let secondCase: ReturnType<typeof bench> | undefined
const runSecondCase = (): ReturnType<typeof bench> => (secondCase ??= bench('encoding', '--short', '--case', 'second', '--json', '-'))
const keptBefore = await keptResults()

test('the suites are listed with their purpose', async () => {
  const { stdout } = await bench('--list')
  for (const name of ['chunks', 'delta', 'upgrade', 'encoding', 'transport', 'migration'])
    expect(stdout).toMatch(new RegExp(`^${name} +[A-Z].+\\.$`, 'm'))
})

test('an unknown suite and a wrong number are refused', async () => {
  await expect(bench('speed')).rejects.toMatchObject({
    code: 1,
    stderr: expect.stringContaining('no suite speed; there are: '),
  })
  await expect(bench('encoding', '--runs', '0')).rejects.toMatchObject({ code: 1, stderr: expect.stringContaining('--runs is 0') })
})

test('one case of a suite runs alone, and a case that is not there is refused', async () => {
  const { stdout } = await runSecondCase()
  expect(JSON.parse(stdout)).toMatchObject([
    { command: 'pnpm bench encoding --short --case second', data: { 'second version, synthetic': {} } },
  ])
  expect(stdout).not.toContain('first copy')
  await expect(bench('encoding', '--short', '--case', 'third')).rejects.toMatchObject({
    code: 1,
    stderr: expect.stringContaining('no such case'),
  })
})

test('a short run prints rows, machine and data as JSON and keeps no result', async () => {
  const { stdout } = await (IS_WHOLE ? bench('encoding', '--short', '--json', '-') : runSecondCase())
  const results: unknown = JSON.parse(stdout)
  expect(results).toMatchObject([
    {
      suite: 'encoding',
      short: true,
      machine: { node: process.version, cores: expect.any(Number) },
      data: { 'second version, synthetic': { bytes: 8 * 2 ** 20, seed: 7, entropyBitsPerByte: expect.any(Number) } },
      rows: expect.arrayContaining([
        expect.objectContaining({
          suite: 'encoding',
          case: 'second version, synthetic, hybrid',
          metric: 'wire bytes',
          unit: 'B',
          peer: 'v1',
          limit: 0.42,
        }),
      ]),
    },
  ])
  expect(await keptResults()).toEqual(keptBefore)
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
