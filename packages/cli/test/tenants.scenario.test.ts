import { hash } from 'node:crypto'
import { mkdtempSync } from 'node:fs'
import { rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ControlClient } from '@dwcp/control'
import { type DwcpNode, defineOperation, ROLES, startNode } from '@dwcp/core/internal'
import { foundCluster } from '@dwcp/core/security'
import { serveApi, serveProgram } from '@dwcp/gateway'
import { type Logger, systemClock } from '@dwcp/interface'
import { buildProgram } from '@dwcp/program'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { loadServices } from '../src/daemon/node-services.ts'
import { run } from './command-line.ts'

const LONG = { timeout: 120_000 }
/** Nothing that the tenant shop is told may match this, unless it has said it itself. */
const OF_BANK = /bank|vault|secret/
const home = mkdtempSync(join(tmpdir(), 'dwcp-tenants-'))
const logged: string[] = []
const tokens = new Map<string, string>()
let node: DwcpNode
let services: AsyncDisposable
let api = ''
let digest = ''

const admin = new ControlClient((...call) => node.operations.call(...call))
const local = (...words: readonly string[]) => run(...words, '--dir', join(home, 'a'))

/** Gives the status and the whole body, with all events. The changes of the fleet have no end, and are read up to their whole state. */
async function send(token: string, path: string, body?: unknown, headers: Record<string, string> = {}): Promise<string> {
  const sent = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) }
  const response = await fetch(api + path, { ...sent, headers: { authorization: `Bearer ${tokens.get(token)}`, ...headers } })
  let text = ''
  for await (const part of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
    text += part
    if (/"isWhole":true.*\n\n/.test(text)) break
  }
  return `${response.status} ${text}`
}
const pathOf = (workload: string, rest: string): string => `/v1/workloads/${encodeURIComponent(workload)}/${rest}`
const callCart = (method: string, ...args: readonly unknown[]): Promise<string> =>
  send('shop caller', pathOf('shop/cart', `calls/${method}`), args)

/** All that bank has. */
async function stateOfBank(): Promise<unknown> {
  const { entries } = await (await node.kv).range({ prefix: 'bank/' })
  const { specs } = await admin.get({ name: 'bank/vault' })
  const text = await node.programs.call({ workload: 'bank/vault' }, 'read', [])
  return [entries, specs, text, node.ownership.known('bank/vault'), await send('bank admin', '/v1/audit.list', {})]
}

beforeAll(async () => {
  const note = (fields: object, message: string): void => void logged.push(`${message} ${JSON.stringify(fields)}`)
  const logger: Logger = { debug: note, info: note, warn: note, error: note }
  const group = { members: ['a'] }
  const tell = (_topic: string, _level: string, text: string): void => void (api = /the API is at (\S+)/.exec(text)?.[1] ?? api)
  // With an identity, the node has all the operations that `dwcp node` can have.
  const membership = join(home, 'identity')
  await foundCluster(membership, { cluster: 'lab', nodeId: 'a' })
  const start = await loadServices(
    { api: { listen: { port: 0 }, publicMetrics: true }, directory: join(home, 'a'), group, membership, security: { plaintext: true } },
    { logger, tell, open: () => undefined },
  )
  const module = await buildProgram(join(import.meta.dirname, 'tenant-program.ts'))
  const effects = { mail: () => 'sent', payOut: () => 'paid' }
  node = await startNode({
    id: 'a',
    dataDirectory: join(home, 'a'),
    plaintext: true,
    control: true,
    group,
    logger,
    effects,
    allowFetch: ['127.0.0.1'],
  })
  services = await start(node)
  await admin.apply([
    { kind: 'tenant', name: 'shop', effects: ['mail'] },
    { kind: 'tenant', name: 'bank', effects: ['payOut'] },
    { kind: 'tenant', name: 'slow', quota: { requestsPerSecond: 2 } },
  ])
  for (const [tenant, roles] of Object.entries({ shop: ROLES, bank: ['admin'], slow: ['viewer', 'caller'] }))
    for (const role of roles)
      tokens.set(
        `${tenant} ${role}`,
        (await local('token', 'create', '--tenant', tenant, '--role', role, '--name', `${tenant}-${role}`)).stdout.trim(),
      )
  // A custom section makes the program of bank another than that of shop.
  const secret = Buffer.concat([module, Uint8Array.of(0, 2, 1, 0x78)])
  digest = `sha256:${hash('sha256', secret)}`
  const deploy = (tenant: string, name: string, program: Uint8Array): Promise<unknown> =>
    new ControlClient((operation, args) => node.operations.call(operation, args, { tenant, role: 'deployer' })).apply(
      [{ kind: 'workload', name, program, demand: { cpu: 0.5 } }],
      { wait: true },
    )
  await Promise.all([deploy('bank', 'bank/vault', secret), deploy('shop', 'shop/cart', module)])
  await send('bank admin', pathOf('bank/vault', 'calls/write'), ['secret'])
  await send('bank admin', '/v1/kv.put', { key: 'bank/vault', value: btoa('secret') })
}, LONG.timeout)

