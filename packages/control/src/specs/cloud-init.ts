// Cloud-init's data may have keys and passwords, and every viewer can read a spec. So the data becomes a secret of the machine, and the
// stored spec only says when it was given.
import type { DwcpNode } from '@dwcp/core'
import type { Spec, WorkloadSpec } from './spec.js'

/** The names under which the driver of machines looks for the parts. */
const SECRETS = { userData: 'CLOUD_INIT_USER_DATA', networkConfig: 'CLOUD_INIT_NETWORK_CONFIG' } as const
export const SEED_PARTS = ['userData', 'networkConfig'] as const

/** Specs without cloud-init's data. */
interface Sealed {
  readonly specs: readonly Spec[]
  /** Stores the data that has changed. */
  store(): Promise<void>
}

export const isSealed = (text: string): boolean => /^secret:[\dTZ:.-]{24}$/.test(text)

/** Takes the data out of specs. A part that is as it is stored keeps its time, so that its spec does not count as changed. */
export async function sealCloudInit(
  { env }: Pick<DwcpNode, 'env'>,
  given: readonly Spec[],
  {
    formerOf,
    nowMs,
    signal,
  }: { readonly formerOf: (spec: WorkloadSpec) => Spec | undefined; readonly nowMs: number; readonly signal: AbortSignal },
): Promise<Sealed> {
  const due = new Map<string, Record<string, string>>()
  const seal = async (spec: WorkloadSpec): Promise<Spec> => {
    const former = formerOf(spec)
    const cloudInit = { ...spec.cloudInit }
    for (const part of SEED_PARTS) {
      const text = cloudInit[part]
      if (text === undefined || isSealed(text)) continue
      const stored = former?.kind === 'workload' ? former.cloudInit?.[part] : undefined
      const isSame = stored !== undefined && (await env.hasSecret?.(spec.name, SECRETS[part], text, signal))
      cloudInit[part] = isSame ? stored : `secret:${new Date(nowMs).toISOString()}`
      if (!isSame) due.set(spec.name, { ...due.get(spec.name), [SECRETS[part]]: text })
    }
    return { ...spec, cloudInit }
  }
  const specs: Spec[] = []
  for (const spec of given) specs.push(spec.kind === 'workload' && spec.cloudInit !== undefined ? await seal(spec) : spec)
  async function store(): Promise<void> {
    for (const [name, secrets] of due) await env.setSecrets(name, secrets, { signal })
    due.clear()
  }
  return { specs, store }
}
