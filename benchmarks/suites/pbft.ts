import type { Suite } from '../harness/suite.js'
import { latencyCase, primaryCase, switchCase, throughputCase, warmLatencyCase } from './pbft/loopback-cases.js'

export const suite: Suite = {
  name: 'pbft',
  purpose:
    'The key-value store under PBFT on four processes of one machine, with Ed25519 signatures and each vote synced to disk, and the switch between PBFT and Raft under load.',
  tools: [],
  async cases(context) {
    // Starting a group takes most of the time of a short case, so the short form has one load only.
    if (context.short) return [throughputCase(64), primaryCase('SIGKILL'), switchCase]
    const loads = [throughputCase(1), throughputCase(64), latencyCase, warmLatencyCase]
    return [...loads, primaryCase('SIGKILL'), primaryCase('SIGSTOP'), switchCase]
  },
}
