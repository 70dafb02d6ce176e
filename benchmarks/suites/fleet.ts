import { natLabObstacle } from '@dwcp/sim/nat'
import type { Suite } from '../harness/suite.js'
import { idleCase } from './fleet/idle-case.js'
import { type PlaneSize, planeCase } from './fleet/plane-case.js'
import { releaseCase } from './fleet/release-case.js'
import { type FleetSize, sizeCase } from './fleet/size-case.js'
import { standInCase } from './fleet/stand-in-case.js'
import { canGoOn } from './machines.js'

const USUAL = { nodesInProcess: 25, settleMs: 50_000, restMs: 60_000, gapMs: 4000, besideRelease: false }
const SHORT: FleetSize = { ...USUAL, nodes: 10, settleMs: 1000, restMs: 1000, gapMs: 1000 }
const PLANE = { nodesInProcess: 25, classesAtOnce: 4, restMs: 20_000, splitMs: 60_000, patienceMs: 300_000 }
/** Half of the nodes must have room for all classes. They share one disk, so together they check it about as fast as one node would. */
const DENSE = { demand: { cpu: 0.01 }, verifyBytesPerSecond: 384 << 10 }
const SHORT_PLANE: PlaneSize = { ...PLANE, nodes: 10, classes: 3, restMs: 200, splitMs: 2000 }
const STAND_INS = { restMs: 30_000, gapMs: 2000, changes: 12 }

export const suite: Suite = {
  name: 'fleet',
  purpose: 'What a node costs among 50 to 150 whole nodes and up to 10,000 stand-ins: at rest, for each change, and when others fail.',
  tools: [],
  async cases(context) {
    if (!canGoOn(context, 'network namespaces', natLabObstacle())) return []
    if (context.short)
      return [
        idleCase(1000, false),
        sizeCase('a fleet of 10', SHORT),
        planeCase('the control plane of 10', SHORT_PLANE),
        releaseCase('a release to 3', 3),
        standInCase('300 stand-ins', { nodes: 300, restMs: 300, gapMs: 200, changes: 2 }),
      ]
    return [
      idleCase(60_000, true),
      releaseCase('a release to 100 classes', 100),
      releaseCase('a release to 1,000 classes', 1000),
      sizeCase('50 nodes', { ...USUAL, nodes: 50, besideRelease: true }),
      sizeCase('150 nodes', { ...USUAL, nodes: 150, restMs: context.durationMs ?? USUAL.restMs }),
      standInCase('1,000 stand-ins', { ...STAND_INS, nodes: 1000 }),
      standInCase('10,000 stand-ins', { ...STAND_INS, nodes: 10_000 }),
      planeCase('the control plane with 30 classes', { ...PLANE, nodes: 50, classes: 30 }),
      planeCase('the control plane with 100 classes', { ...PLANE, nodes: 50, classes: 100 }),
      planeCase('500 classes on 30 nodes', { ...PLANE, nodes: 30, classes: 500, classesAtOnce: 500, dense: DENSE }),
      planeCase('1,000 classes on 30 nodes', { ...PLANE, nodes: 30, classes: 1000, classesAtOnce: 1000, dense: DENSE }),
    ]
  },
}
