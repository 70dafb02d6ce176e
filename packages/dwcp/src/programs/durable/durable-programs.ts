import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { openWal } from '@dwcp/acp'
import {
  type CopyCheck,
  type CopyVerdict,
  type DurableStart,
  DwcpError,
  type HostedWorkload,
  type HostingTarget,
  type ReplicaStore,
  type StateDisk,
  type StoredBytes,
  type StoredWorkload,
  type WorkloadId,
  type WorkloadImage,
  type WorkloadSpec,
} from '@dwcp/interface'
import type { WasmDriverOptions } from '@dwcp/wasm'
import {
  type CheckpointSummary,
  type DurableStore,
  type DurableWorkload,
  openDurableStore,
  programDigest,
} from '@dwcp/wasm/internal/durable'
import { moduleTraits } from '@dwcp/wasm/internal/host'
import type { DurableParts, LifeCycleHooks } from '../../durable/durable-parts.js'
import type { DurableWorkloads } from '../../durable/durable-workloads.js'
import { kindInWords, PROGRAM_KIND } from '../../kinds/kind-names.js'
import { ForeignArrival } from '../../workloads/handed-over.js'
import { traitsOf } from '../../workloads/owned-programs.js'
import { requireNotStopped } from '../../workloads/stopped.js'
import { isLaterShard } from '../calls/shards.js'
import { logUpgrade, type UpgradeOutcome, withWarning } from '../calls/upgrade-reports.js'
import { programOf } from '../driver.js'
import { type FormerState, FormerStates } from './former-states.js'
import { Holds } from './holds.js'
import { isRepeated, repeatNote, returnWarning } from './repeated-upgrades.js'

export interface ProgramStoreParts extends DurableParts {
  readonly wasm: WasmDriverOptions | undefined
}

/** Opens the store in `durable` of the data directory. */
export async function openProgramStore({ dataDirectory, logger, queue, rules, wasm }: ProgramStoreParts): Promise<DurableStore> {
  const directory = join(dataDirectory, 'durable')
  const wal = await openWal(join(directory, 'wal'), { shortRecords: true })
  const sleepsAtOnce = (id: WorkloadId): boolean => rules.declaredOf(id)?.isOneOfMany === true
  return openDurableStore(directory, { logger, limitsOf: rules.limitsOf, sleepsAtOnce, ...wasm, wal, wakes: queue, waitsForOpen: true })
}

/** The copies of durable programs, and what only programs can be told: upgrades, reverts and hand-overs between clusters. */
export class DurablePrograms implements ReplicaStore, LifeCycleHooks {
  readonly kind: string = PROGRAM_KIND
  readonly holds: Holds
  readonly formerStates: FormerStates
  readonly #parts: ProgramStoreParts
  readonly #store: DurableStore
  readonly #life: DurableWorkloads

