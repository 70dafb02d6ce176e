import { defineOperation } from '@dwcp/core'
import * as v from 'valibot'
import type { Border } from '../border.js'
import { federationError } from '../errors.js'
import { overflow } from '../overflow.js'
import type { Parts } from '../parts.js'
import { CHANNEL } from './messages.js'
import { Source } from './source.js'
import { Target } from './target.js'

/** Lets this member hand workloads over, and take them if it is a border node. @returns what ends that, once `closing` has aborted. */
export function startHandOvers(parts: Parts, border: Border | undefined): () => Promise<void> {
  const { control, node } = parts
  const [source, target] = [new Source(parts, border), new Target(parts)]
  const added = [
    node.handOvers.carryWith(
      (workload, cluster, options) => source.carry(workload, cluster, options),
      (...call) => overflow(parts, ...call),
    ),
    border?.transport.receiveObject(CHANNEL, (from, { stream }) => target.receive(from.nodeId, stream)),
    node.operations.add({
      'peer.reclaim': defineOperation({
        summary: 'Lets a workload go on that was offered to a cluster which is lost for good. If that cluster runs it after all, both do.',
        right: 'administer',
        role: 'admin',
        args: v.object({ workload: v.string() }),
        result: v.object({ cluster: v.string() }),
        async handle({ workload }) {
          const attempt = control.handOvers.offered().get(workload)
          if (attempt === undefined) throw federationError('ERR_FEDERATION_NOT_OFFERED', `${workload} waits for no other cluster`)
          if (control.borders.card(attempt.cluster) !== undefined)
            throw federationError(
              'ERR_FEDERATION_NOT_OFFERED',
              `${attempt.cluster} may still answer: delete its card if it is lost for good`,
            )
          await control.handOvers.conclude(workload, attempt, false)
          return { cluster: attempt.cluster }
        },
      }),
    }),
  ]
  const settling = border && source.settleOffers()
  return async () => {
    for (const each of added) each?.[Symbol.dispose]()
    target.close()
    await settling
  }
}
