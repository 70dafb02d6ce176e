import { checkFunction, checkObject, checkString, LinkedAbort, unlessAborted } from '@dwcp/base'
import { DwcpError, isDwcpError, type NodeId, type WorkloadId } from '@dwcp/interface'

/** What a node and its gateways need to know of a tenant, who owns the workloads and keys whose names begin with `<name>/`. */
export interface TenantRules {
  readonly name: string
  readonly quota?: { readonly requestsPerSecond?: number | undefined } | undefined
  /** The hosts and the functions, among those of the node, that its programs may use. */
  readonly allowFetch?: readonly string[] | undefined
  readonly effects?: readonly string[] | undefined
  /** The bridges, among those of the node, that its machines may be on. */
  readonly bridges?: readonly string[] | undefined
}

/** A virtual machine that a spec declares. */
export interface DeclaredMachine {
  readonly machine: string
  readonly demand: { readonly cpuMilli: number; readonly memoryBytes: number }
  readonly nodeLabels: Readonly<Record<string, string>>
  readonly domain: 'trusted' | 'any'
  /** As the option of `run`. Absent if the spec does not say. */
  readonly durable?: false | { readonly replicas?: number; readonly whenFewer?: 'wait' | 'go on' }
}

/** The keys of a workload's spec that hold at once, in place of the options with which it was started. */
export interface DeclaredWorkload {
  readonly stopped?: boolean | undefined
  readonly replicas?: number | undefined
  readonly nodeLabels?: Readonly<Record<string, string>> | undefined
  /** The method of its health check. A call of it that hangs must not hold up the upgrade that mends it. */
  readonly healthMethod?: string | undefined
  /** Whether the cluster declares so many workloads that a class which nobody has called should not keep a thread. */
  readonly isOneOfMany?: boolean | undefined
  /** Whether it is a container image. Only the loop changes its version, and may stop it for that. */
  readonly isImage?: boolean | undefined
  /** Present if it is made from a disk image: what the driver of machines gets at each start, as the field `inline`. */
  readonly inline?: Readonly<Record<string, unknown>> | undefined
}

/** What the specs say about the `env` of a workload. */
export interface DeclaredEnv {
  /** The names whose stored secrets it gets. */
  readonly secretsOf: readonly string[]
  /** Absent if it has no spec, or is to keep the settings that it has. */
  readonly settings?: Readonly<Record<string, string>> | undefined
}

/** The newest backup that has a workload. */
export interface LastBackup {
  readonly id: string
  /** When it was complete, in the form of ISO 8601. */
  readonly time: string
  /** A directory of `node`, or a restic repository. */
  readonly place: string
  /** The node that has written it. */
  readonly node: NodeId
  /** Present once a restore has found it damaged. `next` is the time of the backup in the same place to try instead. */
  readonly damage?: { readonly next?: string | undefined } | undefined
}

