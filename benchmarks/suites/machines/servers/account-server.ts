// This runs in the application host. GET /ID returns an account, and POST /ID first counts a visit. Each request goes to an access log.
import { createWriteStream } from 'node:fs'
import { createServer } from 'node:http'
import { ACCOUNTS, accountOf } from './account.js'

const accounts = new Map(Array.from({ length: ACCOUNTS }, (_, id) => [`/${id}`, accountOf(id, 0)]))
const log = createWriteStream('/var/log/accounts.log', { flags: 'a' })

createServer({ keepAliveTimeout: 0 }, ({ method, socket, url = '' }, response) => {
  const account = accounts.get(url)
  if (account === undefined) response.statusCode = 404
  else if (method === 'POST') account.visits++
  response.end(JSON.stringify(account))
  log.write(`${new Date().toISOString()} ${socket.remoteAddress} ${method} ${url} ${response.statusCode}\n`)
}).listen(8080)
