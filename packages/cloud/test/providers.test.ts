// The providers of the clouds run here over clients in memory. `npm run test:cloud` runs the same suite with the real SDKs.
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type ProviderLab, providerCompliance } from '@dwcp/compliance'
import type { MachineOrder, MachineProvider } from '@dwcp/interface'
import { expect, onTestFinished, test, vi } from 'vitest'
import { awsProvider, azureProvider, gcpProvider, localProvider, planPools, startCloud } from '../src/index.ts'
import { writeUserData } from '../src/providers/cloud-init.ts'

const { signal } = new AbortController()
const order = (name: string): MachineOrder => {
  const userData = writeUserData({ token: 'secret', address: '127.0.0.1:7400', name, node: ['--labels', "it's=$HOME"] })
  return { name, type: 'small', isSpot: false, userData }
}
const failure = (fields: object): Error => Object.assign(new Error('refused'), fields)

/** The machines of a cloud with their clusters. Each page has one. */
class Cloud extends Map<string, string> {
  page(tag: string, from = '0'): { names: string[]; next?: string } {
    const names = [...this].flatMap(([name, cluster]) => (cluster === tag ? [name] : [])).slice(Number(from))
    return { names: names.slice(0, 1), ...(names.length > 1 && { next: String(Number(from) + 1) }) }
  }
}

function inMemory(name: string, open: (cloud: Cloud, cluster: string) => MachineProvider): void {
  providerCompliance(`${name} over a client in memory`, async () => {
    const cloud = new Cloud()
    return { open: (cluster) => open(cloud, cluster), order, close: async () => undefined }
  })
}

const call =
  <Input, Output>(answer: (input: Input) => Output) =>
  async (input: object, options: { timeout?: number; signal?: AbortSignal; abortSignal?: AbortSignal }): Promise<Output> => {
    ;(options.signal ?? options.abortSignal)?.throwIfAborted()
    return answer(input as Input)
  }

inMemory('aws', (cloud, cluster) => {
  const client = {
    describeInstances: call(({ Filters, NextToken }: { Filters: [{ Values: [string] }]; NextToken?: string }) => {
      const { names, next } = cloud.page(Filters[0].Values[0], NextToken)
      return {
        Reservations: [{ Instances: names.map((Value) => ({ InstanceId: `i-${Value}`, Tags: [{ Key: 'Name', Value }] })) }],
        NextToken: next,
      }
    }),
    runInstances: call(({ TagSpecifications: [{ Tags }] }: { TagSpecifications: [{ Tags: [{ Value: string }, { Value: string }] }] }) => {
      const name = cloud.has(Tags[0].Value) ? `${Tags[0].Value} again` : Tags[0].Value
      cloud.set(name, Tags[1].Value)
      return { Instances: [{ InstanceId: `i-${name}` }] }
    }),
    terminateInstances: call(({ InstanceIds: [id] }: { InstanceIds: [string] }) => {
      if (!cloud.delete(id.slice(2))) throw failure({ name: 'InvalidInstanceID.NotFound' })
    }),
  }
  return awsProvider(client, { cluster })
})

inMemory('azure', (cloud, cluster) => {
  const poller = (work: () => void) => ({ pollUntilDone: (options: object) => call(work)({}, options) })
  const virtualMachines = {
    async *list(_group: string, { abortSignal }: { abortSignal: AbortSignal }) {
      abortSignal.throwIfAborted()
      for (const [name, tag] of cloud) yield { name, tags: { 'dwcp-cluster': tag } }
    },
    createOrUpdate: (_group: string, name: string, { tags }: { tags?: Record<string, string> }) =>
      poller(() => {
        if (cloud.has(name)) throw failure({ statusCode: 412 })
        cloud.set(name, tags?.['dwcp-cluster'] ?? '')
      }),
    delete: (_group: string, name: string) => poller(() => cloud.delete(name)),
  }
  return azureProvider({ virtualMachines }, { cluster })
})

inMemory('gcp', (cloud, cluster) => {
  const instances = {
    list: call(({ filter, pageToken }: { filter: string; pageToken?: string }) => {
      const { names, next = null } = cloud.page(filter.split('"')[1] ?? '', pageToken)
      return { data: { items: names.map((name) => ({ name })), nextPageToken: next } }
    }),
    insert: call(({ requestBody: { labels, name } }: { requestBody: { name: string; labels: Record<string, string> } }) => {
      if (cloud.has(name)) throw failure({ status: 409 })
      cloud.set(name, labels['dwcp-cluster'] ?? '')
      return { data: { status: 'RUNNING' } }
    }),
    delete: call(({ instance }: { instance: string }) => {
      if (!cloud.delete(instance)) throw failure({ status: 404 })
      return { data: { status: 'RUNNING' } }
    }),
  }
  return gcpProvider({ instances, zoneOperations: { wait: call(() => ({ data: { status: 'DONE' } })) } }, { cluster })
})

test.for([
  ['are deleted with it', undefined, [{ DeviceName: '/dev/xvda', Ebs: { DeleteOnTermination: true } }]],
  ['are left to an image that may not be read', 'UnauthorizedOperation', []],
] as const)('the volumes of an instance of EC2 are tagged, and %s', async ([, refusal, BlockDeviceMappings]) => {
  const requests: object[] = []
  const mappings = [{ DeviceName: '/dev/xvda', Ebs: { DeleteOnTermination: false } }, { DeviceName: '/dev/sdb' }]
  const client = {
    describeInstances: call(() => ({})),
    describeImages: call(() => {
      if (refusal !== undefined) throw failure({ name: refusal })
      return { Images: [{ BlockDeviceMappings: mappings }] }
    }),
    runInstances: call((request: object) => ({ Instances: [{ InstanceId: `i-${requests.push(request)}` }] })),
    terminateInstances: call(() => ({})),
  }
  await awsProvider(client, { cluster: 'lab' }).create(order('m-1'), signal)
  const Tags = expect.arrayContaining([{ Key: 'dwcp-cluster', Value: 'lab' }])
  expect(requests).toMatchObject([{ BlockDeviceMappings, TagSpecifications: [{ Tags }, { ResourceType: 'volume', Tags }] }])
})

