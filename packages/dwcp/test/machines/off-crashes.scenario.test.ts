// Both hosts lose their power at each step of a move. Their directories are copied at that step, and put back before the nodes restart.
import { execFileSync } from 'node:child_process'
import { existsSync, renameSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import type { StateChunk } from '@dwcp/interface'
import { shareOf } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { acquainted } from '../fleet/nodes.ts'
import { byteOf, runAndWrite, start, stop, twoSites } from './off-sites.ts'
import { host, type Site } from './tiny-machines.ts'

const STEPS = ['first pages', 'last chunk', 'verified', 'transferring', 'before the start', 'after the start', 'done'] as const
const CASES = [false, true].flatMap((isGroup) => [false, true].flatMap((isOn) => STEPS.map((step) => ({ step, isGroup, isOn }))))

const rootOf = (site: Site): string => dirname(site.definitions)

test.for(shareOf('power loss in the move of a machine', CASES, 10))(
  'a power loss at "$step" leaves one newest copy, which boots (on: $isOn, group: $isGroup)',
  { timeout: 240_000, skip: host.problem !== undefined },
  async ({ isGroup, isOn, step }) => {
    const sites = await twoSites({ isGroup })
    const [a, b] = sites
    await runAndWrite(b, 1)
    await stop(b)
    await b.node.migrate('vm', 'a')
    await runAndWrite(a, 2)
    if (!isOn) await stop(a)

    const reach = (now: string): void => {
      if (now !== step || existsSync(`${rootOf(a)}.lost`)) return
      for (const root of sites.map(rootOf)) {
        onTestFinished(() => rmSync(`${root}.lost`, { recursive: true, force: true }))
        // A temporary file may vanish while it is copied.
        execFileSync('sh', ['-c', 'cp -a "$0" "$0.lost" 2>/dev/null || true', root])
      }
    }
    async function* watch(chunks: AsyncIterable<StateChunk>): AsyncGenerator<StateChunk> {
      for await (const chunk of chunks) {
        if (chunk.kind === 'final') reach('last chunk')
        yield chunk
        if (chunk.kind === 'pages') reach('first pages')
      }
    }
    b.hooks.wrap = (target) => ({
      import: (chunks) => target.import(watch(chunks)).finally(() => reach('verified')),
      start(grant) {
        reach('before the start')
        return target.start(grant).finally(() => reach('after the start'))
      },
    })
    await a.node.migrate('vm', 'b', { exceedDowntime: true, onProgress: ({ phase }) => reach(phase) })
    await stop(b)
    b.hooks.wrap = () => ({})
    await Promise.all(sites.map(({ node }) => node.close()))
    for (const root of sites.map(rootOf)) {
      rmSync(root, { recursive: true })
      renameSync(`${root}.lost`, root)
      // These name this process, which a real power loss would have ended.
      execFileSync('find', [root, '-name', 'lock', '-delete'])
    }
    for (const site of sites) await site.restart()
    await acquainted(a.node, b.node)

    const isOwn = (site: Site): boolean => existsSync(site.disk) && !existsSync(join(site.directory, 'mark.json'))
    await eventually(() => {
      expect(sites.flatMap(({ node }) => node.workloads()).filter(({ state }) => state === 'settling' || state === 'waiting')).toEqual([])
      expect(sites.filter(isOwn)).toHaveLength(1)
    })
    const [home, other] = isOwn(a) ? [a, b] : [b, a]
    if (isOn) {
      await expect.poll(() => home.node.workloads('vm')[0]?.status, { timeout: 45_000 }).toBe('running')
      await stop(home)
    }
    expect(await eventually(() => start(other))).toMatchObject({ owner: home.node.id })
    expect([byteOf(home), isOwn(other)]).toEqual([2, false])
    // What the crash has left on the other node does not keep the machine out.
    await home.node.migrate('vm', other.node.id, { exceedDowntime: true })
    expect(byteOf(other)).toBe(2)
  },
)
