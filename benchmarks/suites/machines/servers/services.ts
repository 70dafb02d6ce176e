import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { Agent, type RequestOptions, request } from 'node:http'
import { connect } from 'node:net'
import { createInterface } from 'node:readline'
import type { Readable, Writable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { ACCOUNTS, ACCOUNTS_PORT, accountOf } from './account.js'

/** One connection to a service. It is never opened again, so a move that breaks it fails the run. */
export interface Connection {
  read(record: number): Promise<string>
  /** Raises the record's counter, and answers as `read` does. */
  raise(record: number): Promise<string>
  /** Asks the question that costs the server least. @throws an error unless the answer is right. */
  readonly ping: () => Promise<void>
  close(): void
}

/** A server in a guest, as its client sees it: numbered records, each with a counter. */
interface Service {
  readonly port: number
  readonly records: number
  expected(record: number, count: number): string
  connect(host: string, port: number): Connection
}

/** The scale of pgbench's tables that makes a database of 540 MB. */
export const PGBENCH_SCALE = 36
const ACCOUNTS_OF_BRANCH = 100_000
const TELLERS_OF_BRANCH = 10

const accounts: Service = {
  port: ACCOUNTS_PORT,
  records: ACCOUNTS,
  expected: (record, count) => JSON.stringify(accountOf(record, count)),
  connect(host, port) {
    const agent = new Agent({ keepAlive: true, maxSockets: 1 })
    let connections = 0
    agent.createConnection = () => {
      if (++connections > 1) throw new Error('the connection to the server has ended')
      return connect({ host, port, noDelay: true })
    }
    return {
      read: (record) => askByHttp({ agent, method: 'GET', path: `/${record}` }),
      raise: (record) => askByHttp({ agent, method: 'POST', path: `/${record}` }),
      ping: () => expectAnswer(askByHttp({ agent, method: 'GET', path: '/' }), ''),
      close: () => agent.destroy(),
    }
  },
}

/** A read is pgbench's `select-only`, and a write is its `tpcb-like` transaction as one statement. */
const postgresql: Service = {
  port: 5432,
  records: PGBENCH_SCALE * ACCOUNTS_OF_BRANCH,
  expected: (record, count) => `${record + 1}|${branchOf(record)}|${count}`,
  connect(host, port) {
    const server = `host=${host} port=${port} user=postgres sslmode=disable gssencmode=disable`
    const psql = spawn('psql', ['-XAtq', '-v', 'ON_ERROR_STOP=1', server], { stdio: ['pipe', 'pipe', 'inherit'] })
    const ask = lineByLine(psql.stdin, psql.stdout)
    return {
      read: (record) => ask(`SELECT aid, bid, abalance FROM pgbench_accounts WHERE aid = ${record + 1};`),
      raise(record) {
        const account = record + 1
        const branch = branchOf(record)
        const teller = (record % (PGBENCH_SCALE * TELLERS_OF_BRANCH)) + 1
        return ask(`WITH teller AS (UPDATE pgbench_tellers SET tbalance = tbalance + 1 WHERE tid = ${teller}),
          branch AS (UPDATE pgbench_branches SET bbalance = bbalance + 1 WHERE bid = ${branch}),
          history AS (INSERT INTO pgbench_history VALUES (${teller}, ${branch}, ${account}, 1, now()))
          UPDATE pgbench_accounts SET abalance = abalance + 1 WHERE aid = ${account} RETURNING aid, bid, abalance;`)
      },
      ping: () => expectAnswer(ask('SELECT 1;'), '1'),
      close: () => psql.stdin.end(),
    }
  },
}

const redis: Service = {
  port: 6379,
  records: 5_000,
  expected: (_record, count) => `:${count}`,
  connect(host, port) {
    const socket = connect({ host, port, noDelay: true })
    const ask = lineByLine(socket, socket)
    return {
      read: (record) => ask(`INCRBY ${record} 0`),
      raise: (record) => ask(`INCR ${record}`),
      ping: () => expectAnswer(ask('PING'), '+PONG'),
      close: () => socket.end(),
    }
  },
}

export type ServiceName = 'accounts' | 'postgresql' | 'redis'
export const SERVICES: Readonly<Record<ServiceName, Service>> = { accounts, postgresql, redis }

export async function askByHttp(options: RequestOptions, body?: Uint8Array): Promise<string> {
  const [response] = await once(request(options).end(body), 'response')
  return text(response)
}

async function expectAnswer(asked: Promise<string>, expected: string): Promise<void> {
  const answer = await asked
  if (answer !== expected) throw new Error(`the guest has answered ${answer}, and not ${expected}`)
}

function branchOf(record: number): number {
  return Math.floor(record / ACCOUNTS_OF_BRANCH) + 1
}

function lineByLine(output: Writable, input: Readable): (question: string) => Promise<string> {
  const lines = createInterface({ input })[Symbol.asyncIterator]()
  // A connection that has failed shows as the end of its answers.
  output.on('error', () => undefined)
  return async (question) => {
    output.write(`${question}\n`)
    const line = await lines.next()
    if (line.done) throw new Error('the connection to the server has ended')
    return line.value
  }
}
