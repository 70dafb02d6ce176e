import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Address } from '@dwcp/interface'
import { type Peer, startPeer } from '../../harness/process.js'
import type { WanLab } from '../../wanlab/lab.js'
import type { Hold } from '../wan/in-lab.js'
import type { OpenLink } from './link-process.js'

const END = new URL('./link-process.js', import.meta.url)

/** Starts a process on each side of a lab, `a` and `b`, and returns the first, which knows where the second listens. */
export async function openLinkEnds(lab: WanLab, hold: Hold, advised: boolean): Promise<Peer> {
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-bench-'))
  hold({ [Symbol.asyncDispose]: () => rm(directory, { recursive: true, force: true }) })
  const a = hold(startPeer(END, (command) => lab.command('a', command)))
  const b = hold(startPeer(END, (command) => lab.command('b', command)))
  const openAt = (end: Peer, self: 'a' | 'b', peer?: OpenLink['peer']): Promise<Address> => {
    const argument: OpenLink = { self, host: lab.address(self), advised, directory: join(directory, self), ...(peer ? { peer } : {}) }
    return end.ask({ method: 'open', argument })
  }
  await openAt(a, 'a', { name: 'b', address: await openAt(b, 'b') })
  return a
}
