import { receiveDisks, type SentDisks, withoutUndefined } from '@dwcp/base'
import { isDwcpError } from '@dwcp/interface'
import type { Command } from '../../command.js'
import { answerWith, isUnknownOperation } from '../../connection/call.js'
import { addDirectoryFlag, type DirectoryFlags, expectedIn } from '../../connection/node-flags.js'
import { cliError, usageError } from '../../errors.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import { createProgressDisplay } from '../../terminal/progress-display.js'
import { formatTable, right } from '../../terminal/table.js'
import { formatBytes } from '../../terminal/units.js'
import { reachAnyNode } from './reach-machine.js'

interface ExportFlags extends DirectoryFlags {
  readonly from?: string
  readonly on?: string
}

export function addExportDisksCommand(program: Command): void {
  addDirectoryFlag(program.command('export-disks'))
    .summary('write the disks of a virtual machine to qcow2 files')
    .description(
      'Writes each disk of a machine as a standalone qcow2 file into a folder of this host. All are of one moment, and the guest keeps running. No file is replaced, and an export that fails leaves none.',
    )
    .argument('<machine>')
    .argument('<folder>', 'where the files go; it is made if it is missing')
    .option('--from <name>', 'export this snapshot (default: the disks as they are now)')
    .option('--on <node>', 'the node that has the snapshot, if several have one of that name')
    .expects()
    .json()
    .action(exportDisks)
}

async function exportDisks(workload: string, folder: string, flags: ExportFlags, { output }: Command): Promise<void> {
  const { dir, from, on } = flags
  if (from === undefined && on !== undefined) throw usageError('--on chooses among snapshots, so it needs --from')
  using taker = await reachAnyNode(dir)
  using signal = listenForInterruption()
  using display = await createProgressDisplay(output)
  display.begin(`exporting ${workload}`)
  const args = withoutUndefined({ workload, from, on, ...expectedIn(flags) })
  const exported = await receiveDisks(
    folder,
    async (take) => {
      const onEvent = ({ data, name, offset }: Readonly<Record<string, unknown>>): Promise<void> =>
        take({ name: String(name), offset: Number(offset), data: String(data) })
      const answer = await taker.caller.call('export-disks', args, { signal, onEvent }).catch((error: unknown) => {
        if (!isUnknownOperation(error)) throw error
        throw cliError('ERR_CLI_CONTROL', `the node of ${taker.directory} has 3.4.0, which exports no disks: upgrade it`, error)
      })
      return answerWith<SentDisks & { readonly notes: readonly string[] }>(answer, 'disks', 'notes')
    },
    ({ writtenBytes }) => display.amount(writtenBytes, undefined),
  ).catch((error: unknown) =>
    Promise.reject(isDwcpError(error, 'ERR_CLI_INTERRUPTED') ? cliError('ERR_CLI_INTERRUPTED', 'nothing was exported', error) : error),
  )
  display.end()
  const rows = exported.disks.map(({ fileBytes, path, sizeBytes }) => [path, formatBytes(sizeBytes), formatBytes(fileBytes)])
  output.tell([...formatTable(['FILE', right('DISK SIZE'), right('FILE SIZE')], rows), ...exported.notes], exported)
}
