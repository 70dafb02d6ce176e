// A durable Linux guest moves between a release and today, each time to its replica, while clients at both nodes check its answers.
// `npm run test:released` runs this.
import { setTimeout as delay } from 'node:timers/promises'
import type { DoorStatus } from '@dwcp/interface'
import { expect, test, vi } from 'vitest'
import { connectRedis } from '../../src/demo/guest/redis-connection.ts'
import { fillGuest, openGuestLab, startGuestClient } from '../../src/guest.ts'
import { lastObject } from '../command-line.ts'
import { processesIn } from '../qemu-processes.ts'
import { type Build, twoBuilds } from '../two-builds.ts'
import { canRunGuest } from './two-nodes.ts'

const RELEASED = process.env['DWCP_RELEASED'] ?? ''
const RECORDS = 500
const GUEST = { disks: [{ size: '64MiB' }], ports: ['0:6379', '0:80'], kernelArgs: ['init_on_free=1'] }
const WAIT = { timeout: 120_000, interval: 200 }

/** Raises a counter on one connection. The result waits for two more answers, and throws if any was not the next number. */
async function keepCounting(port: number): Promise<Disposable & { answers(): Promise<void> }> {
  const redis = await connectRedis(port)
  let count = 0
  const raise = async (): Promise<void> => {
    // The connection's end rejects the call.
    for (; ; await delay(10)) expect(Number(await redis.call('INCR', 'second count'))).toBe(++count)
  }
  const counting = raise()
  counting.catch(() => undefined)
  return {
    async answers() {
      const until = count + 2
      await Promise.race([counting, vi.waitUntil(() => count >= until, WAIT)])
    },
    [Symbol.dispose]: () => redis[Symbol.dispose](),
  }
}

const { directoryOf, dwcp, start } = twoBuilds(RELEASED)
const on = (build: Build, ...words: readonly string[]): Promise<string> => dwcp(build, ...words, '--dir', directoryOf(build))
const hasReplica = (owner: Build): Promise<void> => expect.poll(() => on(owner, 'ps'), WAIT).toMatch(/guest +running.*2\/2/)

async function portOn(build: Build, wanted: number): Promise<number> {
  const read = async (): Promise<number | undefined> => {
    const doors: readonly DoorStatus[] | undefined = JSON.parse(await on(build, 'ps', '--json')).nodes[0].doors
    return doors?.[0]?.ports.find(({ guestPort }) => guestPort === wanted)?.port
  }
  return vi.waitUntil(read, WAIT)
}

test.skipIf(RELEASED === '' || !canRunGuest)(
  'a durable machine goes to its replica on a node of today and back, and no answer is lost or doubled',
  { timeout: 600_000 },
  async () => {
    await using lab = await openGuestLab()
    const { folder } = await lab.define(GUEST)
    const group = ['node', '--group', 'released,today,third', '--carriers', 'tcp']
    try {
      const { address } = await start('released', 'released', [...group, '--machines', folder])
      await Promise.all([
        start('today', 'today', [...group, '--machines', folder, '--join', address]),
        // It has no definition, so it only votes.
        start('released', 'third', [...group, '--join', address]),
      ])
      await expect.poll(() => on('released', 'fleet', '--check'), WAIT).toContain('3 of 3 alive')
      await on('released', 'start', '--machine', 'guest', '--durable', '--failover-after', '30s')
      await hasReplica('released')
      const guest = lab.through(await portOn('released', 80))
      const bootId = await guest.bootId()
      await guest.writeFiles(1)
      const port = await portOn('released', 6379)
      await fillGuest(port, RECORDS)
      using client = await startGuestClient(port, { records: RECORDS, writesPerSecond: 10 })
      using counter = await keepCounting(await portOn('today', 6379))
      await guest.shell('until [ -e /sums/written-1 ]; do sleep 0.1; done')

      for (const [from, to] of [
        ['released', 'today'],
        ['today', 'released'],
      ] as const) {
        for (const asked of ['released', 'today']) {
          const preparing = dwcp('today', 'migrate', 'guest', '--to', to, '--prepare', '--dir', directoryOf(asked))
          await expect(preparing).rejects.toThrow(/cannot prepare a move|"prepare"/)
        }
        const report = lastObject({ stdout: await on(from, 'migrate', 'guest', '--to', to, '--exceed-downtime', '--json') })
        expect(report).toMatchObject({ from, to })
        expect(Object(report['reusedBytes']).disksFromReplica, JSON.stringify(report)).toBeGreaterThan(0)
        await Promise.all([client.answers(2), counter.answers()])
        await hasReplica(to)
        expect({ wrong: client.wrong, records: await client.checkRecords() }).toEqual({ wrong: 0, records: 0 })
        const { good, bad } = await guest.checkFiles()
        expect({ bad, hasFiles: good > 0, bootId: await guest.bootId() }).toEqual({ bad: 0, hasFiles: true, bootId })
        expect(await on(to, 'copies', 'guest', '--verify')).toMatch(new RegExp(` ${from} +replica .*healthy`))
      }
    } finally {
      for (const id of ['released', 'today']) for (const pid of processesIn(directoryOf(id))) process.kill(pid, 'SIGKILL')
    }
  },
)
