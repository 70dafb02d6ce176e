// A disk image comes from a caller, and QEMU would read any file of the host that its header names. So the header is read here first, and
// QEMU is told the format and never guesses it.
import { type FileHandle, open } from 'node:fs/promises'
import { badImage } from '../containers/archive.js'
import { compressionIn } from '../containers/compression.js'

/** Holds the first cluster of any qcow2 image, in which its header ends. */
const HEAD_BYTES = 2 << 20
const SECTOR_BYTES = 512
/** https://www.qemu.org/docs/master/interop/qcow2.html */
const QCOW = { version: 4, backingOffset: 8, encryption: 32, incompatible: 72, hasDataFile: 4n } as const
/** The header of a sparse extent, in VMware's "Virtual Disk Format 5.0". */
const VMDK = { capacity: 12, descriptorSector: 28, descriptorBytes: 20 * SECTOR_BYTES } as const
const VHD = { size: 48, type: 60, fixed: 2, dynamic: 3 } as const
const VDI = { signature: 64, type: 76, lastPlainType: 2 } as const
const TAR = { checksum: 148, checksumEnd: 156 } as const
/** The record with which a zip file ends, before its comment. */
const ZIP_END = { bytes: 22, commentBytes: 20 } as const
/** The files that hold a disk, and would be garbage as a raw one. */
const CONTAINERS: Readonly<Record<string, string>> = {
  'PK\x03\x04': 'a zip file',
  'PK\x07\x08': 'a part of a zip file',
  PK00PK: 'a zip file',
  '7z\xbc\xaf\x27\x1c': 'a 7z file',
  'Rar!\x1a\x07': 'a rar file',
  '\x1f\x9d': 'a file of compress',
  'VMA\0': 'a backup of Proxmox',
  'MSWIM\0': 'a WIM file',
  '\x3a\xff\x26\xed': 'a sparse image of Android',
  'partclone-image': 'an image of Partclone',
}
const CONVERT = 'Make one file of it with: qemu-img convert -O qcow2 IMAGE NEW.qcow2'

