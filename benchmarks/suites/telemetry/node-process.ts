import { type DwcpNode, loadWorkload, startNode } from '@dwcp/core'
import { type Monitor, openMonitor } from '@dwcp/telemetry'
import { answerParent } from '../../harness/process.js'

let node: DwcpNode
let monitor: Monitor | undefined
let began = process.cpuUsage()

answerParent({
  async start(dataDirectory: string) {
    node = await startNode({ id: 'server', dataDirectory, plaintext: true })
    await node.run(await loadWorkload('kv'), { id: 'store' })
    return node.address.port
  },
  async begin(hasMetrics: boolean) {
    monitor = hasMetrics ? openMonitor(node) : undefined
    began = process.cpuUsage()
  },
  async end() {
    const { system, user } = process.cpuUsage(began)
    using ended = monitor
    const startMs = performance.now()
    const [, counted = 0] = /^dwcp_requests_total\{outcome="answered"\} (\d+)/m.exec((await ended?.pages['/metrics']())?.body ?? '') ?? []
    return { counted: Number(counted), cpuUs: system + user, scrapeMs: performance.now() - startMs }
  },
})
