import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { lastObject, run } from './command-line.ts'

let home: string
let files: readonly string[]

beforeAll(async () => {
  home = await mkdtemp(join(tmpdir(), 'dwcp-place-'))
  const nodes = join(home, 'nodes.csv')
  const tasks = join(home, 'tasks.csv')
  await writeFile(nodes, 'sn,cpu_milli,memory_mib,gpu,model\na,32000,131072,2,T4\nb,32000,131072,2,T4\n')
  await writeFile(
    tasks,
    'name,cpu_milli,memory_mib,num_gpu,gpu_milli,gpu_spec,creation_time,deletion_time\nhalf,2000,1024,1,500,,0,9\nwhole,2000,1024,1,1000,,0,9\npair,2000,1024,2,1000,,5,9\nplain,4000,1024,0,0,,0,9\n',
  )
  files = ['--nodes', nodes, '--tasks', tasks]
})
afterAll(() => rm(home, { recursive: true, force: true }))

test('prints what was allocated over several orders, why tasks have no place, and how long decisions took', async () => {
  const { status, stdout } = await run('place', ...files, '--policy', 'first-fit', '--seeds', '3')
  expect(status).toBe(0)
  expect(stdout).toMatch(/^order 1: [\d.]+ % of GPUs, [\d.]+ % of CPU\norder 2: /)
  expect(stdout).toMatch(/\nfirst-fit\nGPUs allocated +[\d.]+ % ± [\d.]+\nCPU allocated/)
  expect(stdout).toMatch(/a decision, p99 +[\d.]+ ms/)
})

test.each(['auto', 'best-fit', 'dot-product', 'fgd', 'fgd-coarse', 'learned', 'optimal'])(
  '--policy %s ends with one object of all figures',
  async (policy) => {
    const result = await run('place', ...files, '--policy', policy, '--seeds', '2', '--json')
    const number = expect.any(Number)
    expect(lastObject(result)).toEqual({
      policy,
      gpuAllocationRatio: expect.any(Number),
      cpuAllocationRatio: expect.any(Number),
      spread: { gpuAllocationRatio: expect.any(Number), cpuAllocationRatio: expect.any(Number) },
      unplaced: expect.any(Object),
      ...(policy === 'optimal' ? {} : { latencyMs: { p50: number, p90: number, p99: number, max: number } }),
    })
  },
)

test('--explain says of each task where it went and why, or what refuses it; --departures takes the times of the tasks', async () => {
  const { stdout } = await run('place', ...files, '--departures', '--explain')
  expect(stdout).toMatch(/^half on a, GPU \d: 0\.\d+ = utilisation 0\.\d+ \(0\.\d+ × 0\.67\) \+ reliability /)
  expect(stdout).toContain('plain on ')
  expect(stdout.match(/^order/gm)).toHaveLength(1)
})

test('a file that is no trace is refused with its line, and what cannot be asked for with the reason', async () => {
  const [, nodes = ''] = files
  expect(await run('place', '--nodes', nodes, '--tasks', nodes)).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('ERR_ITP_TRACE'),
  })
  expect(await run('place', ...files, '--seeds', '0')).toMatchObject({ status: 2 })
  expect(await run('place', ...files, '--policy', 'optimal', '--departures')).toMatchObject({ status: 2 })
})

test('a table of a spreadsheet gives what the plain one gives', async () => {
  const saved = join(home, 'saved.csv')
  const [, nodes = '', , tasks = ''] = files
  const text = (await readFile(nodes, 'utf8')).replaceAll(',', ';').replace('sn', 'SN')
  await writeFile(saved, Buffer.from(`\uFEFFNodes;;;;\n\n${text};;;;\n`, 'utf16le'))
  const options = ['--tasks', tasks, '--policy', 'first-fit', '--seeds', '1', '--json'] as const
  const plain = await run('place', '--nodes', nodes, ...options)
  const other = await run('place', '--nodes', saved, ...options)
  expect(other.stdout.split('\n')[0]).toBe(plain.stdout.split('\n')[0])
  expect(lastObject(other)).toMatchObject({ policy: 'first-fit' })
})

test('a table without rows is wrong usage, and models that no node has are named', async () => {
  const [, nodes = '', , tasks = ''] = files
  const other = join(home, 'other.csv')
  await writeFile(other, 'sn,cpu_milli,memory_mib,gpu,model\n')
  expect(await run('place', '--nodes', other, '--tasks', tasks)).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('nothing below the title'),
  })
  await writeFile(other, 'name,cpu_milli,memory_mib,num_gpu,gpu_milli,gpu_spec\na,1,1,1,1000,t4\n')
  expect(await run('place', '--nodes', nodes, '--tasks', other, '--seeds', '1')).toMatchObject({
    status: 0,
    stderr: 'dwcp: 1 tasks ask for GPU models that no node has: t4; there are T4\n',
  })
})
