import type { Suite } from '../harness/suite.js'
import { applyCase, killCase, reliefCase } from './control/fleet-cases.js'
import { planCase, steadyDayCase } from './control/plan-cases.js'

export const suite: Suite = {
  name: 'control',
  purpose: 'The control plane: the command dwcp against nodes in processes of their own, and the planner alone.',
  tools: [],
  cases: async () => [applyCase('a module'), applyCase('a class'), killCase, reliefCase, planCase, steadyDayCase],
}
