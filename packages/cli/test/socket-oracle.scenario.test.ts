// Clients talk over sockets while their class moves, is upgraded, and loses owners and gateways. DWCP_SOCKET_FAULTS is the number of faults.
// DWCP_SLEEPER_FAULTS runs it once more with a class that sleeps, and with calls, timers and effects in DWCP_SLEEPERS other objects.
import { appendFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { connect, disconnect } from '@dwcp/gateway/client'
import { reservePort, SeededRandom } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { WebSocket } from 'ws'
import { openHome, startIn, WAIT } from './durable-nodes.ts'
import { Crowd, sleepingRoom } from './sleeping-crowd.ts'

interface Guest {
  readonly said: { readonly [Symbol.toStringTag]: 'Feed'; push(event: string): void }
  say(number: number): number
}

/** Each kind comes once. The rest is drawn, and mostly from the quick ones. */
const KINDS = ['move', 'upgrade', 'kill of a gateway', 'kill of the owner', 'take-over'] as const
const DRAWN = [...KINDS, ...Array.from({ length: 6 }, () => KINDS.slice(0, 2)).flat()]
const FAULTS = Number(process.env['DWCP_SOCKET_FAULTS'] ?? KINDS.length)
const SLEEPER_FAULTS = Number(process.env['DWCP_SLEEPER_FAULTS'] ?? 0)
const SLEEPERS = Number(process.env['DWCP_SLEEPERS'] ?? 10_000)
const SAY_MS = 40
const SOURCE = `import { Feed } from '@dwcp/core/program'
export class Guest {
  count = 0
  constructor(said, name) { this.said = said; this.name = name }
  say(number) { this.said.push(this.name + ' ' + number); return ++this.count }
}
export default class Room {
  said = new Feed({ keep: 5000 })
  join(request) { return new Guest(this.said, new URL(request.url).searchParams.get('name')) }
}
`

test(`no message is lost, doubled or out of order in ${FAULTS} faults`, { timeout: 180_000 + FAULTS * 30_000 }, () => talkThrough(FAULTS))

test.runIf(SLEEPER_FAULTS > 0)(
  `${SLEEPERS} objects that sleep lose and double no answer, timer, effect or message in ${SLEEPER_FAULTS} faults`,
  { timeout: 600_000 + SLEEPER_FAULTS * 30_000 + SLEEPERS * 200 },
  () => talkThrough(SLEEPER_FAULTS, SLEEPERS),
)

async function talkThrough(faults: number, sleepers = 0): Promise<void> {
  const random = new SeededRandom(Number(process.env['DWCP_SEED'] ?? 1))
  const home = await openHome()
  const file = join(home, 'room.js')
  await writeFile(file, sleepers > 0 ? sleepingRoom(SOURCE) : SOURCE)
  const crowd = sleepers > 0 ? await Crowd.open(sleepers, random.below(2 ** 30)) : undefined
  const places = await Promise.all(['a', 'b', 'c'].map(async (id) => ({ id, port: await reservePort(), http: await reservePort() })))
  const start = (at: number): ReturnType<typeof startIn> => {
    const { id, port, http } = places[at] as (typeof places)[number]
    const peers = places.flatMap((peer) => (peer.id === id ? [] : ['--peer', `${peer.id}=127.0.0.1:${peer.port}`]))
    const serving = ['--http', String(http), '--serve', 'room', '--socket', 'join', ...(crowd ? ['--allow-fetch', crowd.host] : [])]
    return startIn(home, 'node', '--node-id', id, '--listen', `127.0.0.1:${port}`, '--group', 'a,b,c', ...peers, ...serving)
  }
  const nodes = await Promise.all([0, 1, 2].map(start))
  const nodeAt = (at: number) => nodes[at] as (typeof nodes)[number]
  /** Waits until one node runs the room with both copies. */
  async function findOwner(): Promise<number> {
    let owner = -1
    const look = async (): Promise<number> => {
      // Commands in one process share its output, so they run one by one.
      const lists = []
      for (const node of nodes) lists.push(await node.dwcp('ps'))
      return (owner = lists.findIndex(({ stdout }) => /room +running.* 2\/2/.test(stdout)))
    }
    await expect.poll(look, WAIT).toBeGreaterThan(-1)
    return owner
  }
  await nodeAt(0).prints('leads the group')
  expect(await nodeAt(0).dwcp('start', file, '--durable')).toMatchObject({ status: 0 })
  await findOwner()
  await crowd?.begin(places.map(({ port }) => `127.0.0.1:${port}`))

  let isTalking = true
  const errors: unknown[] = []
  const clients = await Promise.all(
    [0, 1, 2, 3, 4, 5].map(async (index) => {
      const seen = { name: `c${index}`, room: index % 2, sent: 0, results: [] as number[], heard: [] as string[], gateway: -1, sockets: 0 }
      const urls = places.map((_, at) => `http://127.0.0.1:${places[(index + at) % 3]?.http}/sockets/${seen.room}?name=${seen.name}`)
      class Counted extends WebSocket {
        constructor(url: string, protocols: string[]) {
          super(url, protocols)
          seen.gateway = places.findIndex(({ http }) => url.includes(`:${http}/`))
          seen.sockets++
        }
      }
      const guest = await connect<Guest>(urls, { WebSocket: Counted })
      onTestFinished(() => disconnect(guest))
      const listen = async (): Promise<void> => {
        for await (const line of guest.said) seen.heard.push(line)
      }
      const say = (): unknown => isTalking && guest.say(++seen.sent).then((count) => seen.results.push(count), errors.push.bind(errors))
      listen().catch((error: unknown) => errors.push(error))
      const timer = setInterval(say, SAY_MS)
      onTestFinished(() => clearInterval(timer))
      return seen
    }),
  )
  async function allAreAnswered(): Promise<void> {
    const wanted = clients.map(({ sent }) => sent + (isTalking ? 1 : 0))
    await expect.poll(() => errors.length > 0 || clients.every(({ results }, at) => results.length >= Number(wanted[at])), WAIT).toBe(true)
    expect(errors).toEqual([])
    await crowd?.answers()
  }

  const counts: Record<string, number> = {}
  for (let fault = 0; fault < faults; fault++) {
    const kind = KINDS[fault] ?? random.pick(crowd ? KINDS : DRAWN) ?? 'move'
    const owner = await findOwner()
    const other = (owner + 1 + random.below(2)) % 3
    // The node of a gateway that has clients is killed, unless all of them are at the owner.
    const gateway = clients.find((client) => client.gateway !== owner)?.gateway ?? other
    const victim = kind === 'move' || kind === 'upgrade' ? -1 : kind === 'kill of a gateway' ? gateway : owner
    const spared = clients.filter((client) => client.gateway !== victim)
    const sockets = spared.map((client) => client.sockets)
    await pause(random.below(SAY_MS))
    if (victim < 0) {
      if (kind === 'upgrade') await appendFile(file, `Room.version = ${fault}\n`)
      const command = kind === 'move' ? ['migrate', 'room', '--to', String(places[other]?.id)] : ['upgrade', 'room', file]
      // A node that has just started may not be known to all yet.
      await expect.poll(() => nodeAt(owner).dwcp(...command), { ...WAIT, interval: 500 }).toMatchObject({ status: 0 })
    } else {
      await nodeAt(victim).stop('SIGKILL')
      if (kind !== 'kill of the owner') await allAreAnswered()
      nodes[victim] = await start(victim)
    }
    if (kind === 'upgrade' && crowd) crowd.version = fault
    await allAreAnswered()
    expect({ fault, kind, sockets: spared.map((client) => client.sockets) }).toEqual({ fault, kind, sockets })
    counts[kind] = (counts[kind] ?? 0) + 1
    if (fault % 20 === 19) process.stdout.write(`${fault + 1} faults\n`)
  }

  isTalking = false
  await allAreAnswered()
  for (const client of clients) {
    const room = clients.filter((other) => other.room === client.room)
    await expect.poll(() => client.heard.length, WAIT).toBe(room.reduce((sum, { sent }) => sum + sent, 0))
    const numbers = Array.from({ length: client.sent }, (_, at) => at + 1)
    expect(client.results).toEqual(numbers)
    expect(client.heard.filter((line) => line.startsWith(`${client.name} `))).toEqual(numbers.map((number) => `${client.name} ${number}`))
    expect(client.heard).toEqual(room[0]?.heard)
  }
  Object.assign(counts, await crowd?.finish())
  process.stdout.write(`${clients.reduce((sum, { sent }) => sum + sent, 0)} messages through ${JSON.stringify(counts)}\n`)
}
