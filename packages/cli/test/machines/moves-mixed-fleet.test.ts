// A Linux guest that writes to its memory and its disk moves between a release and today. `npm run test:released` runs this.
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { fillGuest, openGuestLab, startGuestClient } from '../../src/guest.ts'
import { lastObject } from '../command-line.ts'
import { WAIT } from '../durable-nodes.ts'
import { type Build, twoBuilds } from '../two-builds.ts'
import { canRunGuest } from './two-nodes.ts'

const RELEASED = process.env['DWCP_RELEASED'] ?? ''
const RECORDS = 500
const GUEST = { disks: [{ size: '64MiB' }], kernelArgs: ['init_on_free=1'] }
/** On a fast link pages travel as they are. On a slow one they are encoded, and the way back builds on a baseline. */
const LINKS = [
  ['--carriers', 'tcp', '--mode', 'datacenter'],
  ['--carriers', 'tcp', '--mode', 'internet'],
] as const

const { directoryOf, dwcp, start } = twoBuilds(RELEASED)
const on = (build: Build, ...words: readonly string[]): Promise<string> => dwcp(build, ...words, '--dir', directoryOf(build))

test.skipIf(RELEASED === '' || !canRunGuest).each([
  ['released', 'today'],
  ['today', 'released'],
] as const)('a machine goes from a node %s to one %s and back, with its memory and its disk', { timeout: 600_000 }, async (home, away) => {
  await using lab = await openGuestLab()
  const { folder } = await lab.define(GUEST)
  const startNodes = async (link: readonly string[]) => {
    const first = await start(home, home, ['node', '--machines', folder, ...link])
    const second = await start(away, away, ['node', '--machines', folder, ...link, '--join', first.address])
    await expect.poll(() => on(home, 'fleet'), WAIT).toContain('2 of 2 alive')
    return [first, second]
  }
  const nodes = await startNodes(LINKS[0])
  await on(home, 'start', '--machine', 'guest')
  const bootId = await lab.bootId()
  // These pages do not compress, and the guest never writes them again.
  await lab.shell('head -c 4194304 /dev/urandom >/noise && md5sum /noise >/noise.md5')
  // The guest writes by the clock. With small files, a slow host does not add much to the way back.
  await lab.writeFiles(1)
  await fillGuest(lab.redisPort, RECORDS)
  using client = await startGuestClient(lab.redisPort, { records: RECORDS, writesPerSecond: 10 })
  await lab.shell('until [ -e /sums/written-1 ]; do sleep 0.1; done')

  /** @returns the bytes that were sent. */
  const move = async (from: Build, to: Build): Promise<number> => {
    const report = lastObject({ stdout: await on(from, 'migrate', 'guest', '--to', to, '--exceed-downtime', '--json') })
    expect(report).toMatchObject({ from, to })
    await expect.poll(() => lab.processes(), WAIT).toHaveLength(1)
    await client.answers(2)
    expect({ wrong: client.wrong, records: await client.checkRecords() }).toEqual({ wrong: 0, records: 0 })
    const { good, bad } = await lab.checkFiles()
    expect({ bad, hasFiles: good > 0, bootId: await lab.bootId() }).toEqual({ bad: 0, hasFiles: true, bootId })
    await lab.shell('md5sum -c /noise.md5')
    return Number(report['wireBytes'])
  }
  await move(home, away)
  await move(away, home)

  // The machine outlives its node, and the next one adopts it.
  for (const { child } of nodes) child.kill('SIGKILL')
  await Promise.all(nodes.map(({ child }) => once(child, 'exit')))
  // The baseline of the first visit would make the way there as cheap as the way back.
  rmSync(join(directoryOf(away), 'machines', '.stock'), { recursive: true, force: true })
  await startNodes(LINKS[1])
  await expect.poll(() => on(home, 'ps'), WAIT).toMatch(/guest +running/)
  const there = await move(home, away)
  expect(await move(away, home)).toBeLessThan(there / 4)
})
