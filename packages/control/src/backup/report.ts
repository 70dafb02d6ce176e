import { withoutUndefined } from '@dwcp/base'
import { MACHINE } from './machines.js'
import { hasPart, type Manifest, type Summary, summaryOf, timeOf, workloadsIn } from './manifest.js'
import type { Place } from './place.js'

/** What a backup holds. */
export interface BackupReport {
  readonly id: string
  readonly time: string
  readonly place: string
  readonly workloads: readonly string[]
  /** Those of the workloads that are virtual machines. */
  readonly machines?: readonly string[] | undefined
  /** The length of its content, and what it has added to its place. */
  readonly bytes: number
  readonly storedBytes: number
  readonly isDelta: boolean
  readonly hasAuthority: boolean
  /** The head of its audit log, against which the log can be verified later. */
  readonly auditHead: string
  readonly leftOut: readonly string[]
  /** The cluster that has taken it, and the name of its schedule if it had one. */
  readonly cluster?: string | undefined
  readonly schedule?: string | undefined
  /** What its user may not expect. */
  readonly note?: string | undefined
}

/** What is known of an encrypted backup without its passphrase. */
export const coverReportOf = (cover: Manifest): Summary & Pick<BackupReport, 'auditHead' | 'hasAuthority'> => ({
  ...summaryOf(cover),
  auditHead: cover.auditHead,
  hasAuthority: hasPart(cover, 'authority'),
})

export function reportOf(manifest: Manifest, place: Place): BackupReport {
  const { auditHead, cluster, id, leftOut, parts, schedule } = manifest
  const { isDelta, storedBytes } = summaryOf(manifest)
  return {
    id,
    time: timeOf(id),
    place: place.name,
    workloads: workloadsIn(manifest).map(({ workload }) => workload),
    machines: workloadsIn(manifest).flatMap(({ kind, workload }) => (kind === MACHINE ? [workload] : [])),
    bytes: parts.reduce((sum, part) => sum + part.bytes, 0),
    storedBytes,
    isDelta,
    hasAuthority: parts.some(({ name }) => name === 'authority'),
    auditHead,
    leftOut,
    cluster,
    ...withoutUndefined({ schedule }),
  }
}
