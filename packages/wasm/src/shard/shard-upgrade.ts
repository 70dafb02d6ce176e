import { codeOf, messageOf } from '@dwcp/base'
import type { UpgradeReport } from '@dwcp/interface'
import { wasmError } from '../errors.js'
import type { NextBuild, Shard } from './shard.js'

export const NO_WAY_BACK = 'objects that have their own heaps cannot share one again; keep `static sleeps = true`, or revert'

interface Upgraded {
  readonly sleepers: { readonly shard: () => Shard } | undefined
  more: boolean
}

/** The two steps in which a worker gives a class that sleeps another build. */
export class ShardUpgrade {
  #commit: (() => void) | undefined

  /** @throws `ERR_WORKLOAD_TRAPPED`, `ERR_WORKLOAD_VERSION` */
  prepare({ sleepers }: Upgraded, { next, limits }: { next: NextBuild; limits: Parameters<Shard['prepareUpgrade']>[1] }): UpgradeReport {
    this.#commit = undefined
    if (sleepers === undefined) throw wasmError('ERR_WORKLOAD_STATE', 'the program is no class that sleeps')
    try {
      const { report, commit } = sleepers.shard().prepareUpgrade(next, limits)
      this.#commit = commit
      return report
    } catch (cause) {
      if (codeOf(cause) === 'ERR_WORKLOAD_VERSION') throw cause
      throw wasmError('ERR_WORKLOAD_TRAPPED', `the upgrade has failed: ${messageOf(cause)}`)
    }
  }

  commit(program: Upgraded): void {
    const commit = this.#commit
    this.#commit = undefined
    if (commit === undefined) throw wasmError('ERR_WORKLOAD_STATE', 'no upgrade was prepared')
    commit()
    program.more = true
  }
}
