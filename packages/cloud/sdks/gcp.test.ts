import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { providerCompliance } from '@dwcp/compliance'
import { compute, type compute_v1 } from '@googleapis/compute'
import { expect, onTestFinished, test } from 'vitest'
import { gcpProvider } from '../src/index.ts'
import { type Answer, Calls, orderOf, serve, signal } from './stand-in.ts'

type Operation = compute_v1.Schema$Operation

const calls = new Calls("import('@googleapis/compute').compute_v1.Compute")
const order = orderOf('e2-standard-2')
const site = { region: 'europe-west1-b', project: 'shop', image: 'global/images/dwcp', subnet: 'regions/europe-west1/subnetworks/nodes' }
const ZONE = '/compute/v1/projects/shop/zones/europe-west1-b/'

const refusal = (code: number, message: string): Answer => [code, { error: { code, message } satisfies compute_v1.Schema$Status }]

/** Its pages have two instances. An operation takes effect when it is waited for the second time. */
async function standIn() {
  const instances = new Map<string, compute_v1.Schema$Instance>()
  const operations: (() => Operation | undefined)[] = []
  const waited = new Set<string>()
  const server = createServer()
  const begin = (effect: () => Operation | undefined): Answer => [
    200,
    { name: `${operations.push(effect) - 1}`, status: 'PENDING' } satisfies Operation,
  ]
  const port = await serve(server, ({ method }, { pathname, searchParams }, body): Answer => {
    const [collection, name = ''] = pathname.slice(ZONE.length).split('/')
    if (searchParams.get('key') !== 'made-up' || !pathname.startsWith(ZONE)) return refusal(403, 'The permission is missing')
    if (collection === 'operations') {
      if (waited.size < waited.add(name).size) return [200, { name, status: 'RUNNING' } satisfies Operation]
      return [200, { name, status: 'DONE', ...operations[Number(name)]?.() } satisfies Operation]
    }
    if (method === 'GET') {
      const [, label = '', value] = /^labels\.(\S+) = "(.*)"$/.exec(searchParams.get('filter') ?? '') ?? []
      const all = [...instances.values()].filter(({ labels }) => labels?.[label] === value)
      const next = Number(searchParams.get('pageToken')) + 2
      const page = { ...(all.length > 0 && { items: all.slice(next - 2, next) }), ...(next < all.length && { nextPageToken: `${next}` }) }
      return [200, page satisfies compute_v1.Schema$InstanceList]
    }
    if (method === 'DELETE') return instances.has(name) ? begin(() => void instances.delete(name)) : refusal(404, `${name} was not found`)
    const instance = JSON.parse(body)
    if (instances.has(instance.name)) return refusal(409, `${instance.name} already exists`)
    const errors = [{ code: 'ZONE_RESOURCE_POOL_EXHAUSTED', message: 'The zone has no capacity.' }]
    return begin(() =>
      body.includes('scarce') ? { httpErrorStatusCode: 503, error: { errors } } : void instances.set(instance.name, instance),
    )
  })
  const clientWith = (auth: string) => compute({ version: 'v1', rootUrl: `http://127.0.0.1:${port}/`, auth })
  // The client's own fields are frozen, so a proxy cannot stand for them.
  const open = (cluster: string) => gcpProvider(calls.of(Object.assign({}, clientWith('made-up'))), { ...site, cluster })
  return { open, clientWith, instances, order, close: async () => void server.close() }
}

providerCompliance('the SDK of GCP against a stand-in', standIn)

test('each request fits the types of the SDK, which would refuse a misspelt key', () => {
  expect(calls.text).toMatch(/pageToken.*provisioningModel|provisioningModel.*pageToken/s)
  expect(calls.mistakes()).toBe('')
  expect(calls.mistakes(calls.text.replaceAll('autoDelete', 'deleteAuto'))).toContain('deleteAuto')
})

test('what the types leave open is as the SDK describes it', async () => {
  const types = readFileSync(new URL('node_modules/@googleapis/compute/build/v1.d.ts', import.meta.url), 'utf8')
  const description = (type: string, field: string): string => {
    const end = types.indexOf(`\n        ${field}?:`, types.indexOf(`interface ${type} `))
    return types.slice(types.lastIndexOf('/**', end), end).replaceAll(/\s*\n\s*\*\s*/g, ' ')
  }
  const lab = await standIn()
  onTestFinished(lab.close)
  await lab.open('lab').create({ ...order('burst-0a1b2c3d4e'), isSpot: true }, signal)
  const [{ machineType, name, scheduling } = {}] = lab.instances.values()
  const [, rule = 'none'] = /regular expression `(.*?)`/.exec(description('Schema$Instance', 'name')) ?? []
  expect(name).toMatch(new RegExp(`^${rule}$`))
  expect(description('Schema$Instance', 'machineType')).toContain(
    machineType?.replace(site.region, 'zone').replace('e2-standard-2', 'machine-type'),
  )
  expect(description('Schema$Scheduling', 'onHostMaintenance')).toContain(scheduling?.onHostMaintenance)
  expect(description('Schema$Operation', 'status')).toContain('`PENDING`, `RUNNING`, or `DONE`')
  expect(description('Params$Resource$Instances$List', 'filter')).toMatch(/labels\.owner.*cpuPlatform = "Intel Skylake"/)
})

test('a refusal and an operation that fails later have their causes', async () => {
  const lab = await standIn()
  onTestFinished(lab.close)
  await expect(lab.open('lab').create(orderOf('scarce')('m-1'), signal)).rejects.toThrow(
    'ZONE_RESOURCE_POOL_EXHAUSTED: The zone has no capacity.',
  )
  const denied = gcpProvider(lab.clientWith('other'), { ...site, cluster: 'lab' })
  for (const call of [() => denied.list(signal), () => denied.create(order('m-2'), signal), () => denied.destroy('m-1', signal)])
    await expect(call()).rejects.toThrow('The permission is missing')
})
