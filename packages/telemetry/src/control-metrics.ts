import type { Metric } from './metric.js'
import { graph, rate, seriesOf } from './metric-parts.js'

/** The metrics of the control plane. Only members of a group have them. */
export const CONTROL_METRICS: readonly Metric[] = [
  {
    name: 'dwcp_declared_workloads',
    type: 'gauge',
    help: 'The declared workloads. Only the node that runs the control loop has it.',
    labels: ['state'],
    read: ({ control }) => (control?.isLeader ? seriesOf(control.states) : undefined),
    panel: graph('Declared workloads', 'max by (state) (dwcp_declared_workloads{$nodes})', 'state'),
    alerts: [
      {
        name: 'DwcpNotAsDeclared',
        query: 'max by (job, state) (dwcp_declared_workloads{state!~"running|finished|stopped|handed over"}) > 0',
        for: '10m',
        severity: 'warning',
        summary: '{{ $value }} workloads are not as declared, and "dwcp specs" says why.',
        section: 'A workload is unhealthy',
      },
    ],
  },
  {
    name: 'dwcp_control_decisions_total',
    type: 'counter',
    help: 'The decisions that the control loop has made on this node.',
    labels: ['action'],
    read: ({ control }) => control && seriesOf(control.decisions),
    panel: graph('Decisions', rate('dwcp_control_decisions_total', 'action'), 'action', 'ops'),
  },
  { name: 'dwcp_control_paused', type: 'gauge', help: 'Is 1 while the control loop is paused.', read: ({ control }) => control?.isPaused },
  {
    name: 'dwcp_audit_unwritten_records',
    type: 'gauge',
    help: 'The records of the audit log that wait on this node for a majority.',
    read: ({ control }) => control?.unwrittenRecords,
  },
  {
    name: 'dwcp_backup_failed',
    type: 'gauge',
    help: 'Is 1 if the last drill, the last backup that was requested, or the last one of any schedule has failed. The tenant is empty for the whole cluster.',
    labels: ['kind', 'tenant'],
    read: ({ control }) => control?.backups?.map(({ hasFailed, kind, tenant }) => [hasFailed, kind, tenant]),
    alerts: [
      {
        name: 'DwcpBackupFailed',
        query: 'max by (job, kind, tenant) (dwcp_backup_failed) > 0',
        for: '10m',
        severity: 'warning',
        summary: 'The last {{ $labels.kind }} has failed.',
        section: 'Backups fail',
      },
    ],
  },
  {
    name: 'dwcp_backup_last_success_timestamp_seconds',
    type: 'gauge',
    help: 'When a backup or a drill has last succeeded, or 0.',
    labels: ['kind', 'tenant'],
    read: ({ control }) => control?.backups?.map(({ kind, succeededMs, tenant }) => [succeededMs / 1000, kind, tenant]),
    alerts: [
      {
        name: 'DwcpBackupOld',
        query: 'time() - max by (job, tenant) (dwcp_backup_last_success_timestamp_seconds{kind="backup"}) > 2 * 86400',
        for: '10m',
        severity: 'warning',
        summary: 'No backup has succeeded for two days.',
        section: 'Backups fail',
      },
    ],
  },
  {
    name: 'dwcp_backup_schedule_failed',
    type: 'gauge',
    help: 'Is 1 for each backup spec whose last backup has failed.',
    labels: ['schedule'],
    read: ({ control }) => control?.schedules?.map(({ hasFailed, name }) => [hasFailed, name]),
  },
  {
    name: 'dwcp_backup_schedule_last_success_timestamp_seconds',
    type: 'gauge',
    help: 'When each backup spec has last succeeded since it was changed, or 0.',
    labels: ['schedule'],
    read: ({ control }) => control?.schedules?.map(({ name, succeededMs }) => [succeededMs / 1000, name]),
  },
  {
    name: 'dwcp_store_used_bytes',
    type: 'gauge',
    help: 'The keys, values and history in the group’s store.',
    read: ({ control }) => control?.store?.bytes,
    panel: graph('Store in use', 'dwcp_store_used_bytes{$nodes} / dwcp_store_limit_bytes{$nodes}', 'instance', 'percentunit'),
    alerts: [
      {
        name: 'DwcpStoreFillsUp',
        query: 'max by (job) (dwcp_store_used_bytes / dwcp_store_limit_bytes) > 0.75',
        for: '15m',
        severity: 'warning',
        summary: 'The store is {{ $value | humanizePercentage }} full.',
        section: 'The control loop does not work',
      },
    ],
  },
  {
    name: 'dwcp_store_limit_bytes',
    type: 'gauge',
    help: 'The most that the store may hold.',
    read: ({ control }) => control?.store?.bytesMax,
  },
]
