// The client as a company runs it: nginx with its defaults before three members, in the way of docs/operating/run-behind-a-proxy.md, with
// a round robin and a prefix. Each response is ended after 15 s, and tokens live for 20 s. The tests run side by side.
import { spawn, spawnSync } from 'node:child_process'
import { generateKeyPairSync, randomBytes, sign } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer as createHttpServer } from 'node:http'
import { type AddressInfo, createServer, connect as dial, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { run } from '../packages/cli/test/command-line.ts'
import { processesIn } from '../packages/cli/test/qemu-processes.ts'
import { connect, type FleetEvent, type HttpFleetClient } from '../packages/client/src/index.ts'
import { createHostingMemoryDriver } from '../packages/compliance/src/index.ts'
import { ControlClient, startControl } from '../packages/control/src/index.ts'
import { inspectHost } from '../packages/dwcp/src/entries/machines.ts'
import { type DwcpNode, startNode } from '../packages/dwcp/src/index.ts'
import { manage } from '../packages/dwcp/src/operations/manage.ts'
import { serveApi } from '../packages/gateway/src/index.ts'
import type { HostingDriver } from '../packages/interface/src/index.ts'
import { buildProgram } from '../packages/program/src/index.ts'
import { reservePort } from '../packages/sim/src/index.ts'

const hasNginx = spawnSync('/usr/sbin/nginx', ['-v']).status === 0
const hasQemu = (await inspectHost()).problem === undefined
const RESPONSE_MS = 15_000
const TOKEN_MS = 20_000
/** What runs for this long outlasts two responses, and a token with the 5 s that a node allows for other clocks. */
const LONG_MS = 35_000
const WAIT = { timeout: 120_000, interval: 100 }
const MEMBERS = ['a', 'b', 'c']
const CHAT = `import { Feed } from '@dwcp/program'
export default class Chat {
  said = new Feed()
  count = 0
  say(line) { console.log(line); this.said.push(line); return ++this.count }
}`
interface Chat {
  say(line: string): number
}

const { privateKey, publicKey } = generateKeyPairSync('ed25519')
const opened: AsyncDisposable[] = []
const nodes: DwcpNode[] = []
let home = ''
let issuer = ''
let url = ''
let module: Uint8Array
let admin: HttpFleetClient
let cuts = 0

function tokenOf(role: string, lifeMs: number): string {
  const claims = { iss: issuer, aud: 'dwcp', sub: role, exp: Math.round((Date.now() + lifeMs) / 1000), groups: [`/dwcp:${role}`] }
  const text = [{ alg: 'EdDSA' }, claims].map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.')
  return `${text}.${sign(null, Buffer.from(text), privateKey).toString('base64url')}`
}

/** Its tokens are cached until they expire, so that some do in the middle of a response. */
function clientOf(role: string): HttpFleetClient {
  let cached = { token: '', untilMs: 0 }
  const token = (): string => {
    if (Date.now() >= cached.untilMs) cached = { token: tokenOf(role, TOKEN_MS), untilMs: Date.now() + TOKEN_MS }
    return cached.token
  }
  const client = connect({ urls: url, token })
  opened.push(client)
  return client
}

async function portOf(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1').unref(), 'listening')
  return (server.address() as AddressInfo).port
}

/** nginx makes a connection for each request, so this ends each response in time. */
function endingResponses(port: number): Server {
  return createServer((outer) => {
    const inner = dial(port, '127.0.0.1')
    const timer = setTimeout(() => (cuts++, outer.destroy()), RESPONSE_MS)
    outer.on('error', () => undefined).on('close', () => (clearTimeout(timer), inner.destroy()))
    inner.on('error', () => outer.destroy())
    // These calls are no jobs and cannot be resumed. While all tests share this process, they may take longer than a response.
    outer.once('data', (head) => /^POST \/v1\/(run-|upgrade|image\.upload|export-disks)/.test(String(head)) && clearTimeout(timer))
    outer.pipe(inner).pipe(outer)
  })
}

/** Its workloads give 16 pages a second to a move. */
function slowDriver(): HostingDriver {
  const driver = createHostingMemoryDriver({ stepsPerChunk: 0 })
  return {
    ...driver,
    async run(...given) {
      const workload = await driver.run(...given)
      const quickly = workload.export.bind(workload)
      workload.export = async function* (control) {
        for await (const chunk of quickly(control)) yield await sleep(chunk.kind === 'pages' ? 1000 : 0, chunk)
      }
      return workload
    },
  }
}

async function startNginx(ports: readonly number[]): Promise<void> {
  const port = await reservePort()
  const page = readFileSync(join(import.meta.dirname, '../docs/operating/run-behind-a-proxy.md'), 'utf8')
  const sample = /```nginx\n(upstream.*?)```/s.exec(page)?.[1] ?? ''
  const site = sample.replace(/:(8000|748(\d))/g, (_, __, member) => `:${member ? ports[member - 1] : port}`)
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${home}/${name};`).join(' ')
  writeFileSync(
    join(home, 'nginx.conf'),
    `daemon off; master_process off; pid ${home}/pid; events {} http { access_log off; ${paths} ${site} }`,
  )
  const nginx = spawn('/usr/sbin/nginx', ['-e', join(home, 'nginx.log'), '-c', join(home, 'nginx.conf')], { stdio: 'inherit' })
  opened.push({ [Symbol.asyncDispose]: async () => void (nginx.kill('SIGKILL') && (await once(nginx, 'exit'))) })
  url = `http://127.0.0.1:${port}/dwcp`
  await vi.waitFor(() => fetch(`${url}/openapi.json`), WAIT)
}

/** Collects what comes, and a failure too, which then shows in the comparison. */
function gather<T>(items: AsyncIterable<T>): T[] {
  const seen: T[] = []
  void Array.fromAsync(items, (item) => seen.push(item)).catch((error: T) => seen.push(error))
  return seen
}

const kindsOf = (events: readonly FleetEvent[], workload: string): string[] =>
  events.flatMap((event) =>
    /^(state|gap|moved|workload-(added|removed)|undefined)$/.test(event.kind) && (!('workload' in event) || event.workload === workload)
      ? [event.kind]
      : [],
  )

/** Calls a class for a long time, and expects each line once in its feed and once in its log. */
async function chat(fleet: HttpFleetClient, workload: string): Promise<void> {
  const feed = gather(fleet.follow(workload, 'said'))
  const log: unknown[] = []
  const onEvent = (event: { line: { text: string } } | { warning: string }): number => log.push('line' in event ? event.line.text : event)
  fleet.call('logs.read', { workload, follow: true }, { onEvent }).catch((error: unknown) => log.push(error))
  const said: string[] = []
  for (const untilMs = Date.now() + LONG_MS; Date.now() < untilMs; await sleep(100)) {
    const line = `line ${said.length}`
    expect(await fleet.invoke<Chat, 'say'>(workload, 'say', [line], { idempotencyKey: line })).toBe(said.push(line))
  }
  await vi.waitFor(() => expect([feed.map((entry) => entry.event ?? entry), log]).toEqual([said, said]), { timeout: 20_000 })
}

/** Holds a lock for a long time while a second caller waits for it. */
async function hold(fleet: HttpFleetClient, name: string): Promise<void> {
  const first = await fleet.lock(name, { ttlMs: 20_000 })
  const next = fleet.lock(name, { ttlMs: 20_000 })
  expect(await Promise.race([next, sleep(LONG_MS, 'still waiting')])).toBe('still waiting')
  expect(first.signal.aborted).toBe(false)
  await first.release()
  await using second = await next
  expect(second.token).toBeGreaterThan(first.token)
}

vi.setConfig({ maxConcurrency: 10 })

describe.runIf(hasNginx).concurrent('through nginx', { timeout: 280_000 }, () => {
  beforeAll(async () => {
    home = mkdtempSync(join(tmpdir(), 'dwcp-nginx-'))
    mkdirSync(join(home, 'definitions'))
    writeFileSync(join(home, 'chat.js'), CHAT)
    module = await buildProgram(join(home, 'chat.js'))
    const page = (): string => JSON.stringify({ issuer, jwks_uri: `${issuer}/keys`, keys: [publicKey.export({ format: 'jwk' })] })
    issuer = `http://127.0.0.1:${await portOf(createHttpServer((_, response) => response.end(page())))}`
    const common = { plaintext: true, group: { members: MEMBERS }, ...(hasQemu && { machines: join(home, 'definitions') }) }
    const capacity = { cpuMilli: 16_000, memoryBytes: 2 ** 34 }
    const ports: number[] = []
    for (const id of MEMBERS) {
      const seeds = nodes.map(({ address }) => address)
      const node = await startNode({ id, dataDirectory: join(home, id), join: seeds, drivers: [slowDriver()], capacity, ...common })
      nodes.push(node)
      opened.push(node, startControl(node))
      const api = await serveApi(node, { hosts: ['members'], oidc: { issuer, audience: 'dwcp', rolesClaim: 'groups' } })
      opened.push(api)
      ports.push(await portOf(endingResponses(Number(new URL(api.url).port))))
    }
    for (const node of nodes) await vi.waitUntil(() => node.fleet.nodes().filter(({ free }) => free).length === 3, WAIT)
    await startNginx(ports)
    admin = clientOf('admin')
    await admin.call('spec.apply', { specs: [{ kind: 'tenant', name: 'shop' }] })
  }, 120_000)
  afterAll(async () => {
    for (const part of opened.toReversed()) await part[Symbol.asyncDispose]()
    for (const pid of processesIn(home)) process.kill(pid, 'SIGKILL')
    rmSync(home, { recursive: true, force: true })
  }, 120_000)

  const startSlow = (id: string, seconds: number): Promise<unknown> =>
    (nodes[0] as DwcpNode).run({ kind: 'memory', pages: 16 * seconds }, { id, on: 'a' })

  test('a move of a minute is one job, which another client awaits, and one event', async () => {
    const events = gather(admin.events())
    await vi.waitUntil(() => events.length > 0, WAIT)
    await startSlow('slow', 60)
    await vi.waitUntil(() => kindsOf(events, 'slow').length > 1, WAIT)
    const startedMs = Date.now()
    let progressMs = 0
    const moved = admin.workloads
      .get('slow')
      .migrate('b', { exceedDowntime: true, onProgress: () => (progressMs = Date.now() - startedMs) })
    const viewer = clientOf('viewer')
    const { id } = await vi.waitUntil(async () => (await viewer.jobs.list({ workload: 'slow' }))[0], WAIT)
    const [report, job] = await Promise.all([moved, viewer.jobs.get(id).wait()])
    expect([report, job]).toMatchObject([{ from: 'a', to: 'b' }, { state: 'succeeded' }])
    expect(report.totalMs).toBeGreaterThanOrEqual(60_000)
    expect(progressMs).toBeGreaterThan(LONG_MS)
    expect(cuts).toBeGreaterThan(8)
    expect(await admin.jobs.list({ workload: 'slow' })).toHaveLength(1)
    await vi.waitUntil(() => kindsOf(events, 'slow').includes('moved'), WAIT)
    await admin.workloads.get('slow').end()
    await vi.waitFor(() => expect(kindsOf(events, 'slow')).toEqual(['state', 'workload-added', 'moved', 'workload-removed']), WAIT)
  })

  test('a signal cancels a job whose first response has ended', async () => {
    await startSlow('cancelled', 60)
    const workload = admin.workloads.get('cancelled')
    await workload.waitFor('running')
    const moving = workload.migrate('c', { key: 'cancelled', signal: AbortSignal.timeout(LONG_MS) })
    await expect(moving).rejects.toMatchObject({ name: 'TimeoutError' })
    expect(await admin.jobs.get({ key: 'cancelled' }).wait()).toMatchObject({ state: 'cancelled' })
    expect(await workload.info()).toMatchObject({ node: 'a' })
  })

  test('a class starts and is upgraded, and its calls, its feed and its log lose and double nothing', async () => {
    const program = await admin.programs.create({ name: 'chat', module, durable: true })
    await program.waitFor('running')
    await chat(admin, 'chat')
    // A custom section makes it another module.
    await program.upgrade(Buffer.concat([module, Uint8Array.of(0, 2, 1, 120)]))
    expect(await admin.invoke<Chat, 'say'>('chat', 'say', ['again'])).toBeGreaterThan(1)
  })

  test('a lock has one holder', () => Promise.all([hold(admin, 'lock'), hold(clientOf('shop:admin'), 'shop/lock')]))

  test('a tenant declares a class, calls it and hears of it, and of nothing else', async () => {
    const shop = clientOf('shop:deployer')
    const events = gather(shop.events())
    await vi.waitUntil(() => events.length > 0, WAIT)
    const control = new ControlClient((...given) => Reflect.apply(shop.call, undefined, given))
    await control.apply([{ kind: 'workload', name: 'shop/chat', program: module }], { wait: true })
    await shop.workloads.get('shop/chat').waitFor('running')
    await chat(shop, 'shop/chat')
    await control.delete('shop/chat', { wait: true })
    await vi.waitFor(() => expect(kindsOf(events, 'shop/chat')).toEqual(['state', 'workload-added', 'workload-removed']), WAIT)
    expect(events.filter((event) => 'workload' in event && !event.workload.startsWith('shop/'))).toEqual([])
  })

  test('the position of a log leads a tenant to no other log', async () => {
    const shop = clientOf('shop:deployer')
    await shop.call('spec.apply', { specs: [{ kind: 'workload', name: 'shop/pool', program: 'kv', count: 2 }] })
    await admin.programs.create({ name: 'private', module, on: 'a' })
    await admin.invoke<Chat>('private', 'say', ['a secret'])
    const after = JSON.stringify({ sinceMs: 0, positions: [['a', 'private', 0]] })
    const seen: unknown[] = []
    const watching = { signal: AbortSignal.timeout(5000), onEvent: (event: unknown) => seen.push(event) }
    await expect(shop.call('logs.read', { workload: 'shop/pool', follow: true, after }, watching)).rejects.toThrow('timeout')
    expect(seen).toEqual([])
  })

  test.runIf(hasQemu)('an image of 100 MiB becomes a machine with a snapshot, and a spec finds an upload', async () => {
    const diskImage = randomBytes(100 << 20)
    // The boot sector halts.
    diskImage.write('faf4', 'hex')
    diskImage.write('55aa', 510, 'hex')
    const machine = await admin.machines.create({ name: 'db', diskImage, memory: '32MiB', on: 'c' })
    await machine.waitFor('running')
    expect(await machine.snapshots.take('first')).toMatchObject({ name: 'first' })
    const [{ path = '' } = {}] = (await machine.exportDisks(join(home, 'exported'))).disks
    writeFileSync(join(home, 'image'), diskImage)
    expect(String(spawnSync('qemu-img', ['compare', path, join(home, 'image')]).stdout)).toContain('identical')
    await machine.end()
    // nginx might choose the same member for both steps.
    const [a, , c] = nodes as [DwcpNode, DwcpNode, DwcpNode]
    const digest = await manage(a).upload(diskImage.subarray(0, 2 << 20), { isDisk: true })
    await manage(c).call('spec.apply', { specs: [{ kind: 'workload', name: 'declared', diskImage: `sha256:${digest}`, stopped: true }] })
    expect([...(await c.images.list()).keys()]).toContain(digest)
  })

  test('the command starts a class, and sees a long move through', async () => {
    vi.stubEnv('DWCP_TOKEN', tokenOf('deployer', 3_600_000))
    await startSlow('typed', 20)
    expect(await run('start', join(home, 'chat.js'), '--id', 'started', '--api', url)).toMatchObject({ status: 0 })
    expect(await run('migrate', 'typed', '--to', 'b', '--api', url)).toMatchObject({ status: 0 })
    expect(await admin.workloads.get('typed').info()).toMatchObject({ node: 'b' })
  })
})
