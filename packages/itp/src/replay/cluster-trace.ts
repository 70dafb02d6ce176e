import type { FleetNode, FleetTask } from '@dwcp/interface'
import { readTable, type TableRow } from '@dwcp/table'
import type { ItpErrorCode } from '../errors.js'

const MEBIBYTE = 2 ** 20
const WHOLE_MILLI = 1000
/** Each GPU of a node is an entry of a list. */
const MAX_GPUS = 1024

/** A task of a recorded cluster, and the times at which it was created and deleted. */
export interface RecordedTask extends FleetTask {
  readonly createdS: number | undefined
  readonly deletedS: number | undefined
}

/**
 * Reads nodes in the format of Alibaba's GPU cluster traces: `sn,cpu_milli,memory_mib,gpu,model`.
 * @throws `ERR_ITP_TRACE`, with the line.
 */
export function parseNodes(text: string): readonly FleetNode[] {
  const rows = withoutTotals(rowsOf(text, ['sn', 'cpu_milli', 'memory_mib', 'gpu', 'model']), 'sn')
  const lines = new Map<string, number>()
  return rows.map((row) => {
    const id = row.text('sn')
    const before = lines.get(id)
    if (before !== undefined) throw row.refuse(`sn is "${id}", as in line ${before}`)
    lines.set(id, row.line)
    const capacity = { cpuMilli: row.number('cpu_milli'), memoryBytes: row.number('memory_mib') * MEBIBYTE }
    const device = { model: row.has('model') ? row.text('model') : '', memoryBytes: 0, freeMilli: WHOLE_MILLI }
    const length = row.number('gpu')
    if (!Number.isInteger(length) || length > MAX_GPUS) throw row.refuse(`gpu is ${length}, not a whole number up to ${MAX_GPUS}`)
    const gpus = Array.from({ length }, () => device)
    return { id, capacity, free: capacity, gpus, architecture: 'x64', labels: {}, taints: [] }
  })
}

/**
 * Reads tasks of the same traces: `name,cpu_milli,memory_mib,num_gpu,gpu_milli`, and optionally `gpu_spec` (models, separated by |),
 * `creation_time` and `deletion_time` (in seconds).
 * @throws `ERR_ITP_TRACE`, with the line.
 */
export function parseTasks(text: string): readonly RecordedTask[] {
  const rows = withoutTotals(rowsOf(text, ['name', 'cpu_milli', 'memory_mib', 'num_gpu', 'gpu_milli']), 'name')
  return rows.map((row) => {
    const count = row.number('num_gpu')
    const models = row.has('gpu_spec') && {
      models: row
        .text('gpu_spec')
        .trim()
        .split(/\s*\|\s*/),
    }
    const gpu = { count, milli: count > 1 ? WHOLE_MILLI : row.number('gpu_milli'), ...models }
    const [createdS, deletedS] = (['creation_time', 'deletion_time'] as const).map((column) =>
      row.has(column) ? row.seconds(column) : undefined,
    )
    if (createdS !== undefined && deletedS !== undefined && deletedS < createdS)
      throw row.refuse(`deletion_time is ${row.text('deletion_time')}, before creation_time, ${row.text('creation_time')}`)
    return {
      id: row.text('name'),
      demand: { cpuMilli: row.number('cpu_milli'), memoryBytes: row.number('memory_mib') * MEBIBYTE },
      ...(count > 0 ? { gpu } : {}),
      tolerations: [],
      priority: 0,
      createdS,
      deletedS,
    }
  })
}

const rowsOf = (text: string, needed: readonly string[]): readonly TableRow[] =>
  readTable(text, {
    code: 'ERR_ITP_TRACE' satisfies ItpErrorCode,
    needed,
    numbers: [...needed.slice(1).filter((column) => column !== 'model'), 'creation_time', 'deletion_time'],
  })

/** Removes a last row with sums, which spreadsheets often have. */
function withoutTotals(rows: readonly TableRow[], name: string): readonly TableRow[] {
  const above = rows.slice(0, -1)
  const last = rows.at(-1)
  if (!last || above.length === 0 || !/^(grand )?(total|sum|totale|somme|summe|gesamt)s?\b/i.test(last.text(name))) return rows
  const sum = above.reduce((all, row) => all + row.number('cpu_milli'), 0)
  return last.number('cpu_milli') === sum ? above : rows
}
