// A hypervisor may take back the free memory of this host, and the first touch of such memory costs many times as much as that of memory
// which was freed a moment ago. Which kind a move got would be chance, so each one gets the second kind, as on a host without a hypervisor.
import { freemem } from 'node:os'
import { startPeer } from '../../harness/process.js'
import type { Measurement, Metric } from '../../harness/suite.js'

/** Memory that another process has touched. Disposing it frees what is left. */
export interface HeldMemory extends AsyncDisposable {
  /** Call this just before a move. From then on the memory is freed as fast as others take some. @returns the figures of `TOUCH_METRICS` */
  offer(): Promise<Measurement>
}

export const TOUCH_METRICS: readonly Metric[] = ['first touch', 'first touch without held memory'].map((name) => ({
  name,
  unit: 'ms a GiB',
  better: 'lower',
  exact: false,
}))

/** Begins to touch as many bytes as a move may need, but at most half of those that are available. */
export function holdMemory(bytes: number): HeldMemory {
  // This makes malloc ask for huge pages, as QEMU does.
  const holder = startPeer(new URL('holder-process.js', import.meta.url), (node) => [
    'env',
    'GLIBC_TUNABLES=glibc.malloc.hugetlb=1',
    ...node,
  ])
  const holding = holder.ask<number>({ method: 'hold', argument: Math.min(bytes, freemem() / 2) })
  // `offer` reports the failure.
  holding.catch(() => undefined)
  return {
    offer: async () => ({ 'first touch without held memory': await holding, 'first touch': await holder.ask<number>({ method: 'offer' }) }),
    [Symbol.asyncDispose]: async () => holder[Symbol.asyncDispose](),
  }
}
