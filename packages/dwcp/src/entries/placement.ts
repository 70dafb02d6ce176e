export type {
  FleetNode,
  FleetTask,
  FleetTraffic,
  GeoLocation,
  GpuDemand,
  GpuDevice,
  MaintenanceWindow,
  Resources,
  ServicePlace,
  Topology,
} from '@dwcp/interface'
export {
  type Constraint,
  createPlacer,
  type Fleet,
  type GeographyOptions,
  type Move,
  type Objective,
  type ObjectiveTerm,
  type ObjectiveWeights,
  type Placement,
  type Placer,
  type PlacerOptions,
  type PlannedPlace,
  type RebalanceOptions,
  type RebalancePlan,
  type Selection,
  type TaskOutcome,
  type Unschedulable,
  type UtilisationPolicy,
} from '@dwcp/itp'
export { allocationBound, type OptimalOptions, type OptimalPlacement, placeOptimally } from '@dwcp/itp/optimal'
export { type ClusterReplay, type ClusterReplayOptions, parseNodes, parseTasks, type RecordedTask, replayCluster } from '@dwcp/itp/trace'
export { type FilteredNode, type NodeRequirements, whyIneligible } from '../fleet/node-filter.js'
export { createNodePlacer } from '../node/node-placer.js'
export { type PlacementNode, type PlacementRequest, WorkloadPlacer, type WorkloadPlacerOptions } from '../scheduling/workload-placer.js'
