import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { readFileLimited, replaceFile } from '@dwcp/base'
import { DwcpError, type WorkloadId } from '@dwcp/interface'
import type { NodeOptions } from './node-options.js'

const NAMED_MAX = 10

/**
 * Records the name of the node in its directory. Ownership goes by that name, so under another one the node would not run the workloads
 * that it has stored, or would delete them as leftovers. A directory without any may change its name, as it does when that has the process
 * id.
 *
 * @param survivors - The workloads that have outlived an earlier process.
 * @throws `ERR_CORE_STORED_WORKLOAD`
 */
export async function requireSameNode({ dataDirectory, id }: NodeOptions, survivors: readonly WorkloadId[]): Promise<void> {
  const file = join(dataDirectory, 'node-id')
  const previous = existsSync(file) ? String(await readFileLimited(file, { maxBytes: 1 << 20 })) : undefined
  if (previous === id) return
  const workloads = previous === undefined ? [] : [...new Set([...survivors, ...(await storedWorkloads(dataDirectory))])]
  if (workloads.length === 0) return replaceFile(file, (opened) => opened.writeFile(id))
  const names = workloads.slice(0, NAMED_MAX).join(', ') + (workloads.length > NAMED_MAX ? ` and ${workloads.length - NAMED_MAX} more` : '')
  const message = `${dataDirectory} belongs to the node ${previous}, and has ${names}: start it as ${previous}, or give ${id} another directory`
  throw new DwcpError('ERR_CORE_STORED_WORKLOAD', message, { details: { node: previous, workloads } })
}

/** Each copy in `durable` has a log of its name. */
async function storedWorkloads(dataDirectory: string): Promise<readonly WorkloadId[]> {
  const directory = join(dataDirectory, 'durable')
  if (!existsSync(directory) || !(await readdir(directory)).some((name) => name.endsWith('.image'))) return []
  const { openWal } = await import('@dwcp/acp')
  await using wal = await openWal(join(directory, 'wal'), { shortRecords: true })
  return wal.logs().map(({ group }) => group)
}
