import { spawn, spawnSync } from 'node:child_process'
import { mkdtempSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { EC2 } from '@aws-sdk/client-ec2'
import { eventuallyWithin, providerCompliance } from '@dwcp/compliance'
import { startControl } from '@dwcp/control'
import { startNode } from '@dwcp/core'
import { kv } from '@dwcp/core/samples'
import { enroll, foundCluster, openIdentity, openTrustStore } from '@dwcp/core/security'
import { reservePort } from '@dwcp/sim'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { awsProvider, localProvider, startCloud } from '../src/index.ts'
import { Calls, orderOf, signal } from './stand-in.ts'

const port = await reservePort()
const endpoint = `http://127.0.0.1:${port}`
const moto = spawn(join(process.env['DWCP_MOTO'] ?? '', 'moto_server'), ['-H', '127.0.0.1', '-p', String(port)], { stdio: 'ignore' })
const ec2 = new EC2({ region: 'eu-west-1', endpoint, credentials: { accessKeyId: 'made-up', secretAccessKey: 'made-up' } })
const calls = new Calls("import('@aws-sdk/client-ec2').EC2")
const order = orderOf('m6i.large')
const eventually = eventuallyWithin(90_000, 200)
const site = { region: 'eu-west-1', image: '', subnet: '', securityGroup: '' }

beforeAll(async () => {
  await eventually(() => fetch(`${endpoint}/moto-api/`))
  const { Subnet } = await ec2.createSubnet({
    VpcId: (await ec2.createVpc({ CidrBlock: '10.0.0.0/16' })).Vpc?.VpcId,
    CidrBlock: '10.0.0.0/20',
  })
  site.subnet = Subnet?.SubnetId ?? ''
  site.image = (await ec2.describeImages({})).Images?.[0]?.ImageId ?? ''
  site.securityGroup = (await ec2.createSecurityGroup({ GroupName: 'dwcp', Description: 'dwcp', VpcId: Subnet?.VpcId })).GroupId ?? ''
})
afterAll(() => void moto.kill())

const instances = async () =>
  (
    await ec2.describeInstances({ Filters: [{ Name: 'instance-state-name', Values: ['pending', 'running', 'stopped'] }] })
  ).Reservations?.flatMap(({ Instances = [] }) => Instances) ?? []

async function terminateAll(): Promise<void> {
  const InstanceIds = (await instances()).map(({ InstanceId = '' }) => InstanceId)
  if (InstanceIds.length > 0) await ec2.terminateInstances({ InstanceIds })
}

/** AWS may give shorter pages than it was asked for, which saves the test a hundred instances. */
const shortPages = {
  describeInstances: (input: object, options: { abortSignal: AbortSignal }) => ec2.describeInstances({ ...input, MaxResults: 5 }, options),
  describeImages: ec2.describeImages.bind(ec2),
  runInstances: ec2.runInstances.bind(ec2),
  terminateInstances: ec2.terminateInstances.bind(ec2),
}

providerCompliance('the SDK of AWS against moto', async () => ({
  open: (cluster) => awsProvider(calls.of(shortPages), { ...site, cluster }),
  order,
  many: 7,
  close: terminateAll,
}))

test('each request fits the types of the SDK, which would refuse a misspelt key', () => {
  expect(calls.text).toMatch(/NextToken/)
  expect(calls.mistakes()).toBe('')
  expect(calls.mistakes(calls.text.replaceAll('SpotInstanceType', 'SpotType'))).toContain('SpotType')
})

test('a stopped instance is still listed, an unknown one counts as destroyed, and a refusal has its cause', async () => {
  onTestFinished(terminateAll)
  const provider = awsProvider(ec2, { ...site, cluster: 'lab' })
  const machine = await provider.create({ ...order('m-1'), isSpot: true }, signal)
  expect(await instances()).toMatchObject([{ InstanceType: 'm6i.large', SubnetId: site.subnet, InstanceLifecycle: 'spot' }])
  await ec2.stopInstances({ InstanceIds: [machine.id] })
  expect(await provider.list(signal)).toEqual([machine])
  await provider.destroy('i-0123456789abcdef0', signal)
  await expect(awsProvider(ec2, { ...site, subnet: 'subnet-0', cluster: 'lab' }).create(order('m-2'), signal)).rejects.toThrow('subnet-0')
})

test.skipIf(process.env['DWCP_CLOUD_INIT'] === undefined)(
  'the user data fits the schema of cloud-init, which would refuse a misspelt key',
  () => {
    const script =
      'import sys, json, yaml, jsonschema; jsonschema.Draft4Validator(json.load(open(sys.argv[1]))).validate(yaml.safe_load(sys.stdin))'
    const check = (input: string) =>
      spawnSync(join(process.env['DWCP_MOTO'] ?? '', 'python'), ['-c', script, process.env['DWCP_CLOUD_INIT'] ?? ''], {
        input,
        encoding: 'utf8',
      })
    expect(check(order('m-1').userData)).toMatchObject({ status: 0 })
    expect(check(order('m-1').userData.replace('"content"', '"contents"')).stderr).toContain('contents')
  },
)

test('a full group rents an instance, whose user data starts a node that joins and runs the workload, and then terminates it', async () => {
  const home = mkdtempSync(join(tmpdir(), 'dwcp-moto-'))
  onTestFinished(() => rm(home, { recursive: true, force: true, maxRetries: 5 }))
  const identity = join(home, 'identity')
  await foundCluster(identity, { cluster: 'lab', nodeId: 'a' })
  using tls = await openIdentity(identity)
  using trust = await openTrustStore(identity)
  const listen = { enroll: async (request: string, binding: Uint8Array) => (await enroll(identity, request, { binding })).bundle }
  const own = { id: 'a', dataDirectory: join(home, 'a'), membership: identity, capacity: { cpuMilli: 1000 }, group: { members: ['a'] } }
  await using node = await startNode({ ...own, tls, trust, listen })
  await using control = startControl(node)
  await using _cloud = startCloud(node, control, { renting: { identity, provider: (at, cluster) => awsProvider(ec2, { ...at, cluster }) } })
  const machines = [{ type: 'm6i.large', cpu: 2, memory: '8GiB', usdPerHour: 0.11 }]
  const pool = {
    kind: 'pool',
    name: 'burst',
    provider: 'aws',
    ...site,
    machines,
    limits: { nodes: 1, usdPerHour: 1 },
    wait: '0s',
    idle: '1s',
  } as const
  await control.apply([pool, { kind: 'workload', name: 'cart', program: 'kv', demand: { cpu: 2 } }])

  // moto boots nothing.
  await eventually(async () => expect(await instances()).toHaveLength(1))
  const [{ InstanceId, Tags = [] } = {}] = await instances()
  const { UserData } = await ec2.describeInstanceAttribute({ InstanceId, Attribute: 'userData' })
  const name = Tags.find(({ Key }) => Key === 'Name')?.Value ?? ''
  const command = [process.execPath, join(import.meta.dirname, '../../cli/dist/main.js')]
  const local = localProvider({ cluster: 'lab', directory: join(home, 'instances'), command })
  await local.create({ ...order(name), userData: Buffer.from(UserData?.Value ?? '', 'base64').toString() }, signal)
  await control.wait([{ kind: 'workload', name: 'cart' }])
  expect((await node.request('cart', kv.count())).node).toBe(name)

  await control.delete('cart')
  await eventually(async () => expect((await control.records({ subject: name })).at(-1)?.what).toBe('close'))
  expect([await instances(), trust.list().revoked[0]?.nodeId]).toEqual([[], name])
  await local.destroy(name, signal)
})
