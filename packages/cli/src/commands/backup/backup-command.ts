import { basename, resolve } from 'node:path'
import { faultOfName, isAbsoluteAnywhere, NAME_FAULTS, system } from '@dwcp/base'
import type { BackupReport, InPlaceReport } from '@dwcp/control/internal'
import type { Command } from '../../command.js'
import { answerWith } from '../../connection/call.js'
import { type DryRunFlags, printDryRun } from '../../connection/dry-run.js'
import type { DirectoryFlags } from '../../connection/node-flags.js'
import { addControlFlags, withControl } from '../../connection/reach-control.js'
import { usageError } from '../../errors.js'
import { parsePath, parseRights } from '../../terminal/flag-values.js'
import { harmless } from '../../terminal/harmless.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import { type Output, outputFor, printNotice } from '../../terminal/output.js'
import { formatTable } from '../../terminal/table.js'
import { formatBytes, wholeNumber } from '../../terminal/units.js'
import { confirm, confirmLoss } from '../confirm.js'

interface BackupFlags extends DirectoryFlags, DryRunFlags {
  readonly to?: string
  readonly from?: string
  readonly at?: string
  readonly tenant?: string
  readonly jurisdiction?: string
  readonly passphraseFile?: string
  readonly keep?: number
  readonly workload?: string
  readonly as?: string
  readonly identity?: string
  readonly inPlace?: boolean
  readonly rights?: 'restore' | 'drop'
  readonly handedOver?: Readonly<Record<string, string>>
  readonly yes?: boolean
}

type Listed = Pick<BackupReport, 'id' | 'time'> & Partial<BackupReport> & { readonly problem?: string; readonly workloadCount?: number }

/** The flags that are no arguments of an operation. */
const OF_COMMAND = ['api', 'dir', 'inPlace', 'json', 'yes']
const PLACE = 'a directory, or restic: and a repository'
/** The variables by which restic finds its password and the keys of object stores. */
const FOR_RESTIC = /^(RESTIC|AWS|AZURE|B2|GOOGLE|OS|ST|RCLONE)_/

export function addBackupCommand(program: Command): void {
  const backup = program
    .command('backup')
    .summary('back up the whole cluster, and restore it')
    .description(
      'Backs up and restores the store, the shared state, the specs, the audit log, the authority, each durable workload and each machine.',
    )
  const reading = (name: string): Command =>
    addControlFlags(backup.command(name))
      .option('--from <place>', `${PLACE} (default: where the backups go)`, parsePlace)
      .option('--tenant <name>', "look where this tenant's backups go")
  const choosing = (name: string): Command =>
    reading(name)
      .option('--at <time>', 'take the last backup before this time, such as 2030-01-31T12:00Z', parseTime)
      .option('--passphrase-file <file>', 'the file with the passphrase of the backup (default: that of its spec)', parsePath)

  addControlFlags(backup.command('run'))
    .description('Takes a backup while everything runs. If it would lack anything, it fails and says what.')
    .option('--to <place>', `${PLACE} (default: as the backup spec says)`, parsePlace)
    .option(
      '--passphrase-file <file>',
      'encrypt the backup with the first line of this file, and include the keys of the authority and the secrets',
      parsePath,
    )
    .parsed('--keep <count>', 'then delete all but so many backups, and those that they build on', wholeNumber(1, 999_999))
    .option('--tenant <name>', "take only this tenant's data")
    .option('--jurisdiction <name>', 'where the place is, for rules of residence')
    .yes('with --keep: do not ask at a terminal')
    .dryRun()
    .action(backUp)
  reading('list')
    .description('Lists the backups, oldest first.')
    .action((flags: BackupFlags) => callWithPlace('backup.list', flags, (answer, output) => printList(answer, output, flags)))
  choosing('drill')
    .description('Restores a backup into a temporary node that joins nobody and runs no program, and compares the digests.')
    .action((flags: BackupFlags) => report('backup.drill', flags, (one) => `${one.id} restores with the same digests: ${contentOf(one)}`))
  choosing('restore')
    .description(
      'Restores a backup into this empty cluster, one workload of it into any cluster, or a workload or a tenant in place, which loses all that was written since. It verifies the backup first.',
    )
    .option('--workload <name>', 'restore only this workload')
    .option('--as <name>', 'under this name')
    .option(
      '--identity <directory>',
      'restore only the authority: into the identity of a member, or with its own identity into an empty directory',
    )
    .option(
      '--rights <choice>',
      'restore or drop the tokens, peers and members of the backup, which may have been revoked since',
      parseRights,
    )
    .conflicts('workload', 'inPlace')
    .option(
      '--handed-over <list>',
      'the programs that other clusters have taken since, such as cart=paris,till=rome; or none',
      parseHandedOver,
    )
    .conflicts('workload', 'inPlace', 'identity')
    .option('--in-place', 'replace the present state of --workload, or else the state and the keys of --tenant')
    .conflicts('as', 'identity')
    .option('--dry-run', 'with --in-place: only print what would be replaced')
    .yes('do not ask; a script needs this')
    .action((flags: BackupFlags) => (flags.inPlace ? restoreInPlace(flags) : restore(flags)))
}

