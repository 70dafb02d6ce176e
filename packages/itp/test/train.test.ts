import { execFile } from 'node:child_process'
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { IS_WHOLE } from '@dwcp/sim'
import { afterAll, beforeAll, expect, test } from 'vitest'

const run = promisify(execFile)
const tool = join(import.meta.dirname, '..', 'dist', 'training', 'main.js')
/** The turns of learning. In the long form of the tests, they are as many as for the weights of this package. */
const TURNS = IS_WHOLE ? '60000' : '500'
const SEED = process.env['DWCP_SEED'] ?? '1'
let home: string

beforeAll(async () => {
  home = await mkdtemp(join(tmpdir(), 'dwcp-itp-train-'))
  await mkdir(join(home, 'src', 'scoring'), { recursive: true })
  const nodes = Array.from({ length: 20 }, (_, at) => `n${at},${at % 2 === 0 ? 32_000 : 96_000},262144,4,${at % 3 === 0 ? 'A10' : 'T4'}`)
  await writeFile(join(home, 'nodes.csv'), ['sn,cpu_milli,memory_mib,gpu,model', ...nodes, ''].join('\n'))
  const tasks = Array.from(
    { length: 60 },
    (_, at) => `t${at},${2000 + 1000 * (at % 9)},4096,${at % 5 === 0 ? 0 : 1},${at % 3 === 0 ? 1000 : 100 * (1 + (at % 8))}`,
  )
  await writeFile(join(home, 'tasks.csv'), ['name,cpu_milli,memory_mib,num_gpu,gpu_milli', ...tasks, ''].join('\n'))
})

afterAll(() => rm(home, { recursive: true, force: true }))

async function train() {
  const words = ['--nodes', 'nodes.csv', '--tasks', 'tasks.csv', '--unseen', 'tasks.csv', '--seeds', '2', '--rounds', '1', '--write']
  const { stderr } = await run(process.execPath, [tool, ...words, '--turns', TURNS, '--seed', SEED], { cwd: home })
  return { stderr, weights: await readFile(join(home, 'src', 'scoring', 'waste-weights.ts'), 'utf8') }
}

test('training tells what it is worth beside each rule', { timeout: 120_000 }, async () => {
  const { stderr, weights } = await train()
  expect(stderr).toMatch(/tasks\.csv: first-fit [\d.]+ ± [\d.]+, fgd .*, fgd-coarse .*, learned [\d.]+ ± /)
  expect(weights).toContain('export const waste: TrainedWeights = {')
})

test.runIf(IS_WHOLE)('training gives the same weights for the same seed', { timeout: 240_000 }, async () => {
  expect((await train()).weights).toBe((await train()).weights)
})

test('without files it says how it is used', async () => {
  await expect(run(process.execPath, [tool])).rejects.toMatchObject({ code: 2, stdout: expect.stringContaining('--nodes FILE') })
})
