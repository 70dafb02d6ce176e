// What may happen to the file of a copy behind the back of its node.
import { open, rm, truncate } from 'node:fs/promises'
import type { CopiesReport, DwcpNode, Health } from '../../src/internal.ts'

/** Each takes a file, and a place in it that a start would read. */
export const FILE_FAULTS: Record<'deleted' | 'cut' | 'changed', (path: string, at: number) => Promise<void>> = {
  deleted: (path: string) => rm(path),
  cut: (path: string, at: number) => truncate(path, at),
  async changed(path: string, at: number) {
    await using file = await open(path, 'r+')
    const { buffer } = await file.read(Buffer.alloc(1), 0, 1, at)
    await file.write(Uint8Array.of(buffer.readUInt8() ^ 1), 0, 1, at)
  },
}

export const listCopies = (node: DwcpNode, workload?: string) => node.operations.call('copies.list', { workload }) as Promise<CopiesReport>

/** What a verification finds, as `WORKLOAD on NODE: OUTCOME`. */
export async function findings(node: DwcpNode, workload?: string): Promise<readonly string[]> {
  const report = (await node.operations.call('copies.verify', { workload })) as CopiesReport
  return (report.findings ?? []).map((one) => `${one.workload} on ${one.node}: ${one.outcome}`).sort()
}

export const copyProblems = async (node: DwcpNode): Promise<readonly string[]> =>
  ((await node.operations.call('fleet')) as Health).problems.flatMap(({ kind, message }) => (kind === 'copy' ? [message] : []))
