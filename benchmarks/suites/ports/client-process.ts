// A client of the guest's Redis, on one connection that it never opens again.
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import type { Address } from '@dwcp/interface'
import { answerParent } from '../../harness/process.js'

const RECORDS = 5_000
const EVERY_MS = 10
const BOOT_POLL_MS = 200

let socket: Socket
let pieces: AsyncIterator<Buffer>
let counting: Promise<void>
let isOver = false
let longestMs = 0
let number = 1

answerParent({
  async begin(redis: Address) {
    // The harness limits how long the guest may take to boot.
    while (!(await open(redis))) await delay(BOOT_POLL_MS)
    await exchange(Buffer.concat(Array.from({ length: RECORDS }, (_, index) => recordOf(index))), '+OK\r\n'.repeat(RECORDS))
    counting = count()
  },
  forgetWaits: () => void (longestMs = 0),
  /** Goes on after `finish`. */
  resume() {
    isOver = false
    counting = count()
  },
  async finish() {
    isOver = true
    await counting
    return longestMs
  },
  async bulk(bytes: number) {
    const value = randomBytes(bytes)
    const toMs = await exchange(commandOf('SET', 'bulk', value), '+OK\r\n')
    return { toMs, fromMs: await exchange(commandOf('GET', 'bulk'), bulkOf(value)) }
  },
  exit: () => process.exit(0),
})

async function open(redis: Address): Promise<boolean> {
  socket = connect(redis).setNoDelay()
  try {
    await once(socket, 'connect')
    pieces = socket[Symbol.asyncIterator]()
    return (await exchange(commandOf('PING'), '+PONG\r\n')) >= 0
  } catch {
    socket.destroy()
    return false
  }
}

async function count(): Promise<void> {
  for (let lastMs = performance.now(); !isOver; number++) {
    const due = delay(EVERY_MS)
    await exchange(Buffer.concat([recordOf(number % RECORDS), commandOf('INCR', 'count')]), `+OK\r\n:${number}\r\n`)
    longestMs = Math.max(longestMs, performance.now() - lastMs)
    lastMs = performance.now()
    await due
  }
}

/** Resolves to the milliseconds until the whole answer has come. @throws an error if that is not the expected one */
async function exchange(question: Buffer, expected: Buffer | string): Promise<number> {
  const beganMs = performance.now()
  const answer = Buffer.from(expected)
  socket.write(question)
  for (let at = 0; at < answer.length;) {
    const piece = await pieces.next()
    if (piece.done || !piece.value.equals(answer.subarray(at, at + piece.value.length))) throw new Error(`byte ${at} of an answer is wrong`)
    at += piece.value.length
  }
  return performance.now() - beganMs
}

function recordOf(index: number): Buffer {
  return commandOf('SET', `key:${index}`, randomBytes(512).toString('hex'))
}

function commandOf(...words: readonly (Buffer | string)[]): Buffer {
  return Buffer.concat([Buffer.from(`*${words.length}\r\n`), ...words.map(bulkOf)])
}

function bulkOf(word: Buffer | string): Buffer {
  return Buffer.concat([`$${word.length}\r\n`, word, '\r\n'].map((part) => Buffer.from(part)))
}