/** What the administrators of a group have declared. `@dwcp/control` gives it to its node. */
export interface NodeRules {
  /** Resolves when the other methods know what was declared about this workload or prefix before the call. */
  refresh(name: string, signal?: AbortSignal): Promise<void>
  tenant(name: string): TenantRules | undefined
  /** Why a node may neither run a workload nor keep a copy of it. */
  whyNotOn(workload: WorkloadId, node: NodeId): string | undefined
  /** The name of the spec that declares a workload. The workloads of one spec are kept apart. */
  specOf?(workload: WorkloadId): string | undefined
  /** The most that a program may use. Undefined if only its node bounds it. */
  limitsOf(workload: WorkloadId): { readonly cpuMilli: number; readonly memoryBytes: number } | undefined
  /** Keeps whoever upgrades a declared workload from doing so again, until its spec changes. */
  haltUpgrades?(workload: WorkloadId, why: string): Promise<void>
  /**
   * Halts in the same way if the workload is declared with another program, for as long as it does not run that one.
   *
   * @param program - The digest of the new program, as in the workload's status.
   * @returns what to tell the caller, if it has halted anything.
   */
  beforeManualUpgrade?(workload: WorkloadId, program: string): Promise<string | undefined>
  /** Whether a revision of the workload's spec has named this program before the first that has migrations. */
  isBeforeMigrations?(workload: WorkloadId, program: string): Promise<boolean>
  /** Undefined unless a spec declares the workload. */
  declaredOf?(workload: WorkloadId): DeclaredWorkload | undefined
  /** Whether the spec of this node drains it. */
  isDrained?(): boolean
  /** Whether some shards of a program are in another cluster, or on their way. Calls between its shards then wait. */
  isSplit?(program: WorkloadId): boolean
  /** The workloads that the spec of this name declares with `count`. */
  countedBy?(spec: string): readonly WorkloadId[] | undefined
  /**
   * The workloads that the name of a spec with `count` stands for, with those that a lower `count` has left behind. Undefined if a workload
   * has this very name.
   */
  workloadsOf?(name: string): readonly WorkloadId[] | undefined
  /** Resolves when the other methods know all that was declared before the call. It needs a majority of the group. */
  sync?(signal: AbortSignal): Promise<void>
  /** Yields now, and whenever the specs may have changed, until the signal aborts. */
  changes?(signal: AbortSignal): AsyncIterable<unknown>
  /** Undefined if the group has no record of a backup with this workload. It needs no majority. */
  lastBackupOf?(workload: WorkloadId): LastBackup | undefined
  /** Whether a machine has had disks that nobody has given up, so that it must not get blank ones without an order. */
  hadDisks?(workload: WorkloadId): boolean
  /** Records that the disks of a machine were deleted or given up. */
  forgetDisks?(workload: WorkloadId): Promise<void>
  /** Records an order to delete disks whose nodes are silent. Each text stands for those of one node. @returns whether it is recorded */
  giveUpDisks?(workload: WorkloadId, disks: readonly string[]): Promise<boolean>
  /** Whether `giveUpDisks` has recorded these. */
  isGivenUp?(workload: WorkloadId, disks: string): boolean
  /** The declared workloads that have lost their state and wait for an order: this one, and the other shards if it is the first. */
  lostOf?(workload: WorkloadId): readonly WorkloadId[]
  /** All workloads that have lost their state, declared or not, or only this one if it has. */
  lost?(only?: WorkloadId): readonly WorkloadId[]
  /** Says why a workload is lost, what is left of it, and which commands let it go on. */
  describeLoss?(workload: WorkloadId): string | undefined
  /** What is declared of a virtual machine: its definition, and what it needs of its node. */
  machineOf?(workload: WorkloadId): DeclaredMachine | undefined
  /**
   * Yields what is declared of a workload's `env` now, and after each change until the signal aborts. Undefined if no spec concerns it.
   *
   * @param source - The hash of the code of the class that asks. A release gives its settings only to its own program.
   */
  envOf?(workload: WorkloadId, signal: AbortSignal, source?: string): AsyncIterable<DeclaredEnv | undefined>
  /** Calls `write`, which gives a key of a tenant a value of so many bytes, unless that would pass the tenant's quota. */
  withinQuota<T>(put: { readonly tenant: string; readonly key: string; readonly bytes: number }, write: () => Promise<T>): Promise<T>
}

/** How many workloads of a spec a refusal names. */
const LISTED_MAX = 20

/** The rules that a node obeys. Until it is given some, there is no tenant and all is allowed. */
export class Rulebook implements NodeRules {
  readonly #opened = Promise.withResolvers<void>()
  readonly #closing: AbortSignal
  #rules: NodeRules | undefined
  /** Aborts when other rules are given. */
  #given = new AbortController()

  constructor(closing: AbortSignal) {
    this.#closing = closing
  }

