// Takes streams through random pieces, aborts, moves and kills, and compares how each ends with a model.
// DWCP_STREAM_STEPS sets the number of steps, and DWCP_SEED draws the same ones again.
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { createServer, type ServerResponse } from 'node:http'
import { join } from 'node:path'
import { connectClient } from '@dwcp/core'
import { serveProgram } from '@dwcp/gateway'
import { reservePort, SeededRandom } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { openHome, startIn } from './durable-nodes.ts'

const SEED = Number(process.env['DWCP_SEED'] ?? 1)
const STEPS = Number(process.env['DWCP_STREAM_STEPS'] ?? 60)
const WAIT = { timeout: 60_000, interval: 5 }
const MAX_OPEN = 6
const SIZES = [1, 7, 300, 5000, 262_144, 400_000]
/** Each of these comes once before any comes again, so that a short run has them all. */
const KINDS = ['pieces', 'whole', 'relay', 'own'] as const
const DECK = ['move', 'kill', ...'open open open open open abort abort end end end'.split(' '), ...Array<string>(12).fill('piece')]

const SOURCE = `export default class {
  static sleeps = SLEEPS
  jobs = new Map()
  admit() { return true }
  begin(id, url, isWhole) {
    const job = { text: '', end: '', stop: new AbortController() }
    this.jobs.set(id, job)
    const read = async () => {
      const response = await fetch(url, { method: 'POST', body: id, signal: job.stop.signal })
      if (isWhole) job.text = await response.text()
      else for await (const text of response.body.pipeThrough(new TextDecoderStream())) job.text += text
    }
    read().then(() => (job.end = 'done'), (error) => (job.end = error.name === 'AbortError' ? 'aborted' : error.code === 'ERR_PROGRAM_INTERRUPTED' ? 'cut' : String(error)))
  }
  look(id) { const { text, end } = this.jobs.get(id); return { length: text.length, end } }
  abort(id) { this.jobs.get(id).stop.abort() }
  say(id, text) { this.jobs.get(id).controller.enqueue(new TextEncoder().encode(text)) }
  close(id) { this.jobs.get(id).controller.close() }
  fetch(request) {
    const { id, relay, own } = Object.fromEntries(new URL(request.url).searchParams)
    if (relay) return fetch(relay)
    const job = this.jobs.get(id) ?? { text: '', end: '' }
    if (!own) return this.jobs.delete(id), new Response(job.text)
    this.jobs.set(id, job)
    return new Response(new ReadableStream({ start: (controller) => void (job.controller = controller), cancel: () => void (job.end = 'aborted') }))
  }
}`

type End = 'done' | 'aborted' | 'cut'

/** One stream. `pieces` and `whole` are read by the class; `relay` and `own` are read by a visitor. */
interface Job {
  readonly id: string
  readonly object: string
  readonly kind: (typeof KINDS)[number]
  /** The requests that the origin has got for it. */
  readonly attempts: ServerResponse[]
  readonly visit: { text: string; end: string; readonly stop: AbortController }
  sentBytes: number
  /** How much the reader is known to have. */
  seenBytes: number
  isEnded: boolean
}

/** Each attempt has other bytes, and each place too, so that a piece that is lost, doubled or of another attempt shows. */
function textOf(attempt: number, from: number, to: number): string {
  const bytes = Buffer.alloc(to - from)
  for (let at = from; at < to; at++) bytes[at - from] = 33 + ((attempt + (Math.imul(at, 0x9e3779b1) >>> 8)) % 89)
  return bytes.toString()
}

