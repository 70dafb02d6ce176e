import { type ChildProcessByStdio, spawn, spawnSync } from 'node:child_process'
import { hash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import {
  chmodSync,
  chownSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { lastObject, run } from './command-line.ts'

const MIB = 2 ** 20
const main = join(import.meta.dirname, '..', 'dist', 'main.js')

function ground(): string {
  const path = mkdtempSync(join(tmpdir(), 'dwcp-transfer-'))
  onTestFinished(() => rmSync(path, { recursive: true, force: true }))
  return path
}

function start(...words: readonly string[]): ChildProcessByStdio<null, Readable, null> {
  return startAs(undefined, ...words)
}

/** Starts a command, as another user if one is given. */
function startAs(uid: number | undefined, ...words: readonly string[]): ChildProcessByStdio<null, Readable, null> {
  const child = spawn(process.execPath, [main, ...words], {
    stdio: ['ignore', 'pipe', 'inherit'],
    ...(uid === undefined ? {} : { uid, gid: uid }),
  })
  onTestFinished(() => void child.kill('SIGKILL'))
  return child
}

/** Starts `dwcp serve` in its own process, and returns its address. */
async function serve(
  directory: string,
  ...words: readonly string[]
): Promise<{ readonly child: ReturnType<typeof start>; readonly at: string; readonly port: number }> {
  return serveAs(undefined, directory, ...words)
}

async function serveAs(
  uid: number | undefined,
  directory: string,
  ...words: readonly string[]
): Promise<{ readonly child: ReturnType<typeof start>; readonly at: string; readonly port: number }> {
  const child = startAs(uid, 'serve', '--dir', directory, '--port', '0', '--json', ...words)
  const [line] = await once(createInterface(child.stdout), 'line')
  const { address } = JSON.parse(line)
  return { child, at: `dwcp://127.0.0.1:${address.port}`, port: address.port }
}

function plant(directory: string): void {
  mkdirSync(join(directory, 'd', 'empty'), { recursive: true })
  for (let one = 0; one < 300; one += 1) writeFileSync(join(directory, 'd', `f${one}`), randomBytes(10_000))
  for (let one = 0; one < 3; one += 1) writeFileSync(join(directory, `large${one}`), randomBytes((one + 2) * 3 * MIB))
  symlinkSync('d/f1', join(directory, 'link'))
}

/** Gives the modification time and a digest of the content of each file by its path. */
function contents(directory: string): Readonly<Record<string, string>> {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => !name.startsWith('.dwcp'))
    .sort()
  return Object.fromEntries(
    names.map((name) => {
      const found = statSync(join(directory, name))
      return [name, found.isFile() ? `${Math.trunc(found.mtimeMs)} ${hash('sha256', readFileSync(join(directory, name)))}` : 'directory']
    }),
  )
}

test('what is sent is there, what is got is here, and again there is nothing to do', async () => {
  const from = ground()
  const to = ground()
  const back = join(ground(), 'new')
  plant(from)
  const { at } = await serve(to)
  const sent = await run('send', `${from}/`, `${at}/in/side`, '--json')
  expect(sent.status).toBe(0)
  expect(lastObject(sent)).toMatchObject({ files: 303, movedFiles: 303, failed: 0, failures: [], totalMs: expect.any(Number) })
  expect(contents(join(to, 'in', 'side'))).toEqual(contents(from))
  const got = await run('get', `${at}/in/side/`, back)
  expect(got.stdout).toMatch(/^303 files, .*MiB in .*\/s\n$/)
  expect(contents(back)).toEqual(contents(from))
  expect(readdirSync(back)).not.toContain('.dwcp')
  expect((await run('get', `${at}/in/side/`, back)).stdout).toContain('303 files there already')
})

test('what could not be made is told, the status is 1, and the rest is there', async () => {
  const from = ground()
  const to = ground()
  writeFileSync(join(from, 'a'), 'a')
  symlinkSync('/etc', join(from, 'out'))
  const { at } = await serve(to)
  const sent = await run('send', `${from}/`, at)
  expect(sent.status).toBe(1)
  expect(sent.stdout).toContain('failed  out  ERR_AMST_PATH')
  expect(readFileSync(join(to, 'a'), 'utf8')).toBe('a')
})

test('a server that only lets read says so, and what is not there is said too', async () => {
  const to = ground()
  const { at } = await serve(to, '--read-only')
  expect(await run('send', import.meta.filename, at)).toMatchObject({ status: 1, stderr: expect.stringContaining('read-only') })
  expect(await run('get', `${at}/nothing`, ground())).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('there is no "nothing" here'),
  })
  expect((await run('send', '/nothing/here', at)).stderr).toMatch(/^dwcp: ENOENT/)
})

const NOBODY = 65_534
const isRoot = process.geteuid?.() === 0

