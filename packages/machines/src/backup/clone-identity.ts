// What a clone does not share with its original: its ports, its addresses on a LAN, and what cloud-init knows it by.
import { hash } from 'node:crypto'
import { createServer } from 'node:net'
import { isDeepStrictEqual } from 'node:util'
import type { ArchiveRestoreOptions } from '@dwcp/interface'
import { WAITING_AT } from '../disk-images/seed.js'
import { machineError } from '../errors.js'
import { PORT_FORMS, parsePort } from '../network/addresses.js'
import { displayIn, macsIn, namesLan, sharedThrough, VNC_PORT, withOwnIdentifiers } from '../qemu/cloned-args.js'
import { BUILT_IN_BYTES, type MachineDefinition } from '../qemu/definition.js'
import { imageNameWith, isImageName } from '../qemu/image-definition.js'
import { inlineName, isInlineName, readInlineName } from '../qemu/inline-definition.js'
import type { MachineFiles } from '../qemu/machine-files.js'
import type { MachineSite } from '../qemu/machine-site.js'
import { withOwnPorts } from '../qemu/own-ports.js'
import { renewSeed } from './clone-seed.js'

/** How many ports above its original's a clone tries. */
const MAX_TRIES = 1000

export const isOnLan = ({ args, bridge }: MachineDefinition): boolean => bridge !== undefined || namesLan(args)

/** The name of a definition that differs from this one only in what two machines cannot share. @throws `ERR_MACHINE_DEFINITION`, `ERR_MACHINE_HOST` */
export async function nameOfClone(
  site: MachineSite,
  name: string,
  { others, ports: given }: NonNullable<ArchiveRestoreOptions['clone']>,
  uid: string,
): Promise<string> {
  const { allow = [], args, file, ports: former } = await site.read(name)
  const wrong = given?.find((port) => parsePort(port) === undefined)
  if (wrong !== undefined) throw machineError('ERR_MACHINE_DEFINITION', `${JSON.stringify(wrong)} is not ${PORT_FORMS}`)
  if (former === undefined && given?.length)
    throw machineError(
      'ERR_MACHINE_DEFINITION',
      `${isInlineName(name) ? 'a machine on a bridge' : file} has no "ports", so its clone can have none either`,
    )
  // A machine that is off does not listen on its ports.
  const reserved: string[] = []
  for (const other of new Set(others.map(({ fields }) => fields['machine']))) {
    const theirs = await site.read(other).catch(() => undefined)
    reserved.push(...(theirs?.ports ?? []), ...screenOf(theirs?.args ?? []))
  }
  const ports = given?.length ? given : await freePortsFor(former ?? [], reserved)
  const [screen] = await freePortsFor(screenOf(args), [...reserved, ...ports])
  const display = screen === undefined ? undefined : Number.parseInt(screen, 10) - VNC_PORT
  const digits = hash('sha256', uid).slice(0, 16)
  const salt = isDeepStrictEqual(withOwnIdentifiers(args, digits), args) ? undefined : digits
  if (String(ports) === String(former ?? []) && (display ?? salt) === undefined) return name
  if (isInlineName(name)) return inlineName({ ...readInlineName(name), ports })
  return isImageName(name) ? imageNameWith(name, { allow, ports }) : withOwnPorts(name, { ports, display, salt })
}

/** Tells its user where a clone is found. */
export function describeClone(id: string, { args, bridge, mac, ports }: MachineDefinition): readonly string[] {
  const display = displayIn(args)
  return [
    ...(ports?.length ? [`the ports of ${id} are ${ports.join(', ')}`] : []),
    ...(display === undefined ? [] : [`the VNC display of ${id} is 127.0.0.1:${display}`]),
    ...[...(bridge && mac ? [mac] : []), ...macsIn(args)].map((address) => `${id} has the MAC address ${address}`),
  ]
}

/**
 * Gives the disks of a clone an identity of their own.
 *
 * @returns why it must not start by itself, if it would still share one with its original
 * @throws `ERR_MACHINE_DISKS`
 */
export async function renewIdentity(
  id: string,
  files: MachineFiles,
  { clone, original }: Readonly<Record<'clone' | 'original', MachineDefinition>>,
  signal: AbortSignal,
): Promise<string | undefined> {
  const [formerMacs = [], ownMacs = []] = [original, clone].map(({ args, mac = '' }) => [mac, ...macsIn(args)])
  const shared = [...sharedThrough(clone.args)]
  const present = files.presentDisks()
  const path = files.disk(0, { role: 'cloud-init' })
  if (present.includes(path)) {
    const macs = new Map(formerMacs.flatMap((mac, index) => (ownMacs[index] ? [[mac.toLowerCase(), ownMacs[index]] as const] : [])))
    const volumeBytes = isInlineName(clone.name) ? WAITING_AT : BUILT_IN_BYTES['cloud-init']
    const network = { isBridged: clone.bridge !== undefined, isOnLan: isOnLan(clone), macs }
    shared.push(...(await renewSeed(id, { ...network, path, volumeBytes, disks: present.filter((disk) => disk !== path), signal })))
  } else if (isOnLan(clone)) shared.push('it has no drive for cloud-init, without which its guest keeps the host name and the machine id')
  if (shared.length === 0) return undefined
  const remedy = isInlineName(clone.name)
    ? 'Add --network-config or --cloud-init to give it other data, or --bridge none to change the guest first'
    : 'Stop the original first, or change the guest or its definition'
  return `${id} stays off, since it would collide with its original: ${shared.join('; ')}. "dwcp start --machine ${id}" starts it. ${remedy}`
}

/** The display in these arguments, as an entry of "ports". */
function screenOf(args: readonly string[]): readonly string[] {
  const display = displayIn(args)
  return display === undefined ? [] : [`${VNC_PORT + display}`]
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
