import { type System, system } from './system.js'

/** These name a device in every directory, whatever extension follows. */
const DEVICE = /^(CON|PRN|AUX|NUL|CONIN\$|CONOUT\$|(COM|LPT)[\d¹²³]) *(\.|$)/i
const RESERVED = '\\:<>"|?*'

/** Says why a system cannot hold a file of this name, beyond the slash and the zero byte, which none can. */
export function whyNoFileName(name: string, on: System = system()): string | undefined {
  if (!on.hasWindowsNames) return undefined
  const reserved = name.split('').find((character) => character < ' ' || RESERVED.includes(character))
  if (reserved !== undefined) return `${on.name} allows no ${reserved < ' ' ? 'control character' : reserved} in a name`
  if (DEVICE.test(name)) return `${on.name} takes that name for a device`
  return /[. ]$/.test(name) ? `${on.name} drops a dot or a blank at the end of a name` : undefined
}

/** Whether a file of this name can exist here, and is not also the file of another such name. */
export function isDistinctFileName(name: string): boolean {
  return whyNoFileName(name) === undefined && (!system().foldsCase || name === name.toLowerCase())
}

/** Whether a path is absolute on some system, as `/backups`, `C:\backups` and `\\host\share` are. It may be meant for another host. */
export const isAbsoluteAnywhere = (path: string): boolean => /^(\/|[a-z]:[\\/]|\\\\)/i.test(path)
