import {
  asError,
  ByteWriter,
  checkBytes,
  checkFunction,
  checkObject,
  checkSignal,
  checkString,
  Notifier,
  SerialQueue,
  sleepUntilAborted,
  unlessAborted,
} from '@dwcp/base'
import { isDwcpError, type LogPartition, type NodeId, type Principal, type StateMachine } from '@dwcp/interface'
import { wireReader } from '../../wire/wire-reader.js'
import type { EpochDriver } from '../epoch-driver.js'
import type { Group, GroupStatus, MemberChanges, ReconfigureOptions } from '../group.js'
import { isFull } from '../ordered-writes.js'
import type { Introductions, Invitation } from '../pbft/introductions.js'
import type { MemberRecord } from '../pbft/member-record.js'
import { withOwnOperators } from '../pbft/protocol-choice.js'
import { groupError } from '../state/group-errors.js'
import { EpochChanges } from './epoch-changes.js'
import { checkNames, type GroupSettings } from './group-options.js'
import { Invitations } from './invitations.js'
import type { Epoch, EpochOpener } from './open-epoch.js'
import type { EpochOrigin } from './stored-epochs.js'

export interface VirtualLogEnvironment extends GroupSettings {
  readonly opener: EpochOpener
  readonly introductions: Introductions
  readonly record: MemberRecord
  /** Storage that belongs to this group alone and is closed with it. */
  readonly ownedStorage: AsyncDisposable | undefined
}

/**
 * The epochs of a group as one log (Delos, OSDI 2020, calls this a virtual log). Commands from an epoch that has ended are proposed again
 * in the next one, which applies no id twice. Each epoch is kept until the next one is established, for members that have not seen its
 * end. Members that come later are invited.
 */
export class VirtualLog implements Group {
  readonly id: NodeId
  readonly #environment: VirtualLogEnvironment
  readonly #channel: string
  readonly #machines = new Map<string, StateMachine>()
  /** The machines' partitions in the current epoch. */
  readonly #partitions = new Map<string, LogPartition>()
  #current: Epoch
  #previous: Epoch | undefined
  /** An epoch that this member was invited to, while it waits to hear a leader there. */
  #candidate: EpochDriver | undefined
  /** An epoch that is closed only to be joined again. */
  #replaced: Epoch | undefined
  readonly #invitations = new Invitations()
  readonly #changes: EpochChanges
  readonly #transitions = new SerialQueue()
  readonly #changed = new Notifier()
  #receiving: Disposable | undefined
  #timer: Disposable | undefined
  #closing: Promise<void> | undefined
  readonly #leaving = new AbortController()

