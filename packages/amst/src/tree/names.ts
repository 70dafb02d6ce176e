import { readlinkSync } from 'node:fs'
import { faultOfName, foldName, system, withSlashes } from '@dwcp/base'
import { amstError } from '../errors.js'
import { NAME_REFUSALS } from './name-refusals.js'

export const NAME_BYTES_MAX = 255
const SLASH = 0x2f
const DOT = 0x2e

/** The folder in which receivers keep incomplete files. It is never sent, and never accepted from a peer. */
export const STAGING_NAME: Buffer = Buffer.from('.dwcp')
const ANY_STAGING = /^\.dwcp(-\d+)?$/

/** The name of that folder if another user already owns the usual one. */
export const stagingNameOf = (userId: number): string => `${STAGING_NAME.toString()}-${userId}`

export function isStaging(name: Buffer): boolean {
  const on = system()
  return ANY_STAGING.test(on.foldsCase ? foldName(name.toString(), on).toLowerCase() : name.toString('latin1'))
}

/** Checks the name of an entry. @throws `ERR_AMST_PATH` if it is not the name of one file in one directory. */
export function checkName(name: Buffer): Buffer {
  const isDots = name.every((byte) => byte === DOT) && name.byteLength <= 2
  if (isDots || name.byteLength > NAME_BYTES_MAX || name.includes(SLASH) || name.includes(0) || name.equals(STAGING_NAME))
    throw amstError('ERR_AMST_PATH', `"${shown(name)}" is not allowed as a name in a tree`)
  return name
}

/**
 * Checks a name that a peer wants to have read or written here.
 *
 * @throws `ERR_AMST_PATH` for the folder of incomplete files, and the codes of {@link NAME_REFUSALS} for what this system cannot have.
 */
export function checkUsable(name: Buffer): Buffer {
  const fault = faultOfName(name, system())
  if (fault) throw nameError(fault, name)
  if (isStaging(name))
    throw amstError('ERR_AMST_PATH', `"${shown(name)}" is the folder of incomplete files, which is never sent or received`)
  return name
}

/** Checks the names in the target of a symbolic link, in which Windows would take `..\..` or `C:` for a way out. */
export function checkTarget(target: Buffer): void {
  // Even a look at such a link would make Windows log in to a host that the peer has chosen.
  if (system().hasWindowsNames && target[0] === SLASH && target[1] === SLASH)
    throw amstError('ERR_AMST_PATH', `a symbolic link to ${shown(target)} leads to another host`)
  for (const step of target.toString('latin1').split('/')) {
    const fault = /^\.{0,2}$/.test(step) ? undefined : faultOfName(Buffer.from(step, 'latin1'), system())
    if (fault) throw nameError(fault, target)
  }
}

/** Returns the target of a symbolic link, with slashes between its names. */
export const readTarget = (path: Buffer): Buffer => withSlashes(readlinkSync(path, { encoding: 'buffer' }), system())

export const nameError = (cause: keyof typeof NAME_REFUSALS, name: Buffer): Error =>
  amstError(NAME_REFUSALS[cause].code, `"${shown(name)}" is refused: ${NAME_REFUSALS[cause].reason}`)

/** An error like one of the system, for an entry whose place something else has. */
export const systemError = (code: string): Error => Object.assign(new Error(`${code}: something else is in the way`), { code })

/**
 * Splits a path, which begins at the served directory, into names. '' is that directory itself.
 *
 * @throws `ERR_AMST_PATH` for a path that is absolute or leads out of the directory, and as {@link checkUsable}.
 */
export function namesOf(path: Buffer): readonly Buffer[] {
  if (path.byteLength === 0) return []
  if (path[0] === SLASH) throw amstError('ERR_AMST_PATH', `"${shown(path)}" is absolute: give a path relative to the served directory`)
  const names: Buffer[] = []
  for (let start = 0; start <= path.byteLength;) {
    const found = path.indexOf(SLASH, start)
    const end = found < 0 ? path.byteLength : found
    const name = path.subarray(start, end)
    const isEmpty = name.byteLength === 0 || (name.byteLength === 1 && name[0] === DOT)
    if (!isEmpty) names.push(checkUsable(checkName(name)))
    start = end + 1
  }
  return names
}

/** Turns a path into a key for maps and sets, one character for each byte. */
export const keyOf = (path: Buffer): string => path.toString('latin1')

/** Whether the path is below one of the paths in `keys`. */
export function isWithin(keys: ReadonlySet<string>, path: Buffer): boolean {
  if (keys.size === 0) return false
  for (let end = path.indexOf(SLASH); end >= 0; end = path.indexOf(SLASH, end + 1)) if (keys.has(keyOf(path.subarray(0, end)))) return true
  return false
}

/**
 * Whether a symbolic link is sure to stay inside the served directory, even in combination with other such links. It must be relative, go
 * up only at its beginning, where its path consists of real directories, and not go up further than its own depth.
 *
 * @param depth - How deep the link's directory is below the served one.
 */
export function staysInside(target: Buffer, depth: number): boolean {
  if (target[0] === SLASH) return false
  let up = 0
  let isDown = false
  for (const name of target.toString('latin1').split('/')) {
    if (name === '' || name === '.') continue
    if (name !== '..') isDown = true
    else if (isDown) return false
    else up += 1
  }
  return up <= depth
}

/**
 * Formats a path for people. Bytes that are not UTF-8 and control characters are escaped, because they could change a terminal's display.
 */
export function shown(path: Uint8Array): string {
  const text = Buffer.from(path).toString('utf8')
  const isText = Buffer.from(text).equals(path)
  return isText
    ? text.replace(/[\p{Cc}\\]/gu, escaped)
    : Buffer.from(path)
        .toString('latin1')
        .replace(/[^\x20-\x7e]|\\/g, escaped)
}

const escaped = (character: string): string => `\\x${character.charCodeAt(0).toString(16).padStart(2, '0')}`
