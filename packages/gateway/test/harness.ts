import { once } from 'node:events'
import { mkdtempSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { type IncomingMessage, request } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { type DwcpNode, startNode } from '@dwcp/core'
import { buildProgram } from '@dwcp/program'
import { onTestFinished } from 'vitest'

export const WAIT = { timeout: 30_000, interval: 10 }

let room: Promise<Uint8Array> | undefined
export const buildRoom = (): Promise<Uint8Array> => (room ??= buildProgram(join(import.meta.dirname, 'room.ts')))

/** Starts the nodes a and b as a group. */
export async function startPair(): Promise<{ readonly a: DwcpNode; readonly b: DwcpNode; close(): Promise<void> }> {
  const home = mkdtempSync(join(tmpdir(), 'dwcp-gateway-'))
  const common = { plaintext: true, mode: 'datacenter', group: { members: ['a', 'b'] } } as const
  const a = await startNode({ id: 'a', dataDirectory: join(home, 'a'), ...common })
  const b = await startNode({ id: 'b', dataDirectory: join(home, 'b'), join: [a.address], ...common })
  await Promise.all([a.kv, b.kv])
  const close = async (): Promise<void> => {
    await Promise.all([a.close(), b.close()])
    await rm(home, { recursive: true, force: true })
  }
  return { a, b, close }
}

/** Sends a GET with any headers, which fetch does not allow. Its answer is not read yet. */
export async function open(url: string, headers: Record<string, string> = {}): Promise<IncomingMessage> {
  const sent = request(url, { headers, agent: false }).end()
  onTestFinished(() => void sent.destroy())
  return (await once(sent, 'response'))[0]
}

export async function statusOf(url: string, headers?: Record<string, string>): Promise<number | undefined> {
  const response = await open(url, headers)
  await text(response)
  return response.statusCode
}

/** Reads a stream of events. The function gives what has come so far. */
export function collect(response: IncomingMessage): () => string {
  let read = ''
  response.setEncoding('utf8').on('data', (part) => (read += part))
  return () => read
}

export const idsOf = (events: string): readonly number[] => [...events.matchAll(/^id: (.*)\ndata: .*\n\n/gm)].map(([, id]) => Number(id))
