// Writes and reads a FAT12 file system with long names, as Microsoft's "FAT32 File System Specification" describes it. RHEL's QEMU lacks the driver
// vvfat, which would do that.

const SECTOR_BYTES = 512
const ENTRY_BYTES = 32
/** The tables and the root directory are those of a floppy of 1,440 KiB, and a cluster is one sector. */
const TABLE_SECTORS = 9
const ROOT_ENTRIES = 224
const ROOT_AT = (1 + 2 * TABLE_SECTORS) * SECTOR_BYTES
const CLUSTERS_AT = ROOT_AT + ROOT_ENTRIES * ENTRY_BYTES
const FIRST_CLUSTER = 2
const END_OF_CHAIN = 0xfff
const FIXED_DISK = 0xf8
const ATTRIBUTE = { label: 0x08, longName: 0x0f, file: 0x20 }
const JANUARY_1_1980 = 0x21
const LONG_NAME_PART_BYTES = 26

/**
 * The bytes of a volume with these files, each in one piece.
 *
 * @param files - The first six characters of each name must be letters or hyphens, and differ from those of the others.
 * @param sizeBytes - A multiple of 32 KiB, up to 1,440 KiB.
 */
export function fatVolume(label: string, files: Readonly<Record<string, Uint8Array>>, sizeBytes: number): Buffer {
  const volume = Buffer.alloc(sizeBytes)
  const chains = [0xf00 | FIXED_DISK, END_OF_CHAIN]
  const entries = [entryOf(label, ATTRIBUTE.label)]
  for (const [name, content] of Object.entries(files)) {
    const first = chains.length
    volume.set(content, CLUSTERS_AT + (first - FIRST_CLUSTER) * SECTOR_BYTES)
    for (let left = content.length; left > 0; left -= SECTOR_BYTES) chains.push(left > SECTOR_BYTES ? chains.length + 1 : END_OF_CHAIN)
    const entry = entryOf(shortNameOf(name), ATTRIBUTE.file)
    entry.writeUInt16LE(content.length === 0 ? 0 : first, 26)
    entry.writeUInt32LE(content.length, 28)
    entries.push(...longNameOf(name, entry), entry)
  }
  const table = Buffer.alloc(TABLE_SECTORS * SECTOR_BYTES)
  for (let at = 0; at < chains.length; at += 2) table.writeUIntLE((chains[at] ?? 0) | ((chains[at + 1] ?? 0) << 12), at * 1.5, 3)
  volume.set(Buffer.concat([bootSector(label, sizeBytes), table, table, ...entries]))
  return volume
}

/** Reads a file in the root directory of a volume. Its layout may be that of an earlier version, and a guest may have written anything. */
export function fileOfVolume(volume: Buffer, name: string): Buffer | undefined {
  const tableAt = volume.readUInt16LE(14) * SECTOR_BYTES
  const rootAt = tableAt + volume.readUInt8(16) * volume.readUInt16LE(22) * SECTOR_BYTES
  const clustersAt = rootAt + volume.readUInt16LE(17) * ENTRY_BYTES
  const clusterBytes = volume.readUInt8(13) * SECTOR_BYTES
  if (clusterBytes === 0 || Math.max(clustersAt, tableAt + 2 * END_OF_CHAIN) > volume.length) return undefined
  for (let entry = rootAt; entry < clustersAt; entry += ENTRY_BYTES) {
    const sizeBytes = volume.readUInt32LE(entry + 28)
    if (!shortNameOf(name).startsWith(volume.toString('latin1', entry, entry + 6)) || sizeBytes > volume.length) continue
    const clusters: Buffer[] = []
    let cluster = volume.readUInt16LE(entry + 26) & END_OF_CHAIN
    while (clusters.length * clusterBytes < sizeBytes) {
      const start = clustersAt + (cluster - FIRST_CLUSTER) * clusterBytes
      clusters.push(volume.subarray(start, start + clusterBytes))
      cluster = (volume.readUInt16LE(tableAt + Math.floor(cluster * 1.5)) >> (4 * (cluster % 2))) & END_OF_CHAIN
    }
    return Buffer.concat(clusters, sizeBytes)
  }
  return undefined
}

const shortNameOf = (name: string): string => `${name.slice(0, 6).toUpperCase()}~1`

function entryOf(shortName: string, attribute: number): Buffer {
  const entry = Buffer.alloc(ENTRY_BYTES)
  entry.write(shortName.padEnd(11))
  entry.writeUInt8(attribute, 11)
  entry.writeUInt16LE(JANUARY_1_1980, 24)
  return entry
}

/** The entries that precede a file's own. Each has 13 characters, and the last part comes first. */
function longNameOf(name: string, entry: Buffer): readonly Buffer[] {
  const checksum = entry.subarray(0, 11).reduce((sum, byte) => (((sum & 1) << 7) + (sum >> 1) + byte) & 255, 0)
  const count = Math.ceil((2 * name.length) / LONG_NAME_PART_BYTES)
  const text = Buffer.alloc(count * LONG_NAME_PART_BYTES, 0xff)
  text.write(`${name}\0`, 'utf16le')
  return Array.from({ length: count }, (_, index) => {
    const part = text.subarray((count - 1 - index) * LONG_NAME_PART_BYTES)
    const order = index === 0 ? 0x40 | count : count - index
    return Buffer.from([
      order,
      ...part.subarray(0, 10),
      ATTRIBUTE.longName,
      0,
      checksum,
      ...part.subarray(10, 22),
      0,
      0,
      ...part.subarray(22, 26),
    ])
  })
}

function bootSector(label: string, sizeBytes: number): Buffer {
  const sector = Buffer.alloc(SECTOR_BYTES)
  sector.write('\xeb\x3c\x90MSWIN4.1', 'latin1')
  sector.writeUInt16LE(SECTOR_BYTES, 11)
  // The sectors of a cluster, the reserved sectors, and the number of tables.
  sector.set([1, 1, 0, 2], 13)
  sector.writeUInt16LE(ROOT_ENTRIES, 17)
  sector.writeUInt16LE(sizeBytes / SECTOR_BYTES, 19)
  // The last two are the sectors of a track and the heads, of which mtools wants a whole number.
  sector.set([FIXED_DISK, TABLE_SECTORS, 0, 32, 0, 2, 0], 21)
  // A serial number, the label and the type follow the signature. The boot code tells the BIOS to try its next drive.
  sector.write(`\x80\0\x29DWCP${label.padEnd(11)}FAT12   \xcd\x18`, 36, 'latin1')
  sector.writeUInt16LE(0xaa55, 510)
  return sector
}
