// All the clients of one server. Each measurement checks what it has got.
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from '@dwcp/gateway/client'
import { WebSocket } from 'ws'
import { answerParent } from '../../harness/process.js'
import { quantileOf } from '../../harness/statistics.js'
import { callMany } from '../programs/stage.js'
import type { Guest } from './room.js'

export interface Load {
  readonly url: string
  readonly isTyped: boolean
  /** Text from which the messages are cut. */
  readonly text: string
  readonly messageLength: number
}

interface Client {
  store(text: string): Promise<string>
  read(number: string): Promise<string>
  broadcast(text: string): unknown
}

/** The last messages of a run are read back. */
const CHECKED = 500
const PAUSE_MS = 20
const clients: Client[] = []
let load: Load
let cut = 0
let onEvent = (_client: number, _event: string): void => {}

function nextText(): string {
  const at = (cut++ * load.messageLength) % (load.text.length - load.messageLength)
  return load.text.slice(at, at + load.messageLength)
}

async function openPlain(index: number): Promise<Client> {
  const socket = new WebSocket(`${load.url}?plain`, { perMessageDeflate: false })
  let onReply = (_reply: string): void => {}
  socket.on('message', (data: Buffer) => {
    const text = data.toString()
    if (text.startsWith('!')) onEvent(index, text)
    else onReply(text)
  })
  await once(socket, 'open')
  socket.on('close', (code) => {
    throw new Error(`a socket was closed with ${code}`)
  })
  const ask = (message: string): Promise<string> =>
    new Promise((resolve) => {
      onReply = resolve
      socket.send(message)
    })
  return { store: (text) => ask(`s${text}`), read: (number) => ask(`r${number}`), broadcast: (text) => socket.send(`b${text}`) }
}

async function openTyped(index: number): Promise<Client> {
  const guest = await connect<Guest>(load.url, { WebSocket })
  const follow = async (): Promise<void> => {
    for await (const event of guest.said) onEvent(index, event)
  }
  void follow()
  return { store: (text) => guest.store(text), read: (number) => guest.read(number), broadcast: (text) => guest.broadcast(text) }
}

/** Returns how long it takes until each client has the event. */
async function timeEvent(): Promise<number> {
  const text = nextText()
  const reached = new Set<number>()
  const startedMs = performance.now()
  await new Promise<void>((resolve, reject) => {
    onEvent = (client, event) => {
      if (event !== `!${text}` || reached.has(client)) reject(new Error(`client ${client} has got a wrong or repeated event`))
      if (reached.add(client).size === clients.length) resolve()
    }
    clients[0]?.broadcast(text)
  })
  return performance.now() - startedMs
}

answerParent({
  prepare: (given: Load) => void (load = given),
  async open(count: number) {
    const first = clients.length
    await callMany(count, async (at) => (clients[first + at] = await (load.isTyped ? openTyped : openPlain)(first + at)))
  },
  /** Each client sends its next message when the last one is confirmed. Returns how many were confirmed in a second. */
  async send(durationMs: number) {
    const sent = new Map<number, string>()
    const startedMs = performance.now()
    const loop = async (client: Client): Promise<void> => {
      while (performance.now() - startedMs < durationMs) {
        const text = nextText()
        const number = Number(await client.store(text))
        if (sent.has(number)) throw new Error(`two messages have the number ${number}`)
        sent.set(number, text)
      }
    }
    await Promise.all(clients.map(loop))
    const rate = (sent.size * 1000) / (performance.now() - startedMs)
    const numbers = [...sent.keys()].toSorted((one, other) => one - other)
    if (Number(numbers.at(-1)) - Number(numbers[0]) + 1 !== sent.size) throw new Error('a message was lost, or stored twice')
    for (const number of numbers.slice(-CHECKED))
      if ((await clients[0]?.read(String(number))) !== sent.get(number)) throw new Error(`message ${number} was not stored as it was sent`)
    return rate
  },
  /** Returns the median time of so many events. */
  async broadcast(count: number) {
    const times: number[] = []
    while (times.length < count) {
      times.push(await timeEvent())
      await sleep(PAUSE_MS)
    }
    return quantileOf(times, 0.5)
  },
})
