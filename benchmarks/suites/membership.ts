import { spawnSync } from 'node:child_process'
import type { Suite } from '../harness/suite.js'
import { detectionCase, IN_NEW_NETWORK } from './membership/detection-case.js'
import { startCase } from './membership/start-case.js'

export const suite: Suite = {
  name: 'membership',
  purpose: 'How soon a fleet notices a dead member and at what traffic, beside hashicorp/memberlist, and how long a node takes to start.',
  tools: [],
  async cases(context) {
    if (spawnSync('unshare', [...IN_NEW_NETWORK, 'true']).status === 0) return [detectionCase, startCase]
    context.note('without the dead member: its network namespaces need Linux, root and iproute2')
    return [startCase]
  },
}
