import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type ServerResponse } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buildProgram } from '@dwcp/program'
import { expect, onTestFinished } from 'vitest'
import { WAIT } from './harness.ts'

/** A server whose responses the test writes. */
interface Origin {
  readonly url: string
  readonly responses: readonly ServerResponse[]
  /** Waits for the next request. */
  next(): Promise<ServerResponse>
}

export const buildStreamer = (sleeps: boolean, build?: typeof buildProgram): Promise<Uint8Array> => buildClass('streamer.ts', sleeps, build)

/** Builds a class of this folder, with a shared heap or with objects that sleep. */
export async function buildClass(file: string, sleeps: boolean, build: typeof buildProgram = buildProgram): Promise<Uint8Array> {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-streamer-'))
  try {
    const source = readFileSync(new URL(file, import.meta.url), 'utf8')
    writeFileSync(join(folder, file), source.replace('sleeps = false', `sleeps = ${sleeps}`))
    return await build(join(folder, file))
  } finally {
    rmSync(folder, { recursive: true })
  }
}

/** Gives the options of a node that may fetch from loopback. Call it before the node starts, so that its folder is removed after it. */
export function optionsOf(id: string): { id: string; dataDirectory: string; plaintext: true; allowFetch: string[] } {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'dwcp-streams-'))
  onTestFinished(() => rmSync(dataDirectory, { recursive: true }))
  return { id, dataDirectory, plaintext: true, allowFetch: ['127.0.0.1'] }
}

export async function startOrigin(): Promise<Origin> {
  const responses: ServerResponse[] = []
  const server = createServer((request, response) => void (request.resume() && responses.push(response))).listen(0, '127.0.0.1')
  await once(server, 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  let taken = 0
  return {
    url: `http://127.0.0.1:${Reflect.get(Object(server.address()), 'port')}/`,
    responses,
    async next() {
      const index = taken++
      await expect.poll(() => responses.length, WAIT).toBeGreaterThan(index)
      return responses[index] as ServerResponse
    },
  }
}

/** Waits until the other end has closed the connection of a response that has not ended. */
export const seesClose = (response: ServerResponse): Promise<void> =>
  expect.poll(() => response.destroyed && !response.writableEnded, WAIT).toBe(true)

/** Gives the error of a call whose failure the test has yet to bring about. */
export const errorOf = (call: Promise<unknown>): Promise<unknown> =>
  call.then(
    () => ({}),
    (error: unknown) => error,
  )
