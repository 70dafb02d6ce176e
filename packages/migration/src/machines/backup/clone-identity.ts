// What a clone does not share with its original: its ports, and what cloud-init knows it by.
import { randomUUID } from 'node:crypto'
import { createServer } from 'node:net'
import type { ArchiveRestoreOptions } from '@dwcp/interface'
import * as v from 'valibot'
import { BUILT_IN_BYTES } from '../definition.js'
import { ENTRY_BYTES, SECTOR_BYTES } from '../disks/fat-volume.js'
import { serveImage } from '../disks/image-server.js'
import { machineError } from '../errors.js'
import { imageNameWith, isImageName } from '../image-definition.js'
import { inlineName, isInlineName, readInlineName } from '../inline-definition.js'
import type { MachineSite } from '../machine-site.js'
import { hostnameOf, PORT_FORMS, parsePort } from '../network/addresses.js'
import { withOwnPorts } from '../own-ports.js'

/** How many ports above its original's a clone tries. */
const MAX_TRIES = 1000
const MetaData = v.pipe(v.string(), v.parseJson(), v.looseObject({ 'instance-id': v.string() }))

/** The name of a definition that differs from this one only in its ports. @throws `ERR_MACHINE_DEFINITION`, `ERR_MACHINE_HOST` */
export async function nameOfClone(
  site: MachineSite,
  name: string,
  { others, ports: given }: NonNullable<ArchiveRestoreOptions['clone']>,
): Promise<string> {
  const { allow = [], file, ports: former } = await site.read(name)
  const wrong = given?.find((port) => parsePort(port) === undefined)
  if (wrong !== undefined) throw machineError('ERR_MACHINE_DEFINITION', `${JSON.stringify(wrong)} is not ${PORT_FORMS}`)
  if (former === undefined && given?.length)
    throw machineError('ERR_MACHINE_DEFINITION', `${file} has no "ports", so its clone can have none either`)
  // A machine that is off does not listen on its ports.
  const reserved: string[] = []
  for (const other of new Set(others.map(({ fields }) => fields['machine'])))
    reserved.push(...((await site.read(other).catch(() => undefined))?.ports ?? []))
  const ports = given?.length ? given : await freePortsFor(former ?? [], reserved)
  if (String(ports) === String(former ?? [])) return name
  if (isInlineName(name)) return inlineName({ ...readInlineName(name), ports })
  return isImageName(name) ? imageNameWith(name, { allow, ports }) : withOwnPorts(name, ports)
}

/** Gives the seed of a clone a new `instance-id`, so that cloud-init makes new keys for it, and the name of the clone as its host name. */
export async function renewSeed(path: string, id: string, signal: AbortSignal): Promise<void> {
  await using image = await serveImage(path, 'write', { threads: 0, signal })
  const seed = Buffer.alloc(BUILT_IN_BYTES['cloud-init'])
  await image.client.read([{ offsetBytes: 0, lengthBytes: seed.length }], seed)
  // The layout of FAT12: reserved sectors, the tables, the root directory, and the clusters from number 2 on.
  const root = (seed.readUInt16LE(14) + seed.readUInt8(16) * seed.readUInt16LE(22)) * SECTOR_BYTES
  const clusters = root + seed.readUInt16LE(17) * ENTRY_BYTES
  for (let entry = root; entry < Math.min(clusters, seed.length); entry += ENTRY_BYTES) {
    if (!seed.toString('latin1', entry, entry + 8).startsWith('META-D')) continue
    const start = clusters + (seed.readUInt16LE(entry + 26) - 2) * seed.readUInt8(13) * SECTOR_BYTES
    const former = v.safeParse(MetaData, seed.toString('utf8', start, start + seed.readUInt32LE(entry + 28)))
    if (!former.success) break
    const text = JSON.stringify({ ...former.output, 'instance-id': randomUUID(), 'local-hostname': hostnameOf(id) })
    if (Buffer.byteLength(text) > SECTOR_BYTES) break
    seed.fill(' ', start, start + SECTOR_BYTES).write(text, start)
    seed.writeUInt32LE(SECTOR_BYTES, entry + 28)
    for (const offsetBytes of [entry - (entry % SECTOR_BYTES), start])
      await image.client.write([{ offsetBytes, lengthBytes: SECTOR_BYTES, bytes: seed.subarray(offsetBytes, offsetBytes + SECTOR_BYTES) }])
    return await image.client.flush()
  }
  throw machineError('ERR_MACHINE_DISKS', `${id} cannot get an identity of its own, since the guest has changed the seed of cloud-init`)
}

/** Each is the next free one on loopback, since no firewall expects the original's data on another port. */
async function freePortsFor(former: readonly string[], reserved: readonly string[]): Promise<readonly string[]> {
  const published = former.flatMap((text) => parsePort(text) ?? [])
  const taken = new Set([...former, ...reserved].map((text) => parsePort(text)?.port))
  const next = async (above: number): Promise<number> => {
    for (let tries = 0; tries < MAX_TRIES; tries++) {
      const port = above + 1 + tries < 2 ** 16 ? Math.max(above + 1, 1024) + tries : above - 1 - tries
      if (!taken.has(port) && (await isFree(port))) return port
    }
    throw machineError('ERR_MACHINE_HOST', `no port near ${above} is free for the clone: name one with --port`)
  }
  if (published.every(({ port }) => port === 0)) return former
  const ports: string[] = []
  for (const { guestPort, port } of published) {
    const own = port === 0 ? 0 : await next(port)
    taken.add(own)
    ports.push(`${own}:${guestPort}`)
  }
  return ports
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy()).once('error', () => resolve(false))
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)))
  })
}
