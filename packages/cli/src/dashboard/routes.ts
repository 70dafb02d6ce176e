import { readFile } from 'node:fs/promises'
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { isRecord, messageOf } from '@dwcp/base'
import { answerOperation } from '@dwcp/gateway'
import { packageFolder } from '../package-folder.js'
import type { Access } from './access.js'
import type { FleetFeed } from './fleet-feed.js'
import { pageOperations } from './page-operations.js'

const MAX_BODY_BYTES = 4096
const FILE_TYPES = { 'index.html': 'text/html', 'main.js': 'text/javascript', 'main.css': 'text/css', 'icon.svg': 'image/svg+xml' }
const HEADERS = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'same-origin',
  'x-content-type-options': 'nosniff',
  'cache-control': 'no-store',
}

/** Answers the browser. The page's own files say nothing of the fleet, and need no login. */
export async function createRoutes(access: Access, feed: FleetFeed, isReadOnly: boolean): Promise<RequestListener> {
  const operations = pageOperations(feed, isReadOnly)
  const files = new Map<string, { readonly type: string; readonly content: string }>()
  for (const [name, type] of Object.entries(FILE_TYPES)) {
    files.set(`GET ${name}`, { type, content: await readFile(join(packageFolder(), 'dist', 'page', name), 'utf8') })
  }

  async function route(request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (!access.isOwnSite(request)) return send(response, 403, 'The request comes from another site.')
    if (!request.url?.startsWith(access.root)) return send(response, 404, 'Open the link that dwcp dashboard has printed last.')
    const target = `${request.method} ${request.url.slice(access.root.length) || 'index.html'}`
    const file = files.get(target)
    if (file !== undefined) return send(response, 200, file.content, file.type)
    if (target === 'POST login') {
      const { token } = await readBody(request)
      const cookie = typeof token === 'string' ? access.logIn(token) : undefined
      if (cookie !== undefined) return send(response.setHeader('set-cookie', cookie), 200, '')
    }
    if (!access.isLoggedIn(request)) return send(response, 401, 'Log in with the link that dwcp dashboard has printed last.')
    if (target === 'GET events') return streamStates(feed, response)
    // The connection to the node makes each call strict again.
    const operation = operations.get(/^POST v1\/(?:strict\/)?(.+)$/.exec(target)?.[1] ?? '')
    if (operation !== undefined) {
      for (const [header, value] of Object.entries(HEADERS)) response.setHeader(header, value)
      return answerOperation(request, response, { call: (args, { signal }) => operation(args, signal), maxBodyBytes: MAX_BODY_BYTES })
    }
    send(response, 404, 'The dashboard has nothing at this address.')
  }

  return (request, response) => void route(request, response).catch((error: unknown) => send(response, 502, messageOf(error)))
}

function send(response: ServerResponse, status: number, body: string, type = 'text/plain'): void {
  response.writeHead(status, { ...HEADERS, 'content-type': `${type}; charset=utf-8` }).end(body)
}

/** A body that is too long, of unknown length or malformed counts as empty. */
async function readBody(request: IncomingMessage): Promise<Readonly<Record<string, unknown>>> {
  const body = Number(request.headers['content-length']) <= MAX_BODY_BYTES ? await json(request).catch(() => undefined) : undefined
  return isRecord(body) ? body : {}
}

function streamStates(feed: FleetFeed, response: ServerResponse): void {
  // Each event is the whole state, and it is repeated, so a slow browser may miss some.
  const write = (): void => {
    if (!response.writableNeedDrain) response.write(`retry: 1000\ndata: ${JSON.stringify(feed.state)}\n\n`)
  }
  const listener = feed.onChange(write)
  response.writeHead(200, { ...HEADERS, 'content-type': 'text/event-stream' }).once('close', () => listener[Symbol.dispose]())
  write()
}
