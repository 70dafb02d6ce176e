import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import {
  chmodSync,
  linkSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { connect, listen, openTreeDirectory, type Session, sendTree } from '../src/index.ts'
import { encodeAnswer } from '../src/tree/answer.ts'
import { FileLocks } from '../src/tree/file-locks.ts'
import { framed } from '../src/tree/records.ts'
import { until } from './pair.ts'
import { ground, listing, plant, serve } from './tree-fixture.ts'

const MIB = 2 ** 20

/** Opens a session. The test plays one of its ends itself. */
async function ends(): Promise<{ readonly near: Session; readonly far: Session }> {
  const server = await listen({ nodeId: 'b', plaintext: true })
  onTestFinished(() => server.destroy())
  const near = await connect(server.address, { nodeId: 'a', plaintext: true })
  onTestFinished(() => near.destroy())
  const { value: far } = await server[Symbol.asyncIterator]().next()
  return { near, far }
}

test('times that the wire format does not cover become the nearest one, and everything else arrives', async () => {
  const from = ground()
  const to = ground()
  for (const one of ['early', 'late', 'lateLarge', 'usual'])
    plant(from, one, { kind: 'file', bytes: Buffer.alloc(one === 'lateLarge' ? MIB : 5, 1) })
  execFileSync('touch', ['-d', '2300-01-01 UTC', join(from, 'late'), join(from, 'lateLarge')])
  execFileSync('touch', ['-d', '1955-11-05 06:15:00.123456789 UTC', join(from, 'early')])
  const served = await serve(to)
  expect(await sendTree(await served.call(), [`${from}/`])).toMatchObject({ movedFiles: 4, failed: 0 })
  expect(await sendTree(await served.call(), [`${from}/`])).toMatchObject({ keptFiles: 4, movedFiles: 0, failed: 0 })
})

test('a directory that is too deep and a link with too long a target do not stop the rest', async () => {
  const from = ground()
  const to = ground()
  // The tree is made by a shell that enters one directory after the other, because a system call takes no path of more than 4,095 bytes.
  const deep = 'n=$(printf "d%.0s" $(seq 250)); mkdir a && cd a && for i in $(seq 19); do mkdir $n && cd -P $n; done; echo x >x && ln x y'
  execFileSync('sh', ['-c', deep], { cwd: from })
  onTestFinished(() => void execFileSync('rm', ['-rf', join(from, 'a'), join(to, 'a')]))
  writeFileSync(join(from, 'b'), 'important')
  const served = await serve(to, { limits: { depth: 30 } })
  expect(await sendTree(await served.call(), [`${from}/`])).toMatchObject({ files: 3, movedFiles: 3, failed: 0 })
  const shallow = ground()
  const report = await sendTree(await (await serve(shallow, { limits: { depth: 10 } })).call(), [`${from}/`])
  expect(report).toMatchObject({ movedFiles: 1, keptFiles: 0, failed: 1, failures: [{ code: 'ERR_AMST_LIMIT' }] })
  expect(readFileSync(join(shallow, 'b'), 'utf8')).toBe('important')
})

test('a file that is too large for any session is reported, and everything else arrives', async () => {
  const from = ground()
  const to = ground()
  writeFileSync(join(from, 'huge'), '')
  truncateSync(join(from, 'huge'), 5 * 2 ** 40)
  writeFileSync(join(from, 'usual'), 'x')
  const served = await serve(to)
  const failures = [{ path: 'huge', code: 'ERR_AMST_LIMIT' }]
  expect(await sendTree(await served.call(), [`${from}/`])).toMatchObject({ movedFiles: 1, failures })
  expect(await served.trees[0]?.report).toMatchObject({ movedFiles: 1, failures })
})

test('a large file that cannot be stored is reported by the receiver, and everything else arrives', async () => {
  const from = ground()
  const to = ground()
  for (const [one, length] of Object.entries({ large: 2 * MIB, small: 5 })) writeFileSync(join(from, one), randomBytes(length))
  const served = await serve(to)
  // This is the temporary name of the first file that cannot be resumed.
  mkdirSync(join(to, '.dwcp', 'served', 'once-1'))
  const report = { movedFiles: 1, failed: 1, failures: [{ path: 'large', code: 'EISDIR' }] }
  expect(await sendTree(await served.call(), [`${from}/`], { resumes: false })).toMatchObject(report)
  expect(await served.trees[0]?.report).toMatchObject(report)
})

test.each([
  ['once comes again', 1],
  ['all the time is told, and leaves nothing behind', 1e9],
])('a large file that changes on its way, %s', async (_, most) => {
  const from = ground()
  const to = ground()
  writeFileSync(join(from, 'large'), randomBytes(24 * MIB))
  const served = await serve(to)
  let changes = 0
  const report = await sendTree(await served.call(), [`${from}/`], {
    onProgress: ({ bytesMoved }) => {
      if (changes >= most || bytesMoved < 4 * MIB) return
      changes += 1
      utimesSync(join(from, 'large'), 1, changes)
    },
  })
  const isThere = most === 1
  const outcome = isThere ? { movedFiles: 1, failed: 0 } : { movedFiles: 0, failures: [{ path: 'large', code: 'ERR_AMST_SOURCE_CHANGED' }] }
  expect(report).toMatchObject(outcome)
  expect(await served.trees[0]?.report).toMatchObject(outcome)
  await served.close()
  expect(readdirSync(to)).toEqual(isThere ? ['large'] : [])
  if (isThere) expect(listing(to)).toEqual(listing(from))
})

test('files in a directory that could not be created count neither as sent nor as present', async () => {
  const from = ground()
  const to = ground()
  mkdirSync(join(from, 'd'))
  for (const one of ['1', '2', '3']) writeFileSync(join(from, 'd', one), one)
  for (const one of ['p', 'q']) execFileSync('mkfifo', [join(from, one)])
  writeFileSync(join(from, 'e'), 'e')
  const served = await serve(to, { limits: { depth: 1 } })
  expect(await sendTree(await served.call(), [`${from}/`], { directory: 'in' })).toMatchObject({ movedFiles: 1, keptFiles: 0, failed: 3 })
  expect(await sendTree(await served.call(), [`${from}/`], { directory: 'in' })).toMatchObject({ movedFiles: 0, keptFiles: 1, failed: 3 })
})

test('a peer that requests a tree is told what the server could not send', async () => {
  const from = ground()
  const to = ground()
  execFileSync('mkfifo', [join(from, 'pipe')])
  writeFileSync(join(from, 'a'), 'a')
  await using directory = await openTreeDirectory(to)
  const got = await directory.get(await (await serve(from)).call(), [''])
  expect(got).toMatchObject({ movedFiles: 1, failed: 1, failures: [{ path: 'pipe', code: 'ERR_AMST_PATH' }] })
})

test('two transfers of the same file at the same time both succeed, and the file is sent once', async () => {
  const from = ground()
  const to = ground()
  writeFileSync(join(from, 'big'), randomBytes(24 * MIB))
  mkdirSync(join(from, 'own'))
  linkSync(join(from, 'big'), join(from, 'own', 'other'))
  const served = await serve(to)
  const first = await served.call()
  const second = await served.call()
  first.setRate(16 * MIB)
  const slow = sendTree(first, [join(from, 'big'), join(from, 'own')])
  await until(() => first.stats().sentBytes > 2 * MIB)
  expect(await sendTree(second, [join(from, 'big')])).toMatchObject({ files: 1, failed: 0 })
  expect(await slow).toMatchObject({ files: 1, movedFiles: 1, failed: 0 })
  expect(second.stats().sentBytes).toBeLessThan(12 * MIB)
  expect(listing(to)).toEqual(listing(from))
  await served.close()
})

test('a transfer that has lost its connection is stopped, and the next one gets the file only when it has let go', async () => {
  const lost = await ends()
  const next = await ends()
  const locks = new FileLocks()
  let stops = 0
  const former = await locks.acquire('file', lost.far, () => (stops += 1))
  let isTaken = false
  const taking = locks.acquire('file', next.far).finally(() => (isTaken = true))
  expect(stops).toBe(0)
  lost.near.destroy()
  await expect.poll(() => stops > 0 || isTaken).toBe(true)
  expect(isTaken).toBe(false)
  former[Symbol.dispose]()
  using _lock = await taking
  expect(locks.isLocked('file')).toBe(true)
})

test('a request for a tree ends if the server has silently given up, and when its signal is aborted', async () => {
  await using directory = await openTreeDirectory(ground())
  const { near, far } = await ends()
  far.handle('tree.get', async () => undefined)
  await expect(directory.get(near, [''])).rejects.toMatchObject({ code: 'ERR_AMST_REQUEST_FAILED' })
  const silent = await ends()
  silent.far.handle('tree.get', async () => undefined)
  const asked = new Promise<void>((resolve) => silent.far.handle('tree.get.begun', () => new Promise(() => resolve())))
  const stop = new AbortController()
  const getting = directory.get(silent.near, [''], { signal: stop.signal })
  getting.catch(() => undefined)
  await asked
  stop.abort(new Error('enough'))
  await expect(getting).rejects.toThrow('enough')
})

test('a tree that is given up before it begins is still opened, so that the receiver learns the reason', async () => {
  const { near, far } = await ends()
  const stop = new AbortController()
  stop.abort(new Error('enough'))
  const sending = sendTree(near, [ground()], { signal: stop.signal })
  sending.catch(() => undefined)
  for await (const { name, stream } of far.incoming) {
    expect(name).toBe('tree')
    await expect(stream[Symbol.asyncIterator]().next()).rejects.toThrow('enough')
    break
  }
  await expect(sending).rejects.toThrow('enough')
})

test('a receiver gets reports of changed files only if it has said that it accepts them', async () => {
  const from = ground()
  for (const [one, length] of Object.entries({ small: 100, large: 2 * MIB })) writeFileSync(join(from, one), randomBytes(length))
  execFileSync('mkfifo', [join(from, 'pipe')])
  const { near, far } = await ends()
  let isListed = (): void => undefined
  const listed = new Promise<void>((resolve) => {
    isListed = resolve
  })
  async function* answers(): AsyncGenerator<Uint8Array> {
    await listed
    for (const kind of ['want', 'want', 'looked'] as const) yield framed(encodeAnswer({ kind, entry: entry++ }))
  }
  let entry = 0
  const sending = sendTree(near, [`${from}/`])
  const packs: Buffer[] = []
  for await (const transfer of far.incoming) {
    if (transfer.name === 'tree') void far.send({ stream: answers() }, { name: 'tree.answers' })
    const parts: Uint8Array[] = []
    for await (const bytes of transfer.stream) parts.push(Buffer.from(bytes))
    if (transfer.name === 'tree') for (const one of ['small', 'large']) utimesSync(join(from, one), 1, 1)
    else packs.push(Buffer.concat(parts))
    isListed()
    transfer.complete()
    if (Buffer.concat(packs).byteLength >= 18) break
  }
  // Each file in the pack has its number, the kind 1 (missing), and no bytes.
  expect(Buffer.concat(packs.sort(Buffer.compare)).toString('hex')).toBe('000000000100000000000000010100000000')
  const changed = (path: string) => ({ path, code: 'ERR_AMST_SOURCE_CHANGED' })
  const { failures } = await sending
  expect(new Set(failures)).toEqual(new Set([{ path: 'pipe', code: 'ERR_AMST_PATH' }, ...['large', 'small'].map(changed)]))
})

test('a directory replaces a file or link, and a file or link replaces an empty directory', async () => {
  const from = ground()
  const to = ground()
  for (const name of ['file', 'link']) {
    mkdirSync(join(from, `was-${name}`))
    writeFileSync(join(from, `was-${name}`, 'new'), name)
    mkdirSync(join(to, `now-${name}`))
  }
  writeFileSync(join(to, 'was-file'), 'old')
  mkdirSync(join(to, 'kept'))
  symlinkSync('kept', join(to, 'was-link'))
  writeFileSync(join(from, 'now-file'), 'file')
  symlinkSync('now-file', join(from, 'now-link'))
  expect(await sendTree(await (await serve(to)).call(), [`${from}/`])).toMatchObject({ failed: 0 })
  const texts = ['was-file/new', 'was-link/new', 'now-file', 'now-link'].map((path) => readFileSync(join(to, path), 'utf8'))
  expect(texts).toEqual(['file', 'link', 'file', 'file'])
  expect(readdirSync(join(to, 'kept'))).toEqual([])
})

test('directories keep their sticky and set-group-id bits, and files get no such bits', async () => {
  const from = ground()
  const to = ground()
  const modes = { drop: 0o1777, team: 0o2775, program: 0o6755 }
  for (const name of ['drop', 'team']) mkdirSync(join(from, name))
  writeFileSync(join(from, 'program'), '')
  for (const [name, mode] of Object.entries(modes)) chmodSync(join(from, name), mode)
  await sendTree(await (await serve(to)).call(), [`${from}/`])
  expect(Object.keys(modes).map((name) => statSync(join(to, name)).mode & 0o7777)).toEqual([0o1777, 0o2775, 0o755])
})

test('a requested path leads through links that stay inside the served directory, and through no others', async () => {
  const from = ground()
  const outside = ground()
  mkdirSync(join(from, 'releases', '1'), { recursive: true })
  writeFileSync(join(from, 'releases', '1', 'app'), '1')
  const links = {
    current: 'releases/last',
    'releases/last': '../releases/1',
    up: '..',
    far: outside,
    loop: 'loop',
    staged: '.dwcp',
    no: 'x',
  }
  for (const [name, target] of Object.entries(links)) symlinkSync(target, join(from, name))
  const served = await serve(from)
  const get = async (path: string): Promise<readonly string[]> => {
    const to = ground()
    await using directory = await openTreeDirectory(to)
    await directory.get(await served.call(), [path])
    return readdirSync(to).filter((name) => name !== '.dwcp')
  }
  expect([await get('current/'), await get('current/app'), await get('current')]).toEqual([['app'], ['app'], ['current']])
  const refusals = { 'up/': 'leads out', 'far/': 'leads out', 'loop/': 'loop', 'staged/': 'incomplete files', 'no/': 'there is no' }
  for (const [path, why] of Object.entries(refusals)) await expect(get(path), path).rejects.toThrow(why)
})
