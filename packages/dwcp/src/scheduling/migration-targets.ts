import { checkObject, checkString, disposable } from '@dwcp/base'
import { DwcpError, isDwcpError, type WorkloadId } from '@dwcp/interface'
import type { FleetMigrateOptions, FleetMigrationReport } from '../fleet/fleet-types.js'

/** A kind of place outside the fleet to which a package can move workloads. An order names one such place as `SCHEME:NAME`. */
export interface MigrationTarget {
  /** Lower-case letters and hyphens, such as `cluster`. */
  readonly scheme: string
  /** What error messages call such a place, such as `a linked cluster`. */
  readonly description: string
  /** Moves a workload of this node to the place called `name`. */
  migrate(workload: WorkloadId, name: string, options: FleetMigrateOptions): Promise<FleetMigrationReport>
  /** Finds a place for a workload of this node after `auto` has found no node. It throws `ERR_CORE_NO_ROOM` if it has none either. */
  overflow?(workload: WorkloadId, options: FleetMigrateOptions, noRoom: DwcpError): Promise<FleetMigrationReport>
}

const SCHEME = /^[a-z][a-z-]*$/

/** The targets that packages have added to a node. Of two with the same scheme, the later one counts. */
export class MigrationTargets {
  #targets: readonly MigrationTarget[] = []

  /** @throws TypeError, RangeError */
  add(target: MigrationTarget): Disposable {
    checkObject('target', target, 'migrate')
    checkString('scheme', target.scheme)
    checkString('description', target.description)
    if (!SCHEME.test(target.scheme)) throw new RangeError(`scheme must have only lower-case letters and hyphens, not "${target.scheme}"`)
    this.#targets = [target, ...this.#targets]
    return disposable(() => void (this.#targets = this.#targets.filter((other) => other !== target)))
  }

  /** Moves a workload to `SCHEME:NAME`. @returns undefined if no target has that scheme. */
  migrate(workload: WorkloadId, to: string, options: FleetMigrateOptions): Promise<FleetMigrationReport> | undefined {
    const target = this.#targets.find(({ scheme }) => to.startsWith(`${scheme}:`))
    return target && reportOf(target, target.migrate(workload, to.slice(target.scheme.length + 1), options))
  }

  /** Offers a workload to each target in turn. @throws `noRoom`, with the reasons that the targets have added. */
  async overflow(workload: WorkloadId, options: FleetMigrateOptions, noRoom: DwcpError): Promise<FleetMigrationReport> {
    let refusal = noRoom
    for (const target of this.#targets) {
      try {
        if (target.overflow !== undefined) return await reportOf(target, target.overflow(workload, options, refusal))
      } catch (error) {
        if (!isDwcpError(error, 'ERR_CORE_NO_ROOM')) throw error
        refusal = error
      }
    }
    throw refusal
  }

  /** Says how to write `name` for each target, for a user who has left the scheme out. */
  hints(name: string): readonly string[] {
    return this.#targets.map(({ description, scheme }) => `write ${scheme}:${name} for ${description}`)
  }
}

async function reportOf({ scheme }: MigrationTarget, move: Promise<FleetMigrationReport>): Promise<FleetMigrationReport> {
  const report = await move
  checkObject(`the report of the target "${scheme}:"`, report)
  return report
}

/** The error for a target that has a scheme which this node lacks. Undefined for a plain name or a `host:port`. */
export function unknownScheme(node: string, to: string): DwcpError | undefined {
  const [, scheme] = /^([a-z][a-z-]*):(?!\d+$)/.exec(to) ?? []
  const message = `${node} cannot move workloads to ${to}: start it with the package that adds the target "${scheme}:", or name a node`
  return scheme === undefined ? undefined : new DwcpError('ERR_CORE_UNSUPPORTED', message, { details: { scheme } })
}

/** @throws a RangeError, as released programs expect, which is also a `DwcpError` with the code `ERR_CORE_ADDRESS`. */
export function requireMove(workload: WorkloadId, from: string, to: string): void {
  if (from !== to) return
  const details = { workload, node: to, reason: 'already-there' }
  const error = new DwcpError('ERR_CORE_ADDRESS', `${workload} is on ${to} already`, { details })
  throw Object.assign(Object.setPrototypeOf(error, RangeError.prototype), { name: 'RangeError' })
}
