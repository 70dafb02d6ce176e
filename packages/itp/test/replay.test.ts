import { expect, test } from 'vitest'
import { parseNodes, parseTasks, replayCluster } from '../src/trace.js'

const NODES = `sn,cpu_milli,memory_mib,gpu,model
big,96000,393216,8,A100
small,32000,131072,2,T4
`
const TASKS = `name,cpu_milli,memory_mib,num_gpu,gpu_milli,gpu_spec,creation_time,deletion_time
whole,8000,16384,1,1000,,0,100
part,4000,8192,1,250,,0,50
choosy,4000,8192,2,1000,T4|V100,50,100
plain,16000,8192,0,0,,0,
`

test('reads nodes and tasks as the traces have them', () => {
  const [big] = parseNodes(NODES)
  expect(big).toMatchObject({ id: 'big', capacity: { cpuMilli: 96_000, memoryBytes: 393_216 * 2 ** 20 } })
  expect(big?.gpus).toHaveLength(8)
  expect(parseTasks(TASKS).map(({ gpu }) => gpu)).toEqual([
    { count: 1, milli: 1000 },
    { count: 1, milli: 250 },
    { count: 2, milli: 1000, models: ['T4', 'V100'] },
    undefined,
  ])
})

test.each([
  ['a title without a column', 'sn,cpu_milli\n', 'memory_mib, gpu, model'],
  ['a value that is no number', NODES.replace('96000', '?'), 'line 2: cpu_milli is "?"'],
  ['a value that is missing', NODES.replace('131072', ''), 'line 3: memory_mib is ""'],
  ['a node that is there twice', NODES.replace('small', 'big'), 'line 3: sn is "big", as in line 2'],
])('refuses %s, and names it', (_, text, message) => {
  expect(() => parseNodes(text)).toThrow(expect.objectContaining({ code: 'ERR_ITP_TRACE', message: expect.stringContaining(message) }))
})

test('a row of totals is no node, and a node may be called so', () => {
  expect(parseNodes(`${NODES}Total,128000,524288,10,\n`)).toEqual(parseNodes(NODES))
  expect(parseNodes(`${NODES}total,32000,131072,2,T4\n`)).toHaveLength(3)
})

test('models may have blanks and quotes, and NA is none', () => {
  const modelsOf = (spec: string): unknown =>
    parseTasks(`name,cpu_milli,memory_mib,num_gpu,gpu_milli,gpu_spec\na,1,1,1,1000,${spec}`)[0]?.gpu?.models
  expect(['"T4"', 'T4 ', 'P100 | T4', 'NA'].map(modelsOf)).toEqual([['T4'], ['T4'], ['P100', 'T4'], undefined])
})

test('a task that went before it came is refused, and so are departures of tasks that do not say when they came', () => {
  const text = TASKS.replace('50,100', '100,50')
  expect(() => parseTasks(text)).toThrow('line 4: deletion_time is 50, before creation_time, 100')
  const tasks = parseTasks(TASKS).map((task) => ({ ...task, createdS: undefined, deletedS: undefined }))
  expect(() => replayCluster({ nodes: parseNodes(NODES), tasks, departures: true })).toThrow(
    expect.objectContaining({ code: 'ERR_ITP_TRACE' }),
  )
})

test('tasks come until they ask for all GPUs, the same ones for the same seed', () => {
  const cluster = { nodes: parseNodes(NODES), tasks: parseTasks(TASKS) }
  const one = replayCluster({ ...cluster, seed: 7 })
  const other = replayCluster({ ...cluster, seed: 7 })
  expect(one.gpuAllocationRatio).toBe(other.gpuAllocationRatio)
  expect(one.gpuAllocationRatio).toBeGreaterThan(40)
  expect(one.gpuAllocationRatio).toBeLessThanOrEqual(100)
  expect(one.arrived).toBe(one.latenciesMs.length)
  const placed = replayCluster({ ...cluster, seed: 7, arrivalRatio: 0.3 })
  expect(placed.unplaced).toEqual({})
  expect(placed.gpuAllocationRatio).toBeLessThanOrEqual(30)
})

test('with departures, what was given away is the mean over time', () => {
  const { cpuAllocationRatio, gpuAllocationRatio } = replayCluster({ nodes: parseNodes(NODES), tasks: parseTasks(TASKS), departures: true })
  expect(gpuAllocationRatio).toBeCloseTo((100 * (1 * 100 + 0.25 * 50 + 2 * 50)) / (10 * 100))
  expect(cpuAllocationRatio).toBeCloseTo((100 * (8 * 100 + 4 * 50 + 4 * 50 + 16 * 100)) / (128 * 100))
})

test('moves make room for what fits nowhere', () => {
  const nodes = parseNodes('sn,cpu_milli,memory_mib,gpu,model\na,64000,65536,2,T4\nb,64000,65536,2,T4\n')
  const tasks = parseTasks(`name,cpu_milli,memory_mib,num_gpu,gpu_milli\n${'half,1000,1024,1,500\n'.repeat(2)}whole,1000,1024,2,1000\n`)
  const mean = (moveRatio: number): number =>
    Array.from({ length: 20 }, (_, seed) => replayCluster({ nodes, tasks, seed, moveRatio, policy: 'best-fit' }).gpuAllocationRatio).reduce(
      (sum, one) => sum + one / 20,
      0,
    )
  expect(mean(1)).toBeGreaterThanOrEqual(mean(0))
})
