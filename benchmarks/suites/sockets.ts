import type { Suite } from '../harness/suite.js'
import { eventCase, idleCase, messagesCase } from './sockets/socket-cases.js'

export const suite: Suite = {
  name: 'sockets',
  purpose: 'The WebSockets of a durable class beside the hibernating ones of workerd.',
  tools: [],
  cases: async () => [messagesCase, eventCase, idleCase],
}
