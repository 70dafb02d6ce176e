import { createHash } from 'node:crypto'
import { mkdir } from 'node:fs/promises'
import { writeAddress } from '@dwcp/base'
import type { Session } from '@dwcp/core/transfer'
import { type Address } from '@dwcp/interface'
import { usageError } from '../errors.js'
import { requireUtf8, withRawBytes } from '../typed-bytes.js'
import { connectEarly, copy } from './copy.js'
import { parseLocation, type ServedLocation, type SshLocation } from './location.js'
import { type CopyFlags, flowOptions, readIdentity, type StoreFlags, sessionOptions } from './transfer-flags.js'

export interface GetFlags extends CopyFlags, StoreFlags {}

/** The source of a transfer, whether it is a server or an agent over ssh. */
interface Source {
  connect(signal: AbortSignal): Promise<Session>
  readonly paths: readonly (string | Buffer)[]
  readonly identity?: string | undefined
  readonly address?: Address
}

export async function getPaths(words: readonly string[], flags: GetFlags): Promise<void> {
  const [sources, last] = [words.slice(0, -1), words.at(-1)]
  const locations = sources.map(parseLocation)
  const [first] = locations
  if (last === undefined || !first) throw usageError('say what to get, and where to put it: dwcp get <source...> <directory>')
  if (locations.some((location) => hostOf(location) !== hostOf(first))) throw usageError('get from one host at a time')
  const directory = requireUtf8(last)
  if (first.kind === 'served') {
    const typed = withRawBytes(sources)
    // Everything before the path is ASCII, so the path's position is the same in characters and in bytes.
    const paths = locations.map(({ path }, at) => {
      const source = typed[at]
      return Buffer.isBuffer(source) ? source.subarray((sources[at]?.length ?? 0) - path.length) : path
    })
    const options = sessionOptions(await readIdentity(flags), flags, 'receive')
    using call = connectEarly(first.address)
    const { connect } = await import('@dwcp/core/transfer')
    return await getFrom(
      {
        connect: (signal) => connect(first.address, { ...options, socket: call.socket, signal }),
        paths,
        identity: flags.identity,
        address: first.address,
      },
      sources,
      directory,
      flags,
    )
  }
  const { createSshCaller } = await import('./ssh/call.js')
  for (const source of sources) requireUtf8(source)
  const order = { direction: 'out', paths: locations.map(({ path }) => path), links: 'inside', staging: '' } as const
  await using caller = createSshCaller({ ...flags, host: first.host, order, session: flowOptions(flags, 'receive') })
  await getFrom(caller, sources, directory, flags)
}

async function getFrom(source: Source, sources: readonly string[], directory: string, flags: GetFlags): Promise<void> {
  const { openTreeDirectory } = await import('@dwcp/core/transfer')
  const { checksum: comparesContents = false, links, resume: resumes } = flags
  await mkdir(directory, { recursive: true })
  // The staging name depends on the sources, because other transfers may run into the same directory.
  const staging = createHash('sha256').update(sources.join('\0')).digest('hex').slice(0, 16)
  await using trees = await openTreeDirectory(directory, { staging, allowsLinksOut: links === 'all' })
  await copy(
    {
      title: sources.join(' '),
      connect: (signal) => source.connect(signal),
      run: async (connecting, attempt) => trees.get(await connecting, source.paths, { comparesContents, resumes, ...attempt }),
      identity: source.identity,
      address: source.address,
    },
    flags,
  )
}

const hostOf = (location: ServedLocation | SshLocation): string =>
  location.kind === 'ssh' ? location.host : `dwcp://${writeAddress(location.address)}`
