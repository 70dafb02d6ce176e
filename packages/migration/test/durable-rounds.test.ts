import { setTimeout as sleep } from 'node:timers/promises'
import { createMemoryDriver } from '@dwcp/compliance'
import type { StateChunk } from '@dwcp/interface'
import { expect, test } from 'vitest'
import { openRig } from './rig.ts'

/** Moves a durable workload to a target that is slow to take pages. Returns what happened, in order. */
async function moveToSlowDisk(sync: () => Promise<void>): Promise<string[]> {
  await using rig = openRig()
  const events: string[] = []
  const slowly = async function* (chunks: AsyncIterable<StateChunk>): AsyncGenerator<StateChunk> {
    for await (const chunk of chunks) {
      await sleep(2)
      yield chunk
      if (chunk.kind === 'pages') events.push('pages')
    }
  }
  const a = rig.node('a', { onPhase: (_workload, phase) => void (phase === 'stopped' && events.push(phase)) })
  rig.node('b', {
    async durableTarget() {
      const target = createMemoryDriver().target()
      return {
        prepare: (manifest) => target.prepare({ ...manifest, requires: {} }),
        import: (chunks) => target.import(slowly(chunks)),
        async sync() {
          events.push('sync')
          await sync()
          events.push('synced')
        },
        start: (grant) => target.start(grant),
        discard: () => target.discard(),
      }
    },
  })
  const workload = await a.run('w')
  const manifest = await workload.describe()
  workload.describe = async () => ({ ...manifest, requires: { durable: '{}' } })
  await a.migrator.migrate(workload, 'b', { exceedDowntime: true })
  return events
}

test('a durable workload stops only when the target has synced the rounds before', async () => {
  expect((await moveToSlowDisk(() => sleep(5))).join(' ')).toMatch(/^((pages )+sync synced )+stopped/)
})

test('a target that fails to sync a round still gets the workload', async () => {
  expect((await moveToSlowDisk(() => Promise.reject(new Error('not now')))).join(' ')).toMatch(/^((pages )+sync )+stopped/)
})
