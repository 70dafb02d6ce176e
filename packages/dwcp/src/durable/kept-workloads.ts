import { messageOf, sleep, sleepUntilAborted, unlessAborted } from '@dwcp/base'
import { DwcpError, encodeEnding, type Grant, type HostedWorkload, isDwcpError, type WorkloadId } from '@dwcp/interface'
import type { DurableArrivalTarget } from '@dwcp/migration'
import type { CopyStore, DurableStore, Keepers, KeepersOptions, KeptHostedWorkload, Replica, StateDisk } from '@dwcp/migration/durable'
import { RETRY_MS } from '../limits.js'
import type { ReportedProblem } from '../workloads/health-types.js'
import { durableArrival } from './durable-arrival.js'
import type { DurableParts } from './durable-parts.js'
import { isKept, keepingOf } from './keeping.js'
import { needsIn } from './settings.js'

/** How often a keeper looks whether it could still boot its copies. */
const INSPECT_MS = 2_000

/** What these workloads share with the durable programs of their node. */
interface Shared {
  readonly programs: DurableStore
  readonly failures: Map<WorkloadId, unknown>
  readonly closing: AbortSignal
  keepers(): Keepers | undefined
  inTurn<T>(id: WorkloadId, task: () => Promise<T>): Promise<T>
}

/**
 * The workloads that are durable by their disks, which are virtual machines. They are in the node's table as any other that outlives its
 * node, and this gives them to the keepers.
 */
export class KeptWorkloads implements AsyncDisposable {
  /** The copies of programs and of machines, as the keepers see them. A name has one of either. */
  readonly store: KeepersOptions['store']
  /** The copies that this node keeps for others, and could not boot as they run now. They stay, and are written as before. */
  problems: readonly ReportedProblem[] = []
  readonly #parts: DurableParts
  readonly #shared: Shared
  readonly #led = new Map<WorkloadId, { readonly workload: KeptHostedWorkload; readonly grant: Grant }>()
  #copies: CopyStore | undefined
  #watch: Disposable | undefined

