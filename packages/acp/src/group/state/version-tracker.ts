import { type Configuration, membersOf } from '../../raft/configuration.js'
import type { MemberId } from '../../raft/quorum.js'

/** The lowest and highest command version that each machine of a member can apply. */
export type MachineVersions = ReadonlyMap<string, readonly [min: number, max: number]>

interface VersionReport {
  readonly versions: MachineVersions
  readonly expiresAtMs: number
}

/** The command versions that members have reported. Reports expire, because a silent member may come back with other software. */
export class VersionTracker {
  readonly #expiryMs: number
  readonly #learnerVersions: MachineVersions | undefined
  readonly #reports = new Map<MemberId, VersionReport>()

  /** @param learnerVersions - What a learner counts as having reported while it is silent. */
  constructor(expiryMs: number, learnerVersions?: MachineVersions) {
    this.#expiryMs = expiryMs
    this.#learnerVersions = learnerVersions
  }

  report(member: MemberId, versions: MachineVersions, nowMs: number): void {
    this.#reports.set(member, { versions, expiresAtMs: nowMs + this.#expiryMs })
  }

  /** The highest version that all members can apply, learners included. Undefined if there is none, or nothing is known of a member. */
  commonVersion(machine: string, configuration: Configuration, nowMs: number): number | undefined {
    let lowest = 0
    let highest = Number.POSITIVE_INFINITY
    for (const member of membersOf(configuration)) {
      const report = this.#reports.get(member)
      const assumed = configuration.learners.has(member) ? this.#learnerVersions : undefined
      const range = (report && nowMs < report.expiresAtMs ? report.versions : assumed)?.get(machine)
      if (!range) return undefined
      lowest = Math.max(lowest, range[0])
      highest = Math.min(highest, range[1])
    }
    return lowest <= highest && highest < Number.POSITIVE_INFINITY ? highest : undefined
  }
}