/** The name that QEMU has for the format of an image which needs no other file. @throws `ERR_MACHINE_IMAGE` */
export async function formatOfImage(path: string): Promise<string> {
  await using file = await open(path, 'r')
  const { buffer: head, bytesRead } = await file.read(Buffer.alloc(HEAD_BYTES), 0, HEAD_BYTES, 0)
  const has = (magic: string, at = 0): boolean => head.toString('latin1', at, at + magic.length) === magic
  if (has('QFI\xfb')) return checkQcow(head)
  if (has('KDMV')) return checkVmdk(head)
  if (has('conectix')) return head.readUInt32BE(VHD.type) === VHD.dynamic ? 'vpc' : namesAnother('a parent')
  if (has('\x7f\x10\xda\xbe', VDI.signature)) return head.readUInt32LE(VDI.type) <= VDI.lastPlainType ? 'vdi' : namesAnother('a parent')
  // QEMU refuses one that has a parent, and never opens that.
  if (has('vhdxfile')) return 'vhdx'
  const [text = ''] = head.toString('latin1', 0, VMDK.descriptorBytes).split('\0')
  if (/^\s*(# Disk DescriptorFile|createType\s*=)/m.test(text)) return namesAnother('an extent')
  if (['QED\0', 'COWD', 'WithoutFreeSpace', 'WithouFreSpacExt', 'Bochs Virtual HD'].some((magic) => has(magic))) throw unknownFormat()
  if (has('ustar', 257) || isTarHeader(head))
    throw badImage('it is a tar file: unpack the disk in it, or give a container image with --image')
  const container = Object.entries(CONTAINERS).find(([magic]) => has(magic))?.[1]
  if (container !== undefined) throw badImage(`it is ${container}: unpack the disk in it`)
  if (!has('\x55\xaa', SECTOR_BYTES - 2) && (await endsAsZip(file))) throw badImage('it is the end of a zip file: unpack the disk in it')
  if (compressionIn(head.toString('hex', 0, SECTOR_BYTES)) !== undefined) throw badImage('it is compressed twice: unpack it once')
  if (bytesRead < SECTOR_BYTES) throw badImage(`it has only ${bytesRead} bytes`)
  if (/^\s*<(!doctype|html|\?xml)/i.test(text)) throw badImage('it is a web page or an XML file: see whether its download has failed')
  return 'raw'
}

/** A fixed VHD is a raw disk and a footer. @returns the size of that disk, or undefined for any other file */
export async function sizeOfFixedVhd(path: string): Promise<number | undefined> {
  await using file = await open(path, 'r')
  const sizeBytes = Math.max(0, (await file.stat()).size - SECTOR_BYTES)
  const { buffer: footer } = await file.read(Buffer.alloc(SECTOR_BYTES), 0, SECTOR_BYTES, sizeBytes)
  const isFixed = footer.toString('latin1', 0, 8) === 'conectix' && footer.readUInt32BE(VHD.type) === VHD.fixed
  return isFixed && footer.readBigUInt64BE(VHD.size) === BigInt(sizeBytes) ? sizeBytes : undefined
}

/** The oldest format of tar has no magic number, so only the checksum of its header tells it. */
function isTarHeader(head: Buffer): boolean {
  const stored = /^ *([0-7]+)[ \0]/.exec(head.toString('latin1', TAR.checksum, TAR.checksumEnd))?.[1]
  const header = Buffer.from(head.subarray(0, SECTOR_BYTES)).fill(' ', TAR.checksum, TAR.checksumEnd)
  return Number.parseInt(stored ?? '', 8) === header.reduce((sum, byte) => sum + byte, 0)
}

/** The last part of a split zip file may begin with any bytes. */
async function endsAsZip(file: FileHandle): Promise<boolean> {
  const { size } = await file.stat()
  const tail = Buffer.alloc(Math.min(size, ZIP_END.bytes + 0xffff))
  await file.read(tail, 0, tail.length, size - tail.length)
  const at = tail.lastIndexOf('PK\x05\x06', -ZIP_END.bytes, 'latin1')
  return at >= 0 && at + ZIP_END.bytes <= tail.length && at + ZIP_END.bytes + tail.readUInt16LE(at + ZIP_END.commentBytes) === tail.length
}

function checkQcow(head: Buffer): string {
  const version = head.readUInt32BE(QCOW.version)
  if (head.readBigUInt64BE(QCOW.backingOffset) !== 0n) return namesAnother('a backing file')
  if (version !== 2 && version !== 3) throw unknownFormat()
  if (version === 3 && (head.readBigUInt64BE(QCOW.incompatible) & QCOW.hasDataFile) !== 0n) return namesAnother('a data file')
  if (head.readUInt32BE(QCOW.encryption) !== 0) throw badImage('it is encrypted, and a node has no key for it')
  return 'qcow2'
}

function checkVmdk(head: Buffer): string {
  // Without a capacity, QEMU opens the extents that the descriptor lists.
  if (head.readBigUInt64LE(VMDK.capacity) === 0n) return namesAnother('an extent')
  // It looks for a parent in the second sector, wherever the header says that the descriptor is.
  const descriptor = head.toString('latin1', SECTOR_BYTES, SECTOR_BYTES + VMDK.descriptorBytes)
  if (descriptor.includes('parentFileNameHint')) return namesAnother('a parent')
  const isWhole =
    head.readBigUInt64LE(VMDK.descriptorSector) === 1n && /createType\s*=\s*"(monolithicSparse|streamOptimized)"/.test(descriptor)
  if (isWhole) return 'vmdk'
  throw badImage(`it is only one extent of a disk. ${CONVERT}`)
}

function namesAnother(what: string): never {
  throw badImage(`it names another file, as ${what}. ${CONVERT}`)
}

const unknownFormat = (): Error => badImage(`its format is none of qcow2, raw, vmdk, vdi, vhd and vhdx. ${CONVERT}`)
