import { settleEach, valuesOf } from '@dwcp/base'

/** How many nodes are asked at the same time. Each may need a handshake, and thousands at once would make the asker miss its heartbeats. */
export const ASKED_AT_ONCE = 32

/** Asks many nodes, a few at a time, and gives the answers in their order. @throws the first failure, once all were asked */
export async function askEach<Node, Answer>(nodes: readonly Node[], ask: (node: Node) => Promise<Answer>): Promise<readonly Answer[]> {
  return valuesOf(await settleEach(nodes, ask, ASKED_AT_ONCE))
}
