import * as sync from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import { join } from 'node:path'
import { silentLogger, systemClock } from '@dwcp/interface'
import { shareOf } from '@dwcp/sim'
import { afterEach, expect, test, vi } from 'vitest'
import { encodeFrames, encodeHeader } from '../src/storage/record-file.ts'
import { RecordLog } from '../src/storage/record-log.ts'
import { newDirectory } from './state-fleet.ts'

const probe = await open(import.meta.filename)
const handles: Record<'write' | 'sync' | 'datasync', (...parameters: unknown[]) => Promise<unknown>> = Object.getPrototypeOf(probe)
await probe.close()
afterEach(() => void vi.restoreAllMocks())

/** Opens a log of the numbers 1, 2, 3 …, whose snapshot has the last two. */
async function openNumbers(directory: string) {
  const numbers: number[] = []
  const recordOf = (number: number) => Buffer.from(String(number).padStart(8))
  const source = {
    storedBytes: 16,
    snapshot: () => numbers.slice(-2).map(recordOf),
    restore: (record: Uint8Array) => void numbers.push(Number(Buffer.from(record).toString())),
  }
  const clock = { ...systemClock, after: () => ({ [Symbol.dispose]() {} }) }
  const log = new RecordLog(directory, source, { clock, logger: silentLogger, slackBytes: 40 })
  await log.load()
  const last = () => numbers.at(-1) ?? 0
  const add = () => {
    numbers.push(last() + 1)
    log.append(recordOf(last()))
    return log.persist()
  }
  return { log, numbers, last, add, [Symbol.asyncDispose]: () => log.close() }
}

/** Calls `onStep` before, in the middle of and after each write, and around each sync. Tests say themselves what a sync has saved. */
function interceptWrites(onStep: (step: string, file: FileHandle) => void): void {
  const { write } = handles
  vi.spyOn(handles, 'write').mockImplementation(async function (this: FileHandle, ...[bytes, offset, length, position]: unknown[]) {
    onStep('write', this)
    // The header lies within one sector, which is written whole or not at all.
    if (position !== 0) await write.call(this, bytes, offset, Number(length) >> 1, position)
    onStep('half', this)
    const written = await write.call(this, bytes, offset, length, position)
    onStep('written', this)
    return written
  })
  for (const name of ['sync', 'datasync'] as const)
    vi.spyOn(handles, name).mockImplementation(async function (this: FileHandle) {
      onStep('sync', this)
    })
}

test('creates nothing until there is a record', async () => {
  const directory = newDirectory()
  await (await openNumbers(directory)).log.close()
  expect(sync.existsSync(directory)).toBe(false)
})

test('keeps what it has confirmed if the process dies or the power fails at any step', async () => {
  const directory = newDirectory()
  const path = join(directory, 'records')
  const syncedByInode = new Map<number, Buffer>()
  const images = new Map<string, number>()
  let confirmed = 0
  let durableInode = -1
  let isRecording = true
  const record = () => {
    const synced = syncedByInode.get(durableInode)
    if (confirmed > 0) expect(synced).toBeDefined()
    if (synced) images.set(synced.toString('hex'), confirmed)
    if (!sync.existsSync(path)) return
    const cached = sync.readFileSync(path)
    images.set(cached.toString('hex'), confirmed)
    // The name, the header and the length have reached the disk, but not the new frames.
    images.set(cached.fill(0, syncedByInode.get(sync.statSync(path).ino)?.length).toString('hex'), confirmed)
  }
  interceptWrites((step, file) => {
    if (!isRecording) return
    record()
    if (step !== 'sync') return
    const { ino } = sync.fstatSync(file.fd)
    if (ino === sync.statSync(directory).ino) durableInode = sync.statSync(path).ino
    for (const name of sync.readdirSync(directory))
      if (sync.statSync(join(directory, name)).ino === ino) syncedByInode.set(ino, sync.readFileSync(join(directory, name)))
  })
  await using writer = await openNumbers(directory)
  while (confirmed < 8) {
    await writer.add()
    confirmed += 1
    record()
  }
  isRecording = false
  expect(sync.statSync(path).size).toBeLessThan(100)
  expect(images.size).toBeGreaterThan(20)
  for (const [image, atLeast] of images) {
    sync.writeFileSync(path, image, 'hex')
    sync.writeFileSync(join(directory, '.dwcp-1.part'), 'left over')
    await using after = await openNumbers(directory)
    expect(after.log.problem).toBeUndefined()
    expect([atLeast, atLeast + 1]).toContain(after.last())
    await after.add()
    await using again = await openNumbers(directory)
    expect(again.last()).toBe(after.last())
    expect(sync.readdirSync(directory)).toEqual(['records'])
  }
})

test.each([
  ['ENOSPC', 'ERR_ASS_DISK_FULL', 3],
  ['EIO', 'ERR_ASS_STORAGE', 1],
])('reports %s at any step, and loses nothing', async (code, reported, failures) => {
  let left = 0
  let reports = 0
  interceptWrites(() => {
    left -= 1
    if (left < 0 && left >= -failures) throw Object.assign(new Error(code), { code })
  })
  for (const step of shareOf(code, [...Array(36).keys()], 12)) {
    const directory = newDirectory()
    await using writer = await openNumbers(directory)
    left = step
    while (writer.last() < 5)
      await writer.add().catch((error) => {
        expect(error).toMatchObject({ code: reported, message: writer.log.problem })
        reports += 1
      })
    left = Infinity
    await writer.log.persist()
    await using after = await openNumbers(directory)
    expect([...new Set(after.numbers)]).toEqual([1, 2, 3, 4, 5].slice(Math.min(3, (after.numbers[0] ?? 0) - 1)))
    expect(after.log.problem ?? writer.log.problem).toBeUndefined()
  }
  expect(reports).toBeGreaterThan(0)
})

test('notices each changed byte and each cut, and keeps the damaged file', async () => {
  interceptWrites(() => undefined)
  const directory = newDirectory()
  const path = join(directory, 'records')
  await using writer = await openNumbers(directory)
  await writer.add()
  await writer.add()
  const whole = sync.readFileSync(path)
  for (const [at, byte] of shareOf('bytes', [...whole.entries()], 12))
    for (const damaged of [Buffer.from(whole.with(at, byte ^ 0x40)), whole.subarray(0, at)]) {
      sync.writeFileSync(path, damaged)
      const after = await openNumbers(directory)
      await after.log.close()
      expect(after.log.problem).toContain('is damaged')
      expect(after.numbers).toEqual([1, 2].slice(0, after.numbers.length))
      expect(sync.readFileSync(`${path}.damaged`)).toEqual(damaged)
    }
})

test('writes the documented bytes, and refuses a later version', async () => {
  expect(Buffer.concat([encodeHeader(31), ...encodeFrames([Buffer.from('hi')])]).toString('hex')).toBe(
    '4457535400000001000000000000001f0b46b01715179cad00000003026869',
  )
  const directory = newDirectory()
  sync.mkdirSync(directory)
  sync.writeFileSync(join(directory, 'records'), '44575354000000020000000000000014a519555a', 'hex')
  await expect(openNumbers(directory)).rejects.toThrow('a later version')
})
