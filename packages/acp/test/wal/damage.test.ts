import { randomBytes } from 'node:crypto'
import { cp, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { IS_WHOLE } from '@dwcp/sim'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { LogState } from '../../src/wal/log-state.ts'
import { openWal } from '../../src/wal/open-wal.ts'
import { Replay } from '../../src/wal/replay.ts'
import { segmentName } from '../../src/wal/segment-files.ts'
import type { LogId, LogWrite, RecoveredLog, Wal } from '../../src/wal/wal.ts'
import { DirectDisk } from './direct-disk.ts'
import { bytes, entry, ORDERS, snapshotOf, texts } from './entries.ts'

const USERS: LogId = { cluster: 'west', group: 'users', epoch: 3 }
const LOGS = [ORDERS, USERS]

/** The writes of the test. Each is a batch of its own. */
const HISTORY: readonly (readonly [LogId, LogWrite])[] = [
  [ORDERS, { ballot: bytes('1 a'), entries: [entry(2), entry(3)] }],
  [USERS, { ballot: bytes('4 b') }],
  [ORDERS, { entries: [entry(4), entry(5)] }],
  [USERS, { entries: [entry(1, 4, 'x'.repeat(100))] }],
  [ORDERS, { ballot: bytes('2 b'), entries: [entry(3, 2)] }],
  [USERS, { ballot: bytes('5 c') }],
  [ORDERS, { entries: [entry(4, 2)] }],
]

interface State {
  readonly ballot: string
  readonly entries: readonly string[]
}

type Known = Omit<RecoveredLog, 'snapshot'>

let root = ''
/** Copies of the directory: `killed` is from right after the last write, `closed` from after the log was closed. */
let killed = ''
let closed = ''
/** The end of the segment after each write. */
const ends: number[] = []
const states: State[][] = []

const open = (directory: string): Promise<Wal> => openWal(directory, { segmentBytes: 4096, disk: new DirectDisk() })
const stateOf = ({ ballot, entries }: Known): State => ({ ballot: new TextDecoder().decode(ballot), entries: texts(entries) })

/**
 * At every so many offsets, the files are really opened, and twice, because lost data must stay reported. At the others they are only read.
 */
const OPEN_EVERY = IS_WHOLE ? 29 : 71

async function recoverFiles(directory: string): Promise<readonly Known[]> {
  await using wal = await open(directory)
  return await Promise.all(LOGS.map(async (id) => wal.log(id).recover()))
}

function recoverSegments(segments: readonly Buffer[]): readonly Known[] {
  const replay = new Replay()
  for (const [at, segment] of segments.entries()) replay.read(at + 1, segment, segments[at + 1])
  replay.settle()
  return LOGS.map((id) => {
    const log = [...replay.logs.values()].find((one) => one.id?.group === id.group) ?? new LogState(0)
    if (log.number === 0 && replay.mayLackLogs) log.lose()
    log.settle()
    const entries = log.takeEntries()
    return { ballot: log.ballot, isBallotKnown: !log.isBallotLost, entries, unknownFrom: log.isTailLost ? log.lastIndex + 1 : undefined }
  })
}

/** Recovers the logs with `content` in place of one segment. */
async function recoverWith(directory: string, number: number, content: Buffer, at: number): Promise<readonly Known[]> {
  const names = [1, 2].map((one) => segmentName(one))
  const segments = await Promise.all(names.map((name) => original(directory, name)))
  const recovered = recoverSegments(segments.with(number - 1, content))
  if (at % OPEN_EVERY > 0) return recovered
  const copy = await mkdtemp(join(root, 'copy-'))
  await cp(directory, copy, { recursive: true, filter: (path) => !path.endsWith('lock') })
  await writeFile(join(copy, segmentName(number)), content)
  for (const time of ['once', 'again']) expect((await recoverFiles(copy)).map(stateOf), `at ${at}, ${time}`).toEqual(recovered.map(stateOf))
  const known = await recoverFiles(copy)
  expect(known.map(unknownOf)).toEqual(recovered.map(unknownOf))
  return recovered
}

const originals = new Map<string, Promise<Buffer>>()
function original(directory: string, name: string): Promise<Buffer> {
  const path = join(directory, name)
  const content = originals.get(path) ?? readFile(path)
  originals.set(path, content)
  return content
}

const unknownOf = ({ unknownFrom, isBallotKnown }: Known): unknown => [unknownFrom, isBallotKnown]

const LAST = 2

beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), 'dwcp-wal-'))
  const directory = join(root, 'log')
  // An earlier process has already written something to the first segment.
  const before = await open(directory)
  await before.log(ORDERS).write({ ballot: bytes('0'), entries: [entry(1, 0)] })
  await before.close()
  const wal = await openWal(directory, {
    segmentBytes: 4096,
    disk: new DirectDisk((step) => {
      if (step[0] === 'write' && step[2].length < 4096) ends.push(step[3] + step[2].length)
    }),
  })
  // The writes so far were the earlier content and the heads of the new segment.
  const start = ends.at(-1) ?? 0
  ends.splice(0, ends.length, start)
  const now = new Map<LogId, State>([
    [ORDERS, { ballot: '0', entries: texts([entry(1, 0)]) }],
    [USERS, { ballot: '', entries: [] }],
  ])
  const note = (): number => states.push(LOGS.map((id) => now.get(id) ?? { ballot: '', entries: [] }))
  note()
  for (const [id, write] of HISTORY) {
    await wal.log(id).write(write)
    const { ballot, entries } = now.get(id) ?? { ballot: '', entries: [] }
    const first = write.entries?.[0]?.index
    const kept = first === undefined ? entries : [...entries.slice(0, first - 1), ...texts(write.entries ?? [])]
    now.set(id, { ballot: write.ballot ? new TextDecoder().decode(write.ballot) : ballot, entries: kept })
    note()
  }
  killed = join(root, 'killed')
  await cp(directory, killed, { recursive: true })
  await wal.close()
  // Closing the log makes one more write, which does not count.
  ends.length = HISTORY.length + 1
  closed = directory
})
afterAll(() => rm(root, { recursive: true }))