async function backUp(flags: BackupFlags): Promise<void> {
  if (flags.keep !== undefined) {
    const preview = (): Promise<unknown> => answerOf('backup.run', { ...flags, dryRun: true })
    const question = `Take a backup, and then delete all but the newest ${flags.keep} and those that they build on?`
    await confirmLoss(flags, { preview, question, declined: 'no backup was taken or deleted' })
  }
  await report('backup.run', flags, (one) => `wrote ${one.id} to ${one.place}: ${contentOf(one)}, ${formatBytes(one.storedBytes)} added`)
}

async function restore(flags: BackupFlags): Promise<void> {
  const { as, at, from, identity, passphraseFile, rights, workload } = flags
  if (flags.dryRun) throw usageError('--dry-run needs --in-place')
  if (as !== undefined && workload === undefined) throw usageError('--as needs --workload')
  if (identity === undefined) {
    await confirmRestore(flags)
    const done = (one: BackupReport): string =>
      `restored ${workload === undefined ? contentOf(one) : one.workloads.join(', ')}, as of ${one.time}`
    return report('backup.restore', { ...flags, isConfirmed: true }, done)
  }
  if (from === undefined || passphraseFile === undefined || workload !== undefined)
    throw usageError('--identity needs --from and --passphrase-file, and excludes --workload')
  // A member that gains the authority starts nothing a second time.
  if (!(await import('@dwcp/core/security')).hasTrustStore(identity)) await confirmRestore(flags)
  using signal = listenForInterruption()
  const restored = await (await import('@dwcp/control')).restoreAuthority(identity, { at, from, passphraseFile, rights, signal })
  const output = outputFor(flags.json)
  output.tell(`${identity} is the identity of ${restored.node}, and holds the authority, as in ${restored.id}`, restored)
}

async function restoreInPlace(flags: BackupFlags): Promise<void> {
  const { dryRun = false, tenant, workload, yes } = flags
  if ((workload ?? tenant) === undefined) throw usageError('--in-place needs --workload or --tenant')
  const call = async (more: Pick<BackupFlags, 'at' | 'dryRun'> & { readonly basis?: string }): Promise<InPlaceReport> =>
    answerWith<InPlaceReport>(await answerOf('backup.restore-in-place', { ...flags, ...more }), 'time', 'replaces', 'stays')
  const linesOf = (head: string, { note, replaces, stays, time }: InPlaceReport): readonly string[] => [
    `${head} from the backup of ${time}:${replaces.length === 0 ? ' nothing' : ''}`,
    ...replaces.map((what) => `  ${what}`),
    ...stays.map((what) => `not restored: ${what}`),
    ...(note === undefined ? [] : [note]),
  ]
  const output = outputFor(flags.json)
  const planned = yes && !dryRun ? undefined : await call({ dryRun: true })
  if (planned !== undefined) {
    const lines = linesOf('this would restore', planned)
    if (dryRun) return output.tell([...lines, 'this was a dry run: nothing was changed'], planned)
    await confirm(`${lines.map(harmless).join('\n')}\nAll that was written there since will be lost.`, 'nothing was restored')
  }
  // A backup that is written while the user reads must not take the place of the one that was shown.
  const done = await call(planned === undefined ? {} : { at: planned.time, basis: planned.basis })
  output.tell(linesOf(`${output.palette.green('✓')} restored`, done), done)
}

async function confirmRestore({ workload, yes }: BackupFlags): Promise<void> {
  const question =
    workload === undefined
      ? 'Is the old cluster down for good? If it is not, its workloads will run twice.'
      : 'The restored workload may do again what it has done since the backup. Restore it?'
  if (!yes) await confirm(question, 'nothing was restored')
}

