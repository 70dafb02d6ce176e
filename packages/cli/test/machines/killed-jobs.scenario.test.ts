// What the jobs of a machine say when its node was killed or frozen, and is back.
import { randomBytes } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { inspectHost, machineDirectory } from '@dwcp/core/internal/machines'
import { reservePort } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { LONG, openHome, startIn } from '../durable-nodes.ts'
import { processesIn } from '../qemu-processes.ts'

const hasQemu = (await inspectHost()).problem === undefined
const WAIT = { timeout: 60_000, interval: 300 }
const AT_ONCE = { timeout: 60_000, interval: 1 }

/** Starts a and b, and on a the machine `vm`, whose disk takes a while to copy. */
async function setUp() {
  const home = await openHome()
  onTestFinished(() => {
    for (const pid of processesIn(home)) process.kill(pid, 'SIGKILL')
  })
  const addresses = { a: `127.0.0.1:${await reservePort()}`, b: `127.0.0.1:${await reservePort()}` }
  const start = (id: 'a' | 'b') =>
    startIn(home, 'node', '--node-id', id, '--machines', home, '--listen', addresses[id], '--join', addresses[id === 'a' ? 'b' : 'a'])
  const [a, b] = await Promise.all([start('a'), start('b')])
  await expect.poll(async () => (await a.dwcp('fleet')).stdout, WAIT).toContain('2 of 2 alive')
  const image = join(home, 'os.raw')
  writeFileSync(image, randomBytes(48 << 20).fill(0, 0, 512))
  expect(await a.dwcp('start', '--machine', 'vm', '--disk-image', image, '--memory', '32MiB', '--on', 'a')).toMatchObject({ status: 0 })
  const machinesOf = (id: string): string => join(home, 'dwcp', id, 'machines')
  /** Whether a file in a folder is being filled. */
  const isFilling = (folder: string): boolean =>
    readdirSync(join(home, 'dwcp'), { recursive: true, encoding: 'utf8' }).some(
      (path) => path.startsWith(folder) && (statSync(join(home, 'dwcp', path), { throwIfNoEntry: false })?.size ?? 0) > 1 << 20,
    )
  const jobs = async (): Promise<string[]> =>
    (await b.dwcp('jobs', '--json')).stdout
      .split('\n')
      .filter(Boolean)
      .map((line) => JSON.parse(line))
      .map(({ kind, state }) => `${kind} ${state}`)
  const qemu = Number(readFileSync(join(machineDirectory(machinesOf('a'), 'vm'), 'pid')))
  return { a, b, isFilling, jobs, machinesOf, qemu, start }
}

test.runIf(hasQemu)('a machine whose host has died in a move boots again at once, and is not lost', LONG, async () => {
  const { a, jobs, machinesOf, qemu, start } = await setUp()
  const drained = a.dwcp('drain')
  // No state is under way yet, whose end would tell the target.
  await expect.poll(() => existsSync(machineDirectory(machinesOf('b'), 'vm')), AT_ONCE).toBe(true)
  await a.stop('SIGKILL')
  process.kill(qemu, 'SIGKILL')
  await drained
  const again = await start('a')
  await again.prints('vm runs here')
  expect(again.printed()).not.toContain('it is on b')
  expect(await jobs()).toEqual(['drain interrupted'])
})

test.runIf(hasQemu).each(['SIGKILL', 'SIGSTOP'] as const)(
  'a snapshot gets its outcome when its node is back from %s',
  LONG,
  async (fault) => {
    const { a, b, isFilling, jobs, start } = await setUp()
    const taken = b.dwcp('snapshot', 'take', 'vm', 'one')
    await expect.poll(() => isFilling(join('a', 'machines', '.snapshots')), AT_ONCE).toBe(true)
    a.child.kill(fault)
    await taken
    expect(await jobs()).toEqual(['snapshot interrupted'])
    if (fault === 'SIGKILL') await start('a')
    else a.child.kill('SIGCONT')
    await expect.poll(jobs, WAIT).not.toEqual(['snapshot interrupted'])
    const isThere = /\bone\b/.test((await b.dwcp('snapshot', 'list')).stdout)
    expect(await jobs()).toEqual([isThere ? 'snapshot succeeded' : 'snapshot failed'])
  },
)
