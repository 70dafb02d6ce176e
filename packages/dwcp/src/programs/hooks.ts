import type { Logger, WorkloadId } from '@dwcp/interface'
import type { WasmDriverOptions } from '@dwcp/wasm'

/** What a node adds to the drivers of programs, to give them their env and take their logs. */
export interface ProgramHooks extends WasmDriverOptions {
  readonly warningsOf?: (workload: WorkloadId) => readonly string[] | undefined
  /** Whether a workload of this name would get a stored secret here. Undefined while the node starts. */
  readonly hasSecrets?: (workload: WorkloadId) => Promise<boolean | undefined>
}

interface WithPrograms {
  readonly wasm?: WasmDriverOptions | undefined
}

/** The user's own options for programs win over the hooks. */
export function withHooks<Options extends WithPrograms>(options: Options, hooks: ProgramHooks): Options {
  return { ...options, wasm: { ...hooks, ...options.wasm } }
}

/** The logger that the user has given to programs, if any. */
export const programLogger = ({ wasm }: WithPrograms): Logger | undefined => wasm?.logger
