import { createHash } from 'node:crypto'
import { mkdir } from 'node:fs/promises'
import { createConnection } from 'node:net'
import { hostname } from 'node:os'
import { resolve } from 'node:path'
import { system, withoutUndefined, writeAddress } from '@dwcp/base'
import { asUsageError, usageError } from '../../errors.js'
import { requireUtf8, withRawBytes } from '../../terminal/typed-bytes.js'
import { copy, type Remote } from './copy.js'
import { parseLocation, type ServedLocation, type SshLocation } from './location.js'
import type { Order } from './ssh/messages.js'
import { type CopyFlags, flowOptions, readIdentity } from './transfer-flags.js'

type Location = ServedLocation | SshLocation

export async function sendPaths(words: readonly string[], flags: CopyFlags): Promise<void> {
  const paths = words.slice(0, -1)
  const last = words.at(-1)
  if (last === undefined || paths.length === 0) throw usageError('say what to send, and where to: dwcp send <path...> <destination>')
  const location = parseLocation(requireUtf8(last))
  // The question mark in the prefix for long paths is no wildcard.
  const pattern = system().hasWindowsNames && paths.find((path) => /[*?]/.test(path.replace(/^[\\/]{2}\?/, '')))
  if (pattern) throw usageError(`${pattern}: the shells of Windows expand no wildcards, so name each file, or send their directory`)
  const { checksum: comparesContents = false, links, resume: resumes } = flags
  const staging = stagingFor([hostname(), ...paths.map((one) => resolve(one))])
  await using remote = await reach(location, flags, { direction: 'in', paths: [location.path || '.'], links, staging })
  const { sendTree } = await import('@dwcp/core/transfer')
  const options = { ...(location.kind === 'served' && { directory: location.path }), comparesContents, resumes }
  await copy(remote, flags, {
    title: paths.join(' '),
    run: (session, attempt) => sendTree(session, withRawBytes(paths), { ...options, ...attempt }).catch(asUsageError),
    endsWithReport: location.kind === 'served',
  })
}

export async function getPaths(words: readonly string[], flags: CopyFlags): Promise<void> {
  const sources = words.slice(0, -1)
  const last = words.at(-1)
  const locations = sources.map(parseLocation)
  const [first] = locations
  if (last === undefined || !first) throw usageError('say what to get, and where to put it: dwcp get <source...> <directory>')
  if (locations.some((location) => hostOf(location) !== hostOf(first))) throw usageError('get from one host at a time')
  const directory = requireUtf8(last)
  const typed = first.kind === 'ssh' ? sources.map(requireUtf8) : withRawBytes(sources)
  // Everything before the path is ASCII, so the path's position is the same in characters and in bytes.
  const paths = locations.map(({ path }, at) => {
    const source = typed[at]
    return Buffer.isBuffer(source) ? source.subarray((sources[at]?.length ?? 0) - path.length) : path
  })
  const order = { direction: 'out', paths: locations.map(({ path }) => path), links: 'inside', staging: '' } as const
  await using remote = await reach(first, flags, order)
  const { openTreeDirectory } = await import('@dwcp/core/transfer')
  const { checksum: comparesContents = false, links, resume: resumes } = flags
  await mkdir(directory, { recursive: true })
  await using trees = await openTreeDirectory(directory, { staging: stagingFor(sources), allowsLinksOut: links === 'all' })
  await copy(remote, flags, {
    title: sources.join(' '),
    run: async (session, attempt) => trees.get(await session, remote.paths ?? paths, { comparesContents, resumes, ...attempt }),
  })
}

/** Reaches a server, or over ssh an agent that gets the order. */
async function reach(location: Location, flags: CopyFlags, order: Omit<Order, 'version' | 'cert' | 'port'>): Promise<Remote> {
  const session = flowOptions(flags, order.direction === 'in' ? 'send' : 'receive')
  if (location.kind === 'ssh') return (await import('./ssh-caller.js')).createSshCaller({ ...flags, host: location.host, order, session })
  const { address } = location
  const options = { ...(await readIdentity(flags)), ...session, ...withoutUndefined({ expect: flags.expect }) }
  // It connects while the rest of the program is still being loaded, which saves the wait for a round trip.
  const socket = createConnection({ host: address.host, port: address.port })
  // The later owner of the socket notices an error itself.
  socket.on('error', () => undefined)
  return {
    address,
    identity: flags.identity,
    connect: async (signal) => (await import('@dwcp/core/transfer')).connect(address, { ...options, socket, signal }),
    [Symbol.asyncDispose]: async () => void socket.destroy(),
  }
}

/** The staging name depends on the sources, because other transfers may run into the same directory. */
const stagingFor = (sources: readonly string[]): string => createHash('sha256').update(sources.join('\0')).digest('hex').slice(0, 16)

const hostOf = (location: Location): string => (location.kind === 'ssh' ? location.host : `dwcp://${writeAddress(location.address)}`)
