// Roles that add up, a tenant's dashboard, and certificates that are replaced while they are served.
import { execFileSync } from 'node:child_process'
import { generateKeyPairSync, sign } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect } from 'node:tls'
import { ControlClient, startControl } from '@dwcp/control'
import { type DwcpNode, ROLES, startNode } from '@dwcp/core/internal'
import { serveApi } from '@dwcp/gateway'
import { createApiClient } from '@dwcp/gateway/client'
import { buildProgram } from '@dwcp/program'
import * as fc from 'fast-check'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { readSecurity } from '../src/connection/security-flags.ts'
import { runDashboard } from '../src/dashboard/dashboard.ts'
import { followCredentials, unusableCredentials } from '../src/files/credential-files.ts'
import { createOutput } from '../src/terminal/output.ts'
import { hasChromium, launchChromium } from './chromium.ts'

const LONG = { timeout: 300_000 }
const WAIT = { timeout: 60_000 }
const DRAWS = { seed: Number(process.env['DWCP_SEED'] ?? 1), numRuns: Number(process.env['DWCP_ACCESS_RUNS'] ?? 60) }
const TENANTS = ['shop', 'bank', 'mall'] as const
const home = mkdtempSync(join(tmpdir(), 'dwcp-access-'))
const { privateKey, publicKey } = generateKeyPairSync('ed25519')
const opened: AsyncDisposable[] = []
let node: DwcpNode
let issuer = ''
let api = ''

function tokenOf(roles: readonly string[]): string {
  const claims = { iss: issuer, aud: 'dwcp', sub: 'ann', exp: Math.round(Date.now() / 1000) + 600, roles }
  const text = [{ alg: 'EdDSA' }, claims].map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.')
  return `${text}.${sign(null, Buffer.from(text), privateKey).toString('base64url')}`
}
const clientOf = (...roles: readonly string[]) => createApiClient(api, { token: tokenOf(roles) })
const specOf = (tenant: string) => ({ kind: 'workload', name: `${tenant}/kv`, program: 'kv', durable: true }) as const

function makePair(name: string, days: number, subject = 'a'): { cert: string; key: string } {
  const words = `req -x509 -newkey ed25519 -nodes -keyout - -days ${days} -subj /O=${name}/CN=${subject}`
  const [key = '', cert = ''] = execFileSync('openssl', words.split(' '), { encoding: 'utf8', stdio: 'pipe' }).split(/(?=-----BEGIN CERT)/)
  return { cert, key }
}

async function servedAt(port: number, own?: object): Promise<string> {
  const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false, ...own })
  await once(socket, 'secureConnect')
  const { O } = socket.getPeerCertificate().subject
  socket.destroy()
  return String(O)
}

async function problemsOf(one: DwcpNode): Promise<string> {
  const { problems } = (await one.operations.call('status')) as { problems: { kind: string; message: string }[] }
  return problems.flatMap(({ kind, message }) => (kind === 'certificate' ? [message] : [])).join()
}

beforeAll(async () => {
  const page = () => JSON.stringify({ issuer, jwks_uri: `${issuer}/keys`, keys: [publicKey.export({ format: 'jwk' })] })
  const provider = createServer((_, response) => response.end(page())).listen(0, '127.0.0.1')
  await once(provider, 'listening')
  issuer = `http://127.0.0.1:${(provider.address() as AddressInfo).port}`
  node = await startNode({ id: 'a', dataDirectory: join(home, 'a'), plaintext: true, group: { members: ['a'] } })
  const control = startControl(node)
  const gateway = await serveApi(node, { oidc: { issuer, audience: 'dwcp' } })
  opened.push(gateway, control, node, provider)
  api = gateway.url
  await control.apply(TENANTS.map((name) => ({ kind: 'tenant', name })))
  await control.apply(TENANTS.map(specOf), { wait: true })
}, LONG.timeout)

afterAll(async () => {
  for (const one of opened) await one[Symbol.asyncDispose]()
  rmSync(home, { recursive: true, force: true })
})

