// One Linux guest with published ports lives through all of these tests, and so do the connections of its client.
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Server } from 'node:net'
import { networkInterfaces } from 'node:os'
import { join } from 'node:path'
import { type DwcpNode, startNode } from '@dwcp/core'
import { createQemuDriver } from '@dwcp/core/machines'
import type { HostingDriver } from '@dwcp/interface'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { connectRedis } from '../../src/demo/guest/redis-connection.ts'
import { fillGuest, type GuestClient, type GuestLab, openGuestLab, startGuestClient } from '../../src/guest.ts'
import { canRunGuest } from './two-nodes.ts'

const LIMIT_MS = 240_000
const SOON = { timeout: 30_000 }
const RECORDS = 200
const ECHO_BYTES = 2 << 20
const MOVE = { downtimeMs: 10_000 }
/** A guest never reaches 127.0.0.1, so a call that succeeds needs this address on the loopback of a network namespace (CONTRIBUTING.md). */
const OUTSIDE = '192.0.2.1'
const hasOutside = networkInterfaces()['lo']?.some(({ address }) => address === OUTSIDE) === true

describe.runIf(canRunGuest)('a Linux guest with ports', { timeout: LIMIT_MS }, () => {
  let lab: GuestLab
  let a: DwcpNode
  let b: DwcpNode
  let c: DwcpNode
  let client: GuestClient
  let echo: ReturnType<typeof openEcho>
  let start: (id: string, seed?: DwcpNode) => Promise<DwcpNode>
  let server: Server
  let calls = 0
  /** Runs on a target when all has arrived, while the guest is paused. */
  let inPause: (() => void) | undefined
  const portOf = (node: DwcpNode, guestPort: number, id = 'guest'): number =>
    node
      .publishedPorts()
      .find(({ workload }) => workload === id)
      ?.ports.find((port) => port.guestPort === guestPort)?.port ?? 0
  const shell = (script: string, node = c) => lab.through(portOf(node, 80)).shell(script)
  const serverPort = (): number => (server.address() as AddressInfo).port

  beforeAll(async () => {
    lab = await openGuestLab()
    server = createServer((socket) => void (calls++, socket.on('error', () => undefined).pipe(socket)))
    await once(server.listen(0, hasOutside ? '0.0.0.0' : '127.0.0.1'), 'listening')
    const allow = [`*:${serverPort()}`]
    const { folder } = await lab.define({ ports: ['0:6379', '0:80', '0:81', '0:82'], allow, kernelArgs: ['init_on_free=1'] })
    start = (id, seed) => {
      const plain = createQemuDriver({ definitions: folder, directory: join(lab.directory, id, 'machines') })
      const driver: HostingDriver = {
        ...plain,
        target() {
          const target = plain.target()
          const receive = target.import.bind(target)
          return Object.assign(target, { import: (chunks: Parameters<typeof receive>[0]) => receive(chunks).finally(() => inPause?.()) })
        },
      }
      return startNode({
        id,
        dataDirectory: join(lab.directory, id),
        plaintext: true,
        drivers: [driver],
        ...(seed && { join: [seed.address] }),
      })
    }
    a = await start('a')
    ;[b, c] = await Promise.all([start('b', a), start('c', a)])
    await a.run({ machine: 'guest' })
    await vi.waitUntil(() => portOf(c, 80) > 0, SOON)
    await lab.through(portOf(c, 80)).bootId()
    await fillGuest(portOf(a, 6379), RECORDS)
    client = await startGuestClient(portOf(a, 6379), { records: RECORDS })
    await shell('nc -l -p 82 -e cat </dev/null >/dev/null 2>&1 & until netstat -tln | grep -q :82; do sleep 0.1; done')
    echo = openEcho(await vi.waitUntil(() => portOf(b, 82), SOON))
  }, LIMIT_MS)

  afterAll(async () => {
    client?.[Symbol.dispose]()
    echo?.socket.destroy()
    server?.close()
    await Promise.all([a, b, c].map((node) => node?.close()))
    await lab?.[Symbol.asyncDispose]()
  })

  test('resets a client of a port on which nothing listens', async () => {
    await expect(once(connect(portOf(b, 81), '127.0.0.1').resume(), 'close')).rejects.toThrow(/ECONNRESET/)
  })

  test('tells a health check on which ports it listens', async () => {
    const probe = (port: number) => a.workload('guest', 'qemu')?.orders?.['probe']?.({ port }, AbortSignal.timeout(SOON.timeout))
    expect([await probe(6379), await probe(81)]).toEqual([true, false])
  })

  test('gives its address by DHCP, and knows the names of machines', async () => {
    const script = `printf '#!/bin/sh\\necho "got $ip/$mask $router $dns $mtu $domain $search"' >/lease; chmod +x /lease; udhcpc -fqn -O mtu -O search -s /lease`
    expect(await shell(script)).toContain('got 10.0.2.15/24 10.0.2.2 10.0.2.3 9000 internal internal')
    expect(await shell(`printf 'PING\\nQUIT\\n' | nc Guest.internal 6379`)).toContain('PONG')
    expect(await shell('ping -c 1 -s 20000 guest')).toContain('1 packets received')
  })

  test("does not reach its node's loopback by a name, although all hosts are allowed", async () => {
    const address = /198\.1[89]\.\d+\.\d+/.exec(await shell('nslookup -type=a localhost'))?.[0]
    expect(address).toBeDefined()
    expect(await shell(`nc ${address} ${serverPort()} </dev/null || true`)).toContain('refused')
    expect(calls).toBe(0)
  })

  test('keeps the connections in a move that is cancelled during the pause', async () => {
    const cancel = new AbortController()
    const onProgress = ({ phase }: { phase: string }) => phase === 'stopped' && cancel.abort(new Error('by the test'))
    await echo.during(() => expect(a.migrate('guest', 'b', { ...MOVE, signal: cancel.signal, onProgress })).rejects.toThrow(/by the test/))
    await client.answers(20)
    await expect.poll(() => lab.processes().length, SOON).toBe(1)
  })

  test('keeps the connections in a move that fails during the pause', async () => {
    inPause = () => expect.fail('by the test')
    await echo.during(() => expect(a.migrate('guest', 'b', MOVE)).rejects.toThrow(/by the test/))
    inPause = undefined
    await client.answers(20)
    await expect.poll(() => lab.processes().length, SOON).toBe(1)
  })

  test('keeps the connections of each door through moves, and those that it has opened', async () => {
    const others = await Promise.all([b, c].map((node) => connectRedis(portOf(node, 6379))))
    if (hasOutside)
      await shell(
        `: >/say; tail -f /say 2>&1 | nc ${OUTSIDE} ${serverPort()} >/heard 2>&1 & until netstat -tn | grep -q ${OUTSIDE}; do sleep 0.1; done`,
      )
    for (const [from, to] of [
      [a, b],
      [b, c],
    ] as const) {
      let asked: Promise<string[]> | undefined
      inPause = () => void (asked = Promise.all(others.map((redis) => redis.call('ECHO', to.id))))
      await echo.during(() => from.migrate('guest', to.id, MOVE))
      expect(await asked).toEqual([to.id, to.id])
      await client.answers(20)
      if (hasOutside) await shell(`echo ${to.id} >>/say; until grep -q ${to.id} /heard; do sleep 0.1; done`)
    }
    inPause = undefined
    for (const redis of others) redis[Symbol.dispose]()
    expect([client.wrong, await client.checkRecords(), calls]).toEqual([0, 0, Number(hasOutside)])
  })

  test('keeps the connections of other doors while its own node starts again', async () => {
    await echo.during(async () => {
      await c.close()
      c = await start('c', a)
    })
    await client.answers(20)
    expect(client.wrong).toBe(0)
    echo.socket.destroy()
  })

  test('is named by the drain of a node through which its connections pass, and the others stay when that node closes', async () => {
    using redis = await connectRedis(portOf(b, 6379))
    expect(await redis.call('PING')).toBe('PONG')
    await expect.poll(async () => (await b.drain()).doors, SOON).toMatchObject([{ workload: 'guest', connections: 1 }])
    await b.close()
    await expect(redis.call('PING')).rejects.toThrow(/lost/)
    await client.answers(5)
  })

  test('loses its ports on all nodes when it ends', async () => {
    await c.end('guest')
    expect(c.publishedPorts()).toEqual([])
    await expect.poll(() => a.publishedPorts().flatMap(({ ports }) => ports), SOON).toEqual([])
  })
})

/** One connection to a server that returns what it gets. */
function openEcho(port: number) {
  const socket = connect(port, '127.0.0.1')
  const answers = socket[Symbol.asyncIterator]()
  const exchange = async (): Promise<void> => {
    const bytes = randomBytes(ECHO_BYTES)
    socket.write(bytes)
    for (let at = 0; at < bytes.length;) {
      const { value } = await answers.next()
      expect(value?.equals(bytes.subarray(at, at + value.length)), `the bytes from ${at} on`).toBe(true)
      at += value.length
    }
  }
  return {
    socket,
    /** Keeps random bytes flowing in both directions until that work is over, and compares each. */
    async during(work: () => Promise<unknown>): Promise<void> {
      let isOver = false
      const flow = async (): Promise<void> => {
        while (!isOver) await exchange()
        await exchange()
      }
      await Promise.all([flow(), work().finally(() => (isOver = true))])
    },
  }
}
