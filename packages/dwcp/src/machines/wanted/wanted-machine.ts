import { LinkedAbort, messageOf, SerialQueue, sleepUntilAborted, unlessAborted } from '@dwcp/base'
import {
  DwcpError,
  decodeEnding,
  encodeEnding,
  type HostedWorkload,
  isDwcpError,
  type NodeId,
  type WorkloadId,
} from '@dwcp/interface/internal'
import { asAsked } from '../../fleet/room.js'
import type { ShownState, StoredMachine } from '../local-disks.js'
import { type Order, orderIn } from '../wanted-note.js'
import { GuestSteps } from './guest-steps.js'
import { type Action, type Actual, isOwn, nextStep, type Progress, type Step } from './next-step.js'
import type { StartedParts, WantedParts } from './wanted-parts.js'

/** How long a machine gets to shut down. It is what systemd gives a service. */
export const SHUTDOWN_MS = 90_000
const FIRST_RETRY_MS = 500
const LONGEST_RETRY_MS = 60_000
/** A step that has failed so often in a row is a problem. */
const LASTING_FAILURES = 3
const UNTOUCHED = { elapsedMs: 0, pressedAgoMs: undefined, isDeaf: false, hasKilled: false, hasResumed: false, secretsInMs: undefined }
const ACTIVITIES = { stop: 'stopping', reboot: 'rebooting', upgrade: 'upgrading', grow: undefined } as const
const UNDONE = { stop: 'has not stopped', reboot: 'has not rebooted', upgrade: 'has not booted its new version', grow: 'has not grown' }

interface Failure {
  readonly count: number
  readonly retryAtMs: number
  /** The rest of a sentence that begins with the machine's name. */
  readonly problem: string
}

/** Takes the steps that `nextStep` gives for one machine, until nothing is left to do. */
export class WantedMachine {
  /** What the record of its disks says. Absent until a machine that was found at the node's start has been looked at. */
  shown: ShownState | undefined
  /** Present while it is on. */
  guest: GuestSteps | undefined
  /** Set while the caller of an upgrade writes the new version. */
  isPreparing = false
  readonly #id: WorkloadId
  readonly #parts: WantedParts & StartedParts & { readonly onIdle: () => void }
  readonly #turns = new SerialQueue()
  /** The identity of the disks that were found at the node's start. */
  #inherited: string | undefined
  /** What ran then. */
  readonly #survivor: HostedWorkload | undefined
  #order: Order | undefined
  #caller: PromiseWithResolvers<unknown> | undefined
  /** How many orders wait for their turn. */
  #givers = 0
  #marks: readonly Disposable[] = []
  #failure: Failure | undefined
  #secretsFailure: Failure | undefined
  /** Present while steps are taken. It aborts at each change. */
  #wake: AbortController | undefined
  /** Aborts for a stop, which must not wait for the store of secrets. */
  #hurry = new AbortController()

  constructor(id: WorkloadId, parts: WantedParts & StartedParts & { readonly onIdle: () => void }, inherited?: string) {
    this.#id = id
    this.#parts = parts
    this.#inherited = inherited
    this.#survivor = inherited === undefined ? undefined : parts.table.find(id)
    this.shown = inherited === undefined ? {} : undefined
  }

  /** The order that is being carried out. */
  get order(): Order | undefined {
    return this.#order
  }

  /** Whether an earlier process has run it, and this one is to start it again. */
  get isWaitingToStart(): boolean {
    return this.#inherited !== undefined && this.guest === undefined && this.shown?.isPending === true
  }

