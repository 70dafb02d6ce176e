import { messageOf } from '@dwcp/base'
import { namesOf, rankPeers } from '@dwcp/control/internal'
import { defineOperation, type FleetMigrateOptions, type FleetMigrationReport } from '@dwcp/core'
import { DwcpError, isDwcpError, type WorkloadId } from '@dwcp/interface'
import * as v from 'valibot'
import type { Border } from '../border.js'
import { federationError } from '../errors.js'
import type { Parts } from '../parts.js'
import { type Attempt, CHANNEL } from './messages.js'
import { Offers } from './offers.js'
import { Source } from './source.js'
import { Target } from './target.js'

/** Lets this member hand workloads over, and take them if it is a border node. @returns what ends that, once `closing` has aborted. */
export function startHandOvers(parts: Parts, border: Border | undefined): () => Promise<void> {
  const { control, node } = parts
  const links = border && { border, offers: new Offers(parts, border) }
  const source = new Source(parts, links)
  const target = new Target(parts)
  /** The open offer of a workload to a cluster whose card was deleted. */
  const lostOffer = (workload: string): Attempt => {
    const attempt = control.handOvers.offered().get(workload)
    if (attempt === undefined) throw federationError('ERR_FEDERATION_NOT_OFFERED', `${workload} waits for no other cluster`)
    if (control.borders.card(attempt.cluster) !== undefined)
      throw federationError('ERR_FEDERATION_NOT_OFFERED', `${attempt.cluster} may still answer: delete its card if it is lost for good`)
    return attempt
  }
  const added = [
    node.addMigrationTarget({
      scheme: 'cluster',
      description: 'a linked cluster',
      migrate: (workload, cluster, options) => source.handOver(workload, cluster, options),
      overflow: (...call) => overflow(parts, ...call),
    }),
    border?.transport.receiveObject(CHANNEL, (from, { stream }) => target.receive(from.nodeId, stream)),
    node.operations.add({
      'peer.reclaim': defineOperation({
        summary: 'Resumes a workload that was offered to a cluster which is lost for good. If that cluster runs it after all, both do.',
        right: 'administer',
        role: 'admin',
        needsOneWorkload: true,
        args: v.object({ workload: v.string() }),
        result: v.object({ cluster: v.string() }),
        preview: async ({ workload }) => [
          `${workload} would resume here, and would run twice if ${lostOffer(workload).cluster} has taken it`,
        ],
        async handle({ workload }) {
          const attempt = lostOffer(workload)
          await control.handOvers.conclude(workload, attempt, false)
          return { cluster: attempt.cluster }
        },
      }),
    }),
  ]
  const settling = links?.offers.run()
  return async () => {
    for (const each of added) each?.[Symbol.dispose]()
    target.close()
    await settling
  }
}

/**
 * Carries `auto` on where no node has room: it tries the peers that the workload's spec names, the best first.
 * @throws the error `noRoom`, with the reason of each peer added.
 */
async function overflow(
  { control, node }: Parts,
  workload: WorkloadId,
  options: FleetMigrateOptions,
  noRoom: DwcpError,
): Promise<FleetMigrationReport> {
  const spec = control.specs().find((one) => one.kind === 'workload' && one.peers && namesOf(one).includes(workload))
  const load = node.fleet.workloads().find(({ id }) => id === workload)?.demand
  if (spec?.kind !== 'workload' || load === undefined) throw noRoom
  const refused: Record<string, string> = {}
  for (const { isFit, node: to, why } of rankPeers({ workload: { name: workload, spec }, load, refused }, control.peers(), control.rules)) {
    refused[to] = why
    if (!isFit) continue
    const reason = `no other node has room; ${why}`
    await control.record({ who: 'auto', what: 'move', subject: workload, why: reason, details: { node: to } })
    try {
      const report = await node.fleet.migrate(workload, to, options)
      return { ...report, placement: { node: to, reason, refused: Object.fromEntries(Object.entries(refused).slice(0, -1)) } }
    } catch (error) {
      // After any other error, the workload may be at that peer.
      if (!isDwcpError(error, 'ERR_CONTROL_HAND_OVER')) throw error
      refused[to] = messageOf(error)
    }
  }
  const reasons = Object.entries(refused).map(([to, why]) => `${to}: ${why}`)
  throw new DwcpError(noRoom.code, `${noRoom.message}, nor at a peer (${reasons.join('; ')})`, { retryable: true, details: noRoom.details })
}
