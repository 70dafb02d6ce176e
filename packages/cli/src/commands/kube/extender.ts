import { once } from 'node:events'
import { createServer, type IncomingMessage } from 'node:http'
import { isRecord, messageOf, sleepUntilAborted, writeAddress } from '@dwcp/base'
import { createPlacer, type PlacerOptions } from '@dwcp/core/placement'
import { type Address, type FleetTask, systemClock } from '@dwcp/interface'
import { usageError } from '../../errors.js'
import { type Output, printNotice } from '../../terminal/output.js'
import { type KubeApi, readJson } from './kube-api.js'
import { type KubeNode, type KubePod, nodeOf, taskOf } from './pod-demand.js'

interface ExtenderOptions {
  readonly listen: Address
  readonly placer: PlacerOptions
  readonly output: Output
  readonly signal: AbortSignal
}

interface PodList {
  readonly metadata: { readonly resourceVersion: string; readonly continue?: string }
  readonly items: readonly KubePod[]
}

/** A watch reports a pod that has ended as deleted, since it leaves this selection. */
const PODS = '/api/v1/pods?fieldSelector=status.phase!%3DSucceeded,status.phase!%3DFailed'
const MAX_SCORE = 10
const EXAMPLES_MAX = 1000
const RETRY_MS = 1000

/** The only other event says that the watch has fallen behind. */
const isPodChange = (event: unknown): event is { type: string; object: KubePod } => isRecord(event) && event['type'] !== 'ERROR'

/** What each node runs. The scheduler's requests do not say that. */
class BoundPods {
  byUid = new Map<string, { readonly node: string; readonly task: FleetTask }>()

  /** @returns the version from which to watch */
  async list(api: KubeApi): Promise<string> {
    const listed = new BoundPods()
    let page: PodList | undefined
    do {
      page = await api.call<PodList>(`${PODS}&limit=500&continue=${encodeURIComponent(page?.metadata.continue ?? '')}`)
      for (const pod of page.items) listed.set(pod, pod.spec.nodeName)
    } while (page.metadata.continue)
    this.byUid = listed.byUid
    return page.metadata.resourceVersion
  }

  async follow(api: KubeApi, first: string, signal: AbortSignal): Promise<void> {
    for (let version: string | undefined = first; !signal.aborted; version = undefined) {
      try {
        for await (const change of api.watch(`${PODS}&resourceVersion=${version ?? (await this.list(api))}`)) {
          if (!isPodChange(change)) break
          const { type, object } = change
          if (type === 'DELETED') this.byUid.delete(object.metadata.uid)
          else this.set(object, object.spec.nodeName)
        }
      } catch (error) {
        if (!signal.aborted) printNotice(`dwcp: the pods are not followed: ${messageOf(error)}`)
      }
      await sleepUntilAborted(systemClock, RETRY_MS, signal)
    }
  }

  set(pod: KubePod, node: string | undefined): void {
    if (node !== undefined) this.byUid.set(pod.metadata.uid, { node, task: taskOf(pod) })
  }
}

/** Answers the `prioritize` calls of kube-scheduler until the signal aborts. @throws `ERR_CLI_KUBE` if the pods cannot be listed. */
export async function serveExtender(api: KubeApi, options: ExtenderOptions): Promise<void> {
  const { listen, output, signal } = options
  try {
    createPlacer(options.placer)
  } catch (error) {
    throw usageError(`--objectives: ${messageOf(error)}`, error)
  }
  const pods = new BoundPods()
  const version = await pods.list(api)
  const server = createServer((request, response) => {
    prioritize(request, pods, options).then(
      (scores) => response.setHeader('content-type', 'application/json').end(JSON.stringify(scores)),
      (error: unknown) => response.writeHead(400, { 'content-type': 'text/plain' }).end(messageOf(error)),
    )
  })
  await once(server.listen(listen.port, listen.host), 'listening')
  const bound = server.address()
  const url = `http://${writeAddress({ ...listen, ...(typeof bound === 'object' && { port: bound?.port ?? 0 }) })}`
  output.tell(`the extender is at ${url}, and knows ${pods.byUid.size} pods`, { event: 'listening', url })
  await pods.follow(api, version, signal)
  server.close().closeAllConnections()
}

async function prioritize(request: IncomingMessage, pods: BoundPods, { output, placer: options }: ExtenderOptions): Promise<object[]> {
  if (request.method !== 'POST' || request.url !== '/prioritize') throw new Error('only POST /prioritize is served')
  const { Pod: pod, Nodes: nodes } = await readJson<{ Pod?: KubePod; Nodes?: { items: readonly KubeNode[] } }>(request)
  if (!pod || !nodes) throw new Error('the request needs "Pod" and "Nodes": set nodeCacheCapable to false')
  pods.byUid.delete(pod.metadata.uid)
  const tasks = new Map(nodes.items.map(({ metadata }): [string, FleetTask[]] => [metadata.name, []]))
  for (const { node, task } of pods.byUid.values()) tasks.get(node)?.push(task)
  const placer = createPlacer({ ...options, workload: [...[...tasks.values()].flat().slice(-EXAMPLES_MAX), taskOf(pod)] })
  const fleet = placer.fleet()
  // The scheduler's order varies, and of equal nodes the first wins.
  for (const node of nodes.items.toSorted((one, other) => (one.metadata.name < other.metadata.name ? -1 : 1)))
    fleet.upsert(nodeOf(node, tasks.get(node.metadata.name) ?? []))
  const decision = placer.place(taskOf(pod), fleet)
  const chosen = 'node' in decision ? decision.node : undefined
  // The scheduler asks for the next pod before this one is bound. The watch corrects a choice that it has overruled.
  pods.set(pod, chosen)
  const name = `${pod.metadata.namespace}/${pod.metadata.name}`
  output.tell(`${name}: ${chosen ?? 'no preference'}`, { event: 'decision', pod: name, ...decision })
  return [...tasks.keys()].map((Host) => ({ Host, Score: Host === chosen ? MAX_SCORE : 0 }))
}