  get problems(): readonly string[] {
    return [this.#failure, this.#secretsFailure].flatMap((one) => (one && one.count >= LASTING_FAILURES ? [one.problem] : []))
  }

  /** Call this when anything about the machine may have changed. */
  review(): void {
    // A run may be over before the next turn sees it.
    const found = this.#parts.table.find(this.#id)
    if (found !== undefined && found !== this.#survivor && !found.isOff) this.#inherited = undefined
    if (this.#wake === undefined) void this.#follow()
    else this.#wake.abort()
  }

  /**
   * Stores an order in the place of the present one. `check` is asked first, between two steps.
   *
   * @param isPreparing - Lets the first step wait for `prepared`.
   * @returns `done`, which is absent if the machine is off, and whether its disks are here
   */
  give(
    order: Order,
    check: () => void,
    isPreparing = false,
  ): Promise<{ readonly done: Promise<unknown> | undefined; readonly isStored: boolean }> {
    if (order.to === 'stop') this.#hurry.abort()
    this.#givers++
    const given = this.#turns.run(async () => {
      const guest = this.#notice()
      check()
      const isStored = await this.#store(order)
      const joined = order.to === 'stop' && this.#order?.to === 'stop' ? this.#caller : undefined
      if (joined === undefined) this.#answer(this.#interruption(order.to === 'stop' ? 'was stopped' : 'has got another order'))
      this.isPreparing ||= isPreparing
      this.#inherited = undefined
      this.#failure = undefined
      if (guest === undefined) return { done: undefined, isStored }
      if (guest.secretsAtMs !== undefined) guest.expectSecrets(0)
      guest.beginAnew()
      this.#show(order)
      this.#caller = Promise.withResolvers<unknown>()
      // Its caller may be gone by then.
      this.#caller.promise.then(joined?.resolve, joined?.reject ?? (() => undefined))
      return { done: this.#caller.promise, isStored }
    })
    return given.finally(() => {
      this.#givers--
      this.review()
    })
  }

  prepared(): void {
    this.isPreparing = false
    this.review()
  }

  /** Takes an order back, unless it is over or another one has taken its place. */
  withdraw(done: Promise<unknown>): Promise<void> {
    const withdrawn = this.#turns.run(async () => {
      const order = this.#order
      if (order === undefined || this.#caller?.promise !== done) return
      if (order.to !== 'reboot' || !this.guest?.hasPressed) return this.#finish(undefined)
      const rest = { ...order, isWithdrawn: true }
      await this.#store(rest)
      this.#show(rest)
    })
    return withdrawn.finally(() => this.review())
  }

  async #follow(): Promise<void> {
    const { clock, closing, onIdle } = this.#parts
    // Repeats until a step says that nothing is left to do, and nothing has changed meanwhile.
    while (!closing.aborted) {
      const wake = new AbortController()
      this.#wake = wake
      const waitMs = await this.#turns.run(() => this.#turn())
      if (wake.signal.aborted || waitMs === 0) continue
      if (waitMs === undefined) break
      using until = new LinkedAbort(wake.signal, closing)
      await sleepUntilAborted(clock, waitMs, until.signal)
    }
    this.#wake = undefined
    if (closing.aborted) this.#show(undefined)
    if (this.guest === undefined && !this.shown?.isPending && this.#inherited === undefined && this.#givers === 0) onIdle()
  }

  /** Takes one step. @returns when the next is due at the latest */
  async #turn(): Promise<number | undefined> {
    const { clock, closing, disks, self } = this.#parts
    let step: Step | undefined
    try {
      closing.throwIfAborted()
      const guest = this.#notice()
      const isBusy = this.#isBusy()
      // Reading would lengthen the pause of a move. A stop goes on though its note cannot be read.
      const stored = isBusy
        ? undefined
        : await disks.local.stored(this.#id).catch((error) => (this.#order ? undefined : Promise.reject(error)))
      const order = guest?.unstored ? guest.unstored.order : stored ? orderIn(stored.note, stored.disks, self) : this.#order
      if (guest !== undefined) this.#show(order)
      const seen = {
        guest: await guest?.look(isBusy ? undefined : order),
        isSuperseded: guest === undefined && stored !== undefined && (await this.#isSuperseded(stored)),
      }
      const actual = { ...this.#actual(stored), ...seen, isBusy }
      const isSimplyOn = guest !== undefined && order === undefined && isOwn(actual.last)
      if (!isBusy && (isSimplyOn || stored?.disks.identity !== this.#inherited)) this.#inherited = undefined
      const progress: Progress = { ...(guest?.progress() ?? UNTOUCHED), isInherited: this.#inherited !== undefined }
      step = nextStep({ isStopped: false, ...stored?.note, order }, actual, progress)
      if (!isBusy) await this.#publish(step, stored)
      const retryInMs = (this.#failure?.retryAtMs ?? 0) - clock.monotonicMs()
      if (step.action !== undefined && retryInMs > 0) return retryInMs
      if (step.action !== undefined) await this.#take(step.action, stored)
      if (!isBusy) this.#failure = undefined
      return step.action === undefined ? step.waitMs : 0
    } catch (error) {
      return closing.aborted ? undefined : this.#fail(error, step?.action)
    }
  }

  /** Follows the machine from one run to the next. */
  #notice(): GuestSteps | undefined {
    const { ownership, self, table } = this.#parts
    const found = table.find(this.#id)
    const workload = found?.isOff ? undefined : found
    if (workload === this.guest?.workload) return this.guest
    const isStopped = this.#order?.to === 'stop' && ownership.known(this.#id)?.owner === self
    this.#answer(isStopped ? undefined : this.#interruption('has ended or moved'), this.guest?.isClean)
    this.#show(undefined)
    this.#failure = undefined
    this.#secretsFailure = undefined
    this.guest = workload && new GuestSteps(workload, this.#parts, () => this.review())
    return this.guest
  }

  #isBusy(): boolean {
    const { disks, migrator, names, table } = this.#parts
    const id = this.#id
    if (migrator.phase(id) !== undefined || disks.local.moving.has(id)) return true
    if (this.guest !== undefined) return this.isPreparing && this.#order?.to !== 'stop'
    return table.has(id) || names.isStarting(id) || migrator.arrival(id) !== undefined
  }

  #actual(stored: StoredMachine | undefined): Omit<Actual, 'guest' | 'isBusy' | 'isSuperseded'> {
    const { disks, isInformed, ownership, room, rules, self } = this.#parts
    const id = this.#id
    const grant = ownership.known(id)
    const { run } = stored?.note ?? {}
    const { all } = disks.heardOf(id)
    return {
      last: grant && {
        isHere: grant.owner === self,
        cause: grant.ended === undefined ? undefined : decodeEnding(grant.ended).cause,
      },
      wasCutOff: stored?.disks.wasCutOff === true,
      wasBeingStopped: run !== undefined && grant?.keepers !== undefined && all.some((one) => one.node !== self && one.stoppingRun === run),
      isDeclared: rules.declaredOf(id) !== undefined,
      mayStart: isInformed(this.#inherited !== undefined) && !room.isDraining,
    }
  }

  async #isSuperseded({ disks: { sizeBytes, standing } }: StoredMachine): Promise<boolean> {
    const { disks, names, self, view } = this.#parts
    if (sizeBytes > 0) return standing !== 'own' || !disks.heardOf(this.#id).newest.some(({ node }) => node === self)
    // What a node has published before its power cut may be out of date, so it is asked.
    const holder = view.holders(this.#id).length > 0 ? await names.find(this.#id) : undefined
    return holder !== undefined && view.isAlive(holder.node)
  }

  async #take(action: Action, stored: StoredMachine | undefined): Promise<unknown> {
    const { guest } = this
    if (action === 'note-start' || action === 'note-started')
      return this.#parts.disks.local.amend(this.#id, () => ({ isToStart: action === 'note-start' || undefined }))
    if (guest === undefined) return stored && this.#takeWhileOff(action, stored)
    if (action === 'press' || action === 'kill' || action === 'resume') return guest[action]()
    if (action === 'hold') return guest.tell('guest.hold')
    if (action === 'note-stop') return this.#store({ to: 'stop', by: 'order', timeoutMs: SHUTDOWN_MS }).then(() => guest.beginAnew())
    if (action === 'give-secrets') return this.#giveSecrets(guest)
    if (action === 'end') return this.#end(guest)
    if (action === 'grow') return this.#finish(await guest.tell('grow-disk', { ...this.#order }))
    return this.#finish(action === 'reset' ? await guest.tell('guest.reset') : undefined)
  }

  async #takeWhileOff(action: Action, { disks, kind, note }: StoredMachine): Promise<unknown> {
    const { closing: signal, logger, self, starter } = this.#parts
    const id = this.#id
    if (action === 'give-up') return this.#store({ to: 'stop', by: 'spec', timeoutMs: 0 })
    await starter.run({ ...disks.fields, kind }, { ...asAsked(note.needs), id, on: self, signal })
    return logger.info({ workload: id }, `${id} was started again, since nobody had stopped it`)
  }

  async #giveSecrets(guest: GuestSteps): Promise<void> {
    const { clock, giveSecrets } = this.#parts
    if (this.#givers > 0) return
    this.#hurry = new AbortController()
    guest.secretsAtMs = undefined
    try {
      await unlessAborted(this.#hurry.signal, giveSecrets(guest.workload))
      this.#secretsFailure = undefined
    } catch (error) {
      this.#secretsFailure = this.#counted(this.#secretsFailure, `may lack its newest secrets: ${messageOf(error)}`)
      guest.expectSecrets(this.#secretsFailure.retryAtMs - clock.monotonicMs())
    }
  }

  async #end({ isClean }: GuestSteps): Promise<void> {
    const { ownership, rules, self, table, view } = this.#parts
    const by = this.#order?.to === 'stop' ? this.#order.by : 'order'
    const how = isClean ? 'it has shut down' : 'its plug was pulled'
    const why = rules.declaredOf(this.#id)?.stopped ? 'its spec says "stopped"' : 'its spec has changed'
    const endings = {
      order: encodeEnding('stopped', how),
      spec: encodeEnding('ordered', `${why}, and ${how}`),
      host: encodeEnding('node-closed', `its host shuts down, and ${how}`),
      // No final cause, so that it boots if this process ends before the restore.
      restore: encodeEnding('node-closed', `it goes back to a snapshot, and ${how}`),
    }
    // If its replicas go down too, an end on record is better: the machine then boots without waiting for all of them.
    const stays = (node: NodeId): boolean => node !== self && view.isStaying(node)
    await table.end(this.#id, endings[by], by === 'host' && ownership.known(this.#id)?.keepers?.some(stays))
    this.#show(undefined)
    this.#answer(undefined, isClean)
  }

  /** Drops the order, and lets the machine take others again. */
  async #finish(result: unknown, error?: unknown): Promise<void> {
    await this.#store(undefined)
    // Best effort: a QEMU that hangs has been told all the same, and the next process of the node does it too.
    await this.guest?.tell('guest.release').catch(() => undefined)
    this.#show(undefined)
    this.#answer(error, result)
  }

  /** Only a stop that is to last fails with its disk. Any other order is carried out from memory then. @returns false if it is not stored */
  async #store(order: Order | undefined): Promise<boolean> {
    const { disks, self: node } = this.#parts
    const isLasting = (one: Order | undefined): boolean => one?.to === 'stop' && one.by === 'order'
    const amended = disks.local.amend(this.#id, ({ generation, identity }) => ({
      given: order && { order, node, identity, generation },
      ...((isLasting(order) || (order === undefined && isLasting(this.#order))) && { isStopped: order !== undefined }),
    }))
    const isStored = await (isLasting(order) || this.guest === undefined ? amended : amended.catch(() => false))
    if (this.guest !== undefined) this.guest.unstored = isStored ? undefined : { order }
    return isStored
  }

  /** Lets the status tell of an order. A stop also keeps moves waiting, and records the end itself. */
  #show(order: Order | undefined): void {
    const { disks, table } = this.#parts
    const id = this.#id
    const former = this.#order
    this.#order = order
    if (order?.to === former?.to) return
    const marks = this.#marks
    const activity = order && ACTIVITIES[order.to]
    this.#marks = [
      ...(activity ? [table.mark(id, activity)] : []),
      ...(order?.to === 'stop' ? [table.claimEnd(id), disks.local.markStopping(id)] : []),
    ]
    for (const mark of marks) mark[Symbol.dispose]()
  }

  async #publish({ isPending = false }: Step, stored: StoredMachine | undefined): Promise<void> {
    const stoppingRun = this.#order?.to === 'stop' && this.#order.by === 'order' ? stored?.note.run : undefined
    const former = this.shown
    this.shown = { isPending, stoppingRun }
    if (former === undefined || (former.isPending ?? false) !== isPending || former.stoppingRun !== stoppingRun)
      await this.#parts.disks.local.read(this.#id).catch(() => undefined)
  }

  /** An order that is refused before it has touched the guest is dropped. Anything else is tried again. */
  async #fail(error: unknown, action: Action | undefined): Promise<number> {
    const order = this.#order
    const isPassing = isDwcpError(error) && error.retryable
    const isUntouched = (order?.to === 'grow' || order?.to === 'reboot') && !this.guest?.hasPressed
    if (isUntouched && (this.#caller !== undefined || (!isPassing && (action === 'hold' || action === 'grow')))) {
      await this.#finish(undefined, error).catch(() => this.#answer(error))
      return 0
    }
    if (!isPassing) this.#answer(error)
    const undone = order ? UNDONE[order.to] : this.guest ? 'cannot be looked after' : 'should run, and has not started'
    this.#failure = this.#counted(this.#failure, `${undone}: ${messageOf(error)}`)
    return this.#failure.retryAtMs - this.#parts.clock.monotonicMs()
  }

  #counted(former: Failure | undefined, problem: string): Failure {
    const count = (former?.count ?? 0) + 1
    return { count, problem, retryAtMs: this.#parts.clock.monotonicMs() + Math.min(LONGEST_RETRY_MS, FIRST_RETRY_MS * 2 ** (count - 1)) }
  }

  #answer(error: unknown, result?: unknown): void {
    if (error === undefined) this.#caller?.resolve(result)
    else this.#caller?.reject(error)
    this.#caller = undefined
  }

  #interruption(what: string): DwcpError {
    const rest = this.#order?.to === 'upgrade' ? '. A version that it had got by then is tried at its next boot' : ''
    return new DwcpError('ERR_MACHINE_STATE', `${this.#id} ${what} meanwhile${rest}`, { details: { workload: this.#id } })
  }
}
