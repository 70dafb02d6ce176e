// What a file holds. A digest compares it with a file on another node, and a stamp tells whether it has changed on this one.
import { createReadStream } from 'node:fs'
import { open, stat } from 'node:fs/promises'
import { loadHash } from '@dwcp/native-rdma/hash'

/** What the file system says of a file. It is cheap to take, and no write leaves it as it is. */
export interface FileStamp {
  /** The size and the time of the last write. They survive `chmod` and `cp -a`, but a program can also set them back. */
  readonly written: string
  /** The inode and the time of its last change, which no program can set. */
  readonly inode: string
}

/** A file system may give two writes within this time the same stamp, so the digest of a younger file is not remembered. */
const CLOCK_STEP_MS = 1_000
const MAX_DIGESTS = 1_024

/** The digests of files, by their device and stamp. */
const digests = new Map<string, Promise<string>>()

/** Takes the stamp of a file as it is now. */
export async function stampOf(path: string): Promise<FileStamp> {
  const { ctimeNs, ino, mtimeNs, size } = await stat(path, { bigint: true })
  return { written: `${size} ${mtimeNs}`, inode: `${ino} ${ctimeNs}` }
}

/** Takes a stamp that still holds after a power loss. QEMU syncs the data of a disk, but not its times. */
export async function durableStampOf(path: string): Promise<FileStamp> {
  const file = await open(path, 'r')
  try {
    await file.sync()
  } finally {
    await file.close()
  }
  return stampOf(path)
}

/** Whether two stamps are of one file, which has not changed between them. */
export function isSameStamp(one: FileStamp | undefined, other: FileStamp | undefined): boolean {
  return one !== undefined && one.written === other?.written && one.inode === other.inode
}

/** The XXH3-128 of the bytes of a file. A regular file is read again only when its stamp has changed, and a device each time. */
export async function digestOfFile(path: string): Promise<string> {
  const status = await stat(path, { bigint: true })
  const key = `${status.dev} ${status.ino} ${status.size} ${status.ctimeNs}`
  const known = digests.get(key)
  if (known !== undefined) return known
  const digest = readDigest(path)
  if (status.isFile() && Date.now() - Number(status.ctimeMs) > CLOCK_STEP_MS) {
    if (digests.size >= MAX_DIGESTS) digests.clear()
    digests.set(key, digest)
    digest.catch(() => digests.delete(key))
  }
  return digest
}

async function readDigest(path: string): Promise<string> {
  const stream = (await loadHash()).stream()
  for await (const bytes of createReadStream(path, { highWaterMark: 1 << 20 })) stream.update(bytes)
  return `xxh3-128:${Buffer.from(stream.digest()).toString('hex')}`
}
