import { system } from '@dwcp/base'
import type { Address } from '@dwcp/interface'
import { usageError } from '../../errors.js'
import { parseAddress } from '../../terminal/flag-values.js'

export const TRANSFER_PORT = 7410
/** A path that begins with a drive of Windows, also behind the prefix for long paths. */
const ON_DRIVE = /^(\\\\[?.]\\)?[a-z]:/i

/** A path on another machine that `dwcp serve` offers. */
export interface ServedLocation {
  readonly kind: 'served'
  readonly address: Address
  /** The path from the served directory. A slash at the end selects the content of a directory. */
  readonly path: string
}

/** A path on another machine that is reached over ssh. */
export interface SshLocation {
  readonly kind: 'ssh'
  /** The host as ssh takes it, with or without a user. */
  readonly host: string
  /** The path, relative to the home directory there unless it begins with a slash. */
  readonly path: string
}

/** Parses `dwcp://host:port/path` or `user@host:path`. @throws `ERR_CLI_USAGE` */
export function parseLocation(text: string): ServedLocation | SshLocation {
  if (system().hasWindowsNames && ON_DRIVE.test(text))
    throw usageError(`${text} is a path on this computer: write dwcp://host:port/path, or user@host:path for ssh`)
  const [, user = '', bracketed, plain, path = ''] = /^([^:/[]+@)?(?:\[([^\]/]+)\]|([^@:/[]+)):(?!\/\/)(.*)$/s.exec(text) ?? []
  const host = bracketed ?? plain
  if (host === undefined) return parseServed(text)
  // ssh would take such a host as an option.
  if (`${user}${host}`.startsWith('-')) throw usageError(`${text}: no host begins with a dash`)
  // No shell expands `~` here. It is removed, since paths are relative to the home directory anyway.
  return { kind: 'ssh', host: `${user}${host}`, path: path.replace(/^~(\/+|$)/, '') }
}

/** Parses `dwcp://host:port/path`. The path is used as it is, without URL decoding. */
function parseServed(text: string): ServedLocation {
  const [, authority, path = ''] = /^dwcp:\/\/([^/]+)(?:\/(.*))?$/s.exec(text) ?? []
  if (authority === undefined) throw usageError(`${text}: write dwcp://host:port/path, or user@host:path for ssh`)
  // A server on Linux would take `a\b` for one name.
  if (system().hasWindowsNames && path.includes('\\')) throw usageError(`${text}: Windows takes no name with \\, so write / between names`)
  const hasPort = /:\d+$/.test(authority) && !authority.endsWith(']')
  return { kind: 'served', address: parseAddress(hasPort ? authority : `${authority}:${TRANSFER_PORT}`, text), path }
}
