import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { parseNodes, parseTasks, type RecordedTask } from '@dwcp/core/placement'
import type { FleetNode } from '@dwcp/interface'
import { CORPORA_FOLDER, isPresent } from '../../corpora/corpora-folder.js'

/** The folders with nodes and tasks of Alibaba's GPU cluster (openb), and with the prices of clouds and the distances between them. */
const CLUSTER_FOLDER: string = process.env['DWCP_CLUSTER'] ?? join(CORPORA_FOLDER, 'recorded/cluster')
const CLOUDS_FOLDER: string = process.env['DWCP_CLOUDS'] ?? join(CORPORA_FOLDER, 'recorded/cost')

export const NO_CLUSTER: string = `without a recorded cluster: ${CLUSTER_FOLDER} has none (DWCP_CLUSTER names another folder)`
export const NO_CLOUDS: string = `without prices of clouds: ${CLOUDS_FOLDER} has none (DWCP_CLOUDS names another folder)`
export const hasCluster = (): Promise<boolean> => isPresent(CLUSTER_FOLDER)
export const hasClouds = (): Promise<boolean> => isPresent(CLOUDS_FOLDER)

export async function clusterNodes(): Promise<readonly FleetNode[]> {
  return parseNodes(await readFile(join(CLUSTER_FOLDER, 'openb_node_list_gpu_node.csv'), 'utf8'))
}

export async function clusterTasks(workload: string): Promise<readonly RecordedTask[]> {
  return parseTasks(await readFile(join(CLUSTER_FOLDER, `openb_pod_list_${workload}.csv`), 'utf8'))
}

/** Returns the rows of a table about the clouds, by the titles of its columns. */
export async function cloudRows(file: string): Promise<readonly Readonly<Record<string, string>>[]> {
  const [title = '', ...lines] = (await readFile(join(CLOUDS_FOLDER, file), 'utf8')).trim().split('\n')
  const columns = title.split(',')
  return lines.map((line) => {
    const values = line.split(',')
    return Object.fromEntries(columns.map((column, at) => [column, values[at] ?? '']))
  })
}
