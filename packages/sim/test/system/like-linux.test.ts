// What DWCP relies on in files, sockets, threads and timers. Each case runs on this machine and in the simulator.
import { execFileSync, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import type { AddressInfo, ServerOpts, Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ConnectionOptions, TLSSocket } from 'node:tls'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { type Builtins, codeOf, inLab, REAL } from './lab.ts'

type Case = (node: Builtins, directory: string) => Promise<void>

const SMALL_DISK_PAGES = 16

function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'dwcp-sim-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  return directory
}

const SYSTEMS = {
  async Linux(run: Case, isSmall: boolean): Promise<void | 'skipped'> {
    const directory = temporaryDirectory()
    if (isSmall && spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${4 * SMALL_DISK_PAGES}k`, 'tmpfs', directory]).status !== 0)
      return 'skipped'
    if (isSmall) onTestFinished(() => void spawnSync('umount', ['--lazy', directory]))
    await run(REAL, directory)
  },
  simulated: (run: Case, isSmall: boolean): Promise<void> =>
    inLab(({ a, on }) => {
      a.skewMs += Date.now() - a.wallMs + 1000
      if (isSmall) a.disk.fill(SMALL_DISK_PAGES)
      return on(a, (node) => run(node, '/tmp'))
    }),
}

async function connected({ net }: Builtins, options: ServerOpts = {}): Promise<{ near: Socket; far: Socket }> {
  const server = net.createServer(options)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const near = net.connect({ host: '127.0.0.1', port: (server.address() as AddressInfo).port })
  const [[far]] = await Promise.all([once(server, 'connection'), once(near, 'connect')])
  server.close()
  return { near, far }
}

/** Reads to the end, and leaves the socket open. */
async function textOf(socket: Socket): Promise<string> {
  const pieces: Buffer[] = []
  await once(socket.on('data', (piece: Buffer) => pieces.push(piece)).resume(), 'end')
  return Buffer.concat(pieces).toString()
}

const errorOf = async (socket: Socket): Promise<string> => (await once(socket, 'error'))[0].code

const certificates = mkdtempSync(join(tmpdir(), 'dwcp-sim-'))
const hasOpenssl = spawnSync('openssl', ['version']).status === 0
const pem = (name: string): string => readFileSync(join(certificates, name), 'utf8')
const credentialsOf = (name: string, ca = 'authority') => ({ key: pem(`${name}.key`), cert: pem(`${name}.pem`), ca: pem(`${ca}.pem`) })

beforeAll(() => {
  const openssl = (line: string): unknown => hasOpenssl && execFileSync('openssl', line.split(' '), { cwd: certificates, stdio: 'pipe' })
  const request = (name: string): string => `req -newkey ed25519 -nodes -keyout ${name}.key -subj /CN=${name}`
  for (const name of ['authority', 'stranger']) openssl(`${request(name)} -x509 -out ${name}.pem`)
  for (const [name, days] of Object.entries({ server: 1, client: 1, expired: -1 })) {
    openssl(`${request(name)} -out ${name}.csr`)
    openssl(`x509 -req -in ${name}.csr -CA authority.pem -CAkey authority.key -days ${days} -out ${name}.pem`)
  }
})
afterAll(() => rmSync(certificates, { recursive: true }))

/** Shakes hands as DWCP does: the listener hands a plain connection to TLS, and judges the caller itself. */
async function secured(node: Builtins, server: string, caller: ConnectionOptions): Promise<{ near: TLSSocket; far: Promise<TLSSocket> }> {
  const plain = await connected(node, { pauseOnConnect: true })
  const listener = node.tls.createServer({ ...credentialsOf(server), requestCert: true, rejectUnauthorized: false })
  const far = new Promise<TLSSocket>((resolve) => listener.on('secureConnection', (socket) => resolve(socket.on('error', () => 0))))
  listener.emit(
    'connection',
    plain.far.on('error', () => 0),
  )
  return { near: node.tls.connect({ socket: plain.near, checkServerIdentity: () => undefined, ...caller }), far }
}

describe.skipIf(process.platform !== 'linux').each(Object.entries(SYSTEMS))('%s', (_, system) => {
  const holds = (name: string, run: Case, { isSmall = false, isPossible = true } = {}): void =>
    test.for([name])('%s', async (__, { skip }) => skip(!isPossible || (await system(run, isSmall)) === 'skipped'))

  holds('a file has a position, holes read as zeros, and a read past the end is short', async ({ files }, directory) => {
    await using file = await files.open(`${directory}/a`, 'w+')
    await file.write(Buffer.from('one'))
    await file.write(Buffer.from('-two-'), 1, 3, 5000)
    await file.write('!')
    const { buffer, bytesRead } = await file.read(Buffer.alloc(8000, 1), 0, 8000, 0)
    expect([bytesRead, buffer.toString('latin1', 0, 5), buffer.toString('latin1', 4999, 5004)]).toEqual([5003, 'one!\0', '\0two\x01'])
    await file.truncate(2)
    await file.truncate(4)
    expect(await files.readFile(`${directory}/a`, 'latin1')).toBe('on\0\0')
    expect((await file.read({ buffer: Buffer.alloc(1), position: 1 })).buffer.toString()).toBe('n')
  })

  holds('the flags of open create, refuse, truncate and append', async ({ files, fs }, directory) => {
    const path = `${directory}/a`
    expect(await codeOf(files.open(path, 'r+'))).toBe('ENOENT')
    await files.writeFile(path, 'first', { flag: 'wx', mode: 0o600 })
    expect(await codeOf(files.open(path, 'wx'))).toBe('EEXIST')
    const appending = fs.openSync(path, 'a')
    fs.writeSync(appending, Buffer.from('+'), 0, 1, 0)
    expect(await codeOf(() => fs.readSync(appending, Buffer.alloc(1)))).toBe('EBADF')
    fs.closeSync(appending)
    await using reading = await files.open(path)
    expect(await codeOf(reading.write('x'))).toBe('EBADF')
    expect([await reading.readFile('utf8'), (await reading.stat()).mode & 0o777]).toEqual(['first+', 0o600])
    await files.writeFile(path, 'x')
    expect(fs.statSync(path, { bigint: true }).size).toBe(1n)
  })

  holds('an open file outlives its name, and a rename replaces another at once', async ({ files, fs }, directory) => {
    await files.writeFile(`${directory}/old`, 'old')
    await files.writeFile(`${directory}/new`, 'new')
    await using old = await files.open(`${directory}/old`)
    await files.link(`${directory}/new`, `${directory}/link`)
    expect(await codeOf(files.link(`${directory}/new`, `${directory}/old`))).toBe('EEXIST')
    await files.rename(`${directory}/new`, `${directory}/old`)
    expect([await old.readFile('utf8'), (await old.stat()).nlink]).toEqual(['old', 0])
    expect(fs.statSync(`${directory}/old`)).toMatchObject({ ino: fs.statSync(`${directory}/link`).ino, nlink: 2 })
    expect(await files.readdir(directory)).toEqual(['link', 'old'])
  })

  holds('directories refuse what Linux refuses, in its words', async ({ files, fs }, directory) => {
    expect(await files.mkdir(`${directory}/a/b`, { recursive: true })).toBe(`${directory}/a`)
    expect(await files.mkdir(`${directory}/a/b`, { recursive: true })).toBeUndefined()
    await files.writeFile(`${directory}/a/file`, '')
    const refusals = {
      EEXIST: [() => files.mkdir(`${directory}/a`), () => files.mkdir(`${directory}/a/file`, { recursive: true })],
      ENOENT: [
        () => files.mkdir(`${directory}/x/y`),
        () => files.rename(`${directory}/x`, `${directory}/y`),
        () => files.rm(`${directory}/x`),
      ],
      ENOTEMPTY: [() => files.rmdir(`${directory}/a`), async () => files.rename(await files.mkdtemp(`${directory}/t`), `${directory}/a`)],
      ENOTDIR: [() => files.readdir(`${directory}/a/file`), () => files.stat(`${directory}/a/file/x`)],
      EISDIR: [() => files.readFile(`${directory}/a`), () => files.open(`${directory}/a`, 'w'), () => files.unlink(`${directory}/a`)],
      ERR_FS_EISDIR: [() => files.rm(`${directory}/a`)],
      ENAMETOOLONG: [() => files.writeFile(`${directory}/${'n'.repeat(256)}`, '')],
    }
    for (const [code, calls] of Object.entries(refusals)) for (const call of calls) expect(await codeOf(call), String(call)).toBe(code)
    expect(() => fs.openSync(`${directory}/x`, 'r')).toThrow(`ENOENT: no such file or directory, open '${directory}/x'`)
    const entries = await files.readdir(`${directory}/a`, { withFileTypes: true })
    expect(entries.map((entry) => `${entry.name} ${entry.isDirectory()} ${entry.isFile()}`)).toEqual(['b true false', 'file false true'])
    await files.rm(`${directory}/a`, { recursive: true })
    expect(fs.existsSync(`${directory}/a`)).toBe(false)
  })

  holds('closing waits for a write, and the number of a closed file is used again', async ({ files, fs }, directory) => {
    const file = await files.open(`${directory}/a`, 'w')
    const [{ bytesWritten }] = await Promise.all([file.write('late'), file.close()])
    expect([bytesWritten, await codeOf(file.sync())]).toEqual([4, 'EBADF'])
    const fd = fs.openSync(`${directory}/a`, 'r')
    fs.closeSync(fd)
    const next = fs.openSync(directory, 'r')
    fs.closeSync(next)
    expect(next).toBe(fd)
    expect(Buffer.concat(await fs.createReadStream(`${directory}/a`, { start: 1, end: 2 }).toArray()).toString()).toBe('at')
  })

  holds('a watcher hears of a file that is written in its directory', async ({ files, fs }, directory) => {
    await files.writeFile(`${directory}/a`, '')
    const heard = new Promise<void>((resolve) => {
      const watcher = fs.watch(directory, { persistent: false }, () => resolve(watcher.close()))
    })
    await files.appendFile(`${directory}/a`, 'x')
    await expect(heard).resolves.toBeUndefined()
  })

  const fills: Case = async ({ files }, directory) => {
    const file = await files.open(`${directory}/a`, 'w')
    const { bytesWritten } = await file.write(Buffer.alloc(2 * SMALL_DISK_PAGES * 4096))
    expect([bytesWritten, await codeOf(file.write('x')), (await files.statfs(directory)).bavail]).toEqual([
      SMALL_DISK_PAGES * 4096,
      'ENOSPC',
      0,
    ])
    expect(await codeOf(file.write('overwritten', 0))).toBeUndefined()
    await files.rm(`${directory}/a`)
    expect(await codeOf(files.writeFile(`${directory}/b`, 'x'))).toBe('ENOSPC')
    await file.close()
    expect(await codeOf(files.writeFile(`${directory}/b`, 'x'))).toBeUndefined()
  }
  holds('a full disk takes part of a write, and has room again only when a deleted file is closed', fills, { isSmall: true })

  holds('a connection carries bytes in order, and each direction ends by itself', async (node) => {
    const { near, far } = await connected(node, { allowHalfOpen: true })
    const sent = Array.from({ length: 3000 }, (__, index) => `${index} `.repeat(20))
    expect([near.localPort, near.remoteAddress]).toEqual([far.remotePort, '127.0.0.1'])
    for (const text of sent) near.write(text)
    near.end()
    expect(await textOf(far)).toBe(sent.join(''))
    far.end('answer')
    expect(await textOf(near)).toBe('answer')
  })

  holds('a reader that pauses holds up the writer', async (node) => {
    const { near, far } = await connected(node, { pauseOnConnect: true })
    let written = 0
    const writeNext = (): unknown => near.write(Buffer.alloc(1 << 20), () => (++written < 32 ? writeNext() : near.end()))
    writeNext()
    await node.delay(100)
    expect(written).toBeLessThan(16)
    expect((await textOf(far)).length).toBe(32 << 20)
  })

  holds('a socket that is closed with unread bytes resets its peer, and one that is written to afterwards too', async (node) => {
    const unread = await connected(node, { pauseOnConnect: true })
    unread.near.resume().write(Buffer.alloc(1 << 19))
    await node.delay(50)
    unread.far.destroy()
    expect(await errorOf(unread.near)).toBe('ECONNRESET')
    const late = await connected(node, { allowHalfOpen: true })
    late.near.destroy()
    const writing = node.timers.setInterval(() => late.far.write('x'), 5)
    expect(await errorOf(late.far.resume())).toBe('EPIPE')
    node.timers.clearInterval(writing)
  })

  holds('a port is taken once, and refuses callers when it is closed', async ({ net }) => {
    const server = net.createServer()
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const { port } = server.address() as AddressInfo
    expect(await codeOf(once(net.createServer().listen(port, '127.0.0.1'), 'listening'))).toBe('EADDRINUSE')
    await once(server.close(), 'close')
    expect(await errorOf(net.connect({ host: '127.0.0.1', port }))).toBe('ECONNREFUSED')
  })

  holds('a Unix socket follows its file, which refuses callers when nobody listens', async ({ files, net }, directory) => {
    const server = net.createServer((socket) => socket.end('hello'))
    await once(server.listen(`${directory}/draft`), 'listening')
    await files.rename(`${directory}/draft`, `${directory}/socket`)
    expect(await textOf(net.connect(`${directory}/socket`))).toBe('hello')
    expect(await errorOf(net.connect(`${directory}/draft`))).toBe('ENOENT')
    await once(server.close(), 'close')
    expect(await errorOf(net.connect(`${directory}/socket`))).toBe('ECONNREFUSED')
  })

  holds('a datagram arrives whole with its sender, unless it is too long', async ({ dgram }) => {
    const socket = dgram.createSocket({ type: 'udp4' })
    await once(socket.bind(0, '127.0.0.1'), 'listening')
    const { port } = socket.address()
    const send = (length: number): Promise<unknown> => new Promise((done) => socket.send(Buffer.alloc(length), port, '127.0.0.1', done))
    const [[bytes, from]] = await Promise.all([once(socket, 'message'), send(1200)])
    expect([bytes.length, from.address, from.port]).toEqual([1200, '127.0.0.1', port])
    expect(await send(65_508)).toMatchObject({ code: 'EMSGSIZE' })
    socket.close()
  })

  const shakesHands: Case = async (node) => {
    const { near, far } = await secured(node, 'server', credentialsOf('client'))
    await once(near, 'secureConnect')
    near.write('hello')
    const other = await far
    const der = (name: string): Buffer => Buffer.from(pem(name).replace(/-----.*/g, ''), 'base64')
    const { raw, issuerCertificate } = other.getPeerCertificate(true)
    expect([other.authorized, raw, issuerCertificate.raw]).toEqual([true, der('client.pem'), der('authority.pem')])
    const keyOf = (socket: TLSSocket, label: string): Buffer => socket.exportKeyingMaterial(32, label, Buffer.of(1))
    expect(keyOf(near, 'one')).toEqual(keyOf(other, 'one'))
    expect(keyOf(near, 'one')).not.toEqual(keyOf(other, 'two'))
    near.end()
    expect(await textOf(other)).toBe('hello')
  }
  holds("TLS shows each end the other's chain, and gives both one secret", shakesHands, { isPossible: hasOpenssl })

  const refuses: Case = async (node) => {
    expect(await errorOf((await secured(node, 'expired', credentialsOf('client'))).near)).toBe('CERT_HAS_EXPIRED')
    expect(await errorOf((await secured(node, 'server', credentialsOf('client', 'stranger'))).near)).toBe('SELF_SIGNED_CERT_IN_CHAIN')
    for (const [name, fault] of Object.entries({ stranger: 'DEPTH_ZERO_SELF_SIGNED_CERT', expired: 'CERT_HAS_EXPIRED' })) {
      const { near, far } = await secured(node, 'server', credentialsOf(name))
      expect(await far).toMatchObject({ authorized: false, authorizationError: fault })
      near.destroy()
    }
    const mismatched = { ...credentialsOf('client'), key: pem('server.key') }
    expect(await codeOf(() => node.tls.createSecureContext(mismatched))).toBe('ERR_OSSL_X509_KEY_VALUES_MISMATCH')
  }
  holds('TLS refuses an unknown authority, an expired certificate and a wrong key', refuses, { isPossible: hasOpenssl })

  holds(
    'a thread gets copies in order, takes over what is transferred, and shares the open files',
    async ({ files, threads }, directory) => {
      await using file = await files.open(`${directory}/a`, 'w+')
      const source = `const { parentPort, workerData: fd } = require('node:worker_threads')
      const fs = require('node:fs')
      parentPort.on('message', (bytes) => { fs.writeSync(fd, bytes); fs.fdatasyncSync(fd); parentPort.postMessage(fs.fstatSync(fd).size) })`
      const worker = new threads.Worker(source, { eval: true, workerData: file.fd })
      const sizes: number[] = []
      const copied = Uint8Array.of(65)
      const moved = Uint8Array.of(66, 67)
      worker.postMessage(copied, [])
      worker.postMessage(moved, [moved.buffer])
      copied[0] = 0
      await new Promise((resolve) => worker.on('message', (size) => sizes.push(size) === 2 && resolve(0)))
      expect([sizes, moved.length, await files.readFile(`${directory}/a`, 'utf8'), await worker.terminate()]).toEqual([[1, 3], 0, 'ABC', 1])
      expect(await once(new threads.Worker('', { eval: true }), 'exit')).toEqual([0])
      expect(await once(new threads.Worker('throw new Error("thrown")', { eval: true }), 'error')).toMatchObject([{ message: 'thrown' }])
    },
  )

  holds('after a stall, timers fire before what has arrived meanwhile is read', async (node) => {
    const { near, far } = await connected(node)
    const order: string[] = []
    await new Promise((resolve) =>
      node.timers.setImmediate(() => {
        far.on('data', () => resolve(order.push('data')))
        near.write('x')
        node.timers.setTimeout(() => order.push('timer'), 2)
        node.timers.clearTimeout(node.timers.setTimeout(() => order.push('cleared'), 1))
        for (const untilMs = node.now() + 10; node.now() < untilMs;);
      }),
    )
    near.destroy()
    expect(order).toEqual(['timer', 'data'])
  })
})