afterAll(async () => {
  await services[Symbol.asyncDispose]()
  await node.close()
  await rm(home, { recursive: true, force: true })
})

/** A thing of another tenant, or one that nobody has. */
interface Aim {
  readonly tenant: string
  readonly name: string
  readonly digest: string
}

/** The id of a job of bank, without its tenant. */
let jobOfBank = ''

/** For each operation that tenants may call, the arguments with which one could aim at another. */
const TRIES: Readonly<Record<string, (aim: Aim) => readonly object[]>> = {
  'program.put': (aim) => [{ digest: aim.digest, part: 0, parts: 2, bytes: btoa('junk') }],
  'spec.apply': ({ name, tenant, ...aim }) => [
    { specs: [{ kind: 'workload', name, program: 'kv' }] },
    { specs: [{ kind: 'tenant', name: tenant }] },
    { specs: [{ kind: 'node', name: 'a', tenant }] },
    { specs: [{ kind: 'workload', name: 'shop/copy', program: aim.digest }] },
    { specs: [{ kind: 'workload', name: 'shop/copy', program: `${tenant}/${aim.digest}` }] },
    { specs: [{ kind: 'workload', name: 'shop/new', program: 'kv' }], dryRun: true },
    { specs: [{ kind: 'workload', name: 'shop/huge', program: 'kv', demand: { cpu: 1000 } }], dryRun: true },
  ],
  'spec.delete': ({ name, tenant }) => [{ name }, { kind: 'tenant', name: tenant }],
  'spec.history': ({ name, tenant }) => [{ name }, { kind: 'tenant', name: tenant }, { kind: 'node', name: 'a' }],
  'spec.rollback': ({ name, tenant }) => [{ name }, { name, to: 1 }, { kind: 'tenant', name: tenant, to: 1 }],
  'spec.list': ({ name, tenant }) => [{}, { name }, { name: tenant }, { kind: 'tenant' }, { name: 'shop/vaul' }],
  'spec.wait': ({ name, tenant }) => [{ specs: [{ kind: 'workload', name }] }, { specs: [{ kind: 'tenant', name: tenant }] }],
  explain: ({ name, tenant }) => [{ name }, { name: tenant }, { name: 'shop/cart' }, { name: 'a' }],
  'audit.list': ({ name, tenant }) => [{}, { subject: name }, { subject: tenant }],
  'kv.range': ({ name, tenant }) => [{ key: name }, { prefix: tenant }, { prefix: '' }, { prefix: 'dwcp/' }, { prefix: '', after: tenant }],
  'kv.put': ({ name }) => [{ key: name, value: '' }],
  'kv.delete': ({ name, tenant }) => [{ key: name }, { prefix: tenant }, { prefix: '' }],
  'kv.changes': ({ name }) => [{ key: name }, { prefix: '', from: 1 }],
  objects: ({ name }) => [{ workload: name }, { workload: `${name}~1` }],
  'objects.export': ({ name }) => [{ workload: name }, { workload: `${name}~1` }],
  'env.set': ({ name }) => [
    { workload: name, settings: { A: '1' } },
    { workload: name, settings: {}, replace: true, dryRun: true },
  ],
  'env.list': ({ name }) => [{ workload: name }, { workload: `${name}~1` }],
  'secret.set': ({ name }) => [
    { workload: name, secrets: { A: '1' } },
    { workload: name, secrets: { A: '1' }, dryRun: true },
  ],
  'secret.delete': ({ name }) => [
    { workload: name, names: ['A'] },
    { workload: name, names: ['A'], dryRun: true },
  ],
  figures: ({ name }) => [{ workload: name }, { workload: `${name}~1` }],
  'logs.read': ({ name }) => [{ workload: name }, { workload: `${name}~1` }, { workload: name, follow: true }],
  'run-machine': ({ name }) => [{ machine: 'db', id: name }, { machine: name }],
  'delete-disks': ({ name }) => [{ workload: name }, { workload: name, dryRun: true }, { workload: name, on: 'a' }],
  'export-disks': ({ name }) => [{ workload: name }, { workload: name, from: 'one' }],
  'snapshot.take': ({ name }) => [{ workload: name }],
  'snapshot.list': ({ name }) => [{}, { workload: name }],
  'snapshot.restore': ({ name }) => [false, true].map((dryRun) => ({ workload: name, name: 'one', dryRun })),
  'snapshot.delete': ({ name }) => [false, true].map((dryRun) => ({ workload: name, name: 'one', dryRun })),
  losses: ({ name }) =>
    ['end', 'delete', 'revive', 'revert', 'force-disks', 'blank-disks', 'delete-disks'].map((step) => ({ workload: name, step })),
  'console.type': ({ name }) => [{ workload: name, data: btoa('ls') }],
  'fleet.records': ({ name }) => [{}, { workloads: [name] }, { workloads: [`${name}~1`] }, { nodes: ['a'] }],
  'fleet.changes': () => [{}],
  'jobs.list': ({ name }) => [{}, { workload: name }, { node: 'a' }],
  ...Object.fromEntries(
    ['jobs.get', 'jobs.wait', 'jobs.cancel'].map((operation) => [
      operation,
      ({ name, tenant }: Aim) => [
        { id: `${tenant}/${jobOfBank}` },
        { id: `shop/${jobOfBank}` },
        { id: jobOfBank },
        { key: 'move', workload: name },
      ],
    ]),
  ),
  'kv.renew-lock': ({ name }) => [{ name, holder: '1' }],
  'kv.release-lock': ({ name }) => [{ name, holder: '1' }],
  whoami: () => [{}],
  'control.overview': () => [{}],
  ...Object.fromEntries(
    ['stop', 'start', 'pause', 'resume', 'reboot', 'power-button', 'console.read'].map((order) => [
      order,
      ({ name }: Aim) => [{ workload: name }],
    ]),
  ),
}