  /** @param lifeOf - Makes the life cycle, whose hooks this object is. */
  constructor(parts: ProgramStoreParts, store: DurableStore, lifeOf: (hooks: LifeCycleHooks) => DurableWorkloads) {
    this.#parts = parts
    this.#store = store
    this.#life = lifeOf(this)
    this.holds = new Holds(parts, this.#life.closing)
    const loaded = (id: WorkloadId): DurableWorkload | undefined => this.get(id)
    this.formerStates = new FormerStates({ ...parts, loaded, settled: (id) => (this.#life.busy(id) ? undefined : loaded(id)) })
  }

  get life(): DurableWorkloads {
    return this.#life
  }

  list(only?: WorkloadId): readonly StoredWorkload[] {
    return this.#store.list(only)
  }

  find(id: WorkloadId): Promise<StoredWorkload | undefined> {
    return this.#store.find(id)
  }

  async findModule(sha256: string): Promise<Uint8Array | undefined> {
    return this.#store.findModule?.(sha256)
  }

  disk(id: WorkloadId): StateDisk {
    return this.#store.disk(id)
  }

  /** A checkpoint begins with the length of a frame, which is below 512 MiB. The store itself refuses one that is empty. */
  takes(firstByte = 0): boolean {
    return firstByte < 32
  }

  async create(spec: WorkloadSpec, start: DurableStart): Promise<HostedWorkload> {
    const { id, image } = spec
    const arrival = arrivalOf(spec)
    const program = spec['isCheckpoint'] === true && image ? { checkpoint: image } : await programOf(spec, this.#parts.wasm)
    const first = { id, settings: start.settings, epoch: await start.claim(), ...(arrival && { life: arrival.life }) }
    await arrival?.hold()
    const workload = await ('checkpoint' in program
      ? this.#store.restore(program.checkpoint.stream(), { ...first, path: program.checkpoint.path })
      : this.#store.create({ ...program, ...first }))
    return arrival === undefined ? workload : this.#stoppedIfHeld(workload, first.epoch)
  }

  async boot(id: WorkloadId, epoch: number, options?: { readonly lacksAnswers?: boolean }): Promise<HostedWorkload> {
    return this.#stoppedIfHeld(await this.#store.recover(id, epoch, options), epoch)
  }

  async target(id: WorkloadId): Promise<HostingTarget> {
    const { group, self } = this.#parts
    return this.#store.target({ isKeeper: group?.ownership.known(id)?.keepers?.includes(self) === true })
  }

  async retire(id: WorkloadId): Promise<void> {
    await this.#store.remove(id)
    if (this.#parts.ownership.known(id)?.ended !== undefined) await this.formerStates.forget(id)
  }

  copy(id: WorkloadId, sink: (bytes: StoredBytes) => Promise<void>, signal?: AbortSignal): Promise<void> {
    return this.require(id).copy(sink, signal)
  }

  async verify(id: WorkloadId, check: CopyCheck): Promise<CopyVerdict> {
    return (await this.#store.verify?.(id, check)) ?? {}
  }

  async markDamaged(id: WorkloadId, damage: string): Promise<void> {
    this.#store.markDamaged?.(id, damage)
  }

  async requireName(spec: WorkloadSpec): Promise<void> {
    const { id } = spec
    if (arrivalOf(spec) === undefined && (await this.holds.read(id)) !== undefined)
      throw new DwcpError('ERR_CORE_HANDED_OVER', `${id} is handed over between clusters; dwcp delete ${id} frees its name here`)
  }

  isHeld(workload: HostedWorkload): boolean {
    return this.holds.has(workload)
  }

  review(id: WorkloadId): void {
    this.formerStates.review(id, this.#life.closing)
  }

  /** Undefined unless a program of that name is loaded. */
  get(id: WorkloadId): DurableWorkload | undefined {
    const { loaded } = this.#life
    const isProgram = (workload: HostedWorkload | undefined): workload is DurableWorkload =>
      workload !== undefined && loaded.kindOf(id) === PROGRAM_KIND
    const workload: HostedWorkload | undefined = loaded.get(id)
    return isProgram(workload) ? workload : undefined
  }

  /** @throws why the workload is not loaded, or `ERR_CORE_UNSUPPORTED` if it is no program */
  require(id: WorkloadId): DurableWorkload {
    const { loaded } = this.#life
    const workload = this.get(id)
    if (workload !== undefined) return workload
    loaded.require(id)
    const message = `this is for programs, and ${id} is a ${kindInWords(loaded.kindOf(id) ?? '')}`
    throw new DwcpError('ERR_CORE_UNSUPPORTED', message, { details: { workload: id } })
  }

  /** Restores a checkpoint without an owner and without running it. The turn keeps the keepers from deleting its files meanwhile. */
  rehearse(checkpoint: AsyncIterable<Uint8Array>): Promise<CheckpointSummary> {
    const id = randomUUID()
    return this.#life.inTurn(id, () => this.#store.rehearse(checkpoint, id))
  }

  /** Lets a program go on from the checkpoint of a backup. @throws `ERR_OWNERSHIP_EPOCH` unless it has this epoch */
  async restore(id: WorkloadId, epoch: number, checkpoint: WorkloadImage): Promise<void> {
    const { logger, table } = this.#parts
    await this.#life.busy(id)
    if (this.#life.owned(id)?.epoch !== epoch) throw new DwcpError('ERR_OWNERSHIP_EPOCH', `${id} has moved or begun anew meanwhile`)
    const bytes = { filePath: checkpoint.path, [Symbol.asyncIterator]: () => checkpoint.stream()[Symbol.asyncIterator]() }
    await this.require(id).revert(() => bytes, { isFromBackup: true })
    table.changed(id)
    logger.warn({ workload: id }, 'the state of the workload was replaced by that of a backup')
    // A revert must not undo the restore in passing.
    await this.formerStates.forget(id)
  }

  /**
   * Does nothing if the program is declared and runs already, and never runs `upgraded` twice for one build. That is decided in the turn,
   * since the same order may be under way.
   */
  upgrade(id: WorkloadId, module: Uint8Array, isDeclared: boolean): Promise<UpgradeOutcome> {
    const { logger, queue, rules, table } = this.#parts
    const upgrade = async (): Promise<UpgradeOutcome> => {
      const workload = this.require(id)
      const program = programDigest(module)
      if (isDeclared && workload.program === program) return {}
      requireNotStopped(workload)
      using _upgrading = table.mark(id, 'upgrading')
      const note = isDeclared ? undefined : await rules.beforeManualUpgrade(id, program)
      const interruptible = rules.declaredOf(id)?.healthMethod
      if (isRepeated(workload, module)) {
        // Objects that sleep may have been left behind, and any upgrade revives a program that has failed.
        if (traitsOf(workload).sleeps) await this.formerStates.upgrade(workload, module, { isRepeated: true })
        else if (workload.durableStats().state === 'failed') await workload.revive()
        table.changed(id)
        return { isRepeated: true, note: [repeatNote(id), note].filter(Boolean).join('; ') }
      }
      const past = await this.#pastOf(workload, module)
      const warning = returnWarning(workload, module, past.formerProgram)
      const report = await this.formerStates.upgrade(this.require(id), module, { ...past, interruptible })
      const outcome = withWarning({ report, note }, warning)
      table.changed(id)
      logUpgrade(logger, id, outcome.report)
      return outcome
    }
    // The refusal of a later shard would leave the class with two programs meanwhile.
    const isRepeatable = isDeclared && !isLaterShard(id) && rules.declaredOf(id) !== undefined
    return this.#life.inTurn(id, () => queue.change(id, upgrade, { isRepeatable, signal: this.#life.closing }))
  }

  /** Says what `upgrade` would do, by trying it on a copy of the state. */
  async tryUpgrade(id: WorkloadId, module: Uint8Array): Promise<UpgradeOutcome> {
    const workload = this.require(id)
    requireNotStopped(workload)
    if (isRepeated(workload, module)) return { isRepeated: true, note: repeatNote(id) }
    this.formerStates.requireAbleNodes(workload, programDigest(module))
    this.formerStates.requireAbleKeepers(workload)
    const past = await this.#pastOf(workload, module)
    const warning = returnWarning(workload, module, past.formerProgram)
    return withWarning({ report: await workload.tryUpgrade(module, past) }, warning)
  }

  /** What this node knows of the programs that a workload has had, beyond what its state says. */
  async #pastOf(workload: DurableWorkload, next: Uint8Array): Promise<{ formerProgram: string | undefined; isEarlierRevision: boolean }> {
    const losesList = traitsOf(workload).migrations !== undefined && moduleTraits(next).migrations === undefined
    const isEarlierRevision = losesList && (await this.#parts.rules.isBeforeMigrations(workload.id, programDigest(next)))
    return { formerProgram: this.formerStates.formerProgramOf(workload), isEarlierRevision }
  }

  /** The state to which `revert` would return. @throws `ERR_CORE_NO_FORMER_STATE`, `ERR_CORE_UNSUPPORTED` */
  formerState(id: WorkloadId): FormerState & { readonly path: string } {
    const state = this.formerStates.require(this.require(id))
    this.formerStates.requireAbleNodes(this.require(id), state.formerProgram)
    return state
  }

  async revert(id: WorkloadId): Promise<void> {
    const { logger, rules, table } = this.#parts
    await this.#life.inTurn(id, async () => {
      requireNotStopped(this.get(id))
      const state = this.formerState(id)
      await rules.haltUpgrades(id, `${id} was reverted to its state from before this program`)
      using _upgrading = table.mark(id, 'upgrading')
      await this.formerStates.revert(this.require(id), state)
      logger.warn(
        { workload: id, to: new Date(state.savedMs).toISOString() },
        'the workload was reverted to its state from before an upgrade',
      )
    })
    table.changed(id)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.formerStates[Symbol.dispose]()
    await this.#store.close()
  }

  async #stoppedIfHeld(workload: DurableWorkload, epoch: number): Promise<DurableWorkload> {
    try {
      await this.holds.stopIfHeld(workload)
      return workload
    } catch (error) {
      await workload.release({ workload: workload.id, owner: this.#parts.self, epoch, active: true })
      throw error
    }
  }
}

const arrivalOf = ({ arrival }: WorkloadSpec): ForeignArrival | undefined => (arrival instanceof ForeignArrival ? arrival : undefined)
