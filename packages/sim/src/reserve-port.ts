import { randomInt } from 'node:crypto'
import { createServer, type ListenOptions, type Server } from 'node:net'

/** These ports lie below the range that the kernel assigns by itself, so that no other socket takes one while its server is down. */
const PORTS = { first: 20_000, end: 32_000 }
const ATTEMPTS = 100

/**
 * Reserves a free loopback port for a test's server that starts later, or starts more than once. No other call gets the same port, in
 * any process, until this process ends.
 */
export async function reservePort({ first, end }: { readonly first: number; readonly end: number } = PORTS): Promise<number> {
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const port = randomInt(first, end)
    // An abstract socket serves as the lock, because the kernel releases it even if the process is killed.
    if ((await tryListening({ path: `\0dwcp-test-port-${port}` })) === undefined) continue
    const probe = await tryListening({ host: '127.0.0.1', port })
    if (probe === undefined) continue
    await new Promise((resolve) => probe.close(resolve))
    return port
  }
  throw new Error(`no port from ${first} to ${end - 1} is free`)
}

function tryListening(options: ListenOptions): Promise<Server | undefined> {
  const server = createServer().unref()
  return new Promise((resolve) => server.once('error', () => resolve(undefined)).listen(options, () => resolve(server)))
}
