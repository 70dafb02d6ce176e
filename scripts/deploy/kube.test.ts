// The tests of this file build on each other, as the steps of the guide do.
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { readJson, root } from '../workspace.mjs'
import { buildImage, type Container, type Pod, startContainer, startControlPlane, volumeOf } from './cluster.ts'
import { openBench, WAIT, words } from './processes.ts'

const CHART = join(root, 'deploy', 'chart')
const bench = openBench()
const helm = (text: string): Promise<string> => bench.run(words(`helm ${text}`))
const kubectl = (text: string, input = ''): Promise<string> => bench.run(words(`kubectl ${text}`), { input })
const names = async (kind: string): Promise<string[]> => words(await kubectl(`get ${kind} -o jsonpath={.items[*].metadata.name}`))
const addresses = new Map<string, string>()
const containers = new Map<string, Container>()
let image: Awaited<ReturnType<typeof buildImage>>
let starts = 0

function pod(index: number): Container {
  const container = containers.get(`dwcp-${index}`)
  if (container === undefined) throw new Error(`dwcp-${index} was not started`)
  return container
}

/** Starts a pod of the StatefulSet at a new address, and publishes its name as the headless Service would. */
async function startPod(index: number): Promise<void> {
  const name = `dwcp-${index}`
  await expect.poll(() => names('pods'), WAIT).toContain(name)
  const found: Pod & { spec: { hostname: string; subdomain: string } } = JSON.parse(await kubectl(`get pod ${name} -o json`))
  const ip = `127.0.1.${++starts + 10}`
  addresses.set(`${found.spec.hostname}.${found.spec.subdomain}.default.svc.cluster.local`, ip)
  writeFileSync(join(bench.home, 'hosts'), [...addresses].map(([host, address]) => `${address} ${host}\n`).join(''))
  containers.set(name, await startContainer(bench, image, found, 'node', ip))
}

const isReady = (index: number): Promise<void> =>
  expect
    .poll(
      () =>
        pod(index)
          .probe()
          .catch((error) => `${error}\n${pod(index).printed()}`),
      WAIT,
    )
    .toMatch(/^dwcp-\d leads/)

beforeAll(async () => {
  ;[image] = await Promise.all([buildImage(bench), startControlPlane(bench)])
  await kubectl('label namespace default pod-security.kubernetes.io/enforce=restricted')
})

test('the API server accepts each object of the chart, with all options, and would refuse a misspelt field', async () => {
  const all =
    'scheduler.enabled=true,scheduler.objectives=cost=1,postQuantum=true,api.tlsSecret=web,storage.className=fast,extraArgs={--log,json}'
  await helm(`lint --strict ${CHART} --set ${all} --kube-version 1.34.0`)
  const rendered = await helm(`template dwcp ${CHART} --set ${all}`)
  expect(rendered).toContain(`image: "dwcp:${readJson(join(root, 'packages/cli/package.json')).version}"`)
  const check = (text: string): Promise<string> => kubectl('apply --dry-run=server --validate=strict -f -', text)
  expect(await check(rendered)).toContain('statefulset.apps/dwcp created')
  await expect(check(rendered.replace('serviceName', 'serviceNam'))).rejects.toThrow('unknown field')
})

test('one command makes three pods under the restricted profile, whose commands form a group with TLS', async () => {
  await helm(`install dwcp ${CHART}`)
  await expect.poll(() => names('pvc'), WAIT).toEqual(['data-dwcp-0', 'data-dwcp-1', 'data-dwcp-2'])
  await startPod(2)
  await expect.poll(pod(2).printed, WAIT).toContain('waiting for a join token')
  await expect(pod(2).probe()).rejects.toThrow('ERR_CLI_NO_NODE')
  await startPod(0)
  await startPod(1)
  for (const index of [0, 1, 2]) await isReady(index)
  await pod(1).exec('dwcp kv put colour red')
  expect(await pod(2).exec('dwcp kv get colour')).toContain('red')
  expect(await pod(0).exec('dwcp ps')).toContain('tls1.3')
  expect(pod(0).printed()).not.toMatch(/dwcp-join-1|addon/)
  expect(Object.keys(JSON.parse(await kubectl('get secret dwcp-join -o json')).data)).toEqual(['.founded'])
  await expect(kubectl('auth can-i list secrets --as system:serviceaccount:default:dwcp')).rejects.toThrow(/no\n$/)
})

test('the disruption budget lets one pod be evicted, and not a second', async () => {
  const ready = JSON.stringify({ status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] } })
  const allowed = (): Promise<string> => kubectl('get pdb dwcp -o jsonpath={.status.disruptionsAllowed}')
  for (const index of [0, 1, 2]) await kubectl(`patch pod dwcp-${index} --subresource status --patch ${ready}`)
  await expect.poll(allowed, WAIT).toBe('1')
  const evict = (name: string): Promise<string> =>
    kubectl(
      `create --raw /api/v1/namespaces/default/pods/${name}/eviction -f -`,
      JSON.stringify({ apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } }),
    )
  await evict('dwcp-2')
  await expect(evict('dwcp-1')).rejects.toThrow('disruption budget')
})