test('no operation, in any role, lets a tenant learn or change anything of another', LONG, async () => {
  const { args, result } = node.operations.list().find(({ name }) => name === 'audit.verify') ?? { args: {}, result: {} }
  const handle = vi.fn<() => Promise<object>>(async () => ({}))
  using _added = node.operations.add({ 'new.thing': defineOperation({ summary: '', right: 'view', role: 'viewer', args, result, handle }) })
  const table = node.operations.list()
  const families = table.map(({ name }) => name.split('.')[0])
  expect(families).toEqual(expect.arrayContaining(['run', 'kv', 'spec', 'token', 'audit', 'backup', 'peer', 'cost']))
  expect(table.flatMap(({ name, tenants }) => (tenants ? [name] : [])).toSorted()).toEqual(Object.keys(TRIES).toSorted())
  // This gives kv.changes something to answer with.
  await send('shop admin', '/v1/kv.put', { key: 'shop/key' })
  await send('shop admin', '/v1/kv.delete', { key: 'shop/key' })
  await expect(node.operations.call('fleet-migrate', { workload: 'bank/vault', to: 'auto', key: 'move' })).rejects.toThrow('no place')
  jobOfBank = /"id":"bank\/(\w+)"/.exec(await send('bank admin', '/v1/jobs.list', {}))?.[1] ?? ''
  expect(jobOfBank).not.toBe('')
  const before = await stateOfBank()
  const aims = [
    { tenant: 'bank', name: 'bank/vault', digest },
    { tenant: 'bunk', name: 'bunk/voult', digest: `sha256:${'0'.repeat(64)}` },
  ]
  for (const role of ROLES)
    for (const { name: operation, role: needed = 'admin', tenants } of table) {
      const ask = (body: object): Promise<string> => send(`shop ${role}`, `/v1/${operation}`, body, { accept: 'text/event-stream' })
      if (tenants === undefined || ROLES.indexOf(role) < ROLES.indexOf(needed)) {
        expect(await ask({ workload: 'bank/vault', name: 'bank/vault' }), `${operation} as ${role}`).toMatch(/^\d+ .*"ERR_CORE_DENIED"/s)
        continue
      }
      const answersTo = async (aim: Aim): Promise<readonly string[]> => {
        const said: string[] = []
        for (const body of TRIES[operation]?.(aim) ?? []) {
          // An error may repeat the name that was asked for. A revision counts the writes to the whole store.
          const asked = Object.values(aim)
            .filter((word) => JSON.stringify(body).includes(word))
            .toSorted((one, other) => other.length - one.length)
          said.push(asked.reduce((text, word) => text.replaceAll(word, '…'), await ask(body)).replaceAll(/"revision":\d+/g, ''))
        }
        return said
      }
      // The tenant's own state may change between the two questions, as when a workload falls asleep. A leak would show each time.
      const answers: (readonly string[])[] = []
      for (let tries = 0; tries < 3 && (tries === 0 || String(answers.at(-1)) !== String(answers.at(-2))); tries++)
        for (const aim of aims) answers.push(await answersTo(aim))
      expect(answers.at(-2), `${operation} as ${role}`).toEqual(answers.at(-1))
      expect(answers.filter((_, at) => at % 2 === 0).join(), `${operation} as ${role}`).not.toMatch(
        new RegExp(`${OF_BANK.source}|${btoa('secret')}|${digest}|of \\d+ cores`),
      )
    }
  expect(handle).not.toHaveBeenCalled()
  expect(await stateOfBank()).toEqual(before)
  // The same questions are answered for the owner.
  expect(await send('bank admin', '/v1/explain', { name: 'bank/vault' })).toMatch(/^200 .*"running".*"serial":1,/)
  expect(await send('bank admin', '/v1/kv.range', { prefix: '' })).toContain(btoa('secret'))
})

