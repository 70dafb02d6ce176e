import type { WorkloadId } from '@dwcp/interface'

/** One name of the `env` of a class. No answer of a node has the value. @public */
export interface EnvEntry {
  readonly name: string
  /** Where the value that the class reads comes from. A secret hides a setting of the spec, and that hides any other. */
  readonly source: 'setting' | 'spec' | 'secret'
  /** When a secret was set. */
  readonly setMs?: number | undefined
}

/** The names of an `env`, sorted. @public */
export interface EnvReport {
  readonly names: readonly EnvEntry[]
  /** What its user may not expect. */
  readonly notes: readonly string[]
  /** Present if secrets were to be deleted of which there is no trace: their names. */
  readonly unknown?: readonly string[]
}

/** The settings and secrets of classes, on whichever node they run. Each call reaches all shards. @public */
export interface NodeEnv {
  /**
   * Changes settings of a running class, all or none. Null deletes one, and `replace` deletes those that are not named.
   *
   * @throws `ERR_CORE_UNKNOWN_WORKLOAD`, `ERR_CORE_UNSUPPORTED`, `ERR_CORE_NO_ANSWER`
   */
  set(
    workload: WorkloadId,
    settings: Readonly<Record<string, string | null>>,
    options?: { readonly replace?: boolean; readonly signal?: AbortSignal },
  ): Promise<EnvReport>
  /** Encrypts and stores secrets, also for a workload that does not run yet. Null deletes one. */
  setSecrets(
    workload: WorkloadId,
    secrets: Readonly<Record<string, string | null>>,
    options?: { readonly signal?: AbortSignal },
  ): Promise<EnvReport>
  list(workload: WorkloadId, options?: { readonly signal?: AbortSignal }): Promise<EnvReport>
  /** Whether a stored secret has this value. It lets the control plane tell whether a spec changes one. */
  hasSecret?(workload: WorkloadId, name: string, value: string, signal: AbortSignal): Promise<boolean>
  /** Whether a class of this node has taken these settings as those of its spec. Undefined if the workload does not read `env`. */
  hasDeclared?(workload: WorkloadId, settings: Readonly<Record<string, string>>): boolean | undefined
}
