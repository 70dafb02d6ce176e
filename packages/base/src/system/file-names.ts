import { isUtf8 } from 'node:buffer'
import { type System, system } from './system.js'

/** Why a system cannot have a file of some name, or would take the name for something else. */
export type NameFault = 'encoding' | 'character' | 'device' | 'ending' | 'alias'

/** Each fault in words. */
export const NAME_FAULTS: Readonly<Record<NameFault, string>> = {
  encoding: 'Windows and macOS take only names in UTF-8',
  character: 'Windows takes no name with \\ : < > " | ? * or a control character',
  device: 'Windows keeps names such as NUL, CON and COM1 for devices, with any extension',
  ending: 'Windows takes no name that ends with a dot or a space',
  alias: 'Windows can take a name such as PROGRA~1 for the short name of another file',
}

// The rules of Windows: https://learn.microsoft.com/windows/win32/fileio/naming-a-file
const FORBIDDEN = /[<>:"/\\|?*]|[^ -\u{10ffff}]/u
const DEVICE = /^(con|prn|aux|nul|conin\$|conout\$|(com|lpt)[0-9¹²³]) *(\.|$)/i
/** The form of the second name that Windows gives to a file whose own does not fit into 8 and 3 characters. */
const SHORT_ALIAS = /^(?=[^.]{1,8}(\.|$))[^.]*~\d+(\.[^.]{1,3})?$/
/** HFS+ skips these when it compares names. */
const INVISIBLE = /[\u200c-\u200f\u202a-\u202e\u206a-\u206f\ufeff]/g

/** Checks the name of one file, which is neither `.` nor `..`. @returns undefined if the system can have it. */
export function faultOfName(name: Buffer, on: System): NameFault | undefined {
  // Only a system whose names are text can ignore their case.
  if (on.foldsCase && !isUtf8(name)) return 'encoding'
  if (!on.hasWindowsNames) return undefined
  const text = name.toString()
  if (FORBIDDEN.test(text)) return 'character'
  if (DEVICE.test(text)) return 'device'
  if (/[. ]$/.test(text)) return 'ending'
  return SHORT_ALIAS.test(text) ? 'alias' : undefined
}

/** Returns a text that is equal for all names which the system's usual file systems take for the same file. */
export function foldName(name: string, on: System): string {
  if (!on.foldsCase) return name
  // Windows maps one character to one, so that `ß` differs from `SS`, and it does not normalise.
  if (on.hasWindowsNames) return name.replace(/./gsu, (one) => (one.toUpperCase().length === one.length ? one.toUpperCase() : one))
  return name.replace(INVISIBLE, '').normalize('NFD').toLowerCase().toUpperCase().normalize('NFD')
}

/** Returns a path of the system with slashes between its names. */
export const withSlashes = (path: Buffer, on: System): Buffer =>
  on.hasWindowsNames ? Buffer.from(path.toString('latin1').replaceAll('\\', '/'), 'latin1') : path

/** Says why this system cannot hold a file of this name. */
export function whyNoFileName(name: string): string | undefined {
  const fault = faultOfName(Buffer.from(name), system())
  return fault && NAME_FAULTS[fault]
}

/** Whether a file of this name can exist here, and is not also the file of another such name. */
export function isDistinctFileName(name: string): boolean {
  return whyNoFileName(name) === undefined && (!system().foldsCase || name === name.toLowerCase())
}

/** Whether a path is absolute on some system, as `/backups`, `C:\backups` and `\\host\share` are. It may be meant for another host. */
export const isAbsoluteAnywhere = (path: string): boolean => /^(\/|[a-z]:[\\/]|\\\\)/i.test(path)
