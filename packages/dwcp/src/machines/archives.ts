import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import type { ArchiveChain, ArchiveReport, StoredBytes } from '@dwcp/interface'

/** Verifies the archive of a machine, also on a node that runs none. */
export async function inspectArchive(archive: StoredBytes): Promise<ArchiveReport> {
  return (await import('@dwcp/machines/internal')).inspectArchive(archive)
}

/** Restores a machine with a driver of its own in `directory`. @returns false if this host has no QEMU */
export async function rehearseArchives(archives: ArchiveChain, directory: string, signal: AbortSignal): Promise<boolean> {
  const { createQemuDriver, inspectHost } = await import('@dwcp/machines')
  if ((await inspectHost()).problem !== undefined) return false
  const definitions = join(directory, 'definitions')
  await mkdir(definitions, { recursive: true, mode: 0o700 })
  const driver = createQemuDriver({ definitions, directory: join(directory, 'machines') })
  await driver.archives?.restore('drill', archives, { replaces: [], isTrial: true, signal })
  return true
}