  constructor(environment: VirtualLogEnvironment, current: Epoch, former: Epoch | undefined) {
    this.id = environment.transport.self
    this.#environment = environment
    this.#channel = `acp.${environment.name}.epoch`
    this.#current = current
    this.#previous = former
    this.#changes = new EpochChanges(environment, {
      current: () => this.#current,
      waitForEpochAfter: (epoch, signal) => this.#waitForEpochAfter(epoch, signal),
    })
  }

  start(): void {
    this.#watchEpoch(this.#current)
    const { clusterBytes: cluster, introductions, transport } = this.#environment
    this.#receiving = transport.receive(this.#channel, ({ domain }, bytes) => {
      const isMeant = bytes.byteLength === cluster.length + 4 && cluster.every((byte, at) => byte === bytes[at])
      // A member that may need PBFT does not go to Raft on the word of one other. It may get to PBFT while this call waits for its turn.
      const isOnRaft = (): boolean => this.#current.number > 0 && !this.#current.pbft
      if (domain === 'trusted' && isMeant && isOnRaft()) this.#startEpoch(wireReader(bytes.subarray(cluster.length)).u32(), {}, isOnRaft)
    })
    introductions.listen({
      position: () => {
        const { epoch, protocol } = this.status()
        return {
          protocol: protocol === 'raft' || protocol === 'pbft' ? protocol : 'undecided',
          isBegun: epoch > 1 || this.#current.group.protocol.isBegun,
        }
      },
      invited: (from, invitation) => this.#takeInvitation(from, invitation),
      askedToSwitch: (from, epoch, members) => this.#changes.switchFor(from, epoch, members),
    })
    this.#tick()
  }

  #takeInvitation(from: Principal, invitation: Invitation): void {
    const { epoch, pbft } = invitation
    const current = this.#current
    const { members } = current.group.status()
    const known = members.incoming.length > 0 ? members.incoming : this.#environment.members
    if (epoch < current.number || pbft?.members.includes(this.id) === false || !this.#invitations.isConfirmed(from, invitation, known))
      return
    if (epoch > current.number) return this.#startEpoch(epoch, { pbft })
    // This member has lost its disk, or has got another seal than the others from a leader that lied.
    const isUnused = (): boolean =>
      !current.group.protocol.isBegun && (current.pbft !== undefined || current.group.status().commitIndex === 0)
    if (pbft && JSON.stringify(pbft) !== JSON.stringify(current.pbft))
      this.#rejoinEpoch(current, new Error('the others have begun it with another configuration'), { pbft }, isUnused)
  }

  /** Moves to the given epoch, unless this member is there already. @param isDue - Asked when the earlier transitions are done. */
  #startEpoch(number: number, origin: EpochOrigin, isDue = (): boolean => true): void {
    this.#enqueueTransition(async () => {
      if (this.#closing || number <= this.#current.number || !isDue()) return
      const begun = await this.#environment.opener.open(number, origin)
      const hasNothing = !origin.end && !origin.pbft && begun.group.status().appliedIndex === 0
      if (hasNothing && !(await this.#waitForLeader(begun.group))) return begun.end()
      await this.#current.group.retire()
      if (this.#closing) return begun.group.close()
      const former = this.#previous
      this.#previous = this.#current
      this.#switchTo(begun)
      await former?.end()
    })
  }

  /** Joins the current epoch again, as a member that has lost its data of it. */
  #rejoinEpoch(epoch: Epoch, { message }: Error, origin: EpochOrigin = {}, isDue = (): boolean => true): void {
    this.#enqueueTransition(async () => {
      if (this.#closing || epoch !== this.#current || (epoch !== this.#replaced && !isDue())) return
      const { logger, opener } = this.#environment
      logger.warn({ epoch: epoch.number, reason: message }, 'this member of a group joins the epoch again, with the state of the others')
      this.#replaced = epoch
      await Promise.all([epoch.group.retire(), epoch.group.close()])
      // The previous epoch must go first. From its end this member would begin with a vote again, and it may have voted already.
      await this.#endPrevious(this.#previous)
      await epoch.end()
      const begun = await opener.open(epoch.number, origin)
      if (this.#closing) return begun.group.close()
      this.#switchTo(begun)
    })
  }

  /** Removes the previous epoch, once the current one goes on without it. */
  async #endPrevious(former: Epoch | undefined): Promise<void> {
    if (former !== this.#previous) return
    this.#previous = undefined
    await former?.end()
  }

  #endPreviousIfEstablished(): void {
    const former = this.#previous
    if (former && this.#current.group.protocol.isEstablished) this.#enqueueTransition(() => this.#endPrevious(former))
  }

  #switchTo(epoch: Epoch): void {
    for (const [name, machine] of this.#machines) this.#partitions.set(name, epoch.group.mount(name, machine))
    this.#current = epoch
    this.#watchEpoch(epoch)
    this.#changed.notify()
    this.#inviteNewMembers()
  }

  /**
   * An invited member brings no state of its own. So before a quorum has the state, only new members are invited: the others get to the
   * seal in the previous epoch. After Raft nobody is, since a state counts only if a quorum has it by its own history.
   */
  #inviteNewMembers(): void {
    const { group, number, pbft } = this.#current
    const before = this.#previous?.pbft
    if (!pbft || !before) return
    const added = group.protocol.unheard.filter((member) => !before.members.includes(member))
    this.#environment.introductions.invite(added, { epoch: number, pbft })
  }

  #invite({ group: { protocol }, number, pbft }: Epoch): void {
    const { introductions, record } = this.#environment
    if (protocol.isBegun && (pbft || (number > 1 && record.hasKey))) introductions.invite(protocol.unheard, { epoch: number, pbft })
  }

  /** An invitation may be wrong. This member leaves its epoch only for one that has a leader. A real leader invites again. */
  async #waitForLeader(group: EpochDriver): Promise<boolean> {
    if (this.#closing) return false
    const { clock, retryMs } = this.#environment
    this.#candidate = group
    using _late = clock.after(retryMs, () => void group.close())
    let isLed = false
    for await (const { leader } of group.changes()) {
      isLed = leader !== undefined
      if (isLed) break
    }
    this.#candidate = undefined
    return isLed
  }

  /** Runs transitions between epochs one after the other. If one fails, this member stops. */
  #enqueueTransition(change: () => Promise<void>): void {
    const changed = this.#transitions.run(() => this.#retryWhileDiskFull(change))
    changed.catch((error: unknown) => {
      this.#environment.logger.error({ error: String(error) }, 'this member of a group stops: it cannot move to the next epoch')
      void this.close()
    })
  }

  /** Repeats a transition while the disk is full. A failed one can be repeated safely. */
  async #retryWhileDiskFull(change: () => Promise<void>): Promise<void> {
    const { clock, logger, retryMs } = this.#environment
    // This runs until there is space or the member leaves.
    for (;;) {
      try {
        return await change()
      } catch (error) {
        if (!isFull(error) || this.#leaving.signal.aborted) throw error
        logger.error({ error: String(error) }, 'this member of a group cannot move to the next epoch until its disk has space')
      }
      await sleepUntilAborted(clock, retryMs, this.#leaving.signal)
    }
  }

  /** Starts the next epoch when this one ends. A member that is not in the next one, or may have forgotten it, waits for an invitation. */
  #watchEpoch(epoch: Epoch): void {
    const { group, number } = epoch
    void group.ended.then((end) => {
      // Under PBFT a member that has lost votes has lost its key too.
      if (!end || !(end.pbft ?? !end.isNewcomer) || !end.next.incoming.includes(this.id)) return
      // The state machines no longer have the state of the end if this member has joined the epoch again meanwhile.
      this.#startEpoch(number + 1, { end: epoch.pbft ? end : withOwnOperators(end, this.#environment) }, () => epoch === this.#current)
    })
    // The epoch also ends here when this member has to stop.
    void group.left.then((reason) => {
      if (isDwcpError(reason, 'ERR_ACP_SEALED')) this.#rejoinEpoch(epoch, reason)
      else if (epoch === this.#current && epoch !== this.#replaced) void this.close()
    })
  }

  mount(name: string, machine: StateMachine): LogPartition {
    checkString('name', name)
    checkObject('machine', machine, 'apply')
    this.#partitions.set(name, this.#current.group.mount(name, machine))
    this.#machines.set(name, machine)
    const partition = (): LogPartition | undefined => this.#partitions.get(name)
    return {
      get version() {
        return partition()?.version ?? 1
      },
      get isPaced() {
        return partition()?.isPaced === true
      },
      get commandBytesMax() {
        return partition()?.commandBytesMax ?? Number.POSITIVE_INFINITY
      },
      propose: (command, options) =>
        this.#retryInNextEpoch(
          (present) => present.propose(this.#permitted(name, checked(command, options, true)), options),
          name,
          options?.signal,
        ),
      read: (query, options) =>
        this.#retryInNextEpoch((present) => present.read(checked(query, options, false), options), name, options?.signal),
    }
  }

  /** The others would never order a command beyond this member's limits, and all its later ones would wait behind that. */
  #permitted(partition: string, command: Uint8Array): Uint8Array {
    const why = this.#environment.checkOf?.(this.id)?.({ partition, command })
    if (why === undefined) return command
    throw groupError('ERR_ACP_UNTRUSTED', `${this.id} is not in the trusted domain, so it may not ${why}: use a member that is`, {
      details: { isBeyondLimits: true },
    })
  }

  status(): GroupStatus {
    return this.#current.group.status()
  }

  async *changes(): AsyncGenerator<GroupStatus, void, undefined> {
    // This runs until the group is closed.
    while (!this.#closing) {
      const current = this.#current
      const changed = this.#changed.wait()
      yield* current.group.changes()
      if (current !== this.#current) continue
      if (!current.group.isEnded) return
      await changed
    }
  }

  async reconfigure(changes: MemberChanges, options: ReconfigureOptions = {}): Promise<void> {
    checkObject('changes', changes)
    for (const name of ['add', 'addLearners', 'remove'] as const) checkNames(name, changes[name] ?? [])
    checkObject('options', options)
    checkSignal(options.signal)
    if (options.sign !== undefined) checkFunction('sign', options.sign)
    return await this.#changes.reconfigure(changes, options)
  }

  async startNextEpoch(members: readonly NodeId[], { reason, signal }: Parameters<Group['startNextEpoch']>[1]): Promise<void> {
    checkNames('members', members)
    checkString('reason', reason)
    checkSignal(signal)
    const before = this.#current
    await before.group.protocol.admin.seal(members, reason, { signal })
    if (members.includes(this.id)) await this.#waitForEpochAfter(before, signal)
  }

  async transferLeadership(to: NodeId): Promise<void> {
    checkString('to', to)
    return await this.#current.group.protocol.admin.transferLeadership(to)
  }

  logEnd(): { readonly term: number; readonly index: number } | undefined {
    return this.#current.group.protocol.admin.logEnd
  }

  async recover(survivors: readonly NodeId[], { signal }: { readonly signal?: AbortSignal } = {}): Promise<void> {
    checkNames('survivors', survivors)
    checkSignal(signal)
    const before = this.#current
    if (this.logEnd() === undefined)
      throw groupError('ERR_ACP_PROTOCOL', `"${this.id}" has no complete log of Raft to resume from: use \`recoverFromCluster\``)
    await before.group.protocol.admin.sealAlone?.(survivors, signal)
    await this.#waitForEpochAfter(before, signal)
  }

  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #close(): Promise<void> {
    this.#leaving.abort()
    this.#timer?.[Symbol.dispose]()
    this.#receiving?.[Symbol.dispose]()
    this.#environment.introductions[Symbol.dispose]()
    this.#changed.notify()
    // This member may be stopped for a roll-back, and software without PBFT cannot open a directory that still has an epoch of it.
    this.#endPreviousIfEstablished()
    await this.#current.group.close()
    await this.#previous?.group.close()
    await this.#candidate?.close()
    await this.#transitions.idle()
    await this.#environment.ownedStorage?.[Symbol.asyncDispose]()
  }

  /** Runs a request, and repeats it in the next epoch whenever one ends before it is answered. */
  #retryInNextEpoch<Result>(use: (partition: LogPartition) => Promise<Result>, name: string, signal?: AbortSignal): Promise<Result> {
    const current = this.#current
    const partition = this.#partitions.get(name)
    if (!partition) return Promise.reject(new RangeError(`no machine is mounted as "${name}"`))
    let used: Promise<Result>
    try {
      used = use(partition)
    } catch (error) {
      return Promise.reject(error)
    }
    return used.catch(async (error: unknown) => {
      const isSealed = isDwcpError(error, 'ERR_ACP_SEALED') || isDwcpError(asError(error).cause, 'ERR_ACP_SEALED')
      if (!isSealed) throw error
      await this.#waitForEpochAfter(current, signal).catch(() => {
        throw error
      })
      return this.#retryInNextEpoch(use, name, signal)
    })
  }

  /** Resolves once a later epoch has begun here. */
  async #waitForEpochAfter(epoch: Epoch, signal: AbortSignal | undefined): Promise<void> {
    while (epoch === this.#current) {
      if (this.#closing) throw groupError('ERR_ACP_CLOSED', `"${this.id}" has left the group`)
      await unlessAborted(signal, this.#changed.wait())
    }
  }

  #tick(): void {
    const { clock, clusterBytes: cluster, retryMs, transport } = this.#environment
    const { group, number, pbft } = this.#current
    const former = this.#previous
    this.#endPreviousIfEstablished()
    // The previous epoch may need a member that lags behind, in order to bring the others to its end.
    if (former && !group.protocol.isBegun) this.#invite(former)
    if (group.protocol.isBegun) this.#invite(this.#current)
    else this.#inviteNewMembers()
    this.#changes.followTrust()
    if (number > 1 && !pbft) {
      const call = new ByteWriter().raw(cluster).u32(number).finish()
      // The next call replaces it, so a member that is dead need not be dialled for longer.
      const options = { class: 'consensus', expiresAtMs: clock.nowMs() + 2 * retryMs } as const
      for (const member of group.protocol.contacts ?? []) transport.send(member, this.#channel, call, options)
    }
    this.#timer = clock.after(retryMs, () => this.#tick())
  }
}

function checked(
  bytes: Uint8Array,
  options: { readonly id?: unknown; readonly signal?: AbortSignal } | undefined,
  isCommand: boolean,
): Uint8Array {
  checkBytes(isCommand ? 'command' : 'query', bytes)
  checkSignal(options?.signal)
  if (isCommand) checkString('id', options?.id)
  return bytes
}
