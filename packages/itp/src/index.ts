/** Chooses the nodes on which workloads run, and explains each choice. */

export type { ItpErrorCode } from './errors.js'
export type { Constraint } from './fleet/constraint.js'
export type { SelectOptions } from './placement/choose-node.js'
export type { Objective, ObjectiveTerm, ObjectiveWeights } from './placement/objectives.js'
export type { Placement, Unschedulable } from './placement/place-tasks.js'
export {
  createPlacer,
  createSelector,
  type Fleet,
  type Placer,
  type PlacerOptions,
  type Selection,
  type Selector,
  type TaskOutcome,
} from './placement/placer.js'
export type { Move, PlannedPlace, RebalanceOptions, RebalancePlan } from './placement/rebalancing.js'
export type { GeographyOptions } from './scoring/network-distance.js'
export type { UtilisationPolicy } from './scoring/utilisation.js'
