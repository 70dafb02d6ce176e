import { createHash } from 'node:crypto'

export const ACCOUNTS = 400_000
export const ACCOUNTS_PORT = 8080

/** The object that the application host keeps for an account. Its client makes the same one, to check each answer. */
export function accountOf(id: number, visits: number): { visits: number; readonly [field: string]: unknown } {
  const plans = ['free', 'free', 'free', 'personal', 'team', 'business']
  const digest = createHash('sha1').update(`account ${id}`).digest()
  const name = `user-${digest.readUInt32LE(0).toString(36)}`
  return {
    id,
    name,
    email: `${name}@shop${digest.readUInt8(4)}.example`,
    session: digest.toString('hex', 4),
    createdMs: 1.6e12 + digest.readUInt32LE(5) * 16,
    plan: plans[digest.readUInt8(9) % plans.length],
    cart: [digest.readUInt16LE(10), digest.readUInt16LE(12), digest.readUInt16LE(14)],
    visits,
  }
}

/** The program of the application host. GET /ID returns an account, and POST /ID first counts a visit. Each request goes to an access log. */
export const ACCOUNT_SERVER: string = `const { createHash } = require('node:crypto')
${String(accountOf)}
const accounts = new Map(Array.from({ length: ${ACCOUNTS} }, (_, id) => ['/' + id, accountOf(id, 0)]))
const log = require('node:fs').createWriteStream('access.log')
require('node:http').createServer({ keepAliveTimeout: 0 }, ({ method, socket, url }, response) => {
  const account = accounts.get(url)
  if (method === 'POST') account.visits++
  response.end(JSON.stringify(account))
  log.write([new Date().toISOString(), socket.remoteAddress, method, url].join(' ') + '\\n')
}).listen(${ACCOUNTS_PORT})`
