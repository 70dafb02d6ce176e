import type { Address, TlsCredentials } from '@dwcp/interface'
import { onTestFinished } from 'vitest'
import { type AmstLimits, type ConnectOptions, connect, type IncomingTransfer, listen, type Server, type Session } from '../src/index.ts'
import { openProxy, type Proxy } from './proxy.ts'

/** The two ends of a session, with a proxy between them. Everything is closed after the test. */
export interface Pair {
  readonly a: Session
  readonly b: Session
  readonly server: Server
  readonly proxy: Proxy
  readonly address: Address
}

export async function pairThroughProxy(
  options: {
    /** The name of the dialling end. @defaultValue a */
    readonly name?: string
    readonly streams?: ConnectOptions['streams']
    readonly limits?: Partial<AmstLimits>
    /** @defaultValue plaintext */
    readonly tls?: { readonly a: TlsCredentials; readonly b: TlsCredentials }
    readonly delayMs?: number
    readonly damage?: (bytes: Buffer, toServer: boolean, before: number) => Buffer
  } = {},
): Promise<Pair> {
  const limits = options.limits ?? {}
  const security = (tls: TlsCredentials | undefined) => (tls === undefined ? { plaintext: true } : { tls })
  const server = await listen({ nodeId: 'b', ...security(options.tls?.b), limits })
  const proxy = await openProxy(server.address, options.damage, options.delayMs)
  const a = await connect(proxy.address, {
    nodeId: options.name ?? 'a',
    ...security(options.tls?.a),
    limits,
    streams: options.streams ?? 4,
  })
  const accepted = await server[Symbol.asyncIterator]().next()
  onTestFinished(async () => {
    a.destroy()
    server.destroy()
    await proxy.close()
  })
  return { a, b: accepted.value, server, proxy, address: server.address }
}

export async function firstOf(session: Session): Promise<IncomingTransfer> {
  for await (const transfer of session.incoming) return transfer
  throw new Error('the session ended')
}

/** It is taken now, before a test can fake it. */
const realTimeout = setTimeout

/** Waits for a condition, which it checks every millisecond. The test's own timeout ends it if that never holds. */
export async function until(isSo: () => boolean): Promise<void> {
  while (!isSo()) await new Promise((resolve) => realTimeout(resolve, 1))
}
