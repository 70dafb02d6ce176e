import { eventuallyWithin } from '@dwcp/compliance'
import { IS_WHOLE } from '@dwcp/sim'
import { expect, test } from 'vitest'
import type { DwcpNode } from '../../src/index.ts'
import { TestNodes } from './nodes.ts'

const eventually = eventuallyWithin(120_000, 500)

test.runIf(IS_WHOLE)(
  'a learner of a large group does not miss the members that it has no session with, but one that has stopped',
  async () => {
    const nodes = new TestNodes()
    const leader = await nodes.start('leader', { group: { members: ['leader'] } })
    const learners: DwcpNode[] = []
    for (let at = 0; at < 18; at++) learners.push(await nodes.start(`n${at}`, { group: { members: [] }, join: [leader.address] }))
    await leader.group.reconfigure({ addLearners: learners.map(({ id }) => id) })
    const [stopping, ...others] = learners as [DwcpNode, ...DwcpNode[]]
    const healthy = { problems: [], group: { hasMajority: true, answering: expect.objectContaining({ length: 19 }) } }

    const witness = await eventually(async () => {
      const apart = others.find((node) => learners.some(({ id }) => id !== node.id && !node.links(id)[0]?.up))
      if (apart === undefined) throw new Error('all learners still have sessions with each other')
      expect(await apart.operations.call('fleet')).toMatchObject(healthy)
      return apart
    })
    await stopping.close()
    const problems = [{ kind: 'member', message: 'member n0 does not answer' }]
    await eventually(async () => expect(await witness.operations.call('fleet')).toMatchObject({ problems }))
  },
  400_000,
)
