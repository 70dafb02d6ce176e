import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import type { IncomingMessage, Server } from 'node:http'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import type { MachineOrder } from '@dwcp/interface'
import { writeUserData } from '../src/providers/cloud-init.ts'

export const { signal } = new AbortController()

export function orderOf(type: string): (name: string) => MachineOrder {
  const userData = writeUserData({ token: 'dwcp-join-1.made-up', address: '127.0.0.1:7400', name: 'host', node: ['--group', '-'] })
  return (name) => ({ name, type, isSpot: false, userData })
}

export type Answer = readonly [status: number, body?: object | undefined, headers?: Readonly<Record<string, string>>]

/** Serves JSON on loopback. @returns the port. */
export async function serve(server: Server, answer: (request: IncomingMessage, url: URL, body: string) => Answer): Promise<number> {
  server.on('request', (request: IncomingMessage, response) => {
    void text(request).then((body) => {
      const [status, json, headers] = answer(request, new URL(request.url ?? '', 'http://stand-in'), body)
      response.writeHead(status, { connection: 'close', ...(json && { 'content-type': 'application/json' }), ...headers })
      response.end(json && JSON.stringify(json))
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const address = server.address()
  return typeof address === 'object' && address !== null ? address.port : Number.NaN
}

/**
 * Writes each call of a client down as source code. The SDKs check nothing at run time, and the providers do not import their types, so
 * the compiler judges these lines instead.
 */
export class Calls {
  readonly #lines = new Set<string>()
  readonly #type: string

  /** @param type - The type of the client, in TypeScript. */
  constructor(type: string) {
    this.#type = type
  }

  get text(): string {
    return [...this.#lines].join('\n')
  }

  of<Client extends object>(client: Client, path = 'client'): Client {
    return new Proxy(client, {
      get: (target, key) => {
        const member: unknown = Reflect.get(target, key)
        if (typeof member !== 'function') return member && typeof member === 'object' ? this.of(member, `${path}.${String(key)}`) : member
        return (...words: unknown[]) => {
          const json = JSON.stringify(words, (_key, value) => (value instanceof AbortSignal ? '<signal>' : value))
          this.#lines.add(`void ${path}.${String(key)}(${json.slice(1, -1).replaceAll('"<signal>"', 'signal')})`)
          return member.apply(target, words)
        }
      },
    })
  }

  /** What the compiler finds wrong with the calls. */
  mistakes(calls: string = this.text): string {
    const folder = join(import.meta.dirname, 'node_modules', '.calls')
    const tsc = join(import.meta.dirname, '../../../node_modules/typescript-7/bin/tsc')
    mkdirSync(folder, { recursive: true })
    writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ extends: '../../tsconfig.json', include: [], files: ['calls.mts'] }))
    writeFileSync(join(folder, 'calls.mts'), `declare const client: ${this.#type}\ndeclare const signal: AbortSignal\n${calls}\n`)
    const { status, stdout, stderr } = spawnSync(process.execPath, [tsc, '-p', folder], { encoding: 'utf8' })
    return status === 0 ? '' : `${status}: ${stdout}${stderr}`
  }
}
