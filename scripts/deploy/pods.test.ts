// The chart under a real kubelet. The tests of this file build on each other, and one load runs through all of them.
import { accessSync, constants, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { root } from '../workspace.mjs'
import { type Api, call, LEDGER, LedgerLoad } from './ledger-load.ts'
import { openBench, words } from './processes.ts'

interface Pod {
  readonly metadata: { readonly name: string; readonly uid: string }
  readonly status: { readonly containerStatuses?: readonly { ready: boolean; restartCount: number; containerID: string; image: string }[] }
}

const CHART = join(root, 'deploy', 'chart')
const PODS = ['dwcp-0', 'dwcp-1', 'dwcp-2']
const LEDGERS = ['ledger-0', 'ledger-1', 'ledger-2']
const SPECS = [
  { kind: 'workload', name: 'ledger', program: '/tmp/ledger.ts', count: LEDGERS.length },
  { kind: 'workload', name: 'volatile', program: '/tmp/ledger.ts', durable: false },
]
const SLOW = { timeout: 300_000, interval: 2000 }

const bench = openBench()
const run = (text: string, input = ''): Promise<string> => bench.run(words(text), { input })
const dwcp = (pod: string, text: string, input = ''): Promise<string> => run(`kubectl exec -i ${pod} -- dwcp ${text}`, input)
const pods = async (): Promise<Pod[]> => JSON.parse(await run('kubectl get pods -o json')).items
const containerOf = (pod: Pod | undefined) => pod?.status.containerStatuses?.[0]
let api: Api
let loads: LedgerLoad[] = []

/** Moves the first of these workloads to a pod, unless one of them runs there. The loop may be moving it, so this tries again. */
async function runOn(pod: string, names = LEDGERS): Promise<void> {
  await vi.waitFor(async () => {
    const { workloads }: { workloads: { id: string; node: string }[] } = JSON.parse(await dwcp(pod, 'fleet --json'))
    const found = workloads.filter(({ id }) => names.includes(id))
    if (!found.some(({ node }) => node === pod)) await dwcp(found[0]?.node ?? pod, `migrate ${found[0]?.id} --to ${pod}`)
  }, SLOW)
}

/** Waits until all pods are ready, none of which has crashed, and the fleet has no problem. */
async function awaitHealth(count = PODS.length): Promise<void> {
  await expect.poll(async () => (await pods()).filter((pod) => containerOf(pod)?.ready), SLOW).toHaveLength(count)
  await vi.waitFor(() => dwcp('dwcp-1', 'fleet --check'), SLOW)
  expect((await pods()).filter((pod) => containerOf(pod)?.restartCount !== 0)).toEqual([])
}

/** Runs a step that must replace these pods and no others, and must cost no answer. */
async function replacing(names: readonly string[], step: () => Promise<unknown>): Promise<void> {
  const old = (await pods()).map(({ metadata }) => metadata.uid)
  const replaced = async (): Promise<string[]> =>
    (await pods()).filter(({ metadata }) => !old.includes(metadata.uid)).map(({ metadata }) => metadata.name)
  await step()
  await expect.poll(replaced, SLOW).toEqual(names)
  await awaitHealth()
  await expectAllAnswers(names.join(', '))
}

async function expectAllAnswers(label: string): Promise<void> {
  const verdicts = await Promise.all(loads.map((load) => load.judge()))
  const answers = verdicts.reduce((sum, verdict) => sum + verdict.answers, 0)
  const longestMs = Math.max(...verdicts.map((verdict) => verdict.longestMs))
  console.log(`${label}: ${answers} answers so far, and the slowest call of this step took ${(longestMs / 1000).toFixed(1)} s`)
  expect(verdicts).toMatchObject(LEDGERS.map(() => ({ lost: [], doubled: [] })))
}

/** There is no kube-proxy, so the callers follow the ready endpoints of the Service by themselves. */
function followEndpoints(): () => readonly string[] {
  const template = '{{range .endpoints}}{{if .conditions.ready}}{{index .addresses 0}} {{end}}{{end}}{{"\\n"}}'
  const watch = words('kubectl get endpointslices --selector kubernetes.io/service-name=dwcp-api --watch --output go-template --template')
  const { child, printed } = bench.start([...watch, template])
  return () => {
    if (child.exitCode !== null) throw new Error(`kubectl has stopped watching the endpoints: ${printed()}`)
    return printed().split('\n').at(-2)?.match(/\S+/g) ?? []
  }
}

test('the cluster has no route out, and can write neither /etc, nor a cgroup, nor a sysctl of the whole kernel', async () => {
  expect(words(await run('ip -4 route'))[0]).toBe('10.88.0.0/24')
  expect(await run('ip route show table all')).not.toMatch(/default|via/)
  const cgroups = readFileSync('/proc/mounts', 'utf8').match(/(?<= )\/sys\/fs\/cgroup\S*/g) ?? []
  expect(cgroups).not.toEqual([])
  for (const path of [...cgroups, '/etc', '/proc/sys/vm/swappiness', '/proc/sys/kernel/pid_max', '/proc/sys/fs/file-max'])
    expect(() => accessSync(path, constants.W_OK), path).toThrow('EROFS')
})

test('the chart makes three pods under the restricted profile, which stay in the cgroups of this command', async () => {
  await run('kubectl label namespace default pod-security.kubernetes.io/enforce=restricted')
  await run('openssl req -x509 -newkey ed25519 -nodes -keyout api.key -out api.crt -subj /CN=api -addext subjectAltName=DNS:api')
  await run('kubectl create secret tls api --cert api.crt --key api.key')
  await run(`helm install dwcp ${CHART} --set image=localhost/dwcp:1,api.tlsSecret=api`)
  await awaitHealth()
  await dwcp('dwcp-1', 'trust add -', await dwcp('dwcp-0', 'trust share dwcp-1'))
  const all = await bench.run(['sh', '-c', 'cat /proc/[0-9]*/cgroup 2> /dev/null | sort -u'])
  expect(words(all).sort()).toEqual(words(readFileSync('/proc/self/cgroup', 'utf8')).sort())
})

test('a class is declared in a pod, and answers in each pod without flags, and through the API', async () => {
  await run('kubectl exec -i dwcp-0 -- tee /tmp/ledger.ts', LEDGER)
  await dwcp('dwcp-0', 'apply - --wait', JSON.stringify(SPECS))
  for (const [index, pod] of PODS.entries()) expect(await dwcp(pod, `call ledger-0 append -- -${index + 1}`)).toBe(`${index}\n`)
  const token = (await dwcp('dwcp-0', 'token create --role caller --name load')).trim()
  api = { addresses: followEndpoints(), ca: readFileSync(join(bench.home, 'api.crt'), 'utf8'), token }
  loads = LEDGERS.map((name) => new LedgerLoad(api, name))
  await expectAllAnswers('no pod')
})

test.each(PODS)('no answer is lost or doubled when %s is deleted while it runs a ledger', async (pod) => {
  await runOn(pod)
  await replacing([pod], () => run(`kubectl delete pod ${pod}`))
})

test('none is when all pods are deleted at once, whereas the oracle reports the losses of a ledger that is not durable', async () => {
  const volatile = new LedgerLoad(api, 'volatile')
  const before = await volatile.judge()
  expect(before.lost).toEqual([])
  await replacing(PODS, () => run(`kubectl delete pod ${PODS.join(' ')}`))
  expect((await volatile.judge()).lost.length).toBeGreaterThanOrEqual(before.answers)
  // The second control is a call that is repeated without its idempotency key.
  for (const _ of [1, 2]) await call(api, 'volatile', 'append', [-1])
  expect((await volatile.judge()).doubled).toContain(-1)
  await volatile.stop()
})

test('none is when the pod that made the authority loses its volume without warning, and is replaced as the guide says', async () => {
  await dwcp('dwcp-1', 'apply - --wait', JSON.stringify({ kind: 'workload', name: 'single', program: 'kv', replicas: 0 }))
  await runOn('dwcp-0', ['single'])
  await runOn('dwcp-0')
  await replacing(['dwcp-0'], async () => {
    // A frozen node hands nothing over when its pod is deleted.
    const container = containerOf((await pods())[0])?.containerID.replace('containerd://', '')
    await run(`ctr --namespace k8s.io tasks kill --signal SIGSTOP ${container}`)
    await run('kubectl delete pvc data-dwcp-0 --wait=false')
    await run('kubectl delete pod dwcp-0 --now')
    await expect.poll(() => run('kubectl logs dwcp-0'), SLOW).toContain('run "dwcp trust revoke dwcp-0"')
    await dwcp('dwcp-1', 'trust revoke dwcp-0')
    // What had no other copy must not begin anew unnoticed.
    await expect.poll(() => dwcp('dwcp-0', 'ps'), SLOW).toMatch(/single +failed/)
    await expect.poll(() => dwcp('dwcp-1', 'fleet'), SLOW).toContain('single has failed')
    await dwcp('dwcp-0', 'end single')
  })
  await dwcp('dwcp-0', 'trust add -', await dwcp('dwcp-1', 'trust share dwcp-0'))
  await expect.poll(() => dwcp('dwcp-1', 'explain single'), SLOW).toContain('single: running')
})

test('none is while an upgrade of the chart replaces one pod after the other', async () => {
  await run('ctr --namespace k8s.io images tag localhost/dwcp:1 localhost/dwcp:2')
  await replacing(PODS, async () => {
    await run(`helm upgrade dwcp ${CHART} --reuse-values --set image=localhost/dwcp:2`)
    await run('kubectl rollout status statefulset dwcp --timeout 8m')
  })
  expect(words(await run('kubectl get pods -o jsonpath={..spec.containers[*].image}'))).toEqual(PODS.map(() => 'localhost/dwcp:2'))
})

test('none is while a fourth pod is added, gets a ledger, and is taken away again', async () => {
  // On a busy host the leader may change between the two commands.
  const onLeader = (text: string): Promise<string> =>
    vi.waitFor(async () => dwcp(JSON.parse(await dwcp('dwcp-1', 'cluster status --json')).leader, text), SLOW)
  await run(`helm upgrade dwcp ${CHART} --reuse-values --set replicas=4`)
  await expect.poll(() => run('kubectl logs dwcp-3'), SLOW).toContain('listens on')
  await onLeader('cluster add dwcp-3')
  await awaitHealth(4)
  await runOn('dwcp-3')
  await dwcp('dwcp-3', 'drain')
  await onLeader('cluster remove dwcp-3')
  await run(`helm upgrade dwcp ${CHART} --reuse-values --set replicas=3`)
  await expect.poll(pods, SLOW).toHaveLength(3)
  await run('kubectl delete pvc data-dwcp-3')
  await dwcp('dwcp-0', 'trust revoke dwcp-3')
  await awaitHealth()
  await expectAllAnswers('dwcp-3')
})

test('none is when the chart is uninstalled, and installed again', async () => {
  await replacing(PODS, async () => {
    await run('helm uninstall dwcp')
    await expect.poll(pods, SLOW).toEqual([])
    await run(`helm install dwcp ${CHART} --set image=localhost/dwcp:2,api.tlsSecret=api`)
  })
  await Promise.all(loads.map((load) => load.stop()))
})
