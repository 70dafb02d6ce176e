// One member of a federated cluster.
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { type Control, type Spec, startControl } from '@dwcp/control'
import { type DwcpNode, startNode } from '@dwcp/core'
import { kv } from '@dwcp/core/samples'
import { openIdentity, openTrustStore } from '@dwcp/core/security'
import { type Federation, startFederation } from '@dwcp/federation'
import type { Address } from '@dwcp/interface'
import { answerParent } from '../../harness/process.js'

export interface MemberSetup {
  readonly id: string
  readonly directory: string
  readonly members: Readonly<Record<string, Address>>
  readonly border: Address | undefined
}

/** A step of a hand-over, before or after which the process waits for the word of its parent. */
export interface Trap {
  readonly step: 'admit' | 'offer' | 'decide' | 'conclude'
  readonly when: 'before' | 'after'
}

let node: DwcpNode
let control: Control
let federation: Federation
let trap: (Trap & { readonly spring: () => Promise<void> }) | undefined
let release = (): void => undefined

function addTraps(): void {
  for (const step of ['admit', 'offer', 'decide', 'conclude'] as const) {
    const original = control.handOvers[step]
    const pass = (when: Trap['when']): unknown => trap?.step === step && trap.when === when && trap.spring()
    const trapped = async (...args: readonly unknown[]): Promise<unknown> => {
      await pass('before')
      const result: unknown = await Reflect.apply(original, control.handOvers, args)
      await pass('after')
      return result
    }
    Object.assign(control.handOvers, { [step]: trapped })
  }
}

answerParent({
  async start({ border, directory, id, members }: MemberSetup) {
    const identity = join(directory, 'identity')
    const { [id]: listen = { host: '', port: 0 }, ...peers } = members
    const security = { tls: await openIdentity(identity), trust: await openTrustStore(identity), membership: identity }
    const place = { id, dataDirectory: join(directory, 'data'), listen, peers, capacity: { cpuMilli: 4000 } }
    node = await startNode({ ...place, ...security, mode: 'datacenter', group: { members: Object.keys(members) } })
    control = startControl(node)
    addTraps()
    federation = await startFederation(node, control, { directory: identity, listen: border })
  },
  card: () => federation.card(),
  apply: (specs: readonly Spec[]) => control.apply(specs, { wait: true }),
  links: (cluster: string) => federation.border?.linked(cluster).length ?? 0,
  alive: () => node.fleet.nodes().filter(({ state }) => state === 'alive').length,
  explain: (name: string) => control.explain(name).then(({ state }) => state),
  grant: (name: string) => node.ownership.current(name),
  migrate: ({ name, to }: { readonly name: string; readonly to: string }) => node.fleet.migrate(name, to),
  /** Fills a `kv` with random values of 32 KiB until its memory has this size. */
  async fill({ name, bytes }: { readonly name: string; readonly bytes: number }) {
    const put = (key: number): Promise<unknown> => node.request(name, kv.put(String(key), randomBytes(32 << 10)))
    for (let first = 0; first < bytes >> 15; first += 16) await Promise.all(Array.from({ length: 16 }, (_, index) => put(first + index)))
  },
  async request({ name, payload, sequence }: { readonly name: string; readonly payload: Uint8Array; readonly sequence?: number }) {
    const caller = sequence === undefined ? {} : { caller: { name: 'counter', sequence } }
    return (await node.request(name, payload, { ...caller, timeoutMs: 1000 })).payload
  },
  /** Resolves when the step is reached, or the trap is lifted. */
  trap: (at: Trap) =>
    new Promise<void>((reached) => {
      release = reached
      const spring = (): Promise<void> => {
        trap = undefined
        reached()
        return new Promise((resolve) => (release = resolve))
      }
      trap = { ...at, spring }
    }),
  release() {
    trap = undefined
    release()
  },
})
