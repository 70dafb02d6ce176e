import type { Control } from '@dwcp/control'
import type { DwcpNode } from '@dwcp/core'
import type { NodeTrust } from '@dwcp/core/security'
import { isDwcpError } from '@dwcp/interface'

interface Parts {
  readonly nodeNamed: (id: string) => DwcpNode
  readonly controls: ReadonlyMap<string, Control>
  readonly trustStores: ReadonlyMap<string, NodeTrust>
  readonly entryOf: (folder: string) => string
}

interface Monitor {
  readonly pages: Readonly<Record<'/metrics', () => Promise<{ readonly status: number; readonly body: string }>>>
}

/** A question about one thing, to the node `id`. */
interface About {
  readonly id: string
  readonly name: string
}

/** A turn of the event loop is measured between two looks, so it may seem longer by this. */
const LOOK_MS = 5
/** What `dwcp fleet` asks for when it prints to a terminal. */
const TERMINAL_PAGE = { limit: 20 }

function threadMs(): number {
  const { system, user } = process.threadCpuUsage()
  return (system + user) / 1000
}

/** What the process of a real node answers among stand-ins. */
export function nodeMethods({ controls, entryOf, nodeNamed, trustStores }: Parts): Readonly<Record<string, (argument: never) => unknown>> {
  let monitor: Monitor | undefined
  let looks: NodeJS.Timeout | undefined
  let longestMs = 0
  return {
    async openMonitor(id: string) {
      const { openMonitor }: { openMonitor: (node: DwcpNode, options: object) => Monitor } = await import(entryOf('telemetry'))
      monitor = openMonitor(nodeNamed(id), { control: controls.get(id) })
    },
    /** @returns the processor time of the main thread. */
    async scrape() {
      const beganMs = threadMs()
      const page = await monitor?.pages['/metrics']()
      if (page?.status !== 200) throw new Error(`/metrics has answered ${page?.status}: ${page?.body}`)
      return threadMs() - beganMs
    },
    async fleetBytes(id: string) {
      const { operations } = nodeNamed(id)
      // The command asks a build without pages for all, too.
      const askForAll = (error: unknown): Promise<unknown> =>
        isDwcpError(error, 'ERR_CORE_OPERATION') ? operations.call('fleet') : Promise.reject(error)
      return Buffer.byteLength(JSON.stringify(await operations.call('fleet', TERMINAL_PAGE).catch(askForAll)))
    },
    watchTurns() {
      let lastMs = threadMs()
      looks = setInterval(() => {
        const nowMs = threadMs()
        longestMs = Math.max(longestMs, nowMs - lastMs)
        lastMs = nowMs
      }, LOOK_MS)
    },
    longestTurnMs() {
      clearInterval(looks)
      return longestMs
    },
    member: ({ id, name }: About) => nodeNamed(id).fleet.nodes(name)[0],
    countAlive: ({ id }: { id: string }) =>
      nodeNamed(id)
        .fleet.nodes()
        .filter(({ state }) => state === 'alive').length,
    countGone: ({ id, ids }: { id: string; ids: string[] }) =>
      ids.filter((one) => nodeNamed(id).fleet.nodes(one)[0]?.state === 'gone').length,
    countWorkloads: ({ id, prefix, status }: { id: string; prefix: string; status?: string }) =>
      nodeNamed(id)
        .fleet.workloads()
        .filter((one) => one.id.startsWith(prefix) && one.status === (status ?? one.status)).length,
    countAdmitted: ({ id }: { id: string }) => trustStores.get(id)?.list().members.length,
    raise: ({ id, name }: About) => nodeNamed(id).programs.call({ workload: name }, 'raise', [1]),
    put: async ({ id, name }: About) => void (await (await nodeNamed(id).kv).put(name, name)),
    has: async ({ id, name }: About) => (await (await nodeNamed(id).kv).get(name)) !== undefined,
    residentBytes: () => process.memoryUsage.rss(),
  }
}
