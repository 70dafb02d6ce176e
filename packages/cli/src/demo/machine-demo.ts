import { withoutUndefined } from '@dwcp/base'
import { inspectHost } from '@dwcp/core/machines'
import { fillGuest, type GuestClient, startGuestClient } from '../guest/guest-client.js'
import { type GuestLab, openGuestLab } from '../guest/guest-lab.js'
import { migrationLines, roundLines } from '../migration-text.js'
import { callMigrate } from '../node/running-node.js'
import type { Output } from '../output.js'
import type { ProgressDisplay } from '../progress-display.js'
import { formatBytes, formatCount, formatDuration } from '../units.js'
import type { DemoMigration, DemoOptions, DemoReport, Proof } from './demo-options.js'
import { placeLines, proofText, type Totals, totalsOf } from './demo-report.js'
import { type CleanUp, openStage, type StagedNode, withCleanUp } from './demo-stage.js'

/** Its downtime is the longest time between two answers to the client, during the migration and just after it. */
type MachineMigration = Omit<DemoMigration, 'before' | 'during'>

/** The last line of `dwcp demo --vm --json`. */
export interface MachineDemoReport extends Totals, Pick<DemoReport, 'verified' | 'place' | 'nodes'> {
  readonly accelerator: 'kvm' | 'tcg'
  readonly migrations: readonly MachineMigration[]
  readonly client: Pick<GuestClient, 'answered' | 'wrong'>
}

interface Show extends Pick<DemoOptions, 'link' | 'downtimeMs'> {
  readonly signal: AbortSignal
  readonly output: Output
  readonly display: ProgressDisplay
}

interface RunningGuest {
  readonly lab: GuestLab
  readonly client: GuestClient
  readonly bootId: string
}

const NAME = 'guest'
const MEMORY_MIB = 256
const DISK_MIB = 256
const RECORDS = 20_000
const FILE_KIB = 256
/** How many answers are awaited before and after a migration. The client gets up to 100 a second. */
const SETTLE_ANSWERS = 50

/** Boots the test guest on one node, and moves it to another one and back. Every QEMU has ended when this settles. */
export async function showMachine(show: Show): Promise<MachineDemoReport> {
  const { output } = show
  const report = await withCleanUp(show, (cleanUp) => runSteps(show, cleanUp))
  const { verified, totalMs, rawBytes, wireBytes, client, downtimeMs } = report
  const { bold, green, red } = output.palette
  output.line(
    bold(verified ? green('The machine is back, and its memory and disk are right.') : red('Something is not right: see ✗ above.')),
  )
  output.line(`  2 migrations in ${formatDuration(totalMs)}; ${formatBytes(rawBytes)} of state as ${formatBytes(wireBytes)} on the wire`)
  output.line(`  ${formatCount(client.answered)} requests answered on one TCP connection, ${client.wrong} wrong`)
  output.line(`  longest wait between two answers ${bold(formatDuration(downtimeMs))}; the client asks every 10 ms`)
  return report
}

async function runSteps(show: Show, cleanUp: CleanUp): Promise<MachineDemoReport> {
  const { signal, output } = show
  const onBuild = (): void => output.line("Building the guest from Debian's packages. This is needed only once.")
  const lab = cleanUp.use(await openGuestLab({ signal, onBuild }))
  const { accelerator } = await inspectHost()
  const { folder } = await lab.define({ memoryMiB: MEMORY_MIB, disks: [{ size: `${DISK_MIB}MiB` }], accelerator })
  const { a, b, network, nodes } = await openStage(lab.directory, { ...show, flags: ['--machines', folder] }, cleanUp)
  const facts = { place: network.about, accelerator, nodes }
  output.tell(placeLines('dwcp demo --vm', facts.place, nodes, output.palette), { event: 'place', ...facts })
  output.line(`  ${NAME}   Linux with ${MEMORY_MIB} MiB, ${accelerator === 'kvm' ? 'under KVM' : 'emulated, since KVM does not work here'}`)

  const guest = await startGuest(show, lab, a)
  using client = guest.client
  const migrations = [await move(show, guest, a, b), await move(show, guest, b, a)]
  return {
    verified: migrations.every(({ proof }) => proof.verified),
    ...totalsOf(migrations),
    ...facts,
    migrations,
    client: { answered: client.answered, wrong: client.wrong },
  }
}

async function startGuest({ signal, output, display }: Show, lab: GuestLab, node: StagedNode): Promise<RunningGuest> {
  display.begin('booting')
  await node.caller.call('run-machine', { machine: NAME, id: NAME }, { signal })
  const bootId = await lab.bootId(signal)
  display.end()
  display.begin('filling Redis')
  await lab.writeFiles(FILE_KIB)
  await fillGuest(lab.redisPort, RECORDS, (done) => display.count(done, RECORDS))
  display.end()
  output.record({ event: 'ready', bootId })
  output.line(`          Redis has ${formatCount(RECORDS)} records, and the client overwrites up to 100 a second`)
  output.line(`          the guest keeps writing files of ${FILE_KIB} KiB to its disk of ${DISK_MIB} MiB`)
  output.line()
  return { lab, bootId, client: await startGuestClient(lab.redisPort, { records: RECORDS }) }
}

async function move(show: Show, guest: RunningGuest, from: StagedNode, to: StagedNode): Promise<MachineMigration> {
  const { signal, output, display } = show
  const { client } = guest
  await client.answers(SETTLE_ANSWERS)
  client.takeLongestWaitMs()
  output.record({ event: 'begins', workload: NAME, from: from.id, to: to.id })
  display.begin(`${NAME} → ${to.id}`)
  const report = await callMigrate(from.caller, {
    // On a busy host a migration may exceed the budget. The demo then goes on, and the report shows both times.
    args: { workload: NAME, to: to.address, exceedDowntime: true, ...withoutUndefined({ downtimeMs: show.downtimeMs }) },
    signal,
    onProgress(progress) {
      output.record({ event: 'progress', workload: NAME, progress })
      display.note(`${formatCount(client.answered)} answers`)
      display.migration(progress)
    },
  })
  await client.answers(SETTLE_ANSWERS)
  display.end()
  const migration = { ...report, downtimeMs: client.takeLongestWaitMs(), proof: await prove(show, guest) }
  output.record({ event: 'moved', from: from.id, to: to.id, migrations: [migration] })
  const { bold, green, red } = output.palette
  const { downtimeMs, proof } = migration
  output.line(bold(`${from.id} → ${to.id}`))
  output.line(`${proof.verified ? green('✓') : red('✗')} its client waited ${bold(formatDuration(downtimeMs))}`)
  output.lines([...roundLines(report), ...migrationLines(report), proofText(migration)], '  ')
  output.line()
  return migration
}

/** Asks the guest itself, so that the proof does not rest on the digest of the migration. */
async function prove({ display }: Show, { lab, client, bootId }: RunningGuest): Promise<Proof> {
  display.begin('checking memory and disk')
  display.note('')
  const differing = await client.checkRecords((done) => display.count(done, RECORDS))
  const { good, bad } = await lab.checkFiles()
  const isSameBoot = (await lab.bootId()) === bootId
  display.end()
  return {
    verified: isSameBoot && client.wrong === 0 && differing === 0 && bad === 0 && good > 0,
    text: [
      isSameBoot ? 'the same boot' : 'the guest has booted again',
      `${formatCount(RECORDS - differing)} of ${formatCount(RECORDS)} records as written`,
      `${good} of ${good + bad} files on the disk match their checksums`,
      ...(client.wrong > 0 ? [`${client.wrong} wrong answers`] : []),
    ].join('; '),
  }
}