test('a pod that is stopped moves its workload away, and pods come back at new addresses with volumes that fsGroup has opened', async () => {
  await pod(2).exec('dwcp start hash-chain --id chain --durable')
  expect(await pod(2).signal('SIGTERM')).toEqual([0, null])
  await expect.poll(() => pod(0).exec('dwcp fleet'), WAIT).toMatch(/chain .*dwcp-[01]/)
  await pod(0).signal('SIGKILL')
  for (const index of [0, 2]) {
    await bench.run(words(`chmod -R g+rwX ${volumeOf(bench, `dwcp-${index}`, 'data')}`))
    await startPod(index)
  }
  for (const index of [0, 1, 2]) await isReady(index)
  expect(await pod(0).exec('dwcp kv get colour')).toContain('red')
})

test('a further pod joins and is added, with the API and the post-quantum exchange, and the founders cannot change', async () => {
  await bench.run(
    words('openssl req -x509 -newkey ed25519 -nodes -keyout web.key -out web.crt -subj /CN=web -addext subjectAltName=DNS:web'),
  )
  await kubectl('create secret tls web --cert web.crt --key web.key')
  await expect(helm(`upgrade dwcp ${CHART} --set replicas=4,founders=4`)).rejects.toThrow('founders cannot change')
  await helm(`upgrade dwcp ${CHART} --set replicas=4,postQuantum=true,api.tlsSecret=web`)
  expect(await kubectl('get secret dwcp-join -o json')).toContain('".founded"')
  await startPod(3)
  await expect.poll(pod(3).printed, WAIT).toContain('the API is at')
  const leader = Number(/^dwcp-(\d) leads/.exec(await pod(1).probe())?.[1])
  await pod(leader).exec('dwcp cluster add dwcp-3')
  await isReady(3)
  expect(await pod(3).exec('dwcp ps')).toContain('tls1.3 X25519MLKEM768')
  // The Node of this test may lack the exchange, so that of the image asks.
  const script = `require('https').get({host:'127.0.1.${starts + 10}',port:7480,path:'/readyz',servername:'web',ca:require('fs').readFileSync('/tls/tls.crt')},(answer)=>console.log(answer.resume().statusCode))`
  expect(await pod(3).exec('node', script)).toBe('200\n')
})

test('the first pod loses its volume, makes no second authority, and is admitted again by another holder', async () => {
  await pod(1).exec('dwcp trust add -', await pod(0).exec('dwcp trust share dwcp-1'))
  await pod(0).signal('SIGKILL')
  rmSync(volumeOf(bench, 'dwcp-0', 'data'), { recursive: true })
  await startPod(0)
  await expect.poll(pod(0).printed, WAIT).toContain('ERR_SECURITY_NAME_TAKEN')
  await pod(1).exec('dwcp trust revoke dwcp-0')
  await isReady(0)
  expect(await pod(0).exec('dwcp kv get colour')).toContain('red')
  for (const container of containers.values()) await container.signal('SIGKILL')
})

test('the scheduler of the chart binds pods where the placer chose, and goes on without the extender', async () => {
  await helm(`upgrade dwcp ${CHART} --reuse-values --set scheduler.enabled=true,scheduler.objectives=packing=1`)
  await kubectl('create namespace shop')
  const create = (object: object): Promise<string> => kubectl('create -f -', JSON.stringify({ apiVersion: 'v1', ...object }))
  const room = { cpu: '4', memory: '8Gi', pods: '100' }
  for (const name of ['a', 'b', 'c']) await create({ kind: 'Node', metadata: { name }, status: { capacity: room, allocatable: room } })
  const job = (name: string, more = {}): object => {
    const container = { name, image: 'job', resources: { requests: { cpu: '1', memory: '1Gi' } } }
    return {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name, namespace: 'shop' },
      spec: { schedulerName: 'dwcp', containers: [container], ...more },
    }
  }
  await create(job('old', { nodeName: 'b' }))
  const schedulers = async (): Promise<Pod[]> =>
    JSON.parse(await kubectl('get pods -l app.kubernetes.io/name=dwcp-scheduler -o json')).items
  await expect.poll(schedulers, WAIT).toHaveLength(1)
  const [found] = (await schedulers()) as [Pod]
  const extender = await startContainer(bench, image, found, 'extender', '127.0.0.1')
  await expect.poll(extender.printed, WAIT).toContain('the extender is at')
  await startContainer(bench, image, found, 'scheduler', '127.0.0.1')

  const bound = async (): Promise<string> => words(await kubectl('get pods -n shop -o jsonpath={.items[*].spec.nodeName}')).join('')
  await create({ kind: 'List', items: [1, 2, 3, 4, 5].map((number) => job(`p${number}`)) })
  // By itself the scheduler spreads pods, as the last one shows.
  await expect.poll(bound, WAIT).toBe('bbbbaa')
  expect(extender.printed()).toContain('shop/p1: b\nshop/p2: b\nshop/p3: b\nshop/p4: a\nshop/p5: a\n')
  expect(await extender.signal('SIGTERM')).toEqual([0, null])
  await create(job('p6'))
  await expect.poll(bound, WAIT).toBe('bbbbaac')
})
