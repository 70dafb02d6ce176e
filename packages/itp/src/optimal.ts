/** The best placement if all tasks are known in advance. Small clusters get the placement itself, and large ones an upper bound. */
export { allocationBound } from './optimal/allocation-bound.js'
export { type OptimalOptions, type OptimalPlacement, placeOptimally } from './optimal/place-optimally.js'