test('whatever roles a user has, she may do exactly what one of them allows', LONG, async () => {
  const steps = {
    viewer: (client: ReturnType<typeof clientOf>, tenant: string) => client.call('explain', { name: `${tenant}/kv` }),
    caller: (client: ReturnType<typeof clientOf>, tenant: string) => client.request(`${tenant}/kv`, Buffer.from('x')),
    deployer: (client: ReturnType<typeof clientOf>, tenant: string) => client.call('spec.apply', { specs: [specOf(tenant)], dryRun: true }),
    admin: (client: ReturnType<typeof clientOf>, tenant: string) => client.call('kv.put', { key: `${tenant}/key` }),
  }
  const roles = fc.array(fc.tuple(fc.constantFrom('', ...TENANTS, 'undeclared'), fc.constantFrom(...ROLES)), { minLength: 1, maxLength: 4 })
  const calls = fc.array(fc.tuple(fc.constantFrom(...TENANTS), fc.constantFrom(...ROLES)), { minLength: 6, maxLength: 6 })
  await fc.assert(
    fc.property(roles, calls, async (held, drawn) => {
      const client = clientOf(...held.map(([tenant, role]) => `dwcp:${tenant && `${tenant}:`}${role}`))
      const may = (tenant: string, needed: (typeof ROLES)[number]): boolean =>
        held.some(([where, role]) => (where === '' || where === tenant) && ROLES.indexOf(role) >= ROLES.indexOf(needed))
      const works = (call: Promise<unknown>): Promise<boolean> =>
        call.then(
          () => true,
          () => false,
        )
      for (const [tenant, needed] of drawn)
        expect(await works(steps[needed](client, tenant)), `${needed} ${tenant}`).toBe(may(tenant, needed))
      expect(await works(client.call('fleet', {}))).toBe(may('', 'viewer'))
      const { specs } = await client.call('spec.list', { kind: 'workload' }).catch(() => ({ specs: [] }))
      expect(specs.map(({ name }) => name).toSorted()).toEqual(TENANTS.flatMap((one) => (may(one, 'viewer') ? `${one}/kv` : [])).toSorted())
    }),
    DRAWS,
  )
})

test('a deployer of two tenants uploads a program for the one that she names, and cannot mix them in a call', LONG, async () => {
  const client = clientOf('dwcp:shop:deployer', 'dwcp:bank:deployer')
  const control = new ControlClient((name, args) => client.call(name as 'status', args as never))
  const program = await buildProgram(join(import.meta.dirname, 'tenant-program.ts'))
  await control.apply([{ kind: 'workload', name: 'bank/vault', program }], { wait: true })
  await client.invoke('bank/vault', 'write', ['x'])
  expect(await client.invoke('bank/vault', 'read', [])).toBe('x')
  const { entries } = await (await node.kv).range({ prefix: 'dwcp/' })
  expect(entries.map(({ key }) => key).filter((key) => /shop.*sha256|sha256.*shop/.test(key))).toEqual([])
  await expect(control.apply([specOf('shop'), specOf('bank')])).rejects.toThrow('make one for each of shop and bank')
  await control.delete('bank/vault', { wait: true })
  const records = await control.records()
  expect(new Set(records.map(({ subject }) => subject?.split('/')[0]))).toEqual(new Set(['shop', 'bank']))
  expect(records.map(({ serial }) => serial)).toEqual(records.map((_, index) => index + 1))
})

test.skipIf(!hasChromium)('a tenant’s dashboard shows its workloads alone, and the orders that its roles allow', LONG, async () => {
  vi.stubEnv('DWCP_TOKEN', tokenOf(['dwcp:shop:deployer', 'dwcp:mall:viewer']))
  const url = Promise.withResolvers<string>()
  const stop = new AbortController()
  const output = createOutput({ json: true, screen: { write: (line: string) => url.resolve(JSON.parse(line).url) }, env: {} })
  const ended = runDashboard({
    directories: [api],
    listen: { host: '127.0.0.1', port: 0 },
    trustsNetwork: false,
    output,
    signal: stop.signal,
  })
  const browser = await launchChromium()
  onTestFinished(async () => {
    stop.abort()
    vi.unstubAllEnvs()
    await Promise.all([ended, browser.close()])
  })
  const page = await browser.newPage()
  page.setDefaultTimeout(WAIT.timeout)
  const heard: Promise<string>[] = []
  page.on('response', (answer) => void (answer.url().includes('/v1/') && heard.push(answer.text().catch(() => ''))))
  const see = (selector: string, hasText: string | RegExp) => page.locator(selector, { hasText }).first().waitFor()
  await page.goto(await Promise.race([url.promise, ended.then(() => '')]))
  await see('.totals', /2 of 2 running/)
  await see('header', 'deployer of shop, viewer of mall')
  expect(await page.locator('nav a').allInnerTexts()).toEqual([
    expect.stringContaining('Overview'),
    expect.stringContaining('Workloads'),
    expect.stringContaining('Jobs'),
  ])
  await page.locator('[aria-label=Specs]').getByText('mall/kv').click()
  await see('[aria-label=Logs]', 'need the role deployer')
  expect(await page.locator('main button').count()).toBe(0)
  await page.goto(`${page.url().split('#')[0]}#/workloads/shop/kv`)
  await see('[aria-label=Copies]', /1 of 1 copies.*owner/)
  await page.getByRole('button', { name: 'Stop…' }).click()
  await page.locator('dialog').getByRole('button', { name: /^Stop/ }).click()
  await see('dialog', 'is stopped')
  await page.keyboard.press('Escape')
  await page.getByRole('button', { name: 'Start' }).click()
  await see('dialog', 'runs again')
  expect(await page.getByRole('button', { name: 'Move…' }).count()).toBe(0)
  expect((await Promise.all(heard)).join()).not.toMatch(/bank|ERR_CORE_DENIED/)
})

