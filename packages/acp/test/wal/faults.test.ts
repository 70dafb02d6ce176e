import { fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { IS_WHOLE } from '@dwcp/sim'
import { build } from 'tsup'
import { expect, onTestFinished, test } from 'vitest'
import type { DiskStep } from '../../src/wal/disk.ts'
import { openWal } from '../../src/wal/open-wal.ts'
import { DirectDisk } from './direct-disk.ts'
import { bytes, entry, ORDERS, pieces, snapshotOf, texts } from './entries.ts'

async function emptyDirectory(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-wal-'))
  onTestFinished(() => rm(directory, { recursive: true }))
  return directory
}

const fault = (code: string): Error => Object.assign(new Error(`${code}: as the test wants it`), { code })

test('one process has a directory', async () => {
  const directory = await emptyDirectory()
  await using _wal = await openWal(directory, { segmentBytes: 4096 })
  await expect(openWal(directory)).rejects.toMatchObject({ code: 'ERR_ACP_WAL_LOCKED' })
  await expect(openWal(directory, { segmentBytes: 4095 })).rejects.toThrow(RangeError)
})

test.for(['sync', 'write'] as const)('a %s that failed stops the log for good, and is not tried again', async (name) => {
  const directory = await emptyDirectory()
  let isFailing = false
  const failed: DiskStep[] = []
  const disk = new DirectDisk((step) => {
    if (!isFailing || step[0] !== name) return
    failed.push(step)
    isFailing = false
    throw fault('EIO')
  })
  const wal = await openWal(directory, { segmentBytes: 4096, disk })
  const log = wal.log(ORDERS)
  await log.write({ ballot: bytes('me'), entries: [entry(1)] })
  isFailing = true
  const stopped = { code: 'ERR_ACP_WAL_STOPPED', cause: { code: 'EIO' } }
  const results = await Promise.allSettled([
    log.write({ entries: [entry(2)] }),
    wal.log({ ...ORDERS, epoch: 2 }).write({ entries: [entry(1)] }),
  ])
  expect(results).toMatchObject([{ reason: stopped }, { reason: stopped }])
  await expect(log.write({ entries: [entry(2)] })).rejects.toMatchObject(stopped)
  await expect(log.store(pieces('one'))).rejects.toMatchObject(stopped)
  await expect(log.remove()).rejects.toMatchObject(stopped)
  expect(failed).toHaveLength(1)
  await wal.close()
  await using again = await openWal(directory, { segmentBytes: 4096 })
  const { entries, ballot, unknownFrom } = await again.log(ORDERS).recover()
  expect([texts(entries).slice(0, 1), ballot, unknownFrom]).toEqual([texts([entry(1)]), new Uint8Array(bytes('me')), undefined])
})

test('a full disk refuses writes, keeps none of them, and takes them once there is space', async () => {
  const directory = await emptyDirectory()
  let isFull = false
  const created = new Set<number>()
  const disk = new (class extends DirectDisk {
    override async run(steps: readonly DiskStep[]): Promise<number> {
      const [first] = steps
      // Space that was allocated before can still be written.
      if (isFull && first?.[0] === 'write' && created.has(first[1])) throw fault('ENOSPC')
      const result = await super.run(steps)
      if (first?.[0] === 'create') created.add(result)
      if (steps.some(([name]) => name === 'sync') && first?.[0] === 'sync') created.delete(first[1])
      return result
    }
  })()
  const wal = await openWal(directory, { segmentBytes: 4096, disk })
  const log = wal.log(ORDERS)
  isFull = true
  let written = 0
  const full = { code: 'ERR_ACP_WAL_FULL', retryable: true }
  const next = (): Promise<void> => log.write({ entries: [entry(written + 1, 1, 'x'.repeat(1000))] })
  await expect(
    (async () => {
      for (; written < 20; written += 1) await next()
    })(),
  ).rejects.toMatchObject(full)
  expect(written).toBeGreaterThan(2)
  await expect(log.store(pieces('state'))).rejects.toMatchObject(full)
  await expect(Promise.all([next(), log.write({ entries: [entry(written + 2)] })])).rejects.toMatchObject(full)
  isFull = false
  await next()
  await log.write({ snapshot: await snapshotOf(log, written, 1, 'state') })
  await wal.close()
  await using again = await openWal(directory, { segmentBytes: 4096 })
  const { entries, snapshot } = await again.log(ORDERS).recover()
  expect([snapshot?.index, entries.map(({ index }) => index)]).toEqual([written, [written + 1]])
  expect((await readdir(directory)).filter((name) => name.endsWith('.snapshot'))).toHaveLength(1)
})

test('whichever step finds the disk full, nothing of a refused write stays, and the log goes on', async () => {
  // The loop ends with the first run that has no step left to fail.
  for (let failing = 1, isOver = false; !isOver; failing += 1) {
    const directory = await emptyDirectory()
    let steps = Number.NEGATIVE_INFINITY
    // Three steps in a row fail, so that those which clean up do, too.
    const disk = new DirectDisk(([name]) => {
      if (name !== 'close' && name !== 'remove' && ++steps >= failing && steps < failing + 3) throw fault('ENOSPC')
    })
    const wal = await openWal(directory, { segmentBytes: 4096, disk })
    const log = wal.log(ORDERS)
    const gone = wal.log({ ...ORDERS, epoch: 2 })
    await gone.write({ entries: [entry(1)] })
    steps = 0
    const kept: ReturnType<typeof entry>[] = []
    const isDone = (work: Promise<void>): Promise<boolean> =>
      work.then(
        () => true,
        (error: unknown) => (expect(error).toMatchObject({ code: 'ERR_ACP_WAL_FULL' }), false),
      )
    for (let term = 1; term <= 4; term += 1) {
      const next = entry(kept.length + 1, term, String(term).repeat(1200))
      if (await isDone(log.write({ entries: [next] }))) kept.push(next)
    }
    while (!(await isDone(gone.remove())));
    isOver = steps < failing
    await wal.close().catch(() => undefined)
    await using again = await openWal(directory, { segmentBytes: 4096, disk: new DirectDisk() })
    const { entries, unknownFrom } = await again.log(ORDERS).recover()
    expect([failing, texts(entries), unknownFrom, again.logs()]).toEqual([failing, texts(kept), undefined, [ORDERS]])
  }
})

test('a log opens on a full disk, and takes the little space that comes free', async () => {
  const directory = await emptyDirectory()
  const first = await openWal(directory, { segmentBytes: 65_536, disk: new DirectDisk() })
  await first.log(ORDERS).write({ entries: [entry(1)] })
  await first.close()
  let freeBytes = 0
  let isNew = false
  const disk = new DirectDisk((step) => {
    isNew ||= step[0] === 'create'
    if (isNew && step[0] === 'write' && step[2].length > freeBytes) throw fault('ENOSPC')
  })
  await using wal = await openWal(directory, { segmentBytes: 65_536, disk })
  const log = wal.log(ORDERS)
  expect(texts((await log.recover()).entries)).toEqual(texts([entry(1)]))
  await expect(log.write({ entries: [entry(2)] })).rejects.toMatchObject({ code: 'ERR_ACP_WAL_FULL' })
  freeBytes = 5000
  await log.write({ entries: [entry(2)] })
})

test('a segment goes once every log has a snapshot beyond it', async () => {
  const directory = await emptyDirectory()
  await using wal = await openWal(directory, { segmentBytes: 4096 })
  const a = wal.log(ORDERS)
  const b = wal.log({ ...ORDERS, epoch: 2 })
  await b.write({ entries: [entry(1)] })
  const segments = async (): Promise<number> => (await readdir(directory)).filter((name) => name.endsWith('.wal')).length
  for (let index = 1; index <= 20; index += 1) await a.write({ entries: [entry(index, 1, 'x'.repeat(1000))] })
  await a.write({ snapshot: await snapshotOf(a, 20, 1, 'a') })
  expect(await segments()).toBeGreaterThan(5)
  await b.write({ snapshot: await snapshotOf(b, 1, 1, 'b') })
  await b.write({ entries: [entry(2)] })
  expect(await segments()).toBe(1)
})

test('a process that is killed at any time has written all that it said it had', async () => {
  const directory = await emptyDirectory()
  const here = fileURLToPath(new URL('.', import.meta.url))
  const folder = await mkdtemp(join(here, '../../node_modules/.acp-test-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  await build({
    entry: { child: join(here, 'child.ts') },
    config: false,
    format: 'esm',
    outDir: folder,
    outExtension: () => ({ js: '.mjs' }),
    noExternal: [/./],
    target: 'node26',
    silent: true,
    esbuildOptions: (options) => {
      options.conditions = ['@dwcp/source', 'import', 'default']
    },
  })
  const said = new Map<string, number>()
  for (let round = 0; round < (IS_WHOLE ? 5 : 3); round += 1) {
    const child = fork(join(folder, 'child.mjs'), [directory], { execArgv: [] })
    let left = 1 + Math.floor(Math.random() * 300)
    child.on('message', ([group, index]: [string, number]) => {
      said.set(group, index)
      left -= 1
      if (left === 0) child.kill('SIGKILL')
    })
    const [code, signal] = await once(child, 'exit')
    expect([code, signal]).toEqual([null, 'SIGKILL'])
    const wal = await openWal(directory, { segmentBytes: 16_384 })
    expect(wal.logs().map(({ group }) => group)).toEqual(expect.arrayContaining([...said.keys()]))
    for (const id of wal.logs()) {
      const { entries, snapshot, unknownFrom, isBallotKnown } = await wal.log(id).recover()
      expect([unknownFrom, isBallotKnown]).toEqual([undefined, true])
      const last = entries.at(-1)?.index ?? snapshot?.index ?? 0
      expect(last).toBeGreaterThanOrEqual(said.get(id.group) ?? 0)
      expect(texts(entries)).toEqual(texts(entries.map(({ index }) => entry(index))))
      said.set(id.group, last)
    }
    await wal.close()
  }
}, 60_000)

test('a disk that was full while the next segment was prepared, and has space again, is written to', async () => {
  let isFull = true
  const disk = new (class extends DirectDisk {
    override async run(steps: readonly DiskStep[]): Promise<number> {
      if (isFull && steps[0]?.[0] === 'create' && steps[0][1].endsWith('000002.wal.new')) throw fault('ENOSPC')
      return super.run(steps)
    }
  })()
  await using wal = await openWal(await emptyDirectory(), { segmentBytes: 16_384, disk })
  const log = wal.log(ORDERS)
  for (let index = 1; index <= 30; index += 1) {
    await log.write({ entries: [entry(index, 1, 'x'.repeat(1000))] })
    if (index === 10) isFull = false
  }
})
