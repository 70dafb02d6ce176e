import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import type { GroupOptions } from '@dwcp/acp'
import { readFileLimited, replaceFile } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'

export type GroupNames = Pick<GroupOptions, 'cluster' | 'recoverFromCluster'>

const NO_GROUP = ''

/**
 * Notes which cluster's group has the ownership records of the durable workloads in this directory.
 *
 * @param onSuccession - Runs first if that was another cluster so far.
 */
export async function storeCluster(dataDirectory: string, group: GroupNames | undefined, onSuccession: () => Promise<void>): Promise<void> {
  const cluster = clusterOf(group)
  const stored = await storedCluster(dataDirectory)
  if (stored === cluster) return
  if (stored !== undefined) await onSuccession()
  await replaceFile(fileIn(dataDirectory), (file) => file.writeFile(cluster))
}

/**
 * Refuses to start a node without the ownership records of its durable workloads, since it would delete their files as leftovers. Call
 * this before the journal and the group's log are opened, which creates them.
 *
 * @throws `ERR_CORE_STORED_WORKLOAD`
 */
export async function requireOwnershipRecords(dataDirectory: string, group: GroupNames | undefined): Promise<void> {
  const directory = join(dataDirectory, 'durable')
  const stored = await storedCluster(dataDirectory)
  if (stored === undefined || !(await readdir(directory)).some((name) => name.endsWith('.image'))) return
  const refusal = (problem: string): DwcpError => new DwcpError('ERR_CORE_STORED_WORKLOAD', `${directory} has durable workloads ${problem}`)
  const expected = [clusterOf(group), group?.recoverFromCluster]
  if (!expected.includes(stored) && !(await isDamaged(stored, expected, join(dataDirectory, 'consensus')))) {
    if (stored === NO_GROUP) throw refusal('that ran without a group: start the node as before')
    const along = group === undefined ? '' : `, or add --successor-of ${stored} to take them along if this group succeeds that one`
    throw refusal(`that ran in the group of the cluster "${stored}": start the node as before, with its --group and --cluster${along}`)
  }
  const records = join(dataDirectory, stored === NO_GROUP ? 'ownership/ownership.journal' : 'consensus')
  if (!existsSync(records))
    throw refusal(`whose ownership is unknown, since ${records} is missing: restore it, or move that folder away to give them up`)
}

/** The name has no checksum, but the group's log has. It is damaged if the log knows only of the clusters that the node was started for. */
async function isDamaged(stored: string, expected: readonly (string | undefined)[], consensus: string): Promise<boolean> {
  if (stored === NO_GROUP || !existsSync(consensus)) return false
  const { openWal } = await import('@dwcp/acp')
  await using wal = await openWal(consensus)
  const logs = wal.logs()
  return logs.length > 0 && logs.every(({ cluster }) => expected.includes(cluster))
}

async function storedCluster(dataDirectory: string): Promise<string | undefined> {
  const file = fileIn(dataDirectory)
  return existsSync(file) ? String(await readFileLimited(file, { maxBytes: 1 << 20 })) : undefined
}

const fileIn = (dataDirectory: string): string => join(dataDirectory, 'durable', 'cluster')
/** The name of the group's cluster, which is empty without a group. */
export const clusterOf = (group: GroupNames | undefined): string => (group === undefined ? NO_GROUP : (group.cluster ?? 'dwcp'))
