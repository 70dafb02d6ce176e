// QEMU reads zeros beyond the end of a file, so an image whose download was cut would boot, and fail much later.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { open, stat } from 'node:fs/promises'
import { createInterface } from 'node:readline'
import { badImage } from '../containers/archive.js'

/** The exit statuses of `qemu-img check` for a sound image, for one that only wastes space, and for a format without a check. */
const SOUND: readonly unknown[] = [0, 3, 63]
/** What the check says of counts that are out of date. QEMU never reads them for the guest's data. */
const STALE_COUNT = /^(ERROR|Leaked) cluster \d+ refcount=|^ERROR OFLAG_COPIED |^ERROR refcount block \d+ refcount=|^$/
/** The byte of a qcow2 header whose lowest bit says that its counts are out of date, as `lazy_refcounts` leaves them after a crash. */
const DIRTY_AT = 79

/** The check finds tables that are missing, and the map finds data that is. A raw image cannot tell. @throws `ERR_MACHINE_IMAGE` */
export async function requireWhole(path: string, format: string): Promise<void> {
  if (format === 'raw') return
  const { size } = await stat(path)
  let endBytes = 0
  const mapped = await eachLine(['map', '-f', format, '--output=json', path], (line) => {
    const [, length, offset] = /"length": (\d+),.*"data": true,.*"offset": (\d+)/.exec(line) ?? []
    if (offset !== undefined) endBytes = Math.max(endBytes, Number(offset) + Number(length))
  })
  if (mapped === 0 && endBytes <= size && (await passesCheck(path, format))) return
  throw badImage('it is cut short or damaged: download it again, or see what "qemu-img check" says')
}

async function passesCheck(path: string, format: string): Promise<boolean> {
  let isOnlyStale = true
  const status = await eachLine(['check', '-q', '-f', format, path], (line) => void (isOnlyStale &&= STALE_COUNT.test(line)), 'stderr')
  if (SOUND.includes(status)) return true
  await using file = await open(path)
  const { buffer } = await file.read(Buffer.alloc(1), 0, 1, DIRTY_AT)
  return format === 'qcow2' && status === 2 && isOnlyStale && (buffer.readUInt8() & 1) === 1
}

/** The map of a large image would not fit into a buffer. @returns the exit status */
async function eachLine(words: readonly string[], take: (line: string) => void, from: 'stdout' | 'stderr' = 'stdout'): Promise<unknown> {
  const child = spawn('qemu-img', words, { stdio: ['ignore', 'pipe', 'pipe'] })
  createInterface(child[from]).on('line', take)
  child[from === 'stdout' ? 'stderr' : 'stdout'].resume()
  return (await once(child, 'close'))[0]
}
