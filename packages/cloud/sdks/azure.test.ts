import { execFileSync } from 'node:child_process'
import { createServer } from 'node:https'
import {
  type CloudError,
  ComputeManagementClient,
  KnownDeleteOptions,
  KnownDiskCreateOptionTypes,
  KnownDiskDeleteOptionTypes,
  KnownNetworkApiVersion,
  KnownSecurityTypes,
  KnownVirtualMachineEvictionPolicyTypes,
  KnownVirtualMachinePriorityTypes,
  type VirtualMachine,
} from '@azure/arm-compute'
import { providerCompliance } from '@dwcp/compliance'
import { expect, onTestFinished, test } from 'vitest'
import { azureProvider } from '../src/index.ts'
import type { _VirtualMachineListResult } from './node_modules/@azure/arm-compute/dist/esm/models/compute/models.js'
import { type Answer, Calls, orderOf, serve, signal } from './stand-in.ts'

const request = 'req -x509 -newkey ed25519 -nodes -keyout - -subj /CN=stand-in -addext subjectAltName=IP:127.0.0.1'
const pem = execFileSync('openssl', request.split(' '), { encoding: 'utf8', stdio: 'pipe' })
const calls = new Calls("import('@azure/arm-compute').ComputeManagementClient")
const order = orderOf('Standard_D2s_v5')
const site = {
  region: 'westeurope',
  project: 'sub/shop',
  image: '/images/dwcp',
  subnet: '/subnets/nodes',
  sshKey: 'ssh-ed25519 AAAA',
  securityType: 'TrustedLaunch',
} as const
const MACHINES = '/subscriptions/sub/resourceGroups/shop/providers/Microsoft.Compute/virtualMachines'

const refusal = (code: string, message: string): CloudError => ({ error: { code, message } })

/** It answers with what the SDK has sent, in pages of two. An operation takes effect when it is polled for the second time. */
async function standIn() {
  const machines = new Map<string, VirtualMachine>()
  const operations: (() => CloudError | undefined)[] = []
  const polled = new Set<string>()
  const server = createServer({ key: pem, cert: pem })
  const begin = (status: number, body: object | undefined, effect: () => CloudError | undefined): Answer => {
    return [status, body, { 'azure-asyncoperation': `${endpoint}/operations/${operations.push(effect) - 1}`, 'retry-after': '0' }]
  }
  const port = await serve(server, ({ headers, method }, { pathname, searchParams }, body): Answer => {
    const name = pathname.split('/').at(-1) ?? ''
    if (headers.authorization !== 'Bearer made-up') return [401, refusal('InvalidAuthenticationToken', 'The access token is invalid.')]
    if (pathname.startsWith('/operations/')) {
      if (polled.size < polled.add(name).size) return [200, { status: 'InProgress' }, { 'retry-after': '0' }]
      const failure = operations[Number(name)]?.()
      return [200, { status: failure ? 'Failed' : 'Succeeded', ...failure }]
    }
    if (!pathname.startsWith(MACHINES)) return [404, refusal('ResourceGroupNotFound', 'The resource group could not be found.')]
    if (pathname === MACHINES) {
      const next = Number(searchParams.get('skip')) + 2
      const value = [...machines.values()].slice(next - 2, next)
      return [
        200,
        { value, ...(next < machines.size && { nextLink: `${endpoint}${MACHINES}?skip=${next}` }) } satisfies _VirtualMachineListResult,
      ]
    }
    const known = machines.get(name)
    if (method === 'GET') return known ? [200, known] : [404, refusal('ResourceNotFound', `${name} was not found.`)]
    if (method === 'DELETE') return known ? begin(202, undefined, () => void machines.delete(name)) : [204]
    if (known && headers['if-none-match'] === '*') return [412, refusal('PreconditionFailed', `${name} exists.`)]
    if (known) return [409, refusal('PropertyChangeNotAllowed', 'Changing the property customData is not allowed.')]
    const machine = { ...JSON.parse(body), id: pathname, name }
    machines.set(name, machine)
    return begin(201, machine, () => {
      if (!body.includes('Standard_Scarce')) return undefined
      machine.properties.provisioningState = 'Failed'
      return refusal('AllocationFailed', 'There is no capacity.')
    })
  })
  const endpoint: string = `https://127.0.0.1:${port}`
  const clientWith = (token: string) =>
    new ComputeManagementClient({ getToken: async () => ({ token, expiresOnTimestamp: Date.now() + 3_600_000 }) }, 'sub', {
      endpoint,
      tlsOptions: { ca: pem },
    })
  const open = (cluster: string) => azureProvider(calls.of(clientWith('made-up')), { ...site, cluster })
  return { open, clientWith, order, close: async () => void server.close() }
}

providerCompliance('the SDK of Azure against a stand-in', standIn)

test('each request fits the types of the SDK, which would refuse a misspelt key', () => {
  expect(calls.text).toMatch(/evictionPolicy/)
  expect(calls.mistakes()).toBe('')
  expect(calls.mistakes(calls.text.replaceAll('vmSize', 'size'))).toContain('size')
})

test('the SDK reads back what was ordered, and knows each of its words', async () => {
  const lab = await standIn()
  onTestFinished(lab.close)
  await lab.open('lab').create({ ...order('m-1'), isSpot: true }, signal)
  expect(await lab.clientWith('made-up').virtualMachines.get('shop', 'm-1')).toMatchObject({
    location: 'westeurope',
    securityProfile: { securityType: KnownSecurityTypes.TrustedLaunch },
    priority: KnownVirtualMachinePriorityTypes.Spot,
    evictionPolicy: KnownVirtualMachineEvictionPolicyTypes.Delete,
    osProfile: { customData: Buffer.from(order('m-1').userData).toString('base64') },
    storageProfile: { osDisk: { createOption: KnownDiskCreateOptionTypes.FromImage, deleteOption: KnownDiskDeleteOptionTypes.Delete } },
    networkProfile: {
      networkApiVersion: KnownNetworkApiVersion.TwoThousandTwentyTwo1101,
      networkInterfaceConfigurations: [{ deleteOption: KnownDeleteOptions.Delete, ipConfigurations: [{ subnet: { id: site.subnet } }] }],
    },
  })
})

test('a refusal and an operation that fails later have their causes, and the failed machine is listed until it is destroyed', async () => {
  const lab = await standIn()
  onTestFinished(lab.close)
  const provider = lab.open('lab')
  await expect(provider.create(orderOf('Standard_Scarce')('m-1'), signal)).rejects.toThrow(/AllocationFailed.*no capacity/)
  expect(await provider.list(signal)).toEqual([{ id: 'm-1', name: 'm-1', hasFailed: true }])
  const denied = azureProvider(lab.clientWith('other'), { ...site, cluster: 'lab' })
  for (const call of [() => denied.list(signal), () => denied.create(order('m-2'), signal), () => denied.destroy('m-1', signal)])
    await expect(call()).rejects.toThrow(/The access token is invalid|statusCode 401/)
})
