import { dirname } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { LinkedAbort, messageOf, unlessAborted } from '@dwcp/base'
import type { LibvirtProgress, LibvirtReport, LibvirtSockets } from '@dwcp/core/internal/machines'
import { isDwcpError } from '@dwcp/interface'
import { answerWith, hasFields } from '../../connection/call.js'
import { findOnlyNode } from '../../connection/running-node.js'
import { cliError, usageError } from '../../errors.js'
import { packedLine } from '../../terminal/migration-text.js'
import type { Output } from '../../terminal/output.js'
import { createProgressDisplay } from '../../terminal/progress-display.js'
import { formatBytes, formatDuration } from '../../terminal/units.js'
import { checkVirshOptions, virsh, virshMigrate } from './virsh.js'

export interface DomainMove {
  readonly domain: string
  readonly to: string
  /** The URI of the target's libvirt. */
  readonly connect: string
  readonly dir: readonly string[]
  readonly downtime?: number
  readonly virshOptions: readonly string[]
}

/** How long the node gets for its report, or for its reason, after virsh has ended. */
const REPORT_MS = 10_000
const REASON_MS = 200

/** Has virsh migrate a domain through the sockets of this user's node. Only virsh knows how that has ended, so it has the last word. */
export async function migrateDomain(move: DomainMove, output: Output, signal: AbortSignal): Promise<void> {
  const { domain, to, connect, downtime, virshOptions } = move
  checkVirshOptions(virshOptions)
  if (to === 'auto') throw usageError('--to auto cannot choose for libvirt: name the node on the host of --connect')
  using node = await findOnlyNode(move.dir, 'which one is to carry it')
  using display = await createProgressDisplay(output)
  // Ctrl-C does not cut the connections, since libvirt may be past the point at which it can give up.
  using carrying = new LinkedAbort()
  const ready = Promise.withResolvers<LibvirtSockets>()
  const onEvent = (event: object): void => {
    if (hasFields<{ sockets: LibvirtSockets }>(event, 'sockets')) ready.resolve(event.sockets)
    if (!hasFields<LibvirtProgress>(event, 'rawBytes', 'diskBytes')) return
    display.amount(event.rawBytes + event.diskBytes, undefined)
    display.note(`${formatBytes(event.wireBytes + event.diskBytes)} sent`)
    output.record({ event: 'progress', domain, ...event })
  }
  const carried = node.caller.call('carry-libvirt', { domain, to }, { signal: carrying.signal, onEvent })
  carried.catch(ready.reject)
  const carriedWithin = (waitMs: number): Promise<unknown> => Promise.race([carried, sleep(waitMs, undefined, { signal: carrying.signal })])
  try {
    const { memory, disks, targetDirectory } = await unlessAborted(signal, ready.promise)
    if (targetDirectory !== dirname(memory))
      throw usageError(
        `libvirt uses one path on both hosts, and --libvirt-sockets is ${dirname(memory)} here and ${targetDirectory} on ${to}`,
      )
    if (downtime !== undefined) await virsh('migrate-setmaxdowntime', '--domain', domain, '--downtime', `${Math.ceil(downtime)}`)
    const copiesDisks = virshOptions.some((word) => /^--copy-storage-(all|inc)$/.test(word))
    const uris = ['--desturi', connect, '--migrateuri', `unix://${memory}`, ...(copiesDisks ? ['--disks-uri', `unix://${disks}`] : [])]
    const beganMs = performance.now()
    display.begin(`${domain} → ${to}`)
    await virshMigrate(domain, [...uris, ...virshOptions], signal).catch(async (error: unknown) => {
      const reason = isDwcpError(error, 'ERR_CLI_LIBVIRT') ? await carriedWithin(REASON_MS).then(() => '', messageOf) : ''
      throw reason === '' ? error : cliError('ERR_CLI_LIBVIRT', `${messageOf(error)}. The node says: ${reason}`, error)
    })
    const totalMs = performance.now() - beganMs
    const answer = await carriedWithin(REPORT_MS).catch(() => undefined)
    display.end()
    print(move, totalMs, answer === undefined ? undefined : answerWith<LibvirtReport>(answer, 'wireBytes', 'encoding'), output)
  } finally {
    carrying.abort()
  }
}

function print({ connect, domain }: DomainMove, totalMs: number, report: LibvirtReport | undefined, output: Output): void {
  output.line(`${output.palette.green('✓')} libvirt has moved ${domain} to ${output.palette.bold(connect)} in ${formatDuration(totalMs)}`)
  if (report === undefined) output.line('  the nodes have no figures: it may not have passed through them')
  else {
    output.line(
      `  ${formatBytes(report.rawBytes)} of memory as ${formatBytes(report.wireBytes)} on the wire (digest verified: ${report.digest})`,
    )
    output.line(`  ${packedLine(report.encoding)}`)
    if (report.diskBytes > 0) output.line(`  ${formatBytes(report.diskBytes)} for the disks`)
  }
  output.record({ event: 'migrated', domain, totalMs, ...report })
}
