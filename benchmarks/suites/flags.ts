import { setTimeout as sleep } from 'node:timers/promises'
import type { FlagsStatus } from '@dwcp/core'
import type { Case, Contender, Suite } from '../harness/suite.js'
import { labObstacle } from '../wanlab/host.js'
import { Sites } from './soak/sites.js'

const killCase: Case = {
  name: 'the kill switch on nine nodes under load',
  metrics: [
    { name: 'time until all obey', unit: 'ms', better: 'lower', exact: false },
    { name: 'lost requests', unit: 'times', better: 'lower', exact: false },
  ],
  runs: 5,
  warmups: 0,
  async open(context) {
    context.note(
      'The time ends when the last echo is back. That of the command includes the start of its process. A lost request fails the suite.',
    )
    const sites = await Sites.open(context.short)
    const contender = (name: string, kill: () => Promise<unknown>): Contender => ({
      name,
      ours: true,
      async run() {
        const startMs = performance.now()
        await kill()
        const tookMs = performance.now() - startMs
        const statuses = await Promise.all(sites.nodes.map((node) => sites.call<{ flags: FlagsStatus }>(node, 'status')))
        if (!statuses.every(({ flags }) => flags.flags.forceV1Mode)) throw new Error('a node does not obey the kill switch')
        // The links change their streams after the switch, and requests must get through that too.
        await sleep(1000)
        await sites.untilHealed(Date.now())
        await sites.call('b1', 'flags.restore')
        await sites.untilHealed(Date.now())
        return { 'time until all obey': tookMs, 'lost requests': (await sites.reports()).flatMap(({ faults }) => faults).length }
      },
    })
    return {
      data: { kind: sites.setting, bytes: 0 },
      contenders: [
        contender('dwcp flags kill', () => sites.dwcp('b1', 'flags', 'kill')),
        contender('the operation flags.kill', () => sites.call('b1', 'flags.kill')),
      ],
      [Symbol.asyncDispose]: () => sites[Symbol.asyncDispose](),
    }
  },
}

export const suite: Suite = {
  name: 'flags',
  purpose: 'The kill switch in the fleet of the suite soak.',
  tools: [],
  async cases(context) {
    const obstacle = await labObstacle()
    if (obstacle !== undefined) context.note(`There is no WAN lab, so nothing runs: ${obstacle.message}`)
    return obstacle === undefined ? [killCase] : []
  },
}
