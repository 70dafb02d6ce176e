// No replica gets the internal snapshots and the stored bitmaps of a disk, so a file that has some is saved where it would be deleted.
import { mkdir, open, rename } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { syncDirectory } from '@dwcp/base'

/** The fields of a qcow2 header: https://www.qemu.org/docs/master/interop/qcow2.html */
const HEADER = { magic: 'QFI\xfb', snapshots: 60, autoclear: 95, bytes: 96 } as const
const HAS_BITMAPS = 1

/** Whether deleting this name would lose some. It reads only the header, so it also answers for a file that QEMU cannot open. */
export async function hasSoleAdditions(path: string): Promise<boolean> {
  try {
    await using file = await open(path)
    // A machine that moves to its replica gets links to that one's files.
    if ((await file.stat()).nlink > 1) return false
    const { buffer } = await file.read(Buffer.alloc(HEADER.bytes), 0, HEADER.bytes, 0)
    const isImage = buffer.toString('latin1', 0, HEADER.magic.length) === HEADER.magic
    return isImage && (buffer.readUInt32BE(HEADER.snapshots) > 0 || (buffer.readUInt8(HEADER.autoclear) & HAS_BITMAPS) !== 0)
  } catch {
    // A file that is gone or cannot be read has nothing to save.
    return false
  }
}

/** Moves a disk into `<the machine's directory>.saved`, where nothing deletes it, and says so in a warning, which it returns. */
export async function saveDisk(path: string, id: string, why?: string): Promise<string> {
  const folder = join(dirname(dirname(path)), `${basename(dirname(path)).split('.')[0]}.saved`)
  const saved = join(folder, `${new Date().toISOString().replaceAll(':', '')}-${basename(path)}`)
  await mkdir(folder, { recursive: true, mode: 0o700 })
  await syncDirectory(dirname(folder))
  await rename(path, saved)
  await syncDirectory(folder)
  const message = why ?? `a copy of ${id} is no longer needed, but has snapshots or bitmaps that its replicas never got`
  const warning = `${message}. It was saved as ${saved}: delete that file if you do not need ${why ? 'it' : 'them'}`
  process.emitWarning(warning, 'DwcpWarning')
  return warning
}
