// A node notes in its directory which security flags it was started with, so that a command needs only that directory to reach it.
import { writeFile } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { isRecord, readFileLimited } from '@dwcp/base'
import type { SecurityFlags } from './security-flags.js'
import { stateRoot } from './state-directory.js'

/** `stateHome` says where the node has found its user's key, since the command may run with another `XDG_STATE_HOME`. */
export type NotedSecurity = SecurityFlags & { readonly stateHome?: string }

const FILE = 'client-security.json'
const PATHS = ['identity', 'tlsKey', 'tlsCert', 'tlsCa'] as const

/** Whether the user has said how to connect. */
export const hasSecurityFlags = (flags: SecurityFlags): boolean => flags.plaintext !== undefined || PATHS.some((name) => flags[name])

/** Writes the note, which has only paths and no key. A node must also start on a full disk, so a failure is ignored. */
export async function noteSecurity(directory: string, flags: SecurityFlags): Promise<void> {
  const paths = Object.fromEntries(PATHS.map((name) => [name, flags[name] && resolve(flags[name])]))
  const stateHome = resolve(dirname(stateRoot()))
  const note = { pid: process.pid, flags: { ...paths, stateHome, plaintext: flags.plaintext, postQuantum: flags.postQuantum } }
  await writeFile(join(directory, FILE), JSON.stringify(note), { mode: 0o600 }).catch(() => undefined)
}

/** The flags of the node with this process id. There are none if an application or an older version has started it. */
export async function notedSecurity(directory: string, pid: number): Promise<NotedSecurity> {
  const note: unknown = await readFileLimited(join(directory, FILE), { maxBytes: 65_536 })
    .then((bytes) => JSON.parse(bytes.toString()))
    .catch(() => undefined)
  return isRecord(note) && note['pid'] === pid && isRecord(note['flags']) ? note['flags'] : {}
}
