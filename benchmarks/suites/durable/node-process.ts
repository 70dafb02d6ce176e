// One node of the suite. It loads its code at once, and opens its directory when it is told to.
import { appendFileSync } from 'node:fs'
import { type DwcpNode, type NodeOptions, type RunOptions, startNode } from '@dwcp/core'
import { loadWorkload } from '@dwcp/core/samples'
import { silentLogger } from '@dwcp/interface'
import { answerParent } from '../../harness/process.js'

export type Program = Parameters<typeof loadWorkload>[0]

/** The pause of a migration, and the pages of its last round. */
export interface Pause {
  readonly pages: number
  readonly pausedMs: number
}

let node: DwcpNode

/** Notes under which epochs this node runs workloads. The file outlives the process. */
async function noteEpochs(file: string): Promise<void> {
  const note = (): void => {
    for (const { id, state, epoch } of node.workloads()) if (state === 'running') appendFileSync(file, `${id}@${epoch} ${node.id}\n`)
  }
  note()
  for await (const { kind } of node.changes()) if (kind === 'workload') note()
}

answerParent({
  load: async () => undefined,
  async start({ epochFile, ...options }: NodeOptions & { readonly epochFile: string }) {
    const error = (fields: object, message: string): void => console.error(options.id, message, fields)
    node = await startNode({ ...options, logger: { ...silentLogger, error } })
    void noteEpochs(epochFile)
  },
  run: async ({ program, ...options }: RunOptions & { readonly program: Program }) => node.run(await loadWorkload(program), options),
  end: (id: string) => node.end(id),
  async migrate({ id, to }: { readonly id: string; readonly to: string }): Promise<Pause> {
    const { pausedMs, rounds } = await node.migrate(id, to, { exceedDowntime: true })
    return { pausedMs, pages: (rounds.at(-1)?.rawBytes ?? 0) / 4096 }
  },
  workloads: async () => node.workloads(),
})
