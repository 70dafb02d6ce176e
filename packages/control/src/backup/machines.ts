// Restores the machines of a backup. Their definitions and bases are files of a node, so only the node that has got the order writes them.
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { messageOf } from '@dwcp/base'
import { type ArchiveChain, isDwcpError } from '@dwcp/interface'
import type { Parts } from '../loop/parts.js'
import { damaged } from './directory.js'
import { type Part, workloadPart } from './manifest.js'
import { readPieces } from './pieces.js'
import type { OpenBackup } from './place.js'

interface MachineRestore {
  readonly id: string
  readonly part: Part
  readonly archives: ArchiveChain
  /** Whether an earlier attempt has made it. */
  readonly isThere: boolean
  /** Whether it may replace an old copy on this node. */
  readonly isInPlace: boolean
}

/** The kind of the parts that hold a machine. */
export const MACHINE = 'qemu'

/** Verifies the files of a machine's part, and gives their contents, the whole archive first. */
export async function archivesOf(backup: OpenBackup, { name }: Part): Promise<ArchiveChain> {
  return (await backup.files(name)).map(readPieces)
}

/** Why this node cannot take a machine's disks, as the rest of a sentence about it. `jurisdiction` is where the node is declared to be. */
export function whyNotHome(
  { node }: Parts,
  jurisdictions: readonly string[] | undefined,
  jurisdiction: string | undefined,
): string | undefined {
  const refuse = (what: string): string => `is a machine, so run the command on a node that ${what}`
  if (!node.fleet.nodes().some(({ isSelf, kinds }) => isSelf && kinds?.includes(MACHINE))) return refuse('was started with --machines')
  return jurisdictions?.includes(jurisdiction ?? '') === false ? refuse(`is declared to be in ${jurisdictions.join(' or ')}`) : undefined
}

/**
 * Makes a machine on this node, and boots it if it ran. If this node may not run it, it moves to the best one first.
 *
 * @returns what its user has to know. One that does not boot is no failure, since its disks are back.
 */
export async function restoreMachine(
  parts: Parts,
  { archives, id, isInPlace, isThere, part }: MachineRestore,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const { node } = parts
  const inPlace = isInPlace ? { isStopped: part.isOff === true } : undefined
  const notes = isThere ? [] : await node.backups.machines.restore(id, archives, signal, inPlace, part.name.slice(workloadPart('').length))
  // A clone that would share an identity with its original is stored as stopped.
  if (part.isOff || (await node.backups.machines.holders?.(id))?.some(({ isNewest, isStopped }) => isNewest && isStopped)) return notes
  const { machine, ...needs } = await node.backups.machines.startOf(id)
  const run = (): Promise<unknown> => node.run({ machine }, { ...needs, ...part.options, id, signal })
  const failure = await bootMachine(parts, id, run, signal)
  return failure === undefined ? notes : [...notes, failure]
}

/** Boots a restored machine by `run`, on the best other node if its own has no room or lacks its bridge. @returns why it is off, if it is */
export async function bootMachine(
  { node }: Parts,
  id: string,
  run: () => Promise<unknown>,
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    await run().catch(async (error: unknown) => {
      if (!isDwcpError(error) || (error.code !== 'ERR_CORE_NO_ROOM' && error.details['reason'] !== 'no-bridge')) throw error
      await node.fleet.migrate(id, 'auto', { signal })
      await run()
    })
    return undefined
  } catch (error) {
    signal.throwIfAborted()
    return `the machine ${id} is restored, but off: ${messageOf(error)}`
  }
}

/** Restores a machine into a temporary folder and reads it back. @returns false if this node has no QEMU, and could only verify it */
export async function drillMachine({ node }: Parts, backup: OpenBackup, part: Part, signal: AbortSignal): Promise<boolean> {
  const archives = await archivesOf(backup, part)
  const directory = join(backup.scratch, 'machine')
  try {
    if (await node.backups.machines.rehearse(archives, directory, signal)) return true
    for (const archive of archives) await node.backups.machines.inspect(archive)
    return false
  } catch (error) {
    throw signal.reason ?? damaged(backup.manifest.id, `${part.name}: ${messageOf(error)}`)
  } finally {
    await rm(directory, { recursive: true, force: true })
  }
}
