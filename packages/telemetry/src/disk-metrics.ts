import type { DiskStatus } from '@dwcp/core'
import type { Metric, Series } from './metric.js'
import { graph, NODE } from './metric-parts.js'
import type { Sample } from './sample.js'

const each =
  (read: (disk: DiskStatus) => number | undefined) =>
  ({ status: { disks = [] } }: Sample): readonly Series[] =>
    disks.flatMap((disk): Series[] => {
      const value = read(disk)
      return value === undefined ? [] : [[value, disk.directory]]
    })

const DISK = `The disk of {{ $labels.directory }} on ${NODE}`
const SECTION = 'A disk is full, slow or has failed'

/** The metrics of each file system in a node's directory. */
export const DISK_METRICS: readonly Metric[] = [
  {
    name: 'dwcp_disk_free_bytes',
    type: 'gauge',
    help: 'The free space of each file system in the node’s directory.',
    labels: ['directory'],
    read: each(({ freeBytes }) => freeBytes),
    panel: graph('Free space', 'dwcp_disk_free_bytes{$nodes}', 'instance directory', 'bytes'),
    alerts: [
      {
        name: 'DwcpDiskNearlyFull',
        query: 'dwcp_disk_free_bytes / dwcp_disk_size_bytes < 0.05',
        for: '1m',
        severity: 'warning',
        summary: `${DISK} has only {{ $value | humanizePercentage }} free.`,
        section: SECTION,
      },
    ],
  },
  {
    name: 'dwcp_disk_size_bytes',
    type: 'gauge',
    help: 'The size of those file systems.',
    labels: ['directory'],
    read: each(({ sizeBytes }) => sizeBytes),
  },
  {
    name: 'dwcp_disk_sync_seconds',
    type: 'gauge',
    help: 'How long the last sync of one byte took there, or the present one if that is longer.',
    labels: ['directory'],
    read: each(({ syncMs }) => syncMs && syncMs / 1000),
    panel: graph('Time of a sync', 'dwcp_disk_sync_seconds{$nodes}', 'instance directory', 's'),
    alerts: [
      {
        name: 'DwcpDiskSlow',
        query: 'quantile_over_time(0.5, dwcp_disk_sync_seconds[5m]) > 0.25',
        for: '5m',
        severity: 'warning',
        summary: `${DISK} takes {{ $value | humanizeDuration }} for a sync.`,
        section: SECTION,
      },
    ],
  },
  {
    name: 'dwcp_disk_takes_writes',
    type: 'gauge',
    help: 'Is 0 while such a file system is full, or has completed no sync for 10 s.',
    labels: ['directory'],
    read: each(({ fault }) => Number(fault === undefined)),
    alerts: [
      {
        name: 'DwcpDiskFailed',
        query: 'dwcp_disk_takes_writes == 0',
        for: '30s',
        severity: 'critical',
        summary: `${DISK} takes no writes.`,
        section: SECTION,
      },
    ],
  },
]
