// Boots Linux from a disk, by its 16-bit protocol (https://docs.kernel.org/arch/x86/boot.html). With QEMU's -kernel, each node that
// a machine moves to would need the same files.
import { machineError } from '../errors.js'

export const SECTOR_BYTES = 512

/** The boot sector. For each row of its table, it reads chunks from the disk and copies them to the row's address. */
const CODE = [
  'fa 31c0 8ed8 8ec0 8ed0', //         cli; xor ax,ax; mov ds,ax; mov es,ax; mov ss,ax
  'bc007c fb bf407d', //               mov sp,0x7c00; sti; mov di,TABLE
  '8b0d e33e', //               row:   mov cx,[di]; jcxz done
  '60 be007d b442 cd13 7232', // read: pusha; mov si,PACKET; mov ah,0x42; int 0x13; jc fail
  '668b4502 a32a7d 66c1e810', //       mov eax,[di+2]; mov [DESCRIPTORS+0x1a],ax; shr eax,16
  'a22c7d 88262f7d', //                mov [DESCRIPTORS+0x1c],al; mov [DESCRIPTORS+0x1f],ah
  'be107d b90040 b487 cd15 61', //     mov si,DESCRIPTORS; mov cx,0x4000; mov ah,0x87; int 0x15; popa
  '6681450200800000 668306087d40', //  add dword [di+2],0x8000; add dword [PACKET+8],64
  'e2c9 83c706 ebc0', //               loop read; add di,6; jmp row
  'cd18', //                    fail:  int 0x18
  'fa b80010 8ed8 8ec0 8ed0', // done: cli; mov ax,0x1000; mov ds,ax; mov es,ax; mov ss,ax
  'bc00e0 ea00002010', //              mov sp,0xe000; jmp 0x1020:0
].join('')
/** Where the sector has the BIOS's disk address packet, the descriptors of its copy, the table, and the first partition. */
const PACKET = 0x100
const DESCRIPTORS = 0x110
const TABLE = 0x140
const PARTITION = 0x1be
const CHUNK_BYTES = 32 << 10
/** The addresses in memory. The initrd lies above the room in which the kernel unpacks itself. */
const SETUP = 0x1_0000
const BUFFER = 0x3_0000
const KERNEL = 1 << 20
const INITRD = 96 << 20
/** The setup's heap ends here, and the command line begins. */
const HEAP_END = 0xe000

/** Returns what the boot sector loads, and the function that makes this sector when the places on the disk are known. */
export function prepareBoot(
  vmlinuz: Buffer,
  initrd: Buffer,
  commandLine: string,
): { readonly payload: Buffer; sector(payloadOffset: number, partitionOffset: number): Buffer } {
  if (vmlinuz.toString('latin1', 0x202, 0x206) !== 'HdrS') throw machineError('ERR_MACHINE_HOST', "the kernel's vmlinuz is no bzImage")
  const setupBytes = (vmlinuz.readUInt8(0x1f1) + 1) * SECTOR_BYTES
  const setup = Buffer.alloc(2 * CHUNK_BYTES)
  vmlinuz.copy(setup, 0, 0, setupBytes)
  setup.writeUInt8(0xff, 0x210) // type_of_loader
  setup.writeUInt8(setup.readUInt8(0x211) | 0x80, 0x211) // CAN_USE_HEAP
  setup.writeUInt32LE(INITRD, 0x218)
  setup.writeUInt32LE(initrd.length, 0x21c)
  setup.writeUInt16LE(HEAP_END - 0x200, 0x224)
  setup.writeUInt32LE(SETUP + HEAP_END, 0x228)
  setup.write(commandLine, HEAP_END)
  const rows = [
    { address: SETUP, bytes: setup },
    { address: KERNEL, bytes: padded(vmlinuz.subarray(setupBytes), CHUNK_BYTES) },
    { address: INITRD, bytes: padded(initrd, CHUNK_BYTES) },
  ]
  return {
    payload: Buffer.concat(rows.map(({ bytes }) => bytes)),
    sector(payloadOffset, partitionOffset) {
      const sector = Buffer.alloc(SECTOR_BYTES)
      sector.write(CODE.replaceAll(' ', ''), 'hex')
      sector.set([16, 0, CHUNK_BYTES / SECTOR_BYTES], PACKET)
      sector.writeUInt16LE(BUFFER >> 4, PACKET + 6)
      sector.writeUInt32LE(payloadOffset / SECTOR_BYTES, PACKET + 8)
      for (const descriptor of [0x10, 0x18]) sector.set([0xff, 0xff, 0, 0, BUFFER >> 16, 0x93], DESCRIPTORS + descriptor)
      for (const [index, { address, bytes }] of rows.entries()) {
        sector.writeUInt16LE(bytes.length / CHUNK_BYTES, TABLE + 6 * index)
        sector.writeUInt32LE(address, TABLE + 6 * index + 2)
      }
      return partitionTable(partitionOffset, sector)
    },
  }
}

/** Gives the first sector of a disk one partition. Linux cuts that at the end of its disk, so it grows with the disk. */
export function partitionTable(partitionOffset: number, sector: Buffer = Buffer.alloc(SECTOR_BYTES)): Buffer {
  sector.writeUInt8(0x83, PARTITION + 4)
  sector.writeUInt32LE(partitionOffset / SECTOR_BYTES, PARTITION + 8)
  sector.writeUInt32LE(0xffff_f800, PARTITION + 12)
  sector.writeUInt16LE(0xaa55, SECTOR_BYTES - 2)
  return sector
}

/** Adds an executable `/init` to an initrd, as a further archive of cpio. */
export function withInit(initrd: Buffer, script: string): Buffer {
  const name = 'init\0'
  const bytes = Buffer.from(script)
  const fields = [1, 0o100755, 0, 0, 1, 0, bytes.length, 0, 0, 0, 0, name.length, 0]
  const header = `070701${fields.map((field) => field.toString(16).padStart(8, '0')).join('')}${name}`
  return Buffer.concat([initrd, Buffer.from(header), bytes].map((part) => padded(part, 4)))
}

/** Fills bytes up with zeros to a multiple of `stepBytes`. */
export const padded = (bytes: Buffer, stepBytes: number): Buffer => Buffer.concat([bytes], Math.ceil(bytes.length / stepBytes) * stepBytes)
