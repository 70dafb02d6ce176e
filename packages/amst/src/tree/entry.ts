import type { BigIntStats } from 'node:fs'
import { system } from '@dwcp/base'
import { amstError } from '../errors.js'
import { checkName } from './names.js'

/** An entry of a manifest. Names are bytes, because file names need not be UTF-8. `mtimeNs` is the time of the last modification. */
export type TreeEntry =
  | { readonly kind: 'directory'; readonly name: Buffer; readonly mode: number; readonly mtimeNs: bigint }
  | FileEntry
  | { readonly kind: 'symlink'; readonly name: Buffer; readonly mtimeNs: bigint; readonly target: Buffer }
  /** A hard link to an earlier file of the tree. `target` is that file's path from the tree's root. */
  | { readonly kind: 'link'; readonly name: Buffer; readonly target: Buffer }
  /** The directory is complete, and the next entry belongs to the one above. */
  | { readonly kind: 'up' }

export interface FileEntry {
  readonly kind: 'file'
  readonly name: Buffer
  readonly mode: number
  readonly mtimeNs: bigint
  readonly sizeBytes: number
  /** Whether the file has several names, so that hard links to it may follow. */
  readonly isLinked: boolean
  /** The XXH3-128 digest of the content, if contents are compared. */
  readonly digest?: Uint8Array
}

const UP = 0
const DIRECTORY = 1
const FILE = 2
const SYMLINK = 3
const LINK = 4
const LINKED = 0x8000
const PERMISSION_BITS = 0o777
/** A directory also keeps its set-group-id and sticky bits. Receivers of earlier releases ignore them. */
export const DIRECTORY_BITS = 0o3777
const USUAL_DIRECTORY_MODE = 0o755
const USUAL_FILE_MODE = 0o644
const NAME_OFFSET = 12
const DIGEST_BYTES = 16
/** The longest path, and target of a symbolic link, on Linux. */
export const TARGET_BYTES_MAX = 4095

export function encodeEntry(entry: TreeEntry): Buffer {
  switch (entry.kind) {
    case 'up':
      return Buffer.of(UP)
    case 'directory':
      return head(DIRECTORY, entry.mode, entry.mtimeNs, entry.name)
    case 'file': {
      const size = Buffer.alloc(8)
      size.writeBigUInt64BE(BigInt(entry.sizeBytes))
      const mode = entry.mode | (entry.isLinked ? LINKED : 0)
      return Buffer.concat([head(FILE, mode, entry.mtimeNs, entry.name), size, entry.digest ?? Buffer.alloc(0)])
    }
    case 'symlink':
      return Buffer.concat([head(SYMLINK, 0, entry.mtimeNs, entry.name), entry.target])
    case 'link':
      return Buffer.concat([head(LINK, 0, 0n, entry.name), entry.target])
  }
}

function head(type: number, mode: number, mtimeNs: bigint, name: Buffer): Buffer {
  const bytes = Buffer.alloc(NAME_OFFSET)
  bytes.writeUInt8(type, 0)
  bytes.writeUInt16BE(mode, 1)
  bytes.writeBigInt64BE(mtimeNs, 3)
  bytes.writeUInt8(name.byteLength, 11)
  return Buffer.concat([bytes, name])
}

/**
 * @param hasDigests - Whether entries of files have a digest of the content.
 * @throws `ERR_AMST_PROTOCOL` for a malformed entry, `ERR_AMST_PATH` for a name that is not allowed.
 */
export function decodeEntry(record: Buffer, hasDigests: boolean): TreeEntry {
  if (record.byteLength === 1 && record[0] === UP) return { kind: 'up' }
  if (record.byteLength < NAME_OFFSET) throw noEntry('it is too short')
  const type = record.readUInt8(0)
  const mode = record.readUInt16BE(1)
  const mtimeNs = record.readBigInt64BE(3)
  const end = NAME_OFFSET + record.readUInt8(11)
  if (end > record.byteLength) throw noEntry('it ends within its name')
  // Copied, so that a name that is kept does not keep the whole chunk in memory.
  const name = Buffer.from(checkName(record.subarray(NAME_OFFSET, end)))
  const rest = record.subarray(end)
  switch (type) {
    case DIRECTORY:
      if (rest.byteLength > 0) throw noEntry('bytes follow a directory')
      return { kind: 'directory', name, mode: mode & DIRECTORY_BITS, mtimeNs }
    case FILE: {
      if (rest.byteLength !== 8 + (hasDigests ? DIGEST_BYTES : 0)) throw noEntry('a file has a size, and a digest where they are compared')
      const size = rest.readBigUInt64BE(0)
      if (size > BigInt(Number.MAX_SAFE_INTEGER)) throw noEntry(`a file of ${size} bytes`)
      const digest = hasDigests ? { digest: Uint8Array.from(rest.subarray(8)) } : {}
      return {
        kind: 'file',
        name,
        mode: mode & PERMISSION_BITS,
        mtimeNs,
        sizeBytes: Number(size),
        isLinked: (mode & LINKED) !== 0,
        ...digest,
      }
    }
    case SYMLINK:
    case LINK: {
      if (rest.byteLength === 0 || rest.byteLength > TARGET_BYTES_MAX || rest.includes(0))
        throw noEntry(`a link to ${rest.byteLength} bytes`)
      const target = Buffer.from(rest)
      return type === LINK ? { kind: 'link', name, target } : { kind: 'symlink', name, mtimeNs, target }
    }
    default:
      throw noEntry(`type ${type}`)
  }
}

const noEntry = (why: string): Error => amstError('ERR_AMST_PROTOCOL', `an entry of the manifest is malformed: ${why}`)

/** The attributes of a file that are sent with it. */
export interface FileState {
  readonly mode: number
  readonly mtimeNs: bigint
}

export const STATE_BYTES = 10
/** The latest time that fits into 64 bits, rounded to seconds because Node sets times as doubles, which are not more exact there. */
const LATEST_NS = 9_223_372_036_000_000_000n

/** Returns a file's attributes. The wire format covers the years 1677 to 2262; other times become the nearest one. */
export function stateOf({ mode, mtimeNs }: BigIntStats): FileState {
  const toldNs = mtimeNs < -LATEST_NS ? -LATEST_NS : mtimeNs > LATEST_NS ? LATEST_NS : mtimeNs
  return { mode: Number(mode) & (system().hasModes ? PERMISSION_BITS : USUAL_FILE_MODE), mtimeNs: toldNs }
}

/** Returns a directory's permissions. Windows shows each entry as one that all may write, and no directory as one that may be entered. */
export const directoryModeOf = ({ mode }: BigIntStats): number => (system().hasModes ? Number(mode) & DIRECTORY_BITS : USUAL_DIRECTORY_MODE)

export function encodeState({ mode, mtimeNs }: FileState): Buffer {
  const bytes = Buffer.alloc(STATE_BYTES)
  bytes.writeUInt16BE(mode)
  bytes.writeBigInt64BE(mtimeNs, 2)
  return bytes
}

/** @throws `ERR_AMST_PROTOCOL` */
export function decodeState(bytes: Buffer): FileState {
  if (bytes.byteLength < STATE_BYTES) throw amstError('ERR_AMST_PROTOCOL', 'the attributes of a file are cut short')
  return { mode: bytes.readUInt16BE() & PERMISSION_BITS, mtimeNs: bytes.readBigInt64BE(2) }
}
