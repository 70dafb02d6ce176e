// Tests with the operations of all packages that an order does what its caller meant, or nothing.
import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { run } from '../packages/cli/test/command-line.ts'
import { startCloud } from '../packages/cloud/src/index.ts'
import { startControl } from '../packages/control/src/index.ts'
import { foundCluster } from '../packages/dwcp/src/entries/security.ts'
import { type DwcpNode, startNode } from '../packages/dwcp/src/index.ts'
import { startFederation } from '../packages/federation/src/index.ts'
import { createApiClient } from '../packages/gateway/src/client.ts'
import { addTokenOperations, type Gateway, serveApi } from '../packages/gateway/src/index.ts'
import { reservePort } from '../packages/sim/src/reserve-port.ts'

const LONG = { timeout: 120_000 }
/** The operations that need more than the right to view, and destroy nothing. Any other must have `dryRun`. */
const HARMLESS =
  `run run-durable run-machine run-image upgrade-image image.upload migrate fleet-migrate carry-libvirt prefetch drain revive fleet-security
  flags.set flags.kill flags.restore flags.rollout flags.rollout-stop group.switch control.pause program.put audit.report
  kv.range kv.put kv.changes kv.settings kv.lock kv.renew-lock kv.release-lock kv.backup kv.export token.create token.list peer.card
  state.get state.maps state.list state.watch state.conflicts state.consistency
  stop start pause resume reboot power-button grow-disk console.read console.type objects objects.export env.list logs.read
  exec exec.read exec.write exec.signal exec.resize exec.close change-machine snapshot.take snapshot.clone export-disks
  jobs.cancel link-mode undrain losses copies.verify group.survey backup.list backup.drill backup.records backup.restore`.split(/\s+/)

const folder = mkdtempSync(join(tmpdir(), 'dwcp-orders-'))
const directory = join(folder, 'a')
let node: DwcpNode
let api: Gateway
let token: string
beforeAll(async () => {
  node = await startNode({
    id: 'a',
    dataDirectory: directory,
    plaintext: true,
    control: true,
    group: { members: ['a'] },
    peers: { b: `127.0.0.1:${await reservePort()}` },
  })
  const control = startControl(node)
  addTokenOperations(node)
  await foundCluster(join(folder, 'identity'), { cluster: 'lab', nodeId: 'a' })
  const federation = await startFederation(node, control, { directory: join(folder, 'identity') })
  const cloud = startCloud(node, control)
  api = await serveApi(node)
  ;({ token } = (await node.operations.call('token.create', { name: 'ann', role: 'admin' })) as { token: string })
  await control.apply([{ kind: 'workload', name: 'cart', program: 'kv' }], { wait: true })
  return async () => {
    for (const part of [api, cloud, federation, control, node]) await part[Symbol.asyncDispose]()
    rmSync(folder, { recursive: true, force: true })
  }
}, LONG.timeout)

const namesIn = (args: object): readonly string[] => Object.keys((args as { entries?: object }).entries ?? {})
const post = (name: string, args: object): Promise<Response> =>
  fetch(`${api.url}/v1/${name}`, { method: 'POST', headers: { authorization: `Bearer ${token}` }, body: JSON.stringify(args) })

test('each operation refuses each of its arguments in another spelling, and a dry run that it lacks', LONG, async () => {
  for (const { args, name, right } of node.operations.list()) {
    for (const known of namesIn(args))
      await expect(node.operations.call(name, { [known.toUpperCase()]: 1 }), name).rejects.toThrow(`did you mean "${known}"?`)
    if (right !== 'view' && !namesIn(args).includes('dryRun'))
      await expect(node.operations.call(name, { dryRun: true }), name).rejects.toThrow('would have been carried out')
    await expect(node.operations.call(name, { zzz: 1 }), name).rejects.toThrow('has no argument "zzz"')
  }
  const nested = node.operations.call('spec.wait', { specs: [{ kind: 'workload', nmae: 'cart' }] })
  await expect(nested).rejects.toThrow('did you mean "specs.0.name"?')
})

test('what is meant as a dry run or as a value is never taken for a deletion', LONG, async () => {
  const cart = { workload: 'cart' }
  const entry = { map: 'notes', key: 'k' }
  const refused: readonly (readonly [string, object, string])[] = [
    ['end?dryRun=true', cart, 'give "dryRun" in the JSON body'],
    ['strict/end?dry_run', cart, 'give "dryRun" in the JSON body'],
    ['end?preview=1', cart, 'give "dryRun" in the JSON body'],
    ['end?epoch=9', cart, 'give "epoch" in the JSON body'],
    ['end', { ...cart, isDryRun: true }, 'did you mean "dryRun"?'],
    ['end', { ...cart, preview: true }, 'did you mean "dryRun"?'],
    ['end', { ...cart, options: { dryRun: true } }, 'did you mean "dryRun"?'],
    ['kv.put?dryRun=true', { key: 'k' }, 'would have been carried out'],
    ['kv.put', { key: 'k', data: 'YQ==' }, 'did you mean "value"?'],
    ['state.write', { ...entry, data: 2 }, 'did you mean "value"?'],
    ['state.write?value=2', entry, 'give "value" in the JSON body'],
  ]
  for (const [route, args, message] of refused)
    expect(await (await post(route, args)).json(), route).toMatchObject({ error: { message: expect.stringContaining(message) } })
  const harmless: readonly (readonly [string, object])[] = [
    ['state.write?_=1&key=k&dryRun=false', { ...entry, value: 1 }],
    ['end?dryRun=true', { ...cart, dryRun: true }],
  ]
  for (const [route, args] of harmless) expect((await post(route, args)).status, route).toBe(200)
  expect(node.workloads()).toMatchObject([{ id: 'cart', state: 'running' }])
})

