// A control plane of Kubernetes without a kubelet, and a stand-in for that: it starts a container of a pod as a local process, in the root
// file system of the image, with its own processes and mounts. The ports are fixed, since the network belongs to this run alone.
import { generateKeyPairSync } from 'node:crypto'
import { chownSync, cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, vi } from 'vitest'
import { root } from '../workspace.mjs'
import { type Bench, type Started, WAIT, words } from './processes.ts'

interface ContainerSpec {
  readonly name: string
  readonly command?: readonly string[]
  readonly args?: readonly string[]
  readonly env?: readonly { name: string; valueFrom: { fieldRef: { fieldPath: string } } }[]
  readonly volumeMounts?: readonly { name: string; mountPath: string }[]
  readonly securityContext: { runAsUser: number; runAsGroup: number }
  readonly readinessProbe?: { exec: { command: readonly string[] } }
}

export interface Pod {
  readonly metadata: { name: string; namespace: string }
  readonly spec: {
    readonly serviceAccountName: string
    readonly containers: readonly ContainerSpec[]
    readonly volumes: readonly { name: string; configMap?: { name: string }; secret?: { secretName: string } }[]
  }
}

export interface Container extends Started {
  /** As `kubectl exec`. */
  exec(command: string, input?: string): Promise<string>
  probe(): Promise<string>
  signal(name: NodeJS.Signals): Promise<unknown[]>
}

interface Image {
  readonly rootfs: string
  readonly config: { Env: readonly string[]; Entrypoint: readonly string[]; WorkingDir: string }
}

const API_PORT = 26_443

export async function startControlPlane({ home, run, start }: Bench): Promise<void> {
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
  writeFileSync(join(home, 'sa.key'), privateKey.export({ type: 'pkcs1', format: 'pem' }))
  writeFileSync(join(home, 'tokens.csv'), 'test-token,admin,1,system:masters\n')
  const etcd = 'http://127.0.0.1:26379'
  start(
    words(`etcd --data-dir etcd --listen-client-urls ${etcd} --advertise-client-urls ${etcd} --listen-peer-urls http://127.0.0.1:26380`),
  )
  start(
    words(`kube-apiserver --etcd-servers ${etcd} --bind-address 127.0.0.1 --advertise-address 127.0.0.1 --endpoint-reconciler-type none
      --secure-port ${API_PORT} --cert-dir certs --token-auth-file tokens.csv --authorization-mode RBAC --service-account-key-file sa.key
      --service-account-signing-key-file sa.key --service-account-issuer https://localhost --service-cluster-ip-range 10.96.0.0/24
      --disable-admission-plugins ServiceAccount,TaintNodesByCondition`),
  )
  const config = {
    'current-context': 'test',
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'admin' } }],
    clusters: [{ name: 'test', cluster: { server: `https://127.0.0.1:${API_PORT}`, 'certificate-authority': 'certs/apiserver.crt' } }],
    users: [{ name: 'admin', user: { token: 'test-token' } }],
  }
  process.env['KUBECONFIG'] = join(home, 'kubeconfig')
  writeFileSync(join(home, 'kubeconfig'), JSON.stringify(config), { mode: 0o600 })
  await vi.waitFor(() => run(words('kubectl get --raw /readyz')), WAIT)
  const controllers = 'statefulset,disruption,deployment,replicaset'
  start(words(`kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --secure-port 0 --controllers ${controllers}`))
}

/** Builds the image. No base can be pulled here, so that is made of this Node, `env`, kube-scheduler, and their libraries. */
export async function buildImage({ home, run }: Bench): Promise<Image> {
  const base = join(home, 'base')
  const copy = (from: string, to: string): void => cpSync(from, join(base, 'root', to), { dereference: true })
  const programs = {
    '/usr/local/bin/node': process.execPath,
    '/usr/local/bin/kube-scheduler': (await run(['which', 'kube-scheduler'])).trim(),
    '/usr/bin/env': '/usr/bin/env',
  }
  for (const [to, from] of Object.entries(programs)) {
    copy(from, to)
    for (const [library] of (await run(['ldd', from]).catch(() => '')).matchAll(/(?<=\s)\/lib\S+/g)) copy(library, library)
  }
  writeFileSync(join(base, 'Dockerfile'), 'FROM scratch\nCOPY root /\n')
  writeFileSync(join(home, 'policy.json'), '{"default":[{"type":"insecureAcceptAnything"}]}')
  const buildah = (text: string): Promise<string> => run(words(`buildah --storage-driver vfs --root images --runroot images-run ${text}`))
  const local = '--signature-policy policy.json --pull=never --isolation chroot'
  await buildah(`build ${local} --tag base base`)
  await buildah(`build ${local} --tag dwcp --build-arg BASE=localhost/base ${join(root, 'deploy/image')}`)
  const container = (await buildah(`from ${local} localhost/dwcp`)).trim()
  return { rootfs: (await buildah(`mount ${container}`)).trim(), config: JSON.parse(await buildah(`inspect ${container}`)).OCIv1.config }
}

