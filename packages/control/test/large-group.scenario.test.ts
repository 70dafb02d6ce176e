import { eventually } from '@dwcp/compliance'
import { loadWorkload } from '@dwcp/core/samples'
import { systemClock } from '@dwcp/interface'
import { IS_WHOLE } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { Members, type TestMember } from './members.ts'

const LEARNERS = Array.from({ length: 18 }, (_, at) => `l${at}`)
const WORKER = { role: 'worker' }

test.runIf(IS_WHOLE)(
  'paced learners run, move and take over durable workloads, and only the leader stands for the loop',
  async () => {
    const members = new Members('a')
    const voter = await members.start('a')
    const join = [`${voter.node.address.host}:${voter.node.address.port}`]
    const learners = new Map<string, TestMember>()
    for (const id of LEARNERS) learners.set(id, await members.start(id, { peers: {}, join, labels: WORKER }, { clock: systemClock }))
    await eventually(() => voter.node.group.reconfigure({ addLearners: LEARNERS }))
    const spec = { kind: 'workload', name: 'w', count: 3, program: await loadWorkload('kv'), replicas: 1, nodeLabels: WORKER } as const
    await voter.control.apply([spec], { wait: true })

    const store = await voter.node.kv
    await eventually(async () => expect((await store.range({ prefix: 'election/' })).entries).toHaveLength(1))

    const grantNow = (): { owner?: string; keepers?: readonly string[] } => voter.node.ownership.known('w-0') ?? {}
    // Copies must not share the stream of the heartbeats.
    await eventually(() => {
      const [owner = '', replica] = grantNow().keepers ?? []
      expect(learners.get(owner)?.node.links(replica)[0]?.streams).toBeGreaterThan(1)
    })
    const used = voter.node.ownership.allKnown().flatMap(({ keepers = [] }) => keepers)
    const target = LEARNERS.findLast((id) => !used.includes(id)) ?? ''
    await learners.get(grantNow().owner ?? '')?.node.migrate('w-0', target)
    await eventually(() => expect(grantNow()).toMatchObject({ owner: target, keepers: [target, expect.any(String)] }))

    await learners.get(target)?.node.close()
    await eventually(() => {
      expect(grantNow().keepers).toHaveLength(2)
      expect(grantNow().keepers).not.toContain(target)
    })
  },
  300_000,
)
