import type { Case, Suite, SuiteContext } from '../harness/suite.js'
import { clusterCase } from './placement/cluster.js'
import { hasClouds, hasCluster, NO_CLOUDS, NO_CLUSTER } from './placement/recorded.js'
import { threeCloudsCase } from './placement/three-clouds.js'

const WORKLOADS = ['default', 'gpuspec33', 'multigpu50', 'cpu250', 'gpushare40', 'cpu100'] as const

export const suite: Suite = {
  name: 'placement',
  purpose: 'How much of a cluster is allocated, and what services cost on three clouds.',
  tools: [],
  cases: recordedCases,
}

async function recordedCases(context: SuiteContext): Promise<readonly Case[]> {
  const cases: Case[] = []
  if (await hasClouds()) cases.push(threeCloudsCase('three clouds'))
  else context.note(NO_CLOUDS)
  if (await hasCluster()) cases.push(...WORKLOADS.map((workload) => clusterCase(`openb ${workload}`, workload)))
  else context.note(NO_CLUSTER)
  return cases
}
