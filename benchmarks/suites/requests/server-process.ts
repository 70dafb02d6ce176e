import { once } from 'node:events'
import { createServer } from 'node:http'
import { answerParent } from '../../harness/process.js'

answerParent({
  async dwcp(dataDirectory: string) {
    const { loadWorkload, startNode } = await import('@dwcp/core')
    const node = await startNode({ id: 'server', dataDirectory, plaintext: true })
    await node.run(await loadWorkload('kv'), { id: 'store' })
    return { port: node.address.port }
  },
  async api(dataDirectory: string) {
    const { loadWorkload, startNode } = await import('@dwcp/core')
    const { addTokenOperations, serveApi } = await import('@dwcp/gateway')
    const node = await startNode({ id: 'server', dataDirectory, plaintext: true, group: { members: ['server'] } })
    await node.run(await loadWorkload('kv'), { id: 'store' })
    addTokenOperations(node)
    // Each request is still counted against this rate.
    const { url } = await serveApi(node, { requestsPerSecond: 1e6 })
    const made = await node.operations.call('token.create', { name: 'bench', role: 'caller' })
    return Object.assign({ port: Number(new URL(url).port) }, made)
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
    return { port: typeof address === 'object' ? address?.port : undefined }
  },
  cpuUs: async () => process.cpuUsage().user + process.cpuUsage().system,
})
