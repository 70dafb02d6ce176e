import { checkBytes, checkObject, messageOf } from '@dwcp/base'
import type { UpgradeReport } from '@dwcp/interface'
import type { ClassEngine } from '../module/class-engine.js'
import { moduleTraits } from '../module/class-module.js'
import { type EngineInstance, engine, type Imports } from '../module/engine-types.js'
import { type CheckedModule, checkModule, WASM_PAGE_BYTES } from '../module/module-check.js'
import { PATCHED_MEMORY } from '../module/module-patch.js'
import { LaterRules } from './later-rules.js'
import { PagedMemory, type PagingOptions } from './paged-memory.js'
import { Shard } from './shard.js'
import { hostOver } from './shard-host.js'
import { NO_WAY_BACK } from './shard-upgrade.js'
import { loadCode } from './versions.js'

/** A class that sleeps, with the exports of a program. Its exported memory only passes messages, and its state is in `pages`. */
export interface ShardInstance extends EngineInstance {
  readonly code: ClassEngine
  readonly pages: PagedMemory
  readonly laterRules: LaterRules
  /** Reads the state, so `pages` must be complete at the first call. */
  readonly shard: () => Shard
  /** Gives undefined until the state has been read. */
  readonly condition: () => Shard['condition'] | undefined
}

/** The size of a shard that no node limits. */
const MAX_BYTES = 2 ** 31

/** @throws `ERR_MIGRATION_UNSUPPORTED`, or what the engine throws. */
export function instantiateShard(
  { bytes, maximumPages }: CheckedModule,
  imports: Imports,
  paging?: PagingOptions,
  lead: () => number = () => 0,
): ShardInstance {
  const pages = new PagedMemory(maximumPages * WASM_PAGE_BYTES, paging)
  const code = loadCode(bytes, pages.maxBytes)
  const memory = new engine.Memory({ initial: 1 })
  const host = hostOver(imports, memory, lead)
  const laterRules = new LaterRules()
  let opened: Shard | undefined
  const shard = (): Shard => (opened ??= new Shard(host, pages, code, laterRules))
  const enter = (): void => {
    try {
      shard().enter()
    } catch (error) {
      host.fail(messageOf(error))
    }
  }
  const exports = {
    [PATCHED_MEMORY]: memory,
    memory,
    step: (budget: number) => shard().step(budget),
    save: () => shard().save(),
    busy: () => shard().openEffects,
    rewind: () => shard().rewind(),
    enter,
  }
  return { exports, code, pages, laterRules, shard, condition: () => opened?.condition }
}

/**
 * Runs a class that sleeps in the calling thread, for a host that offers the imports of docs/internals/wasm-abi.md. `upgrade` gives it
 * another build, and throws if the main object cannot be carried.
 *
 * @public
 * @throws `ERR_MIGRATION_UNSUPPORTED`
 */
export function instantiateSleepers(
  module: Uint8Array,
  imports: Readonly<Record<string, Readonly<Record<string, unknown>>>>,
): { readonly exports: Readonly<Record<string, unknown>>; upgrade(next: Uint8Array): UpgradeReport } {
  checkBytes('module', module)
  checkObject('imports', imports)
  const instance = instantiateShard(checkModule(module, MAX_BYTES, { skipsCode: true }), imports)
  const upgrade = (next: Uint8Array): UpgradeReport => {
    if (!moduleTraits(next).sleeps) throw new Error(NO_WAY_BACK)
    const shard = instance.shard()
    const build = { module: next, maxMemoryBytes: MAX_BYTES, firstPart: undefined }
    shard.save()
    const { report, commit } = shard.prepareUpgrade(build, { objects: 1000, ms: Number.POSITIVE_INFINITY })
    commit()
    return report
  }
  return { exports: instance.exports, upgrade }
}
