// A plain proxy, which keeps nothing. The path of a request is the port of its server.
import { once } from 'node:events'
import { createServer, get } from 'node:http'
import { answerParent } from '../../harness/process.js'

answerParent({
  async start() {
    const server = createServer((request, response) => {
      get(`http://127.0.0.1:${request.url?.slice(1)}/`, (answer) => {
        response.flushHeaders()
        answer.pipe(response)
      })
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    return Object(server.address()).port
  },
})