test('only what is decoded without a loss passes as base64', LONG, async () => {
  for (const value of ['hello, world!', 'hello', 'YQ==YQ==']) expect((await post('kv.put', { key: 'k', value })).status, value).toBe(400)
  for (const value of ['', 'YQ', 'YQ==\n', 'YWJj\r\nYWJj', '-_-_'])
    expect((await post('kv.put', { key: 'k', value })).status, value).toBe(200)
})

test('any other unknown argument is refused over HTTP, in the client and in an application', LONG, async () => {
  const message = '"kv.put" has no argument "comment"'
  const args = { key: 'k', comment: 'x' }
  for (const route of ['kv.put', 'strict/kv.put']) expect((await post(route, args)).status).toBe(400)
  await expect(createApiClient(api.url, { token }).call('kv.put', args)).rejects.toThrow(message)
  await expect(node.operations.call('kv.put', args)).rejects.toThrow(message)
  expect((await post('spec.delete', { name: 'none' })).status).toBe(404)
})

test('each operation that destroys something has a dry run', () => {
  const without = node.operations.list().filter(({ args, right }) => right !== 'view' && !namesIn(args).includes('dryRun'))
  expect(without.map(({ name }) => name).filter((name) => !HARMLESS.includes(name))).toEqual([])
})

test('--dry-run says what a command would destroy, and changes nothing', LONG, async () => {
  const dwcp = (...words: readonly string[]) => run(...words, '--dir', directory)
  const store = join(folder, 'store')
  const backups = join(folder, 'backups')
  const broken = join(folder, 'broken')
  for (const words of ['kv put shop/1 x', 'kv put shop/2 y', 'state set m k 1', `cluster backup ${store}`, `backup run --to ${backups}`])
    expect(await dwcp(...words.split(' ')), words).toMatchObject({ status: 0, stderr: '' })
  await dwcp('control', 'pause')
  writeFileSync(broken, 'no backup')
  const look = async (): Promise<unknown> => [
    await node.operations.call('audit.list'),
    await node.operations.call('state.get', { map: 'm', key: 'k' }),
    (await dwcp('kv', 'get', 'shop/', '--prefix')).stdout,
    (await dwcp('kv', 'settings')).stdout.match(/revisions \d+/)?.[0],
    node.workloads().map(({ id, state }) => [id, state]),
    existsSync(backups) && readdirSync(backups),
  ]
  const before = await look()
  const said = {
    'end cart': 'cart would end on a',
    'delete cart': 'cart would end, and all their state',
    'kv del shop/ --prefix': '2 keys would be deleted',
    'kv compact': 'would be forgotten',
    'state delete m k': 'the key k of m would be deleted',
    'token revoke ann': 'would be revoked',
    'cluster bury b': 'b would be declared dead',
    'cluster remove a --force': 'a would be removed',
    [`cluster restore ${store}`]: 'would replace all',
    [`backup run --to ${backups} --keep 1`]: 'would stay for the new one',
  }
  for (const [words, text] of Object.entries(said))
    expect(await dwcp(...words.split(' '), '--dry-run'), words).toMatchObject({
      status: 0,
      stderr: / cart$|--force$/.test(words) ? expect.stringContaining(`written by a to ${backups}`) : '',
      stdout: expect.stringContaining(text),
    })
  const refused = {
    'cluster bury none': 'no node is called none',
    'delete none': 'ERR_CONTROL_UNKNOWN',
    'peer reclaim cart': 'ERR_FEDERATION_NOT_OFFERED',
    [`cluster restore ${broken}`]: 'ERR_KV_MALFORMED',
  }
  for (const [words, code] of Object.entries(refused)) expect((await dwcp(...words.split(' '), '--dry-run')).stderr, words).toContain(code)
  expect(await createApiClient(api.url, { token }).call('spec.delete', { name: 'cart', dryRun: true })).toMatchObject({ isDryRun: true })
  expect(await look()).toEqual(before)
})

test('a dry run is forwarded to the owner as one', LONG, async () => {
  await using b = await startNode({ id: 'b', dataDirectory: join(folder, 'b'), plaintext: true })
  await using c = await startNode({ id: 'c', dataDirectory: join(folder, 'c'), plaintext: true, join: [b.address] })
  await b.operations.call('run', { program: 'kv' })
  await expect.poll(() => c.fleet.workloads(), LONG).toHaveLength(1)
  expect(await c.operations.call('end', { workload: 'kv', dryRun: true })).toMatchObject({ effects: [expect.stringContaining('end on b')] })
  expect(b.workloads()).toMatchObject([{ state: 'running' }])
})