export const volumeOf = ({ home }: Bench, pod: string, volume: string): string => join(home, 'volumes', pod, volume)

/** Starts the container `name` of a pod, whose address is `ip`. Its /etc/hosts is the file `hosts` of the bench. */
export async function startContainer(bench: Bench, { rootfs, config }: Image, pod: Pod, name: string, ip: string): Promise<Container> {
  const spec = pod.spec.containers.find((one) => one.name === name)
  if (spec === undefined) throw new Error(`${pod.metadata.name} has no container ${name}`)
  const { runAsUser, runAsGroup } = spec.securityContext
  const fields: Record<string, string> = { 'metadata.name': pod.metadata.name, 'status.podIP': ip }
  const env = new Map(spec.env?.map((one) => [one.name, fields[one.valueFrom.fieldRef.fieldPath]]))
  env.set('KUBERNETES_SERVICE_HOST', '127.0.0.1').set('KUBERNETES_SERVICE_PORT', String(API_PORT))
  const command = [...(spec.command ?? config.Entrypoint), ...(spec.args ?? [])]
  const expanded = command.map((word) => word.replaceAll(/\$\((\w+)\)/g, (all, variable) => env.get(variable) ?? all))

  const mounts = await fillVolumes(bench, pod, spec)
  const files = { '/etc/hosts': join(bench.home, 'hosts'), '/dev/null': '/dev/null', '/dev/urandom': '/dev/urandom' }
  for (const path of [...Object.keys(mounts), '/proc', ...Object.keys(files).map(dirname)])
    mkdirSync(join(rootfs, path), { recursive: true })
  for (const path of Object.keys(files)) writeFileSync(join(rootfs, path), '', { flag: 'a' })
  const script = [
    `mount --bind -o ro ${rootfs} ${rootfs}`,
    `mount -t proc proc ${rootfs}/proc`,
    ...Object.entries({ ...mounts, ...files }).map(([path, source]) => `mount --bind ${source} ${rootfs}${path}`),
    'exec "$0" "$@"',
  ].join(' && ')
  const variables = [...config.Env, ...[...env].map((pair) => pair.join('='))]
  const inside = ['chroot', `--userspec=${runAsUser}:${runAsGroup}`, rootfs, '/usr/bin/env', '-i', '-C', config.WorkingDir, ...variables]
  const started = bench.start([...words('unshare --mount --pid --fork sh -c'), script, ...inside, ...expanded])
  const first = (): string => readFileSync(`/proc/${started.child.pid}/task/${started.child.pid}/children`, 'utf8').trim()
  await expect.poll(first, WAIT).not.toBe('')
  const pid = first()
  // The kernel forgets --kill-child when the user changes, so the container's first process gets the signals.
  started.child.kill = (signal) => started.child.exitCode === null && started.child.signalCode === null && process.kill(Number(pid), signal)
  const exec = (text: string, input = ''): Promise<string> =>
    bench.run([...words(`nsenter --target ${pid} --mount --pid`), ...inside, ...words(text)], { input })
  return {
    ...started,
    exec,
    probe: () => exec(spec.readinessProbe?.exec.command.join(' ') ?? ''),
    signal(signal) {
      started.child.kill(signal)
      return started.closed
    },
  }
}

/** @returns the folder of each volume and of the service account, by its path in the container */
async function fillVolumes(bench: Bench, { metadata, spec }: Pod, container: ContainerSpec): Promise<Record<string, string>> {
  const kubectl = (text: string): Promise<string> => bench.run(words(`kubectl --namespace ${metadata.namespace} ${text}`))
  const fill = (name: string, files: Record<string, string>, encoding: BufferEncoding = 'utf8'): string => {
    const folder = volumeOf(bench, metadata.name, name)
    mkdirSync(folder, { recursive: true })
    chownSync(folder, container.securityContext.runAsUser, container.securityContext.runAsGroup)
    for (const [file, text] of Object.entries(files)) writeFileSync(join(folder, file), text, encoding)
    return folder
  }
  const token = await kubectl(`create token ${spec.serviceAccountName}`)
  const account = { token, namespace: metadata.namespace, 'ca.crt': readFileSync(join(bench.home, 'certs/apiserver.crt'), 'utf8') }
  const mounts: Record<string, string> = { '/var/run/secrets/kubernetes.io/serviceaccount': fill('account', account) }
  for (const { name, mountPath } of container.volumeMounts ?? []) {
    const { configMap, secret } = spec.volumes.find((volume) => volume.name === name) ?? {}
    const source = configMap ? `configmap/${configMap.name}` : secret && `secret/${secret.secretName}`
    mounts[mountPath] = fill(name, source ? JSON.parse(await kubectl(`get ${source} -o json`)).data : {}, secret ? 'base64' : 'utf8')
  }
  return mounts
}
