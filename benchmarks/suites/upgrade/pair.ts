import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { NodeOptions } from '@dwcp/core'
import { startPeer } from '../../harness/process.js'
import type { SuiteContext } from '../../harness/suite.js'
import { openWanLab, type WanLab } from '../../wanlab/lab.js'
import type { WanSettings } from '../../wanlab/settings.js'
import { certificatesFor } from '../transport/certificates.js'
import { rejectLate } from '../wan/late.js'

export const VERSIONS = ['v3', 'v1'] as const
export type Version = (typeof VERSIONS)[number]

type Ask = <Answer = void>(method: string, argument?: unknown) => Promise<Answer>

/** Two nodes of one fleet, each a process. */
export interface Pair {
  readonly a: Ask
  readonly b: Ask
}

/** Writes the flags of a version into a folder. @returns the file */
export async function flagsFile(folder: string, version: Version): Promise<string> {
  await writeFile(join(folder, 'flags.json'), JSON.stringify({ forceV1Mode: version === 'v1' }))
  return join(folder, 'flags.json')
}

export async function openLab(link: WanSettings, context: SuiteContext, stack: AsyncDisposable[]): Promise<WanLab> {
  const lab = await openWanLab(link)
  stack.push(lab, { [Symbol.asyncDispose]: () => rejectLate(lab, context) })
  return lab
}

/** The bytes of both directions, with headers and lost packets. */
export async function bytesOn(lab: WanLab): Promise<number> {
  const { ab, ba } = await lab.stats()
  return ab.inBytes + ba.inBytes
}

export async function openPair(
  version: Version,
  stack: AsyncDisposable[],
  { lab, hasTls }: { lab?: WanLab; hasTls?: boolean },
): Promise<Pair> {
  const folder = await mkdtemp(join(tmpdir(), 'dwcp-bench-'))
  stack.push({ [Symbol.asyncDispose]: () => rm(folder, { recursive: true, force: true }) })
  const flags = await flagsFile(folder, version)
  const certificates = await certificatesFor(['a', 'b'])
  const addresses: string[] = []
  const open = async (id: 'a' | 'b'): Promise<Ask> => {
    const peer = startPeer(new URL('node-process.js', import.meta.url), (command) => lab?.command(id, command) ?? command)
    stack.push(peer)
    const tls = hasTls ? certificates.get(id) : undefined
    const options: NodeOptions = {
      id,
      dataDirectory: join(folder, id),
      listen: { host: lab?.address(id) ?? '127.0.0.1', port: 0 },
      join: addresses,
      flags,
      // The two stand for two hosts, so they share no memory.
      carriers: [],
      // Writing baselines after a move would slow down the next contender.
      baselineStoreBytes: 0,
      ...(tls ? { tls } : { plaintext: 'trusted-network' }),
    }
    addresses.push(await peer.ask({ method: 'open', argument: options }))
    return (method, argument) => peer.ask({ method, argument })
  }
  return { a: await open('a'), b: await open('b') }
}
