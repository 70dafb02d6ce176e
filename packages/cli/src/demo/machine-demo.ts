import { withoutUndefined } from '@dwcp/base'
import type { FleetMigrationReport, NodeMigrationReport } from '@dwcp/core'
import { inspectHost } from '@dwcp/core/machines'
import { answerWith } from '../connection/call.js'
import { callMigrate } from '../connection/running-node.js'
import { migrationLines, roundLines } from '../terminal/migration-text.js'
import type { Output } from '../terminal/output.js'
import type { ProgressDisplay } from '../terminal/progress-display.js'
import { formatBytes, formatCount, formatDuration } from '../terminal/units.js'
import type { DemoMigration, DemoOptions, DemoReport, Proof } from './demo-options.js'
import { placeLines, proofText, type Totals, totalsOf } from './demo-report.js'
import { type CleanUp, openStage, type StagedNode, withCleanUp } from './demo-stage.js'
import { fillGuest, type GuestClient, startGuestClient } from './guest/guest-client.js'
import { openGuestLab } from './guest/guest-lab.js'
import { type Access, accessThrough, killHost, type TakeOver } from './machine-take-over.js'

/** Its downtime is the longest time between two answers to the client, during the migration and just after it. */
type MachineMigration = Omit<DemoMigration, 'before' | 'during'>

/** The shutdown of the guest, its move while it is off, and what it has after the next boot. */
interface OffMove extends Pick<NodeMigrationReport, 'to' | 'totalMs' | 'rawBytes' | 'wireBytes'> {
  readonly proof: Proof
}

/** The prepared move of the durable machine to the node that has its replica. */
type ReplicaMove = NodeMigrationReport & { readonly proof: Proof }

/** The last line of `dwcp demo --vm --json`. */
export interface MachineDemoReport extends Totals, Pick<DemoReport, 'verified' | 'place' | 'nodes'> {
  readonly accelerator: 'kvm' | 'tcg'
  readonly migrations: readonly MachineMigration[]
  readonly off: OffMove
  /** This and the take-over are absent over an emulated link. */
  readonly toReplica?: ReplicaMove
  readonly takeOver?: TakeOver
  readonly client: Pick<GuestClient, 'answered' | 'wrong'>
}

interface Show extends Pick<DemoOptions, 'link' | 'downtimeMs'> {
  readonly signal: AbortSignal
  readonly output: Output
  readonly display: ProgressDisplay
}