test('whatever happens to its files, a gateway serves the last pair that was whole, and says what is wrong', LONG, async () => {
  const pairs = [makePair('p0', 1), makePair('p1', 90), makePair('p2', 90)] as const
  const certPath = join(home, 'cert.pem')
  const keyPath = join(home, 'key.pem')
  writeFileSync(certPath, pairs[0].cert)
  writeFileSync(keyPath, pairs[0].key)
  const read = async () => ({ cert: await readFile(certPath, 'utf8'), key: await readFile(keyPath, 'utf8') })
  const files = await followCredentials([certPath, keyPath], read, { lookMs: 10 })
  await using gateway = await serveApi(node, { tls: { ...files.credentials(), rotations: () => files.rotations() } })
  await expect.poll(() => problemsOf(node), WAIT).toMatch(/^a: the certificate of https:.* ends on .* renew it$/)
  const model = { served: 0, cert: 0, key: 0, isBroken: false }
  const CUT = -1
  const MISSING = -2
  const step = fc.tuple(fc.constantFrom('cert', 'key'), fc.constantFrom(0, 1, 1, 2, 2, CUT, MISSING), fc.boolean())
  const last = [
    ['cert', 1, false],
    ['key', 1, false],
  ] as const
  for (const [at, [part, pair, isLink]] of [...(await fc.sample(step, DRAWS)), ...last].entries()) {
    const path = part === 'cert' ? certPath : keyPath
    const target = isLink ? `${path}.${at}` : path
    rmSync(path, { force: true })
    if (pair !== MISSING) writeFileSync(target, pair === CUT ? pairs[0][part].slice(0, 60) : pairs[pair][part])
    if (pair !== MISSING && isLink) symlinkSync(target, path)
    model[part] = pair
    if (model.cert === model.key && pair >= 0) Object.assign(model, { served: pair, isBroken: false })
    else if (model.cert !== MISSING && model.key !== MISSING) model.isBroken = true
    const seen = async () => [await servedAt(Number(new URL(gateway.url).port)), unusableCredentials().length > 0]
    await expect.poll(seen, { ...WAIT, message: `step ${at}` }).toEqual([`p${model.served}`, model.isBroken])
  }
  await expect.poll(() => problemsOf(node), WAIT).toBe('')
})

test('a node with --tls-cert serves its renewed files, but not those of another node', LONG, async () => {
  const flags = { tlsKey: join(home, 'b.key'), tlsCert: join(home, 'b.pem'), tlsCa: join(home, 'b.pem') }
  const install = ({ cert, key }: ReturnType<typeof makePair>): void => {
    writeFileSync(flags.tlsKey, key)
    writeFileSync(flags.tlsCert, cert)
  }
  install(makePair('first', 90, 'b'))
  await using b = await startNode({ id: 'b', dataDirectory: join(home, 'b'), ...(await readSecurity(flags)) })
  const renewed = makePair('renewed', 90, 'b')
  install(renewed)
  await expect.poll(() => servedAt(b.address.port, renewed).catch(() => ''), WAIT).toBe('renewed')
  install(makePair('foreign', 90, 'c'))
  await expect.poll(() => unusableCredentials().at(-1)?.message, WAIT).toContain('its common name (CN) is not b')
  expect(await servedAt(b.address.port, renewed)).toBe('renewed')
})
