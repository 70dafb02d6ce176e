import { createHash } from 'node:crypto'
import { hostname } from 'node:os'
import { resolve } from 'node:path'
import { usageError } from '../errors.js'
import { requireUtf8, withRawBytes } from '../typed-bytes.js'
import { connectEarly, copy } from './copy.js'
import { parseLocation, type ServedLocation, type SshLocation } from './location.js'
import { type CopyFlags, flowOptions, readIdentity, sessionOptions } from './transfer-flags.js'

export interface SendFlags extends CopyFlags {
  readonly links: 'inside' | 'all'
  readonly v1?: boolean
}

export async function sendPaths(words: readonly string[], flags: SendFlags): Promise<void> {
  const [paths, last] = [words.slice(0, -1), words.at(-1)]
  if (last === undefined || paths.length === 0) throw usageError('say what to send, and where to: dwcp send <path...> <destination>')
  const location = parseLocation(requireUtf8(last))
  await (location.kind === 'ssh' ? sendOverSsh(paths, location, flags) : sendTo(paths, location, flags))
}

async function sendTo(paths: readonly string[], { address, path: directory }: ServedLocation, flags: SendFlags): Promise<void> {
  const options = sessionOptions(await readIdentity(flags), flags, 'send')
  using call = connectEarly(address)
  const { connect, sendTree } = await import('@dwcp/core/transfer')
  const { checksum: comparesContents = false, resume: resumes } = flags
  await copy(
    {
      title: paths.join(' '),
      connect: (signal) => connect(address, { ...options, socket: call.socket, signal }),
      run: (session, attempt) =>
        sendTree(session, withRawBytes(paths), { directory, comparesContents, resumes, ...attempt }).catch(asUsageError),
      identity: flags.identity,
      address,
      endsWithReport: true,
    },
    flags,
  )
}

async function sendOverSsh(paths: readonly string[], { host, path }: SshLocation, flags: SendFlags): Promise<void> {
  const { sendTree } = await import('@dwcp/core/transfer')
  const { createSshCaller } = await import('./ssh/call.js')
  const { checksum: comparesContents = false, links, resume: resumes } = flags
  // The staging name depends on the sources, because other transfers may run into the same directory.
  const sources = [hostname(), ...paths.map((one) => resolve(one))].join('\0')
  const staging = createHash('sha256').update(sources).digest('hex').slice(0, 16)
  const order = { direction: 'in', paths: [path === '' ? '.' : path], links, staging } as const
  await using caller = createSshCaller({ ...flags, host, order, session: flowOptions(flags, 'send') })
  await copy(
    {
      title: paths.join(' '),
      connect: (signal) => caller.connect(signal),
      run: (session, attempt) => sendTree(session, withRawBytes(paths), { comparesContents, resumes, ...attempt }).catch(asUsageError),
    },
    flags,
  )
}

/** Turns the error about paths that cannot be sent together into a usage error. */
function asUsageError(error: unknown): never {
  throw error instanceof RangeError ? usageError(error.message, error) : error
}
