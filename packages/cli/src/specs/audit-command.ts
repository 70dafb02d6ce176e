import type { Command } from 'commander'
import { cliError, usageError } from '../errors.js'
import { type ControlFlags, withControl } from './reach-control.js'
import { addControlFlags, printRecords } from './spec-commands.js'

export function addAuditCommand(program: Command): void {
  const audit = program
    .command('audit')
    .summary('read and check the audit log')
    .description('Reads and checks the log of all decisions of the loop and all changes by users.')
  addControlFlags(audit.command('list'))
    .description('Prints the newest records, oldest first.')
    .argument('[subject]', 'only the records about this workload or node')
    .option('--limit <number>', 'how many, up to 10000', parseLimit, 50)
    .action((subject: string | undefined, flags: ControlFlags & { readonly limit: number }) =>
      withControl(flags, async (control, output) => {
        const records = await control.records({ subject, limit: flags.limit })
        if (records.length === 0) output.line('there is no such record')
        printRecords(records, output)
        for (const record of records) output.record(record)
      }),
    )
  addControlFlags(audit.command('verify'))
    .description(
      'Checks that no record was changed or removed. Keep the head that it prints elsewhere: a later check with --head also finds a log that was cut or written anew.',
    )
    .option('--head <head>', 'the head that an earlier check has printed')
    .action((flags: ControlFlags & { readonly head?: string }) =>
      withControl(flags, async (control, output) => {
        const report = await control.verify(flags.head)
        const { first, head, problems, records } = report
        output.record(report)
        if (problems.length > 0) throw cliError('ERR_CLI_NOT_VERIFIED', ['the audit log is not whole:', ...problems].join('\n'))
        output.line(
          records === 0
            ? 'the audit log is empty'
            : `${output.palette.green('✓')} records ${first} to ${first + records - 1} form one chain; its head is ${head}`,
        )
      }),
    )
}

function parseLimit(text: string): number {
  if (!/^[1-9]\d{0,3}$|^10000$/.test(text)) throw usageError(`--limit ${text}: write a number from 1 to 10000`)
  return Number(text)
}