  constructor(parts: DurableParts, shared: Shared) {
    this.#parts = parts
    this.#shared = shared
    const { programs } = shared
    this.store = {
      list: (only) => [...programs.list(only), ...(this.#copies?.list() ?? [])],
      find: async (id) => (await programs.find(id)) ?? this.#copies?.find(id),
      disk: (id) => ({
        append: (records) => (this.#copies && this.has(id) ? this.#copies : programs).disk(id).append(records),
        checkpoint: (...written) => this.#checkpoint(id, ...written),
      }),
      remove: (id) => programs.remove(id).then(() => this.retire(id)),
    }
  }

  async open(): Promise<void> {
    const { clock, group, kinds, transport } = this.#parts
    this.#copies = group && (await kinds.drivers.map(keepingOf).find(Boolean)?.open({ transport, clock }))
  }

  /** Call this when the group has answered. From then on, a workload that belongs to another node is stopped. */
  follow(): void {
    this.#watch = this.#parts.group?.ownership.watchDurable((id) => this.#releaseIfLost(id))
    for (const id of this.#parts.table.names()) this.#releaseIfLost(id)
    if (this.#copies !== undefined) void this.#inspect(this.#copies)
  }

  /** Whether this node has a copy of such a workload. */
  has(id: WorkloadId): boolean {
    return this.#copies?.list().some((each) => each.id === id) === true
  }

  /** Undefined unless the workload runs here with its keepers. */
  replica(id: WorkloadId): Replica | undefined {
    return this.#led.get(id)?.workload.replica
  }

  /** Makes ordinary disks of this node's copy. */
  async retire(id: WorkloadId): Promise<void> {
    await this.#copies?.retire(id, this.#parts.ownership.known(id)?.owner === this.#parts.self)
  }

  /** Starts a workload that is off or new. Resolves when its copies are made. */
  async begin(id: WorkloadId, make: () => Promise<HostedWorkload>): Promise<void> {
    const { clock, ownership } = this.#parts
    const { closing, programs } = this.#shared
    await this.#shared.inTurn(id, async () => {
      if ((await ownership.current(id))?.ended !== undefined) await programs.remove(id).then(() => this.retire(id))
      const workload = await make()
      let created: Grant | undefined
      try {
        created = await ownership.create(id, { durable: true })
        // An active workload of which no node has a copy could be neither booted nor given up.
        if (isKept(workload)) await this.#require().own(workload, created.epoch)
        await this.#run(workload, await ownership.activate(created))
      } catch (error) {
        await workload.close()
        // Otherwise the keepers would boot it again and again.
        const end = (grant: Grant): Promise<boolean> =>
          unlessAborted(closing, ownership.end(grant, encodeEnding('not-started', messageOf(error)))).then(
            () => true,
            (cause: unknown) => !(isDwcpError(cause) && cause.retryable),
          )
        while (created !== undefined && !(await end(created))) await sleep(clock, RETRY_MS, closing)
        throw error
      }
    })
    await this.#shared.keepers()?.copied(id)
  }

  /** Goes on with the workload that has outlived an earlier process, or else boots this node's copy. Call this in its turn. */
  async resume(grant: Grant): Promise<void> {
    const { onChange, room, table } = this.#parts
    const { workload: id } = grant
    let workload = table.find(id)
    onChange(id)
    try {
      if (workload !== undefined) return await this.#lead(workload, grant, workload.resume.bind(workload))
      room.restore(id, needsIn((await this.#require().find(id))?.settings))
      workload = await this.#require().boot(id)
      await this.#run(workload, grant)
    } catch (error) {
      if (this.#shared.closing.aborted) await workload?.detach?.()
      else await workload?.close()
      this.#shared.closing.throwIfAborted()
      this.#shared.failures.set(id, error)
      throw error
    }
  }

  /** The target of an incoming migration. The copy that this node keeps stays whole beside it, until the workload runs here. */
  async target(source: Grant, kind: string, onOver: () => void): Promise<DurableArrivalTarget> {
    const { workload: id } = source
    try {
      await this.#require().setAside(id)
    } catch (error) {
      onOver()
      throw error
    }
    return durableArrival(
      {
        ...this.#parts,
        target: this.#parts.kinds.require(kind).target(),
        isOwnerOverdue: () => this.#shared.keepers()?.isOwnerOverdue(id) ?? false,
        run: (workload, grant) =>
          this.#lead(workload, grant, async () => this.#parts.table.add(workload, grant)).catch(async (error: unknown) => {
            await workload.release(grant)
            throw error
          }),
        onOver,
      },
      source,
    )
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#watch?.[Symbol.dispose]()
    await this.#copies?.[Symbol.asyncDispose]()
  }

  async #inspect(copies: CopyStore): Promise<void> {
    const { clock, ownership, self } = this.#parts
    const { closing } = this.#shared
    while (!closing.aborted) {
      const problems: ReportedProblem[] = []
      for (const { id } of copies.list()) {
        const { ended, keepers, owner } = ownership.known(id) ?? {}
        const why = ended === undefined && owner !== self && keepers?.includes(self) ? await copies.whyUnfit(id) : undefined
        if (why !== undefined) problems.push({ kind: 'copy', workload: id, message: `this keeper may not be able to boot ${id}: ${why}` })
      }
      this.problems = problems
      await sleepUntilAborted(clock, INSPECT_MS, closing)
    }
  }

  #run(workload: HostedWorkload, grant: Grant): Promise<void> {
    return this.#lead(workload, grant, async () => {
      await workload.start(grant)
      this.#parts.table.add(workload, grant)
    })
  }

  async #lead(workload: HostedWorkload, grant: Grant, start: () => Promise<void>): Promise<void> {
    const { id } = workload
    const { closing, failures } = this.#shared
    const keepers = this.#shared.keepers()
    if (!isKept(workload) || keepers === undefined) throw new DwcpError('ERR_CORE_UNSUPPORTED', `${id} cannot have keepers on this node`)
    await this.#require().own(workload, grant.epoch)
    closing.throwIfAborted()
    await start()
    failures.delete(id)
    this.#led.set(id, { workload, grant })
    void workload.finished.then((end) => {
      if (this.#led.get(id)?.workload === workload) this.#led.delete(id)
      if (end.kind === 'failed') failures.set(id, end.error)
    })
    keepers.lead(workload.replica, grant)
    workload.replica.open()
    this.#releaseIfLost(id)
  }

  /** One that has outlived an earlier process has no grant yet. It stays while the workload is active on this node. */
  #releaseIfLost(id: WorkloadId): void {
    const { logger, ownership, self, table } = this.#parts
    const workload = table.find(id)
    const now = ownership.known(id)
    const held = this.#led.get(id)?.grant
    if (now?.ended === undefined && now?.owner !== self) this.#shared.failures.delete(id)
    if (workload === undefined || !isKept(workload)) return
    const isOwn = now?.owner === self && now.active && now.ended === undefined && now.keepers !== undefined
    if (held === undefined ? isOwn : now === undefined || now.epoch <= held.epoch) return
    const leave = (): Promise<void> => (now === undefined || now.ended !== undefined ? workload.close() : workload.release(now))
    this.#shared.inTurn(id, leave).catch((error: unknown) => {
      if (!this.#shared.closing.aborted) logger.error({ workload: id, error }, 'a workload that has left could not be freed')
    })
  }

  /** The first byte of a checkpoint says which store it is for. */
  async #checkpoint(id: WorkloadId, ...[bytes, ...rest]: Parameters<StateDisk['checkpoint']>): Promise<void> {
    const { ownership, peers } = this.#parts
    const { programs } = this.#shared
    const pieces = bytes[Symbol.asyncIterator]()
    const first = await pieces.next()
    async function* all(): AsyncGenerator<Uint8Array> {
      if (first.done) return
      try {
        yield first.value
        yield* { [Symbol.asyncIterator]: () => pieces }
      } finally {
        await pieces.return?.()
      }
    }
    if (first.done || !this.#copies?.takes(first.value[0])) {
      if (this.has(id)) await this.retire(id)
      return programs.disk(id).checkpoint(all(), ...rest)
    }
    if (peers.isUntrusted(ownership.known(id)?.owner ?? ''))
      throw new DwcpError('ERR_CORE_DENIED', `the owner of ${id} is not in the trusted domain`)
    if ((await programs.find(id)) !== undefined) await programs.remove(id)
    return this.#copies.disk(id).checkpoint(all(), ...rest)
  }

  #require(): CopyStore {
    if (this.#copies !== undefined) return this.#copies
    throw new DwcpError('ERR_CORE_NO_GROUP', `a durable machine needs a group, and node ${this.#parts.self} is a member of none`)
  }
}
