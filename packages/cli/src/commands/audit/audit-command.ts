import { Readable } from 'node:stream'
import { writeWholeFile } from '@dwcp/base'
import type { AuditEvidence, AuditRecord } from '@dwcp/control/internal'
import type { Command } from '../../command.js'
import { answerWith } from '../../connection/call.js'
import type { DirectoryFlags } from '../../connection/node-flags.js'
import { addControlFlags, withControl } from '../../connection/reach-control.js'
import { cliError, usageError } from '../../errors.js'
import { parsePath } from '../../terminal/flag-values.js'
import type { Output } from '../../terminal/output.js'
import { parseDuration, wholeNumber } from '../../terminal/units.js'
import { callWithPlace, parsePlace, parseTime } from '../backup/backup-command.js'
import { printRecords } from '../specs/spec-commands.js'

interface ListFlags extends DirectoryFlags {
  readonly limit: number
  readonly from?: string
  readonly at?: string
}

interface ReportFlags extends DirectoryFlags {
  readonly html?: string
  readonly head?: string
  readonly backupWithin?: number
  readonly drillWithin?: number
}

export function addAuditCommand(program: Command): void {
  const audit = program
    .command('audit')
    .summary('read and check the audit log, and report to an auditor')
    .description('Reads and checks the log of all decisions of the loop and all changes by users, and gives evidence for an audit.')
  addControlFlags(audit.command('list'))
    .description('Prints the newest records, oldest first.')
    .argument('[subject]', 'only the records about this workload or node')
    .parsed('--limit <number>', 'how many, up to 10000', wholeNumber(1, 10_000), 50)
    .option('--from <place>', 'read the log of the last backup at this place', parsePlace)
    .option('--at <time>', 'read the log of the last backup before this time, such as 2030-01-31T12:00Z', parseTime)
    .option('--passphrase-file <file>', 'the file with the passphrase of that backup (default: that of its spec)', parsePath)
    .action(printList)
  addControlFlags(audit.command('verify'))
    .description(
      'Checks that no record was changed or removed. Keep the head that it prints elsewhere: a later check with --head also finds a log that was cut or written anew.',
    )
    .option('--head <head>', 'the head that an earlier check has printed')
    .action((flags: DirectoryFlags & { readonly head?: string }) =>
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
  addControlFlags(audit.command('report'))
    .description(
      'Checks TLS, certificates, residence, copies, roles, the last backup and drill, and the audit log. It fails if a check does.',
    )
    .option('--html <file>', 'also write the report as one page, to hand to an auditor')
    .option('--head <head>', 'the head of the log in an earlier report, or in a backup')
    .parsed('--backup-within <duration>', 'how old the last backup may be (default: 2d)', parseDuration)
    .parsed('--drill-within <duration>', 'how old the last drill may be (default: 90d)', parseDuration)
    .action(printReport)
}

function printList(subject: string | undefined, flags: ListFlags): Promise<void> {
  const print = (records: readonly AuditRecord[], output: Output): void => {
    if (records.length === 0) output.line('there is no such record')
    printRecords(records, output)
    for (const record of records) output.record(record)
  }
  const filter = { ...flags, subject }
  if (flags.from === undefined && flags.at === undefined)
    return withControl(flags, async (control, output) => print(await control.records({ subject, limit: flags.limit }), output))
  return callWithPlace('backup.records', filter, (answer, output) =>
    print(answerWith<{ readonly records: readonly AuditRecord[] }>(answer, 'records').records, output),
  )
}

function printReport(flags: ReportFlags): Promise<void> {
  return withControl(flags, async (_control, output, caller) => {
    const { backupWithin: backupWithinMs, drillWithin: drillWithinMs, head, html } = flags
    const evidence = answerWith<AuditEvidence>(await caller.call('audit.report', { backupWithinMs, drillWithinMs, head }), 'checks')
    const { bold, green, red } = output.palette
    output.line(`the cluster ${evidence.cluster}, as ${evidence.node} saw it at ${evidence.time}`)
    for (const { claim, facts, name, problems } of evidence.checks) {
      output.line()
      output.line(`${problems.length === 0 ? green('✓ passed') : red('✗ failed')} ${bold(name)}: ${claim}`)
      for (const problem of problems) output.line(red(`  ✗ ${problem}`))
      for (const fact of facts) output.line(`    ${fact}`)
    }
    output.record(evidence)
    if (html !== undefined) {
      const page = Buffer.from((await import('./audit-page.js')).auditPage(evidence))
      await writeWholeFile(html, Readable.from([page]), { force: true, refuse: usageError })
    }
    const failed = evidence.checks.filter(({ problems }) => problems.length > 0).map(({ name }) => name)
    if (failed.length > 0)
      throw cliError('ERR_CLI_NOT_VERIFIED', `${failed.length} of ${evidence.checks.length} checks have failed: ${failed.join(', ')}`)
  })
}
