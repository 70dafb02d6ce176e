import { type FlaggedComponent, usesV3, WORKLOAD_STATUSES } from '@dwcp/core/internal'
import { CONTROL_METRICS } from './control-metrics.js'
import { DISK_METRICS } from './disk-metrics.js'
import type { Metric, Series } from './metric.js'
import { countOf, graph, NODE, p99, rate, seriesOf } from './metric-parts.js'
import { WORKLOAD_METRICS } from './workload-metrics.js'

const COMPONENTS: readonly FlaggedComponent[] = ['transport', 'compression', 'prediction', 'stateSync', 'consensus', 'placement']
const CONDITIONS = ['running', 'recovering', 'short of copies', 'held up', 'failed']
const PROBLEMS = [
  'majority',
  'member',
  'link',
  'join',
  'workload',
  'group',
  'state',
  'flags',
  'certificate',
  'authority',
  'address',
  'membership',
  'disk',
  'processor',
  'clock',
  'calls',
  'store',
  'loop',
  'audit',
  'spec',
  'backup',
  'peer',
]

/** All metrics of a node. No label names a client, and only a bounded number of workloads are named, since there may be any number of both. */
export const METRICS: readonly Metric[] = [
  {
    name: 'dwcp_node_info',
    type: 'gauge',
    help: 'Is always 1, and names the node and its fleet.',
    labels: ['node_id', 'fleet'],
    read: ({ node }) => [[1, node.id, node.fleet.name]],
    alerts: [
      {
        name: 'DwcpNodeDown',
        query: 'up == 0 and on (job, instance) last_over_time(dwcp_node_info[7d])',
        for: '1m',
        severity: 'critical',
        summary: `The node at ${NODE} does not answer Prometheus.`,
        section: 'A node is down',
      },
    ],
  },
  {
    name: 'dwcp_fleet_nodes',
    type: 'gauge',
    help: 'The nodes of the fleet, as this node sees them.',
    labels: ['state'],
    read: ({ node }) => seriesOf(node.fleet.nodeCounts()),
    panel: graph('Nodes', 'max by (state) (dwcp_fleet_nodes{$nodes})', 'state'),
  },
  {
    name: 'dwcp_fleet_node_missing',
    type: 'gauge',
    help: 'Is 1 for each other node that does not answer and was not drained, and for each member of the group that does not answer.',
    labels: ['peer'],
    read: ({ fleet }) =>
      fleet.problems.flatMap(({ kind, node = '' }): Series[] => (kind === 'node' || kind === 'member' ? [[1, node]] : [])),
    alerts: [
      {
        name: 'DwcpNodeMissing',
        query: 'count by (job, peer) (dwcp_fleet_node_missing)',
        for: '1m',
        severity: 'warning',
        summary: '{{ $value }} nodes get no answer from {{ $labels.peer }}.',
        section: 'A node is down',
      },
    ],
  },
  {
    name: 'dwcp_group_has_majority',
    type: 'gauge',
    help: 'Is 1 if the group has a leader and enough voters answer. Only members have it.',
    read: ({ status }) => status.group?.hasMajority,
    panel: graph('Majority', 'dwcp_group_has_majority{$nodes}', 'instance', 'bool'),
    alerts: [
      {
        name: 'DwcpNoMajority',
        query: 'dwcp_group_has_majority == 0',
        for: '30s',
        severity: 'critical',
        summary: `${NODE} reaches no majority of its group.`,
        section: 'The majority is lost',
      },
    ],
  },
  {
    name: 'dwcp_group_is_leader',
    type: 'gauge',
    help: 'Is 1 on the leader of the group.',
    read: ({ node, status }) => status.group && status.group.leader === node.id,
  },
  {
    name: 'dwcp_group_commit_index',
    type: 'gauge',
    help: 'The last entry of the group’s log that this member knows to be committed.',
    read: ({ node, status }) => status.group && node.group.status().commitIndex,
    panel: graph('Commits', 'deriv(dwcp_group_commit_index{$nodes}[$__rate_interval])', 'instance', 'ops'),
  },
  {
    name: 'dwcp_workloads',
    type: 'gauge',
    help: 'The workloads on this node.',
    read: ({ node }) => node.fleet.workloads().filter((workload) => workload.node === node.id).length,
    panel: graph('Workloads', 'dwcp_workloads{$nodes}', 'instance'),
  },
  {
    name: 'dwcp_fleet_workloads',
    type: 'gauge',
    help: 'The workloads of the fleet by their status, as this node sees them. Those that have ended or are pending are left out.',
    labels: ['status'],
    read({ fleet }) {
      const counted = WORKLOAD_STATUSES.filter((status) => status !== 'pending').map((status) => [status, 0] as const)
      return seriesOf({ ...Object.fromEntries(counted), ...fleet.counts?.workloads }).filter(([, status]) => status !== 'ended')
    },
    panel: graph('Workloads by status', 'max by (status) (dwcp_fleet_workloads{$nodes})', 'status'),
    alerts: [
      {
        name: 'DwcpWorkloadStandsStill',
        query: 'max by (job, status) (dwcp_fleet_workloads{status=~"lost|failed|blocked|recovering"}) > 0',
        for: '2m',
        severity: 'critical',
        summary: '{{ $value }} workloads give no answers: {{ $labels.status }}.',
        section: 'A workload is unhealthy',
      },
    ],
  },
  {
    name: 'dwcp_durable_workloads',
    type: 'gauge',
    help: 'The durable workloads that this node owns.',
    labels: ['condition'],
    read: ({ status: { workloads = [] } }) =>
      countOf(
        CONDITIONS,
        workloads.flatMap(({ durable }) => durable?.condition ?? []),
      ),
    panel: graph('Durable workloads', 'sum by (condition) (dwcp_durable_workloads{$nodes})', 'condition'),
    alerts: [
      {
        name: 'DwcpCopyMissing',
        query: 'dwcp_durable_workloads{condition="short of copies"} > 0',
        for: '2m',
        severity: 'warning',
        summary: `{{ $value }} workloads on ${NODE} have fewer copies than they should.`,
        section: 'A copy is missing',
      },
    ],
  },
  {
    name: 'dwcp_fleet_workloads_down',
    type: 'gauge',
    help: 'The workloads that run nowhere because their node is gone, or their state is lost.',
    read: ({ fleet }) => fleet.down.length,
    alerts: [
      {
        name: 'DwcpWorkloadDown',
        query: 'max by (job) (dwcp_fleet_workloads_down) > 0',
        for: '1m',
        severity: 'critical',
        summary: '{{ $value }} workloads run nowhere because their node is gone, or their state is lost.',
        section: 'A node is down',
      },
    ],
  },
  {
    name: 'dwcp_reserved_ratio',
    type: 'gauge',
    help: 'The share of this node’s capacity that its workloads have reserved.',
    labels: ['resource'],
    read({ node }) {
      const { capacity, free } = node.fleet.nodes(node.id)[0] ?? {}
      if (capacity === undefined || free === undefined) return undefined
      return seriesOf({ cpu: 1 - free.cpuMilli / capacity.cpuMilli, memory: 1 - free.memoryBytes / capacity.memoryBytes })
    },
    panel: graph('Reserved capacity', 'dwcp_reserved_ratio{$nodes}', 'instance resource', 'percentunit'),
  },
  {
    name: 'dwcp_open_sockets',
    type: 'gauge',
    help: 'The WebSockets that are open at this node’s HTTP ports. `--max-sockets` limits them.',
    read: ({ tally }) => [...tally.sockets.values()].reduce((sum, open) => sum + open, 0),
    panel: graph('Open sockets', 'dwcp_open_sockets{$nodes}', 'instance'),
  },
  {
    name: 'dwcp_requests_total',
    type: 'counter',
    help: 'The requests that the workloads of this node have answered or failed. `threw` counts the calls that a class has answered with an error, or with a status from 500 on.',
    labels: ['outcome'],
    read: ({ tally }) => seriesOf(tally.requestEnds),
    panel: graph('Requests', rate('dwcp_requests_total', 'outcome'), 'outcome', 'reqps'),
    alerts: [
      {
        name: 'DwcpRequestsFail',
        query:
          'sum by (job, instance) (rate(dwcp_requests_total{outcome!="answered"}[5m])) / sum by (job, instance) (rate(dwcp_requests_total[5m])) > 0.05',
        for: '5m',
        severity: 'warning',
        summary: `{{ $value | humanizePercentage }} of the requests on ${NODE} fail.`,
        section: 'A workload is unhealthy',
      },
    ],
  },
  {
    name: 'dwcp_request_duration_seconds',
    type: 'histogram',
    help: 'How long workloads take for a request, including the wait for their copies.',
    read: ({ tally }) => tally.requests,
    panel: p99('Time of a request', 'dwcp_request_duration_seconds'),
  },
  {
    name: 'dwcp_migrations_total',
    type: 'counter',
    help: 'The migrations from this node that have ended.',
    labels: ['outcome'],
    read: ({ tally }) => seriesOf(tally.migrationEnds),
    panel: graph('Migrations', rate('dwcp_migrations_total', 'outcome'), 'outcome', 'ops'),
    alerts: [
      {
        name: 'DwcpMigrationsFail',
        query: 'increase(dwcp_migrations_total{outcome="failed"}[15m]) >= 3',
        for: '1m',
        severity: 'warning',
        summary: `Migrations from ${NODE} fail again and again.`,
        section: 'Migrations fail',
      },
    ],
  },
  {
    name: 'dwcp_migration_duration_seconds',
    type: 'histogram',
    help: 'How long the successful migrations from this node took.',
    read: ({ tally }) => tally.migrations,
    panel: p99('Time of a migration', 'dwcp_migration_duration_seconds'),
  },
  {
    name: 'dwcp_migration_pause_seconds',
    type: 'histogram',
    help: 'How long their workloads stood still.',
    read: ({ tally }) => tally.pauses,
    panel: p99('Pause of a migration', 'dwcp_migration_pause_seconds'),
  },
  {
    name: 'dwcp_migration_bytes_total',
    type: 'counter',
    help: 'The state that these migrations have moved, before encoding and on the wire.',
    labels: ['form'],
    read: ({ tally }) => seriesOf(tally.migratedBytes),
    panel: graph('Migrated state', rate('dwcp_migration_bytes_total', 'form'), 'form', 'Bps'),
  },
  {
    name: 'dwcp_link_round_trip_seconds',
    type: 'gauge',
    help: 'The round trip of each measured link to another node.',
    labels: ['peer'],
    read: ({ node }) =>
      node.fleet.links().flatMap(({ from, to, rttMs }): Series[] => (from === node.id && rttMs !== undefined ? [[rttMs / 1000, to]] : [])),
    panel: graph('Round trips', 'dwcp_link_round_trip_seconds{$nodes}', 'instance peer', 's'),
  },
  {
    name: 'dwcp_indirect_peers',
    type: 'gauge',
    help: 'The live nodes to which this node has no direct link: those that it reaches through a relay, and those that it cannot reach.',
    labels: ['state'],
    read({ node }) {
      const isOwn = ({ from, to }: { readonly from: string; readonly to: string }): boolean => from === node.id || to === node.id
      return seriesOf({ relayed: node.fleet.relayed().filter(isOwn).length, unreachable: node.fleet.unreachable().filter(isOwn).length })
    },
    panel: graph('Relayed and unreachable peers', 'dwcp_indirect_peers{$nodes}', 'instance state'),
  },
  {
    name: 'dwcp_problems',
    type: 'gauge',
    help: 'What `dwcp ps --check` finds wrong with this node and its group.',
    labels: ['kind'],
    read: ({ status }) =>
      countOf(
        PROBLEMS,
        status.problems.map(({ kind }) => kind),
      ),
    panel: graph('Problems', 'sum by (kind) (dwcp_problems{$nodes})', 'kind'),
    alerts: [
      {
        name: 'DwcpCertificateEnds',
        query: 'dwcp_problems{kind=~"certificate|authority"} > 0',
        for: '5m',
        severity: 'critical',
        summary: `The {{ $labels.kind }} of ${NODE} is near its end, or is not valid.`,
        section: 'A certificate is about to expire',
      },
      {
        name: 'DwcpStoreFull',
        query: 'max by (job) (dwcp_problems{kind="store"}) > 0',
        for: '1m',
        severity: 'critical',
        summary: 'The store is full, nearly full or cannot be read.',
        section: 'The control loop does not work',
      },
      {
        name: 'DwcpLoopStandsStill',
        query: 'max by (job) (dwcp_problems{kind="loop"}) > 0',
        for: '1m',
        severity: 'critical',
        summary: 'The control loop heals nothing.',
        section: 'The control loop does not work',
      },
      {
        // It takes each kind that has no alert of its own, so that no new kind goes unnoticed.
        name: 'DwcpNodeNeedsAttention',
        query: 'dwcp_problems{kind!~"majority|member|certificate|authority|store|loop|disk"} > 0',
        for: '5m',
        severity: 'warning',
        summary: `${NODE} has a problem of the kind {{ $labels.kind }}, which "dwcp ps" describes.`,
        section: 'Find the problem',
      },
    ],
  },
  {
    name: 'dwcp_certificate_expiry_timestamp_seconds',
    type: 'gauge',
    help: 'When the certificate of this node ends. Only nodes with TLS have it.',
    read: ({ status: { certificateEndsMs } }) => certificateEndsMs && certificateEndsMs / 1000,
    panel: graph('Certificates end in', 'dwcp_certificate_expiry_timestamp_seconds{$nodes} - time()', 'instance', 's'),
  },
  {
    name: 'dwcp_component_uses_v3',
    type: 'gauge',
    help: 'Is 0 for each component that the flags keep at v1 on this node.',
    labels: ['component'],
    read: ({ node }) => COMPONENTS.map((component) => [usesV3(node.flags().flags, component, node.id), component]),
    panel: graph('Nodes that use v3', 'avg by (component) (dwcp_component_uses_v3{$nodes})', 'component', 'percentunit'),
  },
  {
    name: 'dwcp_kill_switch_on',
    type: 'gauge',
    help: 'Is 1 while the flag `forceV1Mode`, the kill switch, makes this node behave as the previous generation of DWCP.',
    read: ({ node }) => node.flags().flags.forceV1Mode,
    alerts: [
      {
        name: 'DwcpKillSwitchOn',
        query: 'sum by (job) (dwcp_kill_switch_on) > 0',
        for: '1d',
        severity: 'warning',
        summary: 'The kill switch has kept {{ $value }} nodes at v1 for a day.',
        section: 'The kill switch is on',
      },
    ],
  },
  {
    name: 'dwcp_operations_total',
    type: 'counter',
    help: 'The calls of this node’s operations, by users, other nodes and scrapes.',
    labels: ['operation', 'outcome'],
    read: ({ tally }) =>
      [...tally.operations].flatMap(([name, counts]) => seriesOf(counts).map(([count, outcome = '']): Series => [count, name, outcome])),
  },
  ...DISK_METRICS,
  ...WORKLOAD_METRICS,
  ...CONTROL_METRICS,
  {
    name: 'process_cpu_seconds_total',
    type: 'counter',
    help: 'The CPU time of the node’s process, including its programs.',
    read() {
      const { system, user } = process.cpuUsage()
      return (system + user) / 1e6
    },
    panel: graph('Cores in use', rate('process_cpu_seconds_total', 'instance'), 'instance'),
  },
  {
    name: 'process_resident_memory_bytes',
    type: 'gauge',
    help: 'The resident memory of the process.',
    read: () => process.memoryUsage.rss(),
    panel: graph('Memory', 'process_resident_memory_bytes{$nodes}', 'instance', 'bytes'),
  },
  { name: 'process_start_time_seconds', type: 'gauge', help: 'When the process has started.', read: () => performance.timeOrigin / 1000 },
]