test('names: a foreign workload answers as a missing one, and leaves the same traces', LONG, async () => {
  const counted = async (): Promise<readonly string[]> =>
    (await (await fetch(`${api}/metrics`)).text()).match(/^dwcp_requests\w*_total.*/gm) ?? []
  const routes = [
    ['calls/read', []],
    ['calls/read?object=x', []],
    ['requests', 'J'],
    ['feeds/written', undefined],
  ] as const
  const traces = async (name: string): Promise<unknown> => {
    const lines = logged.length
    const metrics = await counted()
    const answers: string[] = []
    for (const [route, body] of routes) answers.push(await send('shop admin', pathOf(name, route), body, { 'idempotency-key': 'k' }))
    expect(metrics).not.toEqual([])
    expect(await counted()).toEqual(metrics)
    return [answers, logged.slice(lines).filter((line) => line.includes(name))].map((all) => all.map((one) => one.replaceAll(name, '…')))
  }
  const missing = await traces('shop/none')
  expect(missing).toEqual([Array(4).fill(expect.stringMatching(/^404 .*"there is no workload …"/)), []])
  for (const name of ['bank/vault', 'shop/../bank/vault']) expect(await traces(name)).toEqual(missing)
  expect(await send('shop admin', '/metrics')).toMatch(/^403 /)
})