export function callWithPlace(operation: string, flags: BackupFlags, print: (answer: unknown, output: Output) => void): Promise<void> {
  return withControl(flags, async (_control, output, caller) => {
    using signal = listenForInterruption({ ordersJob: true })
    const variables = Object.entries(process.env).filter(([name]) => FOR_RESTIC.test(name))
    // The node has another working directory, and a node from afar must get no secret.
    const environment = Object.fromEntries(variables.map(([name, value = '']) => [name, name.endsWith('_FILE') ? resolve(value) : value]))
    const onEvent = ({ event, part }: Readonly<Record<string, unknown>>): unknown =>
      event === 'waiting' ? printNotice(`dwcp: ${String(part)}`) : output.live && output.line(output.palette.dim(`  ${String(part)}`))
    const args = Object.fromEntries(Object.entries(flags).filter(([name]) => !OF_COMMAND.includes(name)))
    print(await caller.call(operation, { ...args, ...(caller.input && { environment }) }, { signal, onEvent }), output)
  })
}

async function answerOf(operation: string, flags: BackupFlags): Promise<unknown> {
  let answer: unknown
  await callWithPlace(operation, flags, (given) => (answer = given))
  return answer
}

function report(
  operation: string,
  flags: BackupFlags & { readonly isConfirmed?: true },
  text: (report: BackupReport) => string,
): Promise<void> {
  return callWithPlace(operation, flags, (answer, output) => {
    if (flags.dryRun) return printDryRun(answer, output)
    const one = answerWith<BackupReport>(answer, 'id', 'workloads', 'leftOut')
    output.line(`${output.palette.green('✓')} ${text(one)}`)
    if (flags.workload === undefined) for (const what of one.leftOut) output.line(output.palette.yellow(`left out: ${what}`))
    if (one.note !== undefined) output.line(output.palette.yellow(one.note))
    output.record(one)
  })
}

function printList(answer: unknown, output: Output, { from }: BackupFlags): void {
  const { backups } = answerWith<{ readonly backups: readonly Listed[] }>(answer, 'backups')
  const rows = backups.map(({ cluster = '', isDelta, problem = '', schedule = '', storedBytes, time, workloadCount, workloads }) =>
    storedBytes === undefined
      ? [time, '?', '?', '?', cluster, '?', problem]
      : [
          time,
          isDelta ? 'delta' : 'whole',
          formatBytes(storedBytes),
          String(workloadCount ?? workloads?.length),
          cluster,
          schedule,
          problem,
        ],
  )
  // The address of a repository may have a password.
  const none = `there is no backup${isAbsoluteAnywhere(from ?? '') ? ` in ${from}` : ''}`
  output.lines(rows.length === 0 ? [none] : formatTable(['TIME', 'KIND', 'ADDED', 'WORKLOADS', 'CLUSTER', 'SCHEDULE', 'PROBLEM'], rows))
  for (const one of backups) output.record(one)
}

function contentOf({ bytes, machines = [], workloads }: BackupReport): string {
  const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`
  const more = machines.length > 0 ? ` and ${counted(machines.length, 'machine')}` : ''
  // A machine may be a durable workload too.
  const noun = machines.length > 0 ? 'durable program' : 'durable workload'
  return `${formatBytes(bytes)} with ${counted(workloads.length - machines.length, noun)}${more}`
}

function parseHandedOver(text: string): Readonly<Record<string, string>> {
  const pairs = text === 'none' ? [] : text.split(',').map((pair) => pair.split('='))
  if (pairs.some((pair) => pair.length !== 2 || pair.includes(''))) throw usageError(`--handed-over ${text}: write NAME=CLUSTER,… or none`)
  return Object.fromEntries(pairs)
}

export function parsePlace(text: string): string {
  const [, repository] = /^restic:(.*)$/s.exec(text) ?? []
  if (text === '' || repository === '') throw usageError(`a place is ${PLACE}`)
  if (repository !== undefined) return /^\w+:/.test(repository) ? text : `restic:${resolve(repository)}`
  if (/^(s3|sftp|rest|b2|azure|gs|swift|rclone|https?):/.test(text))
    throw usageError('this is no directory: write restic: before a repository')
  if (faultOfName(Buffer.from(basename(text)), system()) === 'device') throw usageError(`${NAME_FAULTS.device}: choose another directory`)
  return resolve(text)
}

/** A time without a zone is one of this machine. The name of a backup is a time too. */
export function parseTime(text: string): string {
  const time = text.replace(/T(\d\d)-(\d\d)-(\d\d\.\d{3}Z).*$/, 'T$1:$2:$3')
  const [, day = ''] = /^(\d{4}-\d\d-\d\d)[T ]\d\d:\d\d/.exec(time) ?? []
  if (Number.isNaN(Date.parse(time)) || new Date(day).toJSON()?.slice(0, 10) !== day)
    throw usageError(`--at ${text}: write a day and a time, such as 2030-01-31T12:00Z`)
  return new Date(time).toISOString()
}