  /** Call this when the node has started. Its application has this turn of the event loop to give it rules, before any workload runs. */
  open(): void {
    setImmediate(() => this.#opened.resolve())
  }

  obey(rules: NodeRules): void {
    checkObject('rules', rules, 'refresh', 'tenant', 'whyNotOn', 'limitsOf', 'withinQuota')
    this.#rules = rules
    this.#given.abort()
    this.#given = new AbortController()
  }

  async refresh(name: string, signal?: AbortSignal): Promise<void> {
    await unlessAborted(this.#closing, this.#opened.promise)
    await unlessAborted(this.#closing, Promise.resolve(this.#rules?.refresh(name, signal)))
  }

  /** Whether the rules know which machines have had disks. Otherwise each node knows only of its own. */
  get marksDisks(): boolean {
    return this.#rules?.hadDisks !== undefined
  }

  readonly tenant: NodeRules['tenant'] = (name) => this.#rules?.tenant(name)
  readonly whyNotOn: NodeRules['whyNotOn'] = (workload, node) => this.#rules?.whyNotOn(workload, node)
  readonly specOf: NonNullable<NodeRules['specOf']> = (workload) => this.#rules?.specOf?.(workload)
  readonly limitsOf: NodeRules['limitsOf'] = (workload) => this.#rules?.limitsOf(workload)
  readonly haltUpgrades: NonNullable<NodeRules['haltUpgrades']> = async (workload, why) => this.#rules?.haltUpgrades?.(workload, why)
  readonly beforeManualUpgrade: NonNullable<NodeRules['beforeManualUpgrade']> = async (workload, program) =>
    this.#rules?.beforeManualUpgrade?.(workload, program)
  readonly isBeforeMigrations: NonNullable<NodeRules['isBeforeMigrations']> = async (workload, program) =>
    this.#rules?.isBeforeMigrations?.(workload, program) ?? false
  readonly machineOf: NonNullable<NodeRules['machineOf']> = (workload) => this.#rules?.machineOf?.(workload)
  readonly declaredOf: NonNullable<NodeRules['declaredOf']> = (workload) => this.#rules?.declaredOf?.(workload)
  readonly isDrained: NonNullable<NodeRules['isDrained']> = () => this.#rules?.isDrained?.() ?? false
  readonly isSplit: NonNullable<NodeRules['isSplit']> = (program) => this.#rules?.isSplit?.(program) ?? false
  readonly countedBy: NonNullable<NodeRules['countedBy']> = (spec) => this.#rules?.countedBy?.(spec)
  readonly workloadsOf: NonNullable<NodeRules['workloadsOf']> = (name) => this.#rules?.workloadsOf?.(name)
  readonly lastBackupOf: NonNullable<NodeRules['lastBackupOf']> = (workload) => this.#rules?.lastBackupOf?.(workload)
  readonly hadDisks: NonNullable<NodeRules['hadDisks']> = (workload) => this.#rules?.hadDisks?.(workload) ?? false
  readonly forgetDisks: NonNullable<NodeRules['forgetDisks']> = async (workload) => this.#rules?.forgetDisks?.(workload)
  readonly giveUpDisks: NonNullable<NodeRules['giveUpDisks']> = async (workload, disks) =>
    this.#rules?.giveUpDisks?.(workload, disks) ?? false
  readonly isGivenUp: NonNullable<NodeRules['isGivenUp']> = (workload, disks) => this.#rules?.isGivenUp?.(workload, disks) ?? false
  readonly lostOf: NonNullable<NodeRules['lostOf']> = (workload) => this.#rules?.lostOf?.(workload) ?? []
  readonly lost: NonNullable<NodeRules['lost']> = (only) => this.#rules?.lost?.(only) ?? []
  readonly describeLoss: NonNullable<NodeRules['describeLoss']> = (workload) => this.#rules?.describeLoss?.(workload)
  readonly sync: NonNullable<NodeRules['sync']> = async (signal) => this.#rules?.sync?.(signal)
  readonly withinQuota: NodeRules['withinQuota'] = (put, write) => this.#rules?.withinQuota(put, write) ?? write()

  async *envOf(workload: WorkloadId, signal: AbortSignal, source?: string): AsyncIterable<DeclaredEnv | undefined> {
    await unlessAborted(signal, this.#opened.promise)
    yield* this.#rules?.envOf?.(workload, signal, source) ?? [undefined]
  }

  async *changes(signal: AbortSignal): AsyncIterable<unknown> {
    // Repeats whenever the node is given other rules, until the signal aborts.
    for (let given = this.#given; ; given = this.#given) {
      using until = new LinkedAbort(signal, given.signal)
      try {
        yield* this.#rules?.changes?.(until.signal) ?? []
        await unlessAborted(until.signal, Promise.withResolvers<void>().promise)
      } catch (error) {
        if (signal.aborted || !given.signal.aborted) throw error
      }
    }
  }

  /** Why a name does not do where one workload is needed, if it is that of a spec. */
  whyNotOne(name: string): string | undefined {
    const workloads = this.workloadsOf(name)
    if (workloads === undefined) return undefined
    const more = workloads.length > LISTED_MAX ? ` and ${workloads.length - LISTED_MAX} more` : ''
    return `${name} is a spec, and this takes one workload: name one of ${workloads.slice(0, LISTED_MAX).join(', ')}${more}`
  }

  /** Why a machine may not be on a bridge, whichever node offers that. */
  whyNoBridge(workload: WorkloadId, bridge: string): string | undefined {
    return whyNotForTenant(bridge, this.tenantOf(workload))
  }

  tenantOf(workload: WorkloadId): TenantRules | undefined {
    return this.tenant(workload.slice(0, Math.max(0, workload.indexOf('/'))))
  }
}

/** Names the newest backup of a workload, as part of a sentence. A tenant may read that, and is not to learn the paths of a node. */
export function backupInWords(workload: WorkloadId, backup: LastBackup | undefined): string {
  if (backup === undefined) return `no backup is known to have ${workload}`
  const { damage, node, place, time } = backup
  const where = workload.includes('/') ? '' : `, written by ${node} to ${place}`
  const instead = damage?.next === undefined ? 'no sound one before it' : `named that of ${damage.next} instead`
  return `the newest backup with ${workload} is of ${time}${where}${damage ? `, but a restore has found it damaged, and ${instead}` : ''}`
}

/** The refusal of a spec's name, for a reason that `whyNotOne` has given. */
export const specNameError = (workload: string, why: string): DwcpError =>
  new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', why, { details: { workload, isSpec: true } })

/**
 * Calls a workload for a tenant, or for the fleet's own user if there is none. A name that is not the tenant's gets the error of a missing
 * one, which then says nothing of the fleet.
 *
 * @throws `ERR_CORE_UNKNOWN_WORKLOAD`, and the errors of `call`.
 */
export async function callAsTenant<T>(tenant: string | undefined, workload: WorkloadId, call: () => Promise<T>): Promise<T> {
  checkString('workload', workload)
  checkFunction('call', call)
  if (tenant === undefined) return call()
  const missing = (): Error =>
    new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', `there is no workload ${workload}`, { details: { workload, reason: 'missing' } })
  if (!workload.startsWith(`${tenant}/`)) throw missing()
  // The refusal of a spec's name lists only the tenant's own workloads.
  const isMissing = (error: unknown): boolean => isDwcpError(error, 'ERR_CORE_UNKNOWN_WORKLOAD') && error.details['isSpec'] !== true
  return call().catch((error: unknown) => Promise.reject(isMissing(error) ? missing() : error))
}

/** Says why a machine may not be on its bridge, whichever node offers that. */
export function whyNotForTenant(
  bridge: string | undefined,
  tenant: { readonly name: string; readonly bridges?: readonly string[] | undefined } | undefined,
): string | undefined {
  if (bridge === undefined || tenant === undefined || tenant.bridges?.includes(bridge)) return undefined
  return `the spec of the tenant ${tenant.name} has no ${bridge} in "bridges"`
}