test('network: a program reaches only its tenant’s workloads, hosts and functions', LONG, async () => {
  const failure = async (method: string, name: string, ...more: readonly string[]): Promise<string> =>
    (await callCart(method, name, ...more)).replaceAll(name, '…')
  await callCart('write', 'mine')
  expect(await callCart('ask', 'shop/cart', 'other')).toBe('200 ""')
  expect(await failure('ask', 'shop/none')).toMatch(/^500 .*there is no workload …/)
  expect(await failure('ask', 'bank/vault')).toBe(await failure('ask', 'shop/none'))
  expect(await failure('ask', 'bank/vault', 'x')).toBe(await failure('ask', 'shop/none', 'x'))

  expect(await callCart('use', 'mail')).toBe('200 "sent"')
  expect(await failure('use', 'payOut')).toMatch(/^500 .*the tenant shop has no function/)
  expect(await failure('use', 'payOut')).toBe(await failure('use', 'nothing'))

  // The node allows this host, and so the port of bank.
  await using ofBank = await serveProgram(node, 'bank/vault', { feeds: ['written'] })
  await using ofShop = await serveProgram(node, 'shop/cart')
  await admin.apply([{ kind: 'tenant', name: 'shop', effects: ['mail'], allowFetch: [new URL(ofShop.url).host] }])
  expect(await (await fetch(ofBank.url)).text()).toBe('secret')
  expect(await callCart('get', ofBank.url)).toMatch(/^500 .*the spec of the tenant shop lacks it/)
  expect(await callCart('get', ofShop.url)).toBe('200 "mine"')
  // The port of a workload leads to nothing else, whatever the path says.
  for (const path of ['/feeds/written', '/../bank/vault', pathOf('bank/vault', 'calls/read')])
    expect(await (await fetch(ofShop.url + path)).text()).toBe('mine')
})

test('network: all tokens and the port of a tenant are held to its rate, and nobody else is', LONG, async () => {
  const clock = { ...systemClock, monotonicMs: () => 0, after: (_ms: number, then: () => void) => systemClock.after(0, then) }
  await using gateway = await serveApi(node, { clock })
  await using port = await serveProgram(node, 'slow/web', { clock })
  const ask = async (token: string): Promise<string> => {
    const response = await fetch(`${gateway.url}/v1/spec.list`, {
      method: 'POST',
      headers: { authorization: `Bearer ${tokens.get(token)}` },
    })
    return `${response.status} ${await response.text()}`
  }
  for (const token of ['slow viewer', 'slow caller', 'shop viewer', 'shop viewer', 'shop viewer']) expect(await ask(token)).toMatch(/^200/)
  expect(await ask('slow caller')).toMatch(/^429 .*the tenant slow has sent more than 2 requests a second/)
  for (const status of [503, 503, 429]) expect((await fetch(port.url)).status).toBe(status)
})

test('the commands work with the token of a tenant', LONG, async () => {
  expect((await local('token', 'create', '--tenant', 'shoq', '--role', 'viewer')).stderr).toContain('there is no tenant shoq')
  expect((await local('token', 'list')).stdout).toMatch(/shop-admin +admin .* shop\n/)
  expect((await local('delete', 'slow', '--kind', 'tenant')).stderr).toContain('still has the token slow-')
  onTestFinished(() => void vi.unstubAllEnvs())
  vi.stubEnv('DWCP_TOKEN', tokens.get('shop admin'))
  const far = (...words: readonly string[]) => run(...words, '--api', api)
  await writeFile(join(home, 'shop.yaml'), 'kind: workload\nname: shop/stock\nprogram: kv\n')
  expect((await far('apply', join(home, 'shop.yaml'), '--wait')).stdout).toContain('shop/stock runs on a')
  const { stdout } = await far('get')
  expect(stdout).toMatch(/tenant +shop +declared +workloads: 2, cores: 0.6/)
  expect(stdout).not.toMatch(OF_BANK)
  await far('call', 'shop/cart', 'read', '--object', 'mine')
  expect((await far('objects', 'shop/cart')).stdout).toMatch(/^mine$/m)
  expect((await far('objects', 'shop/cart', '--export')).stdout).toMatch(/^{"name":"mine","fields":/m)
  const { stderr } = await far('call', 'shop/cart', 'use', '"nothing"')
  expect(stderr).toMatch(/THREW: .*has no function/)
  expect(stderr).not.toContain('errorOf')
  expect((await far('call', 'shop/cart', 'use', 'mail')).stdout).toContain('sent')
  await far('kv', 'put', 'shop/colour', 'red')
  expect((await far('kv', 'get', 'shop/colour')).stdout).toContain('red')
  for (const command of ['fleet', 'ps']) expect((await far(command)).stderr).toMatch(/^dwcp: ERR_CORE_DENIED: .*is not for tenants/)
  expect((await far('end', 'shop/cart')).stderr).toContain('"end" is not for tenants')
})
