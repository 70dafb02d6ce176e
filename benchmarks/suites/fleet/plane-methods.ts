import type { Control, Spec } from '@dwcp/control'
import type { DwcpNode } from '@dwcp/core'
import { Counters } from './counters.js'

type Methods = Readonly<Record<string, (argument: never) => unknown>>

/** What a process of nodes answers for the case of the control plane. */
export function planeMethods(nodeNamed: (id: string) => DwcpNode, controls: ReadonlyMap<string, Control>): Methods {
  let counters: Counters | undefined
  return {
    addLearners: ({ id, learners }: { id: string; learners: string[] }) => nodeNamed(id).group.reconfigure({ addLearners: learners }),
    groupStatus: (id: string) => nodeNamed(id).group.status(),
    grants: (id: string) => nodeNamed(id).ownership.grants(),
    apply: ({ id, specs }: { id: string; specs: Spec[] }) => controls.get(id)?.apply(specs),
    specs: (id: string) => nodeNamed(id).operations.call('spec.list'),
    openCounters({ id, names, timeoutMs }: { id: string; names: string[]; timeoutMs: number }) {
      counters = new Counters(nodeNamed(id), names, timeoutMs)
    },
    sweep: ({ isReleased = false, names }: { names?: string[]; isReleased?: boolean }) => counters?.sweep(names, { isReleased }),
    load: (gapMs: number) => void counters?.load(gapMs),
    stopLoad: () => counters?.stop(),
  }
}
