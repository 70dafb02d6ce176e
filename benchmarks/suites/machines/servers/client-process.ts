// The client of a guest's service. It reads, writes and pings on a connection each, and checks each answer.
import { readFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { randomIntegers } from '../../../harness/data.js'
import { answerParent } from '../../../harness/process.js'
import { PING_MS, READS_PER_SECOND, SHELL_PORT, WRITES_PER_SECOND } from './client.js'
import { askByHttp, type Connection, SERVICES, type ServiceName } from './services.js'

/** A prime, so that records that are written one after the other lie far apart. */
const STRIDE = 7919

let host = ''
let service = SERVICES.redis
let reader: Connection
let writer: Connection
let pinger: Connection
let below: (bound: number) => number
/** The counters, as far as their writes have been answered. */
const counts = new Map<number, number>()
const written: number[] = []
let writes = 0
let raising: number | undefined
const openSinceMs = new Map<unknown, number>()
let longestMs = 0
let answers = 0
let isOver = false
let working: Promise<unknown> = Promise.resolve()

answerParent({
  aim: (address: string) => void (host = address),
  async shell({ script, inputFile, timeoutMs }: { readonly script: string; readonly inputFile?: string; readonly timeoutMs: number }) {
    const input = inputFile === undefined ? undefined : await readFile(inputFile)
    const path = `/cgi-bin/run?${encodeURIComponent(script)}`
    const place = { host, port: SHELL_PORT, method: 'POST', path, agent: false, insecureHTTPParser: true }
    const answer = await askByHttp({ ...place, signal: AbortSignal.timeout(timeoutMs) }, input)
    if (!answer.endsWith('\nexit 0')) throw new Error(`a script in the guest has failed: ${script}\n${answer}`)
    return answer.slice(0, -'\nexit 0'.length).trim()
  },
  async connect({ name, earlierWrites }: { readonly name: ServiceName; readonly earlierWrites: number }) {
    service = SERVICES[name]
    below = randomIntegers(earlierWrites)
    while (writes < earlierWrites) countWrite(nextWritten())
    reader = service.connect(host, service.port)
    writer = service.connect(host, service.port)
    pinger = service.connect(host, service.port)
    await read()
    await write()
    await pinger.ping()
  },
  async warm(untilWrites: number) {
    while (writes < untilWrites) {
      for (let reads = 0; reads < READS_PER_SECOND / WRITES_PER_SECOND; reads++) await read()
      await write()
    }
  },
  begin() {
    working = Promise.all([repeat(read, READS_PER_SECOND), repeat(write, WRITES_PER_SECOND), keepPinging()])
    // `finish` reports the failure.
    working.catch(() => openSinceMs.clear())
  },
  /** Waits for the answers that are still due, so that a wait is never cut short. */
  async takeLongestWaitMs() {
    const askedMs = performance.now()
    while ([...openSinceMs.values()].some((sinceMs) => sinceMs <= askedMs)) await delay(1)
    const waitMs = longestMs
    longestMs = 0
    return waitMs
  },
  answers: () => answers,
  async finish(readsBack: boolean) {
    isOver = true
    await working
    if (readsBack) for (const record of written) await read(record)
    for (const connection of [reader, writer, pinger]) connection.close()
  },
})

/** A request that is late is made up for, so that a slower mover does not get a quieter guest. */
async function repeat(step: () => Promise<void>, perSecond: number): Promise<void> {
  for (let dueMs = performance.now(); !isOver; dueMs += 1000 / perSecond) {
    await delay(Math.max(0, dueMs - performance.now()))
    await timed(step)
    answers++
  }
}

/** A ping that is late is not made up for, since that would only load the guest. */
async function keepPinging(): Promise<void> {
  while (!isOver) await Promise.all([timed(pinger.ping), delay(PING_MS)])
}

async function timed(step: () => Promise<void>): Promise<void> {
  const beganMs = performance.now()
  openSinceMs.set(step, beganMs)
  await step()
  openSinceMs.delete(step)
  longestMs = Math.max(longestMs, performance.now() - beganMs)
}

async function read(record = below(service.records)): Promise<void> {
  const before = counts.get(record) ?? 0
  const answer = await reader.read(record)
  // A write of the same record may have overlapped this read.
  const after = (counts.get(record) ?? 0) + Number(raising === record)
  if (answer !== service.expected(record, after)) expect(answer, record, before)
}

async function write(): Promise<void> {
  const record = nextWritten()
  raising = record
  const answer = await writer.raise(record)
  raising = undefined
  expect(answer, record, countWrite(record))
  written.push(record)
}

function nextWritten(): number {
  return (++writes * STRIDE) % service.records
}

function countWrite(record: number): number {
  const count = (counts.get(record) ?? 0) + 1
  counts.set(record, count)
  return count
}

function expect(answer: string, record: number, count: number): void {
  const expected = service.expected(record, count)
  if (answer !== expected) throw new Error(`the guest has answered ${answer}, and not ${expected}`)
}
