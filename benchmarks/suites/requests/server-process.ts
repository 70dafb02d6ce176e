import { once } from 'node:events'
import { createServer } from 'node:http'
import { answerParent } from '../../harness/process.js'

answerParent({
  async dwcp(dataDirectory: string) {
    const { loadWorkload, startNode } = await import('@dwcp/core')
    const node = await startNode({ id: 'server', dataDirectory, plaintext: true })
    await node.run(await loadWorkload('kv'), { id: 'store' })
    return node.address.port
  },
  async 'node:http'() {
    const entries = new Map<string | undefined, Buffer>()
    const server = createServer({ keepAliveTimeout: 600_000 }, (request, response) => {
      if (request.method === 'GET') return void response.end(entries.get(request.url))
      const chunks: Buffer[] = []
      request.on('data', (chunk) => chunks.push(chunk))
      request.on('end', () => {
        entries.set(request.url, Buffer.concat(chunks))
        response.end()
      })
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const address = server.address()
    return typeof address === 'object' ? address?.port : undefined
  },
  cpuUs: async () => process.cpuUsage().user + process.cpuUsage().system,
})
