// What the background checks of copies cost a client, and whether a verification finds one changed byte.
import { randomInt } from 'node:crypto'
import { open, readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { CopiesReport, NodeOptions } from '@dwcp/core'
import { quantileOf } from '../../harness/statistics.js'
import type { Case, Measurement } from '../../harness/suite.js'
import { lower, opened } from './cases.js'
import { GROUP, Nodes, until } from './nodes.js'
import { ownCounter } from './oracle.js'

/** A node begins to read its copies 15 s after its start. At its default rate, 1 GiB then takes longer than a run. */
const FIRST_CHECK_MS = 16_000

export const checksCase: Case = {
  name: 'checks of copies',
  metrics: [lower('p99', 'ms'), lower('verify', 'ms')],
  warmups: 0,
  async open({ short }) {
    const pages = short ? 8_192 : 262_144
    const nodes = await Nodes.open(GROUP)
    const check = await nodes.simulate('memory', { replayMs: 20 }, { pages, changingPages: 1, pagesPerSecond: 0, seed: 1 })
    await nodes.run('kv', 'store', true)
    const raise = ownCounter(await nodes.client(GROUP), 'store', 'key')
    const run = async (options: Partial<NodeOptions>): Promise<Measurement> => {
      await Promise.all(GROUP.map((name) => nodes.kill(name)))
      await Promise.all(GROUP.map((name) => nodes.start(name, options)))
      await Promise.all([nodes.keepers('memory'), nodes.keepers('store'), sleep(short ? 0 : FIRST_CHECK_MS)])
      const times: number[] = []
      for (const endMs = performance.now() + (short ? 300 : 20_000); performance.now() < endMs; ) {
        const beganMs = performance.now()
        await raise()
        times.push(performance.now() - beganMs)
      }
      const [, keeper = ''] = await nodes.keepers('memory')
      await changeByte(join(nodes.root, keeper, 'durable'))
      const beganMs = performance.now()
      const { findings = [] } = await nodes.ask<CopiesReport>('a', 'verify', 'memory')
      const verify = performance.now() - beganMs
      if (
        findings
          .filter(({ outcome }) => outcome === 'bad')
          .map(({ node }) => node)
          .join() !== keeper
      )
        throw new Error(`a byte was changed on ${keeper}, and the verification has found ${JSON.stringify(findings)}`)
      await verifiedAgain(nodes)
      await check()
      return { p99: quantileOf(times, 0.99), verify }
    }
    const contenders = [
      { name: 'without background checks', ours: false, run: () => run({ verifyBytesPerSecond: 0 }) },
      { name: 'with them', ours: true, run: () => run({}) },
    ]
    return opened(
      { kind: 'one client of the program kv, beside a program of random pages', bytes: pages * 4096, seed: 1 },
      contenders,
      nodes,
    )
  },
}

/** Changes a byte in the second quarter of the largest checkpoint file. The last checkpoint may have replaced pages at either end. */
async function changeByte(directory: string): Promise<void> {
  const names = (await readdir(directory, { recursive: true })).filter((name) => /\.(image|snapshot)$/.test(name))
  const files = await Promise.all(names.map(async (name) => ({ name, size: (await stat(join(directory, name))).size })))
  const { name, size } = files.reduce((largest, each) => (each.size > largest.size ? each : largest))
  const at = randomInt(Math.floor(size / 4), Math.floor(size / 2))
  await using file = await open(join(directory, name), 'r+')
  const { buffer } = await file.read(Buffer.alloc(1), 0, 1, at)
  await file.write(Uint8Array.of(buffer.readUInt8() ^ 1), 0, 1, at)
}

/** Waits until the bad copy was replaced and is gone, so that the next run finds only its own. */
function verifiedAgain(nodes: Nodes): Promise<unknown> {
  return until('all copies are right again', async () => {
    await sleep(500)
    const { copies, findings = [] } = await nodes.ask<CopiesReport>('a', 'verify', 'memory')
    return (findings.length === 0 && copies.length === 2) || undefined
  })
}
