import { execFile } from 'node:child_process'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { IS_WHOLE } from '@dwcp/sim'
import { afterAll, beforeAll, expect, test } from 'vitest'

const run = promisify(execFile)
const tool = join(import.meta.dirname, '..', 'dist', 'training', 'main.js')
const PERIOD = 7
/** How long each recording lasts. */
const SECONDS = 200
const [TRACES, EPOCHS] = IS_WHOLE ? [8, '1'] : [4, '0.3']
let home: string

beforeAll(async () => {
  home = await mkdtemp(join(tmpdir(), 'dwcp-train-'))
  const line = (trace: number, second: number): string =>
    `run${trace},${second},${second % PERIOD === 0 ? 1 : 20 + trace},${trace % 2 === 0 ? 30 : ''}`
  const lines = Array.from({ length: TRACES * SECONDS }, (_, at) => line(Math.floor(at / SECONDS), at % SECONDS))
  await writeFile(join(home, 'gaps.csv'), ['trace,time_s,mbps,rtt_ms', ...lines].join('\n'))
})

afterAll(() => rm(home, { recursive: true, force: true }))

async function train(...more: string[]): Promise<string> {
  const words = ['--traces', home, '--seeds', '1', '--parts', '2', '--epochs', EPOCHS, '--json', ...more]
  return (await run(process.execPath, [tool, ...words], { cwd: home })).stdout
}

test('training learns what no simple rule knows', { timeout: 120_000 }, async () => {
  const [{ gaps }] = JSON.parse(await train())
  expect(gaps.pba.h1.acc).toBeGreaterThan(gaps.last.h1.acc + 1)
})

test.runIf(IS_WHOLE)('training gives the same weights for the same seed', { timeout: 240_000 }, async () => {
  await train('--write', 'one')
  await train('--write', 'other')
  const [one, other] = await Promise.all(['one', 'other'].map((name) => readFile(join(home, 'src', 'weights', `${name}.ts`), 'utf8')))
  expect(one).toContain('export const one: TrainedWeights = {')
  expect(other?.replaceAll('other', 'one')).toBe(one)
})

test('without traces it says how it is used', async () => {
  await expect(run(process.execPath, [tool])).rejects.toMatchObject({ code: 2, stdout: expect.stringContaining('--traces DIR') })
  expect((await run(process.execPath, [tool, '--help'])).stdout).toContain('--write NAME')
})
