import type { Suite } from '../harness/suite.js'
import { applyCase, killCase, reliefCase, spreadCase } from './control/fleet-cases.js'
import { planCase, scaleCase, steadyDayCase } from './control/plan-cases.js'

export const suite: Suite = {
  name: 'control',
  purpose: 'The control plane: the command dwcp against nodes in processes of their own, and the planner alone.',
  tools: [],
  cases: async () => [
    applyCase('a module'),
    applyCase('a class'),
    killCase,
    reliefCase,
    spreadCase,
    planCase,
    scaleCase('specs of one'),
    scaleCase('specs of 20'),
    scaleCase('one spec'),
    steadyDayCase,
  ],
}
