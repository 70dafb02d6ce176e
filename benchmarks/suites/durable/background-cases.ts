// What a durable workload costs while nobody asks it anything.
import { watch } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { HashChainVerifier, hashChain } from '@dwcp/core'
import { quantileOf } from '../../harness/statistics.js'
import type { Case } from '../../harness/suite.js'
import { alone, besidePlain, higher, lower, opened } from './cases.js'
import type { Checkpoint } from './node-process.js'
import { GROUP, LONE, Nodes, until } from './nodes.js'
import { ownCounter } from './oracle.js'

const pause = (pages: number): Case => ({
  name: `pause by a checkpoint of ${pages.toLocaleString('en-US')} pages`,
  metrics: [lower('pause', 'ms'), higher('pages', 'pages')],
  async open() {
    const nodes = await Nodes.open(LONE)
    const check = await nodes.simulate('memory', { replayMs: 20 }, { pages: 4_096, changingPages: pages, pagesPerSecond: 20_000, seed: 1 })
    const contenders = alone(async () => {
      const taken: Checkpoint[] = []
      await until(
        'five checkpoints are taken',
        async () => taken.push(...(await nodes.ask<Checkpoint[]>('a', 'checkpoints'))) >= 5 || undefined,
      )
      await check()
      const median = (field: keyof Checkpoint): number =>
        quantileOf(
          taken.map((checkpoint) => checkpoint[field]),
          0.5,
        )
      return { pause: median('pausedMs'), pages: median('pages') }
    })
    return opened({ kind: 'random pages, of which 20,000 a second are written', bytes: 16 << 20, seed: 1 }, contenders, nodes)
  },
})

const compute: Case = {
  name: 'compute',
  metrics: [higher('links', '1/s')],
  warmups: 0,
  async open({ short }) {
    const nodes = await Nodes.open(LONE)
    const client = await nodes.client()
    const contenders = besidePlain(async (isDurable) => {
      await nodes.run('hash-chain', 'chain', isDurable)
      const first = hashChain.decode((await client.request('chain', hashChain.pace(0))).payload)
      const beganMs = performance.now()
      await sleep(short ? 100 : 2_200)
      const last = hashChain.decode((await client.request('chain', hashChain.status())).payload)
      const links = (1000 * (last.links - first.links)) / (performance.now() - beganMs)
      await nodes.ask('a', 'end', 'chain')
      if (!new HashChainVerifier().verify(last)) throw new Error('the chain is wrong')
      return { links }
    })
    return opened({ kind: 'the program hash-chain at full speed', bytes: 65_536 }, contenders, nodes)
  },
}

const idle: Case = {
  name: 'idle',
  metrics: [lower('writes', '1/minute')],
  runs: 1,
  warmups: 0,
  async open(context) {
    const watchMs = context.short ? 500 : 30_000
    context.note(`idle: the files of the owner and of its keeper are watched for ${watchMs / 1000} s`)
    const nodes = await Nodes.open(GROUP)
    await nodes.run('kv', 'store', true)
    const raise = ownCounter(await nodes.client(), 'store', 'key')
    const contenders = alone(async () => {
      let writes = 0
      const watchers = (await nodes.keepers('store')).map((name) =>
        watch(join(nodes.root, name, 'durable'), { recursive: true }, () => writes++),
      )
      await raise()
      // The request causes one more write: a second after its last record, the log confirms that this was synced.
      await sleep(2_000)
      const ofRequest = writes
      await sleep(watchMs)
      for (const watcher of watchers) watcher.close()
      if (ofRequest === 0) throw new Error('the writes of a request were not noticed')
      return { writes: ((writes - ofRequest) * 60_000) / watchMs }
    })
    return opened({ kind: 'the program kv, which waits for requests', bytes: 0 }, contenders, nodes)
  },
}

export const backgroundCases: readonly Case[] = [pause(100), pause(1_000), compute, idle]
