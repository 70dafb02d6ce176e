import { ownershipCompliance } from '@dwcp/compliance'
import { shareOf } from '@dwcp/sim'
import { GroupLab } from './lab.ts'

for (const protocol of shareOf('protocols of ownership', ['raft', 'pbft'] as const, 1))
  ownershipCompliance(`a group on ${protocol}`, async () => {
    const lab = await GroupLab.open({}, protocol)
    return {
      of: (node) => lab.place(node).ownership,
      cut: lab.network.cut,
      heal: lab.network.heal,
      restart: async (node) => {
        await lab.stop(node)
        await lab.start(node)
      },
      close: () => lab.close(),
    }
  })
