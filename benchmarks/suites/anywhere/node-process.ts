// One node of the suite. It runs `kv` workloads whose values follow from a seed, so that any node can check them.
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { type DwcpNode, type Health, type NodeOptions, startNode } from '@dwcp/core/internal'
import { kv, loadWorkload } from '@dwcp/core/samples'
import { openIdentity, openTrustStore } from '@dwcp/core/security'
import { randomBytes } from '../../harness/data.js'
import { answerParent } from '../../harness/process.js'

/** Which node this process runs. Its identity is in the folder `id-NAME` of `root`. */
export interface NodeOrder extends Pick<NodeOptions, 'join' | 'listen' | 'relay'> {
  readonly root: string
  readonly id: string
}

/** A `kv` workload with so many bytes of random values. */
export interface Filled {
  readonly seed: number
  readonly bytes: number
}

const VALUE_BYTES = 32 << 10
const LOOK_MS = 50
/** A caller that waited longer for one answer would hide the moment at which the link works again. */
const ATTEMPT_MS = 500
let node: DwcpNode

const nameOf = ({ seed }: Filled): string => `kv-${seed}`
const valueOf = ({ seed }: Filled, key: number): Uint8Array => randomBytes(seed * 2 ** 20 + key, VALUE_BYTES)
const keysOf = ({ bytes }: Filled): readonly number[] => Array.from({ length: bytes / VALUE_BYTES }, (_, key) => key)
const isRelayed = (peer: string): boolean =>
  node.fleet.relayed().some(({ from, to }) => [from, to].includes(node.id) && [from, to].includes(peer))

/** The harness ends a run that takes too long. */
async function until(isDone: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await isDone())) await delay(LOOK_MS)
}

/** @returns false if no answer came. @throws if the answer is wrong. */
async function reads(filled: Filled, key: number): Promise<boolean> {
  const answer = await node.request(nameOf(filled), kv.get(String(key)), { timeoutMs: ATTEMPT_MS }).catch(() => undefined)
  if (answer && Buffer.compare(kv.decode(answer.payload).value, valueOf(filled, key)) !== 0)
    throw new Error(`${nameOf(filled)} has a wrong value for the key ${key}`)
  return answer !== undefined
}

answerParent({
  async start({ root, id, ...place }: NodeOrder) {
    const membership = join(root, `id-${id}`)
    const security = { tls: await openIdentity(membership), trust: await openTrustStore(membership), membership }
    node = await startNode({ id, dataDirectory: join(root, id), ...security, ...place })
  },
  async run(filled: Filled) {
    await node.run(await loadWorkload('kv'), { id: nameOf(filled) })
    for (const key of keysOf(filled)) await node.request(nameOf(filled), kv.put(String(key), valueOf(filled, key)))
  },
  /** Resolves when each value has been read. */
  async read(filled: Filled) {
    for (const key of keysOf(filled)) await until(() => reads(filled, key))
  },
  /** Resolves to the milliseconds that the move took. */
  async move({ filled, to, needsRelay }: { readonly filled: Filled; readonly to: string; readonly needsRelay: boolean }) {
    const beganMs = performance.now()
    await node.migrate(nameOf(filled), to)
    const tookMs = performance.now() - beganMs
    if (isRelayed(to) !== needsRelay) throw new Error(`the link to ${to} is ${needsRelay ? 'direct' : 'relayed'}`)
    return tookMs
  },
  end: (filled: Filled) => node.end(nameOf(filled)),
  untilKnows: (peer: string) => until(() => node.links(peer).some(({ up }) => up)),
  untilRelayed: (peer: string) => until(() => isRelayed(peer)),
  /** Asks what `dwcp fleet --check` asks. */
  untilCheckNames: (pair: readonly string[]) =>
    until(async () => {
      const view = await node.operations.call('fleet')
      return hasProblems(view) && view.problems.some(({ kind, message }) => kind === 'link' && pair.every((id) => message.includes(id)))
    }),
})

const hasProblems = (view: unknown): view is Pick<Health, 'problems'> => typeof view === 'object' && view !== null && 'problems' in view
