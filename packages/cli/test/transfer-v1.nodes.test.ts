import { type ChildProcessByStdio, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'
import { expect, onTestFinished, test } from 'vitest'
import { lastObject, run } from './command-line.ts'

const main = join(import.meta.dirname, '..', 'dist', 'main.js')

function ground(): string {
  const path = mkdtempSync(join(tmpdir(), 'dwcp-v1-'))
  onTestFinished(() => rmSync(path, { recursive: true, force: true }))
  return path
}

interface Served {
  readonly child: ChildProcessByStdio<null, Readable, null>
  readonly ports: { readonly v1: number; readonly v3: number }
  /** Resolves with the next event of these kinds. */
  readonly event: (...names: readonly string[]) => Promise<Record<string, unknown>>
}

/** Starts `dwcp serve --v1` in its own process. */
async function serve(directory: string, ...flags: readonly string[]): Promise<Served> {
  const words = ['serve', '--dir', directory, '--port', '0', '--v1', '0', '--json', ...flags]
  const child = spawn(process.execPath, [main, ...words], { stdio: ['ignore', 'pipe', 'inherit'] })
  onTestFinished(() => void child.kill('SIGKILL'))
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  const event = async (...names: readonly string[]): Promise<Record<string, unknown>> => {
    for (let next = await lines.next(); !next.done; next = await lines.next()) {
      const found: Record<string, unknown> = JSON.parse(next.value)
      if (names.includes(String(found['event']))) return found
    }
    throw new Error(`it ended without ${names.join(' or ')}`)
  }
  const portOf = async (name: string): Promise<number> => ((await event(name))['address'] as { port: number }).port
  return { child, ports: { v3: await portOf('listening'), v1: await portOf('listening-v1') }, event }
}

test('a file goes to a server by v1, which serves v3 at the same time', async () => {
  const from = ground()
  const to = ground()
  const file = join(from, 'disk.img')
  writeFileSync(file, randomBytes(3_000_001))
  const { ports, event } = await serve(to)
  const sent = await run('send', '--v1', file, `dwcp://127.0.0.1:${ports.v1}`, '--streams', '4', '--json')
  expect(sent).toMatchObject({ status: 0, stderr: '' })
  expect(lastObject(sent)).toMatchObject({
    protocol: 'v1',
    integrity: 'none',
    lengthBytes: 3_000_001,
    connections: 4,
    wasClosedByPeer: true,
  })
  const done = await event('done')
  expect(done).toMatchObject({ peer: '127.0.0.1', protocol: 'v1', integrity: 'none', lengthBytes: 3_000_001 })
  expect(readFileSync(String(done['path'])).equals(readFileSync(file))).toBe(true)
  expect(await run('send', file, `dwcp://127.0.0.1:${ports.v3}/v3`)).toMatchObject({ status: 0 })
  expect(readFileSync(join(to, 'v3', 'disk.img')).equals(readFileSync(file))).toBe(true)
  const again = await run('send', '--v1', file, `dwcp://127.0.0.1:${ports.v1}`)
  expect(again.stdout).toContain('the peer closed in order')
  await event('done')
  expect(readdirSync(to).filter((name) => name.startsWith('v1-'))).toHaveLength(2)
})

test('a v1 transfer may be as long as --max-size says, and who sends a longer one is named', async () => {
  const from = ground()
  const to = ground()
  const allowed = join(from, 'allowed')
  const longer = join(from, 'longer')
  writeFileSync(allowed, randomBytes(5000))
  writeFileSync(longer, randomBytes(5001))
  const { ports, event } = await serve(to, '--max-size', '5000')
  const place = `dwcp://127.0.0.1:${ports.v1}`
  expect((await run('send', '--v1', longer, place)).status).not.toBe(0)
  expect(await event('refused')).toMatchObject({ peer: '127.0.0.1', protocol: 'v1', error: { code: 'ERR_AMST_LIMIT' } })
  expect((await run('send', '--v1', allowed, place)).status).toBe(0)
  expect(await event('done')).toMatchObject({ lengthBytes: 5000 })
})

test('what a v1 sender began that died is not completed by the next object of that length', async () => {
  const to = ground()
  const { ports, event } = await serve(to)
  const old = randomBytes(300_000)
  const changed = randomBytes(300_000)
  for (const [object, chunks] of [
    [old, 3],
    [changed, 5],
  ] as const) {
    const sockets = Array.from({ length: 4 }, () => connect(ports.v1, '127.0.0.1'))
    await Promise.all(
      sockets.map((socket) =>
        once(
          socket.on('error', () => undefined),
          'connect',
        ),
      ),
    )
    for (let id = 0; id < chunks; id += 1) {
      const payload = object.subarray(id * 65_536, (id + 1) * 65_536)
      const header = Buffer.alloc(16)
      for (const [at, word] of [id, id * 65_536, payload.length, object.length].entries()) header.writeUInt32BE(word, 4 * at)
      sockets[id % 4]?.write(Buffer.concat([header, payload]))
    }
    for (const socket of sockets) socket.end()
    // An object that fails before a file has been opened for it is refused.
    if (object === old) expect(await event('broke-off', 'refused')).toMatchObject({ error: { code: 'ERR_AMST_PEER_LOST' } })
  }
  expect(changed.equals(readFileSync(String((await event('done'))['path'])))).toBe(true)
})

test.each([
  [['send', '--v1', 'FILE', 'dwcp://127.0.0.1:1/path'], 'carries no paths'],
  [['send', '--v1', 'FILE', 'FILE', 'dwcp://127.0.0.1:1'], 'sends one file'],
  [['send', '--v1', 'DIRECTORY', 'dwcp://127.0.0.1:1'], 'no directories'],
  [['send', '--v1', 'FILE', 'dwcp://127.0.0.1:1', '--rate', '1m'], '--v1 and --rate'],
  [['send', '--v1', 'FILE', 'dwcp://127.0.0.1:1', '--checksum'], '--v1 and --checksum'],
  [['send', '--v1', 'FILE', 'dwcp://192.0.2.1:1'], 'trusted-network'],
  [['serve', '--dir', 'DIRECTORY', '--port', '0', '--v1', '--read-only'], '--v1 and --read-only'],
  [['serve', '--dir', 'DIRECTORY', '--port', '0', '--v1', '0', '--v1-from', 'somewhere'], 'no address and no network'],
  [['serve', '--dir', 'DIRECTORY', '--address', 'example.org'], '--address example.org'],
])('%j says what is wrong', async (words, said) => {
  const file = join(ground(), 'f')
  const directory = ground()
  writeFileSync(file, 'x')
  mkdirSync(join(directory, 'd'))
  const result = await run(...words.map((word) => (word === 'FILE' ? file : word === 'DIRECTORY' ? directory : word)))
  expect(result.status).not.toBe(0)
  expect(result.stderr).toContain(said)
})
