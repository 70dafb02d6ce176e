import type { Suite } from '../harness/suite.js'
import { answerCases } from './durable/answer-cases.js'
import { killsCase } from './durable/kills-case.js'
import { outageCases } from './durable/outage-cases.js'

/** The short form has to start few processes. `--short --case` runs any of the other cases. */
const SHORT = ['kills', 'one client', 'log bytes']

export const suite: Suite = {
  name: 'durable',
  purpose: 'Whether durable workloads keep every answer through kill -9, what that costs, and how long their clients wait after a failure.',
  tools: [],
  async cases(context) {
    const all = [...answerCases, ...outageCases, killsCase]
    return context.short && all.every(({ name }) => context.wanted(name)) ? all.filter(({ name }) => SHORT.includes(name)) : all
  },
}
