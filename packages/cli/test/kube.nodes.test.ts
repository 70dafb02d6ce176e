// The Kubernetes API is a stand-in here. `npm run test:kube` runs the same commands against a real one.
import { once } from 'node:events'
import { chmod, readdir, rm } from 'node:fs/promises'
import { createServer, type RequestListener, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { hasAuthority, openTrustStore } from '@dwcp/core/security'
import { listen } from '@dwcp/core/transfer'
import { expect, onTestFinished, test, vi } from 'vitest'
import { serveExtender } from '../src/commands/kube/extender.ts'
import { KubeApi } from '../src/commands/kube/kube-api.ts'
import { type KubePod, taskOf } from '../src/commands/kube/pod-demand.ts'
import { invitePods, obtainIdentity } from '../src/commands/kube/pod-identity.ts'
import { readSecurity } from '../src/connection/security-flags.ts'
import { admitTo } from '../src/files/open-invitation.ts'
import { outputFor } from '../src/terminal/output.ts'
import { run } from './command-line.ts'
import { LONG, openHome, WAIT } from './durable-nodes.ts'

const silent = { ...outputFor(false), line: (): void => undefined }

async function standIn(answer: (...call: Parameters<RequestListener>) => unknown) {
  const server = createServer((request, response) => void answer(request, response))
  const ending = new AbortController()
  onTestFinished(() => {
    ending.abort()
    server.close().closeAllConnections()
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return { url, api: new KubeApi(url, ending.signal), signal: ending.signal }
}

const asks = (requests: Record<string, string>) => ({ resources: { requests } })
const podOf = (name: string, cpu: string, nodeName?: string): KubePod => ({
  metadata: { uid: name, name, namespace: 'shop' },
  spec: { containers: [asks({ cpu })], ...(nodeName && { nodeName }) },
})
const nodeOf = (name: string) => ({ metadata: { name }, status: { allocatable: { cpu: '4', memory: '8Gi' } } })

test('a pod reserves its containers and sidecars, or its largest init container, and its overhead', () => {
  const demandOf = (spec: KubePod['spec']) => taskOf({ ...podOf('a', '0'), spec })
  const containers = [asks({ cpu: '250m', memory: '1Gi' }), asks({ cpu: '1.5', memory: '129e6', 'nvidia.com/gpu': '2' }), {}]
  expect(demandOf({ containers })).toMatchObject({ demand: { cpuMilli: 1750, memoryBytes: 2 ** 30 + 129e6 }, gpu: { count: 2 } })
  const initContainers = [{ ...asks({ cpu: '1', memory: '5M' }), restartPolicy: 'Always' }, asks({ cpu: '3' })]
  expect(demandOf({ containers, initContainers, overhead: { cpu: '10m' } }).demand).toEqual({
    cpuMilli: 4010,
    memoryBytes: 2 ** 30 + 134e6,
  })
  expect(demandOf({ containers, ...asks({ cpu: '8' }) }).demand.cpuMilli).toBe(8000)
})

test('the extender packs by what the API lists and reports, and counts its own choices before they are bound', LONG, async () => {
  const watches: ServerResponse[] = []
  let last = podOf('old', '1', 'c')
  const { api, signal } = await standIn(({ url = '' }, response) => {
    if (url.includes('watch=1')) return void watches.push(response.writeHead(200))
    const page = url.endsWith('continue=')
      ? { metadata: { continue: 'more' }, items: [] }
      : { metadata: { resourceVersion: '7' }, items: [last] }
    response.end(JSON.stringify(page))
  })
  let url = ''
  const output = { ...silent, record: (record: object) => void ('url' in record && (url = String(record.url))) }
  void serveExtender(api, { listen: { host: '127.0.0.1', port: 0 }, placer: { objectives: { packing: 1 } }, output, signal })
  await expect.poll(() => watches.length, WAIT).toBe(1)
  const post = (body: object) => fetch(`${url}/prioritize`, { method: 'POST', body: JSON.stringify(body) })
  const choose = async (name: string, cpu: string): Promise<string | undefined> => {
    const answer = await post({ Pod: podOf(name, cpu), Nodes: { items: ['c', 'b', 'a'].map(nodeOf) } })
    return ((await answer.json()) as { Host: string; Score: number }[]).find(({ Score }) => Score === 10)?.Host
  }
  expect([await choose('first', '2'), await choose('second', '2'), await choose('huge', '5')]).toEqual(['c', 'a', undefined])

  const changes = [
    { type: 'MODIFIED', object: podOf('second', '2', 'b') },
    { type: 'DELETED', object: podOf('first', '2', 'c') },
  ]
  watches[0]?.write(changes.map((change) => `${JSON.stringify(change)}\n`).join(''))
  await expect.poll(() => choose('third', '1'), WAIT).toBe('b')

  last = podOf('new', '1', 'a')
  watches[0]?.write('{"type":"ERROR","object":{"code":410}}\n')
  await expect.poll(() => watches.length, WAIT).toBe(2)
  expect(await choose('third', '1')).toBe('a')
  expect(await (await post({ Pod: last, NodeNames: ['a'] })).text()).toContain('set nodeCacheCapable to false')
})

test('the extender names a right that it lacks, and a wrong objective', async () => {
  const { url } = await standIn((_, response) => void response.writeHead(403).end('{"message":"pods is forbidden"}'))
  expect((await run('kube', 'extender', '--kube-api', url)).stderr).toMatch(/ERR_CLI_KUBE: GET \/api\/v1\/pods.*403: pods is forbidden/)
  expect((await run('kube', 'extender', '--kube-api', url.replace('http://', ''))).stderr).toMatch(/ERR_CLI_USAGE: .*write a URL/)
  expect(await run('kube', 'extender', '--kube-api', url, '--objectives', 'speed=1')).toMatchObject({ status: 2 })
  expect((await run('kube', 'node', '--secret', 'shop/join', '--kube-api', url)).stderr).toContain('a pod needs --node-id')
})

test('the first pod founds the cluster once, and another joins by a token that leaves the Secret', LONG, async () => {
  const data: Record<string, string | null> = {}
  const { api, signal } = await standIn(async (request, response) => {
    if (request.method === 'PATCH') Object.assign(data, ((await json(request)) as { data: object }).data)
    response.end(JSON.stringify({ data: Object.fromEntries(Object.entries(data).filter(([, value]) => value !== null)) }))
  })
  const home = await openHome()
  const pod = (nodeId: string) => ({ api, secret: '/secret', nodeId, identity: join(home, nodeId), address: '', signal, pollMs: 20 })
  const { identity } = pod('a')
  await obtainIdentity(pod('a'), 'lab')
  for (const file of ['.', ...(await readdir(identity))]) await chmod(join(identity, file), 0o770)
  await obtainIdentity(pod('a'), 'lab')
  await using server = await listen({ nodeId: 'a', ...(await readSecurity({ identity })), enroll: admitTo(identity, silent) })
  const stopped = new AbortController()
  const inviting = invitePods({ ...pod('a'), address: `127.0.0.1:${server.address.port}`, signal: stopped.signal })
  await obtainIdentity(pod('b'), undefined)
  expect(data['b']).toBeNull()
  using trust = await openTrustStore(pod('b').identity)
  expect(trust.list().members.map(({ nodeId, domain }) => `${nodeId} ${domain}`)).toEqual(['a trusted', 'b trusted'])

  const notices = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  onTestFinished(() => notices.mockRestore())
  await rm(pod('b').identity, { recursive: true })
  const rejoining = obtainIdentity({ ...pod('b'), signal: stopped.signal }, undefined).catch(() => undefined)
  await expect.poll(() => notices.mock.calls.join(), WAIT).toMatch(/NAME_TAKEN: .*run "dwcp trust revoke b"/)
  stopped.abort()
  await Promise.all([inviting, rejoining])

  await rm(identity, { recursive: true })
  const again = new AbortController()
  const waiting = obtainIdentity({ ...pod('a'), signal: again.signal }, 'lab')
  await expect.poll(() => data['a'], WAIT).toBe(btoa('asking'))
  again.abort(new Error('stopped'))
  await expect(waiting).rejects.toThrow('stopped')
  expect(hasAuthority(identity)).toBe(false)
})
