/** What differs between operating systems. Code outside this folder asks for one of these facts, and never for the system's name. */
export interface System {
  /** The name for messages, such as `Windows`. */
  readonly name: string
  /** Whether there is what only Linux has: /proc, cgroups, namespaces, KVM. */
  readonly isLinux: boolean
  /** Whether owners and modes say who may use a file. Windows has access lists instead, and shows the same mode for all users. */
  readonly hasModes: boolean
  /** Whether a directory can be synced. Windows refuses it; NTFS has the names in its own journal. */
  readonly syncsDirectories: boolean
  /** Whether a file can be replaced, and its directory renamed, while somebody has it open. */
  readonly replacesOpenFiles: boolean
  /** Whether file names that differ only in case may be the same file. */
  readonly foldsCase: boolean
  /** Whether paths have drive letters and backslashes, and names such as `NUL` or `a:b` mean something other than a file. */
  readonly hasWindowsNames: boolean
  /** Whether one process can send another a signal that it can catch. On Windows each signal ends the process at once. */
  readonly hasSignals: boolean
  /** The longest path of a Unix socket. Undefined on Windows, where Node has named pipes instead. */
  readonly socketPathBytesMax: number | undefined
}

const UNIX = { hasModes: true, syncsDirectories: true, replacesOpenFiles: true, hasWindowsNames: false, hasSignals: true }

/** Returns the facts about a system, by its name in `process.platform`. Systems that are not known are taken for a BSD. */
export function systemOf(platform: string): System {
  // `sun_path` has 108 bytes on Linux and 104 on the BSDs, with the final zero.
  if (platform === 'linux') return { ...UNIX, name: 'Linux', isLinux: true, foldsCase: false, socketPathBytesMax: 107 }
  if (platform === 'darwin') return { ...UNIX, name: 'macOS', isLinux: false, foldsCase: true, socketPathBytesMax: 103 }
  if (platform !== 'win32') return { ...UNIX, name: platform, isLinux: false, foldsCase: false, socketPathBytesMax: 103 }
  return {
    name: 'Windows',
    isLinux: false,
    hasModes: false,
    syncsDirectories: false,
    replacesOpenFiles: false,
    foldsCase: true,
    hasWindowsNames: true,
    hasSignals: false,
    socketPathBytesMax: undefined,
  }
}

/** Returns the facts about the system that this process runs on. A test can imitate another one by redefining `process.platform`. */
export const system = (): System => systemOf(process.platform)

/** The path of a named pipe of Windows. All users of a host share these names. */
export const pipePath = (name: string): string => `\\\\.\\pipe\\dwcp-${name}`

/** Says that `what` needs Linux, unless this is Linux. @param what - A plural, such as `virtual machines`. */
export function whyNotHere(what: string): string | undefined {
  const { isLinux, name } = system()
  return isLinux ? undefined : `${what} need Linux, and this is ${name}: use a node on Linux for them`
}

/** What a user types here to end processes and to remove a directory. Those of Windows are for PowerShell. */
export function shellCommands(pids: readonly number[], directory: string): { readonly kill: string; readonly remove: string } {
  if (system().hasSignals) return { kill: `kill ${pids.join(' ')}`, remove: `rm -r ${directory}` }
  return { kill: `Stop-Process ${pids.join(',')}`, remove: `Remove-Item -Recurse '${directory.replaceAll("'", "''")}'` }
}