interface RunningGuest {
  /** Finds the way to the guest, which may be another after a boot. */
  readonly reach: () => Promise<Access>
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

/**
 * Boots the test guest on one node, moves it to another one and back, and once more while it is off. Then it prepares a move to
 * its replica, orders it, and kills that host. Every QEMU has ended when this settles.
 */
export async function showMachine(show: Show): Promise<MachineDemoReport> {
  const { output } = show
  const report = await withCleanUp(show, (cleanUp) => runSteps(show, cleanUp))
  const { verified, totalMs, rawBytes, wireBytes, client, downtimeMs } = report
  const { bold, green, red } = output.palette
  output.line(
    bold(
      verified
        ? green(
            `The machine has moved while it ran and while it was off, ${report.takeOver ? 'has moved to its replica, has outlived its host, ' : ''}and all its data are right.`,
          )
        : red('Something is not right: see ✗ above.'),
    ),
  )
  output.line(
    `  2 live migrations in ${formatDuration(totalMs)}; ${formatBytes(rawBytes)} of state as ${formatBytes(wireBytes)} on the wire`,
  )
  output.line(`  ${formatCount(client.answered)} requests answered on one TCP connection, ${client.wrong} wrong`)
  output.line(`  longest wait between two answers ${bold(formatDuration(downtimeMs))}; the client asks every 10 ms`)
  if (report.accelerator === 'tcg')
    output.line("  the client waits longer than the pause, because the target's QEMU has to translate an emulated guest's code again")
  return report
}

async function runSteps(show: Show, cleanUp: CleanUp): Promise<MachineDemoReport> {
  const { signal, output } = show
  const onBuild = (): void => output.line("Building the guest from Debian's packages. This is needed only once.")
  const lab = cleanUp.use(await openGuestLab({ signal, onBuild }))
  const { accelerator } = await inspectHost()
  // This process cannot reach a port that is published on an emulated host, so the guest then keeps the lab's network.
  const isGroup = (show.link?.kind ?? 'loopback') === 'loopback'
  const ports = isGroup && { ports: ['0:6379', '0:80'] }
  const { folder } = await lab.define({ memoryMiB: MEMORY_MIB, disks: [{ size: `${DISK_MIB}MiB` }], accelerator, ...ports })
  const { a, b, c, network, nodes } = await openStage(lab.directory, { ...show, isGroup, flags: ['--machines', folder] }, cleanUp)
  const facts = { place: network.about, accelerator, nodes }
  output.tell(placeLines('dwcp demo --vm', facts.place, nodes, output.palette), { event: 'place', ...facts })
  output.line(`  ${NAME}   Linux with ${MEMORY_MIB} MiB, ${accelerator === 'kvm' ? 'under KVM' : 'emulated, since KVM does not work here'}`)

  const reach = async (): Promise<Access> => (c ? accessThrough(lab, c, signal) : { guest: lab, redisPort: lab.redisPort })
  const guest = await startGuest(show, reach, a, c)
  using client = guest.client
  const migrations = [await move(show, guest, a, b), await move(show, guest, b, a)]
  const checkRecords = await client.finish()
  const off = await moveWhileOff(show, { ...guest, checkRecords, isDurable: isGroup }, a, b)
  const toReplica = c && (await moveToReplica(show, { ...guest, checkRecords }, b))
  const [host, door] = toReplica?.to === a.id ? [a, c] : [c, a]
  const takeOver = host && door && (await killHost(show, { lab, host, door, records: RECORDS, checkRecords }))
  return {
    verified: [...migrations, off, toReplica, takeOver].every((step) => step?.proof.verified !== false),
    ...totalsOf(migrations),
    ...facts,
    migrations,
    off,
    ...withoutUndefined({ toReplica, takeOver }),
    client: { answered: client.answered, wrong: client.wrong },
  }
}

async function startGuest(
  { signal, output, display }: Show,
  reach: RunningGuest['reach'],
  node: StagedNode,
  door: StagedNode | undefined,
): Promise<RunningGuest> {
  display.begin('booting')
  await node.caller.call('run-machine', { machine: NAME, id: NAME }, { signal })
  const { guest, redisPort } = await reach()
  const bootId = await guest.bootId(signal)
  display.end()
  display.begin('filling Redis')
  await guest.writeFiles(FILE_KIB)
  await fillGuest(redisPort, RECORDS, (done) => display.count(done, RECORDS))
  display.end()
  output.record({ event: 'ready', bootId })
  if (door) output.line(`          ${door.id} publishes its Redis at 127.0.0.1:${redisPort}, wherever it runs`)
  output.line(`          Redis has ${formatCount(RECORDS)} records, and the client overwrites up to 100 a second`)
  output.line(`          the guest keeps writing files of ${FILE_KIB} KiB to its disk of ${DISK_MIB} MiB`)
  output.line()
  return { reach, bootId, client: await startGuestClient(redisPort, { records: RECORDS }) }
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

async function moveWhileOff(
  show: Show,
  guest: RunningGuest & { readonly checkRecords: Awaited<ReturnType<GuestClient['finish']>>; readonly isDurable: boolean },
  from: StagedNode,
  to: StagedNode,
): Promise<OffMove> {
  const { signal, output, display } = show
  display.begin('shutting down')
  const { outcome } = answerWith<{ readonly outcome: string }>(await from.caller.call('stop', { workload: NAME }, { signal }), 'outcome')
  display.end()
  display.begin(`${NAME} → ${to.id}`)
  const args = { workload: NAME, to: to.address }
  const { totalMs, rawBytes, wireBytes } = await callMigrate(from.caller, { args, signal, onProgress: (now) => display.migration(now) })
  display.end()
  display.begin('booting')
  // The order goes to the node that the machine has left, which passes it on.
  const { owner } = answerWith<{ readonly owner: string }>(
    await from.caller.call('run-machine', { machine: NAME, durable: guest.isDurable }, { signal }),
    'owner',
  )
  const access = await guest.reach()
  await access.guest.bootId(signal)
  const checkRecords: GuestClient['checkRecords'] = (onProgress) => guest.checkRecords(onProgress, access.redisPort)
  display.end()
  const found = await prove(show, { ...guest, client: { wrong: guest.client.wrong, checkRecords } }, true)
  const proof = { ...found, verified: found.verified && outcome === 'shut down' && owner === to.id }
  const off = { to: to.id, totalMs, rawBytes, wireBytes, proof }
  output.record({ event: 'moved-off', from: from.id, ...off })
  const { bold, green, red } = output.palette
  output.line(bold(`${from.id} → ${to.id}, while it is off`))
  output.line(
    `${proof.verified ? green('✓') : red('✗')} ${outcome} on ${from.id}, and booted on ${owner}, which has its newest disks${guest.isDurable ? ', as a durable machine' : ''}`,
  )
  output.lines(
    [`${formatBytes(rawBytes)} of disks as ${formatBytes(wireBytes)} on the wire, in ${formatDuration(totalMs)}`, proof.text],
    '  ',
  )
  output.line()
  return off
}

async function moveToReplica(
  show: Show,
  guest: RunningGuest & { readonly checkRecords: Awaited<ReturnType<GuestClient['finish']>> },
  from: StagedNode,
): Promise<ReplicaMove> {
  const { signal, output, display } = show
  const access = await guest.reach()
  const bootId = await access.guest.bootId(signal)
  display.begin(`preparing ${NAME} → its replica`)
  const answer = await from.caller.call('migrate', { workload: NAME, to: 'auto', prepare: true }, { signal })
  const preparation = answerWith<FleetMigrationReport>(answer, 'to', 'standby')
  output.record({ event: 'prepared', ...preparation })
  display.end()
  display.begin(`${NAME} → its replica`)
  const args = { workload: NAME, to: preparation.to, exceedDowntime: true, ...withoutUndefined({ downtimeMs: show.downtimeMs }) }
  const report = await callMigrate(from.caller, { args, signal, onProgress: (now) => display.migration(now) })
  display.end()
  const checkRecords: GuestClient['checkRecords'] = (onProgress) => guest.checkRecords(onProgress, access.redisPort)
  const proof = await prove(show, { reach: guest.reach, bootId, client: { wrong: guest.client.wrong, checkRecords } })
  output.record({ event: 'moved-to-replica', ...report, proof })
  const { bold, green, red } = output.palette
  output.line(bold(`${from.id} → ${report.to}, which has its replica, as a prepared move`))
  output.line(`  ${report.to} got a standby in ${formatDuration(preparation.totalMs)}, while the guest ran on`)
  output.line(
    `${proof.verified ? green('✓') : red('✗')} it ran there ${bold(formatDuration(report.totalMs))} after the order, and ${from.id} is the replica now`,
  )
  output.lines([...migrationLines(report), proof.text], '  ')
  output.line()
  return { ...report, proof }
}

/** Asks the guest itself, so that the proof does not rest on the digest of the migration. */
async function prove(
  { display }: Show,
  { reach, client, bootId }: Omit<RunningGuest, 'client'> & { readonly client: Pick<GuestClient, 'checkRecords' | 'wrong'> },
  hasBooted = false,
): Promise<Proof> {
  display.begin('checking memory and disk')
  display.note('')
  const differing = await client.checkRecords((done) => display.count(done, RECORDS))
  const { guest } = await reach()
  const { good, bad } = await guest.checkFiles()
  const isSameBoot = (await guest.bootId()) === bootId
  display.end()
  return {
    verified: isSameBoot !== hasBooted && client.wrong === 0 && differing === 0 && bad === 0 && good > 0,
    text: [
      isSameBoot ? 'the same boot' : 'the guest has booted again',
      `${formatCount(RECORDS - differing)} of ${formatCount(RECORDS)} records as written`,
      `${good} of ${good + bad} files on the disk match their checksums`,
      ...(client.wrong > 0 ? [`${client.wrong} wrong answers`] : []),
    ].join('; '),
  }
}
