import { resolve } from 'node:path'
import { disposable, LinkedAbort } from '@dwcp/base'
import type { Command } from '../../command.js'
import { NODE_PORT, type NodeFlags, nodeFlags, startForeground } from '../../daemon/commands.js'
import { usageError } from '../../errors.js'
import { parseAddress, parsePairs } from '../../terminal/flag-values.js'
import { listenForInterruption } from '../../terminal/interruption.js'

interface ApiFlag {
  readonly kubeApi?: string
}

interface ExtenderFlags extends ApiFlag {
  readonly listen: string
  readonly objectives?: Readonly<Record<string, string>>
}

const API_FLAG = ['--kube-api <url>', 'the address of "kubectl proxy" (default: the API of this pod, with its service account)'] as const

export function addKubeCommand(program: Command): void {
  const kube = program
    .command('kube')
    .summary('run in Kubernetes, and advise its scheduler')
    .description('The commands that the Helm chart starts (docs/operating/deploy-on-kubernetes-or-aws.md).')
  nodeFlags(kube.command('node'))
    .description(
      'Runs a node in a pod, as "dwcp node" does. The first name of --group makes the authority, and the other pods join by tokens that pass through a Secret. A pod that is not in --group waits for "dwcp cluster add".',
    )
    .requiredOption('--secret <namespace/name>', 'the Secret for the tokens, which the pod must be allowed to get and patch')
    .option(...API_FLAG)
    .action(runPod)
  kube
    .command('extender')
    .description('Serves kube-scheduler as an extender with the verb "prioritize". The node that the placer chooses gets the top score.')
    .option('--listen <host:port>', 'the address for the scheduler; whoever reaches it can call it', '127.0.0.1:7490')
    .parsed('--objectives <weights>', 'what makes a node good, such as packing=1,cost=1 (default: those of the placer)', parsePairs)
    .option(...API_FLAG)
    .jsonLines()
    .action(runExtender)
}

async function runPod(flags: NodeFlags & ApiFlag & { readonly secret: string }): Promise<void> {
  const { advertise: address, cluster = 'dwcp', group, identity, nodeId, postQuantum } = flags
  const [, namespace, name] = /^([\w.-]+)\/([\w.-]+)$/.exec(flags.secret) ?? []
  if (name === undefined) throw usageError(`--secret ${flags.secret}: write namespace/name`)
  if (nodeId === undefined || identity === undefined || group === undefined || typeof address !== 'string')
    throw usageError('a pod needs --node-id, --identity, --group and --advertise')
  parseAddress(address, '--advertise')
  const [{ KubeApi }, { firstMembersOf, invitePods, obtainIdentity }] = await Promise.all([
    import('./kube-api.js'),
    import('./pod-identity.js'),
  ])
  using interruption = listenForInterruption()
  using ended = new LinkedAbort(interruption)
  using _ended = disposable(() => ended.abort())
  const { signal } = ended
  const secret = `/api/v1/namespaces/${namespace}/secrets/${name}`
  const api = new KubeApi(flags.kubeApi, signal)
  const pod = { api, secret, nodeId, identity: resolve(identity), address, signal, ...(postQuantum && { postQuantum }) }
  await obtainIdentity(pod, nodeId === group[0] ? cluster : undefined)
  signal.throwIfAborted()
  void invitePods(pod)
  // All pods of a StatefulSet get the same flags.
  const peer = Object.fromEntries(Object.entries(flags.peer).filter(([id]) => id !== nodeId))
  await startForeground({ ...flags, peer, group: firstMembersOf(pod, group) }, NODE_PORT)
}

async function runExtender({ kubeApi, listen, objectives }: ExtenderFlags, { output }: Command): Promise<void> {
  const [{ KubeApi }, { serveExtender }] = await Promise.all([import('./kube-api.js'), import('./extender.js')])
  using signal = listenForInterruption()
  const placer = objectives
    ? { objectives: Object.fromEntries(Object.entries(objectives).map(([name, weight]) => [name, Number(weight)])) }
    : {}
  await serveExtender(new KubeApi(kubeApi, signal), { listen: parseAddress(listen, '--listen'), placer, output, signal })
}