test.skipIf(!isRoot && process.env['CI'] !== 'true')(
  'what a server may not read is told to whoever gets it, each with its reason',
  async () => {
    const from = ground()
    const to = ground()
    chmodSync(from, 0o755)
    mkdirSync(join(from, 'closed'), 0o700)
    for (const one of ['open', 'small', 'large']) writeFileSync(join(from, one), Buffer.alloc(one === 'large' ? 2 * MIB : 5))
    for (const one of ['small', 'large']) chmodSync(join(from, one), 0o600)
    const { at } = await serveAs(NOBODY, from, '--read-only', '--plaintext')
    const got = await run('get', '--plaintext=loopback', `${at}/`, to)
    expect(got.status).toBe(1)
    for (const one of ['closed', 'small', 'large']) expect(got.stdout).toContain(`failed  ${one}  EACCES\n`)
    expect(readdirSync(to)).toEqual(['open'])
    expect((await run('get', '--plaintext=loopback', `${at}/closed/`, to)).stderr).toContain('"closed/" cannot be read here (EACCES)')
  },
)

test.skipIf(!isRoot && process.env['CI'] !== 'true')(
  'what its owner may not read is taken again by a server that is not root',
  async () => {
    const from = ground()
    const to = ground()
    mkdirSync(join(from, 'closed'))
    writeFileSync(join(from, 'closed', 'inside'), 'inside')
    writeFileSync(join(from, 'shadow'), 'shadow')
    for (const one of ['closed', 'shadow']) chmodSync(join(from, one), 0)
    chownSync(to, NOBODY, NOBODY)
    const { at } = await serveAs(NOBODY, to, '--plaintext')
    for (const words of [[], [], ['--checksum']])
      expect(await run('send', '--plaintext=loopback', ...words, `${from}/`, at)).toMatchObject({ status: 0 })
    chmodSync(join(from, 'shadow'), 0o640)
    const changed = await run('send', '--plaintext', '--json', `${from}/`, at)
    expect(lastObject(changed)).toMatchObject({ keptFiles: 2, movedFiles: 0, failed: 0 })
    expect(['closed', 'shadow'].map((one) => statSync(join(to, one)).mode & 0o777)).toEqual([0, 0o640])
  },
)

test('a directory that is missing is not served, and the message says what to do', async () => {
  const served = await run('serve', '--dir', join(ground(), 'missing'))
  expect(served).toMatchObject({ status: 2, stderr: expect.stringContaining('make it, or name another') })
})

test('paths that are no UTF-8 are sent, and refused where they cannot be used', async () => {
  const from = ground()
  const to = ground()
  for (const one of ['caf\xe8', 'caf\xe9']) writeFileSync(Buffer.concat([Buffer.from(`${from}/`), Buffer.from(one, 'latin1')]), one)
  const { at } = await serve(to)
  const inShell = (line: string) => spawnSync('sh', ['-c', line, 'sh', process.execPath, main, at], { cwd: from, encoding: 'utf8' })
  expect(inShell('"$1" "$2" send caf* "$3"')).toMatchObject({ status: 0, stderr: '' })
  expect(
    readdirSync(to, 'latin1')
      .filter((name) => name !== '.dwcp')
      .sort(),
  ).toEqual(['caf\xe8', 'caf\xe9'])
  const one = 'caf\xe9'
  const back = ground()
  expect(inShell(`"$1" "$2" get "$3/$(printf 'caf\\351')" '${back}'`)).toMatchObject({ status: 0, stderr: '' })
  expect(readdirSync(back, 'latin1')).toEqual([one])
  expect(inShell('"$1" "$2" delta encode "$2" -o "$(printf \'x\\351\')"')).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('no UTF-8'),
  })
})

test('limits of a server hold', async () => {
  const from = ground()
  for (let one = 0; one < 101; one += 1) writeFileSync(join(from, `f${one}`), '')
  const large = join(ground(), 'large')
  writeFileSync(large, randomBytes(2 * MIB))
  const { at } = await serve(ground(), '--max-entries', '100', '--max-size', '1MiB')
  expect((await run('send', from, at)).stderr).toContain('more than 100 entries')
  expect((await run('send', large, at)).stderr).toContain(`more than ${MIB} bytes`)
})

test('Ctrl-C on either side ends it in order: the server with 0, the sender with 130 and how to go on', { timeout: 60_000 }, async () => {
  const from = ground()
  const to = ground()
  writeFileSync(join(from, 'large'), randomBytes(16 * MIB))
  const { child, at } = await serve(to)
  const sending = run('send', join(from, 'large'), at, '--rate', '1MiB/s')
  await staged(to)
  process.emit('SIGINT')
  expect(await sending).toMatchObject({ status: 130, stderr: expect.stringContaining('run the same command again to resume') })
  expect((await run('send', join(from, 'large'), at, '--json')).status).toBe(0)
  expect(statSync(join(to, 'large')).size).toBe(16 * MIB)
  child.kill('SIGINT')
  expect(await once(child, 'close')).toEqual([0, null])
  expect(readdirSync(to)).toEqual(['large'])
})