test('a repeated order of which EC2 says that it differs gives the instance of the first', async () => {
  const Instances: object[] = []
  const client = {
    describeInstances: call(() => ({ Reservations: [{ Instances }] })),
    runInstances: call(() => {
      Instances.push({ InstanceId: 'i-1', Tags: [{ Key: 'Name', Value: 'm-1' }] })
      throw failure({ name: 'IdempotentParameterMismatch' })
    }),
    terminateInstances: call(() => ({})),
  }
  expect(await awsProvider(client, { cluster: 'lab' }).create(order('m-1'), signal)).toEqual({ id: 'i-1', name: 'm-1' })
})

test('EC2 says why it has ended an instance at once', async () => {
  const ended = { Reservations: [{ Instances: [{ StateReason: { Message: 'Client.InvalidKMSKey.InvalidState' } }] }] }
  const client = {
    describeInstances: call((input: object) => (JSON.stringify(input).includes('terminated') ? ended : {})),
    runInstances: () => Promise.reject(failure({ name: 'IdempotentParameterMismatch' })),
    terminateInstances: call(() => ({})),
  }
  await expect(awsProvider(client, { cluster: 'lab' }).create(order('one'), signal)).rejects.toThrow('has ended it: Client.InvalidKMSKey')
})

test('launches keep to the rate of EC2, and one that is throttled all the same is repeated', async () => {
  const startedMs = performance.now()
  const timesMs: number[] = []
  const runInstances = call(() => {
    if (timesMs.push(performance.now() - startedMs) === 1) throw failure({ name: 'RequestLimitExceeded' })
    return { Instances: [{ InstanceId: 'i-1' }] }
  })
  const client = { describeInstances: call(() => ({})), runInstances, terminateInstances: call(() => ({})) }
  const provider = awsProvider(client, { cluster: 'lab' })
  await Promise.all(Array.from({ length: 7 }, (_, index) => provider.create(order(`host-${index}`), signal)))
  expect(timesMs).toHaveLength(8)
  for (const [index, timeMs] of timesMs.entries()) expect(timeMs).toBeGreaterThan((index - 4) * 500 - 50)
})

test('a machine has "dwcp service" make its user and its unit and join, until that works, and no shell interprets its words', () => {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-cloud-init-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  writeFileSync(join(folder, 'sleep'), '#!/bin/sh\n', { mode: 0o755 })
  writeFileSync(join(folder, 'dwcp'), '#!/bin/sh\necho "$@" >> calls; [ "$(wc -l < calls)" = 3 ]\n', { mode: 0o755 })
  const data = writeUserData({ token: 'secret', address: 'a:1', name: 'b', node: ['$(id); x'] })
  const [command, ...words] = JSON.parse(data.replace(/^#.*/, '').replace('/usr/local/bin/', '')).runcmd[0]
  execFileSync(command, words, { cwd: folder, env: { PATH: `${folder}:${process.env['PATH']}` } })
  expect(readFileSync(join(folder, 'calls'), 'utf8').match(/^service --token secret --node-id b --join a:1 \$\(id\); x$/gm)).toHaveLength(3)
})

/** In the place of `dwcp` stands a script that prints its words. The demo runs the real one. */
async function localLab(): Promise<ProviderLab & { readonly directory: string }> {
  const directory = mkdtempSync(join(tmpdir(), 'dwcp-local '))
  const command = ['sh', '-c', 'echo "$@"; if [ "$1" = node ]; then echo "process $$"; exec sleep 600; else cat; echo; fi', 'dwcp']
  const close = (): Promise<void> => rm(directory, { recursive: true, force: true, maxRetries: 5 })
  return { directory, open: (cluster) => localProvider({ cluster, directory, command }), order, close }
}

providerCompliance('local processes', localLab)

test('a local machine joins with the token on its input, runs its node with the words as they are, and ends with its process', async () => {
  const lab = await localLab()
  onTestFinished(lab.close)
  const provider = await lab.open('lab')
  await provider.create(order('m-1'), signal)
  const log = (): string => readFileSync(join(lab.directory, 'm-1', 'log'), 'utf8')
  await vi.waitFor(() => expect(log()).toMatch(/process \d+\n/), { timeout: 20_000 })
  const [joins, token, runs, pid] = log().split('\n')
  expect([joins, token]).toEqual(['trust join - 127.0.0.1:7400 --node-id m-1 --identity identity', 'secret'])
  expect(runs).toMatch(/^node --join 127.0.0.1:7400 --labels it's=\$HOME --identity identity .* --listen 127.0.0.1:0$/)
  await provider.destroy('m-1', signal)
  expect(() => process.kill(Number(pid?.split(' ')[1]), 0)).toThrow('ESRCH')
})

test('wrong arguments are refused at once', () => {
  const wrong = {} as never
  for (const open of [awsProvider, azureProvider, gcpProvider]) expect(() => open(wrong, { cluster: 'lab' })).toThrow(TypeError)
  expect(() => localProvider(wrong)).toThrow('cluster')
  expect(() => planPools(wrong, 0)).toThrow('view')
  expect(() => startCloud(wrong, wrong)).toThrow('node')
})