test.for(['nothing', 'zeros', 'garbage'])('cut anywhere, with %s behind it, has what was acknowledged and no more', async (behind) => {
  const segment = await original(killed, segmentName(LAST))
  expect(ends).toHaveLength(HISTORY.length + 1)
  const [start = 0] = ends
  for (let cut = start; cut <= (ends.at(-1) ?? 0); cut += 1) {
    const rest = behind === 'garbage' ? randomBytes(segment.length - cut) : Buffer.alloc(behind === 'zeros' ? segment.length - cut : 0)
    const recovered = await recoverWith(killed, LAST, Buffer.concat([segment.subarray(0, cut), rest]), cut)
    const acknowledged = ends.filter((end) => end <= cut).length - 1
    // The last bytes of a record may be padding.
    const isWhole = cut + 8 > (ends[acknowledged + 1] ?? Number.POSITIVE_INFINITY)
    const allowed = isWhole ? [states[acknowledged], states[acknowledged + 1]] : [states[acknowledged]]
    expect(allowed, `cut at ${cut}`).toContainEqual(recovered.map(stateOf))
    expect(recovered.map(unknownOf)).toEqual(LOGS.map(() => [undefined, true]))
  }
})

test.for([1, LAST])('a flipped bit in any byte of segment %i is found out, and what it hit is unknown, not absent', async (number) => {
  const whole = states.at(-1) ?? []
  const segment = await original(closed, segmentName(number))
  let unknown = 0
  for (let at = 0; at < Math.min(segment.length, (ends.at(-1) ?? 0) + 64); at += 1) {
    const damaged = Buffer.from(segment)
    damaged[at] = (damaged[at] ?? 0) ^ (1 << (at % 8))
    const recovered = await recoverWith(closed, number, damaged, at)
    for (const [log, one] of recovered.entries()) {
      const { ballot, entries } = stateOf(one)
      const good = whole[log]
      if (one.isBallotKnown) expect(ballot, `byte ${at}`).toBe(good?.ballot)
      // All entries before the lost ones must be there and intact.
      expect(entries, `byte ${at}`).toEqual(good?.entries.slice(0, one.unknownFrom === undefined ? undefined : one.unknownFrom - 1))
      if (one.unknownFrom !== undefined || !one.isBallotKnown) unknown += 1
    }
  }
  expect(unknown).toBeGreaterThan(50)
})

