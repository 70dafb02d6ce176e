import { Notifier } from '@dwcp/base'
import type { IncomingMigration } from './incoming-migration.js'
import type { MigrationContext } from './migration-context.js'

type Source = Pick<IncomingMigration, 'migration' | 'workload' | 'from'>

/**
 * The sources that may not know yet what became of their migrations to this node. Nobody else can tell them, so a closing node stays
 * reachable for them.
 */
export class UninformedSources {
  readonly #context: Pick<MigrationContext, 'clock' | 'limits'>
  readonly #sources = new Set<Source>()
  readonly #removed = new Notifier()

  constructor(context: Pick<MigrationContext, 'clock' | 'limits'>) {
    this.#context = context
  }

  /** Adds the source of a migration that begins. It is forgotten if it does not confirm within `partingTimeoutMs` after the end. */
  add({ migration, workload, from, finished }: IncomingMigration): void {
    const { clock, limits } = this.#context
    const source = { migration, workload, from }
    this.#sources.add(source)
    void finished.then(() => clock.after(limits.partingTimeoutMs, () => this.#remove(source)))
  }

  /** Call this when a source has shown that it knows the outcome. Having sent it an answer is not enough, since that may be lost. */
  confirm(known: Pick<Source, 'from'> & Partial<Source>): void {
    for (const source of this.#sources)
      if (source.from === known.from && (source.workload === known.workload || source.migration === known.migration)) this.#remove(source)
  }

  /** Resolves when no source is left. */
  async wait(): Promise<void> {
    while (this.#sources.size > 0) await this.#removed.wait()
  }

  #remove(source: Source): void {
    this.#sources.delete(source)
    this.#removed.notify()
  }
}