test.each([false, true])(
  `streams end as the model says after ${STEPS} random steps (sleeps: %s, DWCP_SEED=${SEED})`,
  { timeout: 180_000 + STEPS * 1000 },
  async (sleeps) => {
    const random = new SeededRandom(SEED + Number(sleeps))
    const deck =
      <Card>(cards: readonly Card[], left: Card[] = []) =>
      (): Card => {
        if (left.length === 0) left.push(...cards)
        return left.splice(random.below(left.length), 1)[0] as Card
      }
    const nextStep = deck(DECK)
    const nextKind = deck(KINDS)
    const jobs = new Map<string, Job>()
    const open = new Set<Job>()
    const origin = createServer((request, response) => {
      const job = jobs.get(request.resume().url?.slice(1) ?? '') as Job
      response.flushHeaders()
      response.write(textOf(job.attempts.push(response) - 1, 0, job.sentBytes))
      if (job.isEnded) response.end()
    }).listen(0, '127.0.0.1')
    await once(origin, 'listening')
    onTestFinished(() => origin.close().closeAllConnections())
    const urlOf = ({ id }: Job): string => `http://127.0.0.1:${Reflect.get(Object(origin.address()), 'port')}/${id}`

    const home = await openHome()
    await writeFile(join(home, 'jobs.ts'), SOURCE.replace('SLEEPS', String(sleeps)))
    const addresses = [`127.0.0.1:${await reservePort()}`, `127.0.0.1:${await reservePort()}`]
    const start = (at: number) =>
      startIn(home, 'node', '--node-id', `n${at}`, '--listen', addresses[at] ?? '', '--allow-fetch', '127.0.0.1')
    const nodes = await Promise.all([0, 1].map(start))
    let owner = 0
    expect(await nodes[0]?.dwcp('start', join(home, 'jobs.ts'), '--durable')).toMatchObject({ status: 0 })
    await using client = await connectClient({ nodes: addresses })
    await using web = await serveProgram(client, 'jobs', { objects: 'admit' })
    const call = (job: Job, method: string, ...args: unknown[]): Promise<unknown> =>
      client.programs.call({ workload: 'jobs', object: job.object }, method, [job.id, ...args])
    const get = (job: Job, query = ''): Promise<Response> => fetch(`${web.url}/objects/${job.object}/?id=${job.id}${query}`, job.visit.stop)
    const isVisit = ({ kind }: Job): boolean => kind === 'relay' || kind === 'own'
    const look = async (job: Job): Promise<{ length: number; end: string }> =>
      isVisit(job) ? { length: job.visit.text.length, end: job.visit.end } : Object(await call(job, 'look'))

    async function begin(id: string): Promise<void> {
      const visit = { text: '', end: '', stop: new AbortController() }
      const job = { id, object: `o${random.below(3)}`, kind: nextKind(), attempts: [], visit, sentBytes: 0, seenBytes: 0, isEnded: false }
      jobs.set(id, job)
      open.add(job)
      if (!isVisit(job)) return void (await call(job, 'begin', urlOf(job), job.kind === 'whole'))
      const { body } = await get(job, job.kind === 'own' ? '&own=1' : `&relay=${urlOf(job)}`)
      const write = (piece: Uint8Array): void => void (visit.text += Buffer.from(piece).toString())
      void body?.pipeTo(new WritableStream({ write })).then(
        () => (visit.end = 'done'),
        () => (visit.end = visit.stop.signal.aborted ? 'aborted' : 'cut'),
      )
    }

    async function send(job: Job): Promise<void> {
      const from = job.sentBytes
      job.sentBytes += from > 3_000_000 ? 1 : (random.pick(SIZES) ?? 1)
      for (const [attempt, response] of job.attempts.entries())
        if (!response.destroyed) response.write(textOf(attempt, from, job.sentBytes))
      if (job.kind === 'own') await call(job, 'say', textOf(0, from, job.sentBytes))
      // Only the first piece decides how a stream ends. Later ones may be on their way when a fault comes.
      if (job.kind === 'whole' || (job.seenBytes > 0 && random.chance(0.5))) return
      await expect.poll(async () => (await look(job)).length, WAIT).toBe(job.sentBytes)
      job.seenBytes = job.sentBytes
    }

    const ends = new Set<string>()
    async function check(job: Job, end: End): Promise<void> {
      const what = `${job.id}, ${job.kind}`
      open.delete(job)
      ends.add(end)
      await expect.poll(async () => (await look(job)).end, WAIT).not.toBe('')
      expect((await look(job)).end, what).toBe(end)
      if (job.kind === 'own' && end === 'aborted') await expect.poll(() => call(job, 'look'), WAIT).toMatchObject({ end })
      const text = isVisit(job) ? job.visit.text : await (await get(job)).text()
      const attempts = job.kind === 'own' ? [0] : [...job.attempts.keys()]
      expect(text === '' || attempts.some((attempt) => text === textOf(attempt, 0, text.length)), what).toBe(true)
      expect(text.length, what).toBeGreaterThanOrEqual(end === 'done' ? job.sentBytes : job.seenBytes)
      expect(text.length, what).toBeLessThanOrEqual(job.kind === 'whole' && end !== 'done' ? 0 : job.sentBytes)
      expect(new Set(job.attempts.map(({ req }) => req.headers['idempotency-key'])).size, what).toBeLessThanOrEqual(1)
      await expect.poll(() => job.attempts.filter((response) => !response.closed).length, { ...WAIT, timeout: 30_000 }).toBe(0)
    }

    async function finish(job: Job): Promise<void> {
      job.isEnded = true
      for (const response of job.attempts) response.end()
      if (job.kind === 'own') await call(job, 'close')
      await check(job, 'done')
    }

    async function disturb(step: string): Promise<void> {
      if (step === 'move') {
        // A node that has just started refuses to move what it is still loading.
        await expect.poll(async () => (await nodes[owner]?.dwcp('ps'))?.stdout, WAIT).not.toContain('recovering')
        const moved = await nodes[owner]?.dwcp('migrate', 'jobs', '--to', addresses[1 - owner] ?? '', '--downtime', '10s')
        expect(moved, moved?.stderr).toMatchObject({ status: 0 })
        owner = 1 - owner
      } else {
        await nodes[owner]?.stop('SIGKILL')
        nodes[owner] = await start(owner)
      }
      // This is the model: only a download of which a piece was seen is lost. All else goes on.
      for (const job of open) if (job.kind !== 'own' && job.seenBytes > 0) await check(job, 'cut')
    }

    for (let count = 0; count < STEPS; count++) {
      const step = nextStep()
      const job = random.pick([...open])
      if (job === undefined || (step === 'open' && open.size < MAX_OPEN)) await begin(`job-${count}`)
      else if (step === 'move' || step === 'kill') await disturb(step)
      else if (step === 'end') await finish(job)
      else if (step !== 'abort') await send(job)
      else {
        if (isVisit(job)) job.visit.stop.abort()
        else await call(job, 'abort')
        await check(job, 'aborted')
      }
    }
    for (const job of open) await finish(job)
    const keys = [...jobs.values()].flatMap(({ attempts }) => attempts[0]?.req.headers['idempotency-key'] ?? [])
    expect(new Set(keys).size).toBe(keys.length)
    expect(ends).toContain('done')
  },
)