const KILLS = Number(process.env['DWCP_TRANSFER_KILLS'] ?? 2)

test(`killed ${KILLS} times at any moment, either end, and run again, all is there and nothing is sent that was`, {
  timeout: 300_000 + KILLS * 5000,
}, async () => {
  const from = ground()
  plant(from)
  const whole = contents(from)
  let latestMs = 150
  for (let kill = 0; kill < KILLS;) {
    const to = ground()
    const first = await serve(to)
    const sender = start('send', `${from}/`, first.at, '--retry-for', '0', '--json')
    const ended = once(sender, 'close')
    await Promise.race([staged(to), ended])
    await delay(Math.random() * latestMs)
    const victim = kill % 2 === 0 ? sender : first.child
    victim.kill('SIGKILL')
    // A kill after the end of the transfer does not count.
    if ((await ended)[0] !== 0) kill += 1
    else latestMs *= 0.7
    const there = contents(to)
    const missing = Object.keys(whole).filter((name) => whole[name] !== 'directory' && there[name] !== whole[name])
    // A file appears under its name only with the right content.
    for (const [name, what] of Object.entries(there)) expect(what, name).toBe(whole[name])
    const { child, at } = victim === sender ? first : await serve(to)
    const again = await run('send', `${from}/`, at, '--json')
    expect(again.status, again.stdout + again.stderr).toBe(0)
    expect(lastObject(again)['movedFiles']).toBeLessThanOrEqual(missing.length)
    expect(contents(to)).toEqual(whole)
    child.kill('SIGTERM')
    expect(await once(child, 'close')).toEqual([0, null])
    expect(readdirSync(to)).not.toContain('.dwcp')
  }
})

test('a server that comes back is found again, and the transfer goes on by itself', { timeout: 60_000 }, async () => {
  const from = ground()
  const to = ground()
  writeFileSync(join(from, 'large'), randomBytes(16 * MIB))
  const { child, at, port } = await serve(to)
  const sending = run('send', join(from, 'large'), at, '--rate', '4MiB/s', '--json')
  await staged(to)
  child.kill('SIGKILL')
  await once(child, 'close')
  const again = start('serve', '--dir', to, '--port', String(port))
  const sent = await sending
  expect(sent.status).toBe(0)
  expect(sent.stdout).toContain('"event":"lost"')
  expect(lastObject(sent)).toMatchObject({ movedFiles: 1, failed: 0 })
  expect(readFileSync(join(to, 'large')).equals(readFileSync(join(from, 'large')))).toBe(true)
  again.kill('SIGTERM')
})

test('a server that loses every connection is given up after --retry-for', async () => {
  const { listen } = await import('@dwcp/core/transfer')
  const server = await listen({ nodeId: 'b' })
  onTestFinished(() => server.destroy())
  let sessions = 0
  void (async () => {
    for await (const session of server) {
      sessions += 1
      session.destroy()
    }
  })()
  const sent = await run('send', import.meta.filename, `dwcp://127.0.0.1:${server.address.port}`, '--retry-for', '1s')
  expect(sent).toMatchObject({ status: 1, stderr: expect.stringMatching(/ERR_AMST_(CLOSED|PEER_LOST)/) })
  expect(sessions).toBeGreaterThan(1)
})

/** Waits until a part of a large file has arrived, or all of it. */
async function staged(to: string): Promise<void> {
  // The loop is bounded by the test's time limit.
  for (;;) {
    const names = readdirSync(to, { recursive: true, encoding: 'utf8' })
    if (names.some((name) => name.endsWith('.part') && (statSync(join(to, name), { throwIfNoEntry: false })?.size ?? 0) > 0)) return
    if (names.some((name) => name.startsWith('large'))) return
    await delay(5)
  }
}

test('--rate holds what is sent, what is asked for and what a server gives, in bits and in bytes', async () => {
  const from = ground()
  const other = ground()
  const to = ground()
  // The file is larger than what can be sent at once: a burst of 50 ms, a chunk for each stream, and the sockets' buffers.
  for (const directory of [from, other]) writeFileSync(join(directory, 'a'), randomBytes(6 * MIB))
  const server = await serve(from)
  const slow = await serve(other, '--rate', '4MiB/s')
  for (const words of [
    ['get', '--rate', '32m', `${server.at}/a`, to],
    ['get', `${slow.at}/a`, join(to, 'slow')],
    ['send', '--rate', '4MiB/s', join(from, 'a'), `${server.at}/copy`],
  ]) {
    const done = await run(...words, '--json')
    expect(done.status).toBe(0)
    expect(lastObject(done)).toMatchObject({ movedFiles: 1, failed: 0 })
    // 6 MiB at 4 MiB a second take more than a second.
    expect(lastObject(done)['totalMs']).toBeGreaterThan(1000)
  }
  for (const rate of ['fast', '0m', '0B/s']) expect((await run('send', '--rate', rate, from, server.at)).status).toBe(2)
})
