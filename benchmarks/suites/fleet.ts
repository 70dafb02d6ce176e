import { natLabObstacle } from '@dwcp/sim/nat'
import type { Suite } from '../harness/suite.js'
import { idleCase } from './fleet/idle-case.js'
import { type PlaneSize, planeCase } from './fleet/plane-case.js'
import { releaseCase } from './fleet/release-case.js'
import { type FleetSize, sizeCase } from './fleet/size-case.js'
import { canGoOn } from './machines.js'

const USUAL = { nodesInProcess: 25, settleMs: 50_000, restMs: 60_000, gapMs: 4000, besideRelease: false }
const SHORT: FleetSize = { ...USUAL, nodes: 10, settleMs: 1000, restMs: 1000, gapMs: 1000 }
const PLANE = { nodesInProcess: 25, classesAtOnce: 4, restMs: 20_000, splitMs: 60_000, patienceMs: 300_000 }
/** Half of the nodes must have room for all classes. They share one disk, so together they check it about as fast as one node would. */
const DENSE = { demand: { cpu: 0.01 }, verifyBytesPerSecond: 384 << 10 }
const SHORT_PLANE: PlaneSize = { ...PLANE, nodes: 10, classes: 3, restMs: 200, splitMs: 2000 }

export const suite: Suite = {
  name: 'fleet',
  purpose: 'What a whole node costs in fleets of 50 to 1,000: at rest, when another one joins, and when all restart at once.',
  tools: [],
  async cases(context) {
    if (!canGoOn(context, 'network namespaces', natLabObstacle())) return []
    if (context.short)
      return [
        idleCase(1000, false),
        sizeCase('a fleet of 10', SHORT),
        planeCase('the control plane of 10', SHORT_PLANE),
        releaseCase('a release to 3', 3),
      ]
    // Twenty processes that take turns on two cores would spend their time on cold caches, and each would wait seconds for its turn.
    const large = { ...USUAL, nodesInProcess: 125, gapMs: 12_000, restMs: context.durationMs ?? 600_000 }
    return [
      idleCase(60_000, true),
      releaseCase('a release to 100 classes', 100),
      releaseCase('a release to 1,000 classes', 1000),
      sizeCase('50 nodes', { ...USUAL, nodes: 50, besideRelease: true }),
      sizeCase('150 nodes', { ...USUAL, nodes: 150, restMs: context.durationMs ?? USUAL.restMs }),
      sizeCase('250 nodes', { ...large, nodesInProcess: 65, nodes: 250 }),
      sizeCase('400 nodes', { ...large, nodesInProcess: 100, nodes: 400 }),
      sizeCase('500 nodes', { ...large, nodes: 500 }),
      sizeCase('1,000 nodes', { ...large, nodes: 1000 }),
      planeCase('the control plane with 30 classes', { ...PLANE, nodes: 50, classes: 30 }),
      planeCase('the control plane with 100 classes', { ...PLANE, nodes: 50, classes: 100 }),
      planeCase('500 classes on 30 nodes', { ...PLANE, nodes: 30, classes: 500, classesAtOnce: 500, dense: DENSE }),
      planeCase('1,000 classes on 30 nodes', { ...PLANE, nodes: 30, classes: 1000, classesAtOnce: 1000, dense: DENSE }),
      planeCase('the control plane with 1,000 classes', { ...PLANE, nodes: 500, classes: 1000 }),
    ]
  },
}