test('what is unknown stays so until the log is said to be repaired', async () => {
  const directory = await mkdtemp(join(root, 'copy-'))
  await cp(closed, directory, { recursive: true })
  const path = join(directory, segmentName(LAST))
  const segment = await readFile(path)
  segment[segment.lastIndexOf('2.4')] = 0
  await writeFile(path, segment)
  expect((await recoverFiles(directory)).map(unknownOf)).toEqual([
    [4, true],
    [undefined, true],
  ])
  const writes: readonly [LogWrite, unknown][] = [
    [{ entries: [entry(4, 3)] }, 5],
    [{ entries: [entry(3, 4)] }, 4],
    [{ entries: [entry(4, 4)], isRepaired: true }, undefined],
  ]
  for (const [write, unknownFrom] of writes) {
    const wal = await open(directory)
    await wal.log(ORDERS).write(write)
    await wal.close()
    expect((await recoverFiles(directory)).map(unknownOf)).toEqual([
      [unknownFrom, true],
      [undefined, true],
    ])
  }
})

test('a log whose snapshot is damaged has nothing left but its ballot', async () => {
  const directory = await mkdtemp(join(root, 'copy-'))
  const wal = await open(directory)
  await wal.log(USERS).write({ ballot: bytes('me'), entries: [entry(1), entry(2)] })
  await wal.log(USERS).write({ snapshot: await snapshotOf(wal.log(USERS), 1, 1, 'state') })
  await wal.close()
  const path = join(directory, '000000000001.snapshot')
  await writeFile(path, (await readFile(path)).fill(0, 25, 26))
  for (let time = 0; time < 2; time += 1) {
    const [, users] = await recoverFiles(directory)
    expect(users).toEqual({ ballot: bytes('me'), isBallotKnown: true, snapshot: undefined, entries: [], unknownFrom: 1 })
  }
})

test('a batch of which any part did not get to the disk is absent from there on, and nothing is unknown', async () => {
  const directory = await mkdtemp(join(root, 'copy-'))
  await using wal = await open(directory)
  await Promise.all(LOGS.map((id) => wal.log(id).write({ ballot: bytes('1'), entries: [entry(1)] })))
  const before = (await readFile(join(directory, segmentName(1)))).findLastIndex((byte) => byte !== 0) + 1
  await Promise.all(LOGS.map((id) => wal.log(id).write({ ballot: bytes('2'), entries: [entry(2), entry(3)] })))
  const segment = await readFile(join(directory, segmentName(1)))
  const old = { ballot: '1', entries: texts([entry(1)]) }
  const written = { ballot: '2', entries: texts([entry(1), entry(2), entry(3)]) }
  const found = new Set<string>()
  for (let at = Math.ceil(before / 8) * 8; at <= segment.findLastIndex((byte) => byte !== 0); at += 8) {
    const torn = Buffer.from(segment).fill(0, at, at + 8)
    if (torn.equals(segment)) continue
    const recovered = recoverSegments([torn])
    expect(recovered.map(unknownOf)).toEqual(LOGS.map(() => [undefined, true]))
    const both = recovered.map(stateOf)
    expect([
      [old, old],
      [written, old],
    ]).toContainEqual(both)
    found.add(JSON.stringify(both))
  }
  expect(found.size).toBe(2)
})

test('a check that another one overtakes does not call the log sound before the damage is left', async () => {
  const directory = join(root, 'two checks')
  let isFull = false
  const disk = new DirectDisk(([step]) => {
    if (isFull && step === 'create') throw Object.assign(new Error('no space'), { code: 'ENOSPC' })
  })
  await using wal = await openWal(directory, { segmentBytes: 4096, disk })
  await wal.log(USERS).write({ entries: [entry(1)] })
  await rm(join(directory, segmentName(1)))
  isFull = true
  const refused = { reason: { code: 'ERR_ACP_WAL_FULL' } }
  expect(await Promise.allSettled([wal.leaveDamage?.(), wal.leaveDamage?.()])).toMatchObject([refused, refused])
  isFull = false
  expect(await wal.leaveDamage?.()).toContain('is gone, cut or changed')
})
