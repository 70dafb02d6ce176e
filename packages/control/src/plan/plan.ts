import { checkArray, checkNumber, checkObject } from '@dwcp/base'
import type { NodeResources } from '@dwcp/core'
import { decodeEnding, type EndCause } from '@dwcp/interface'
import { millisecondsIn, namesOf } from '../specs/spec.js'
import { type Declared, declaredBy } from './declared.js'
import { type PeerChoice, rankPeers, whyMakeRoom } from './overflow.js'
import type {
  Action,
  History,
  Memo,
  Observed,
  ObservedWorkload,
  Plan,
  Rehearsal,
  StoredSpec,
  WorkloadReport,
  WorkloadState,
} from './plan-types.js'
import { Rollouts } from './rollouts.js'
import { bestRoom, type Claim, greater, NOTHING, ONLY_ON_SPOT, Room } from './rooms.js'
import { IN_DOUBT, STATE_DURING, stoppedReport, whyWait } from './states.js'

const ATTEMPTS_MAX = 5
const MOVES_MAX = 2
/** A workload rests this long after a move for room. Its failures are forgotten when it has needed no revival for as long. */
const REST_MS = 600_000
/** A peak of load is over by then, and so is most of a drain that the node carries out itself. */
const PATIENCE_MS = 5000
/** A move for room leaves this margin on its target, so that small changes of load cause no further move. */
const TARGET_FULL_RATIO = 0.9
/** The new node of a workload has measured it by then. */
const MEASURED_MS = 15_000
/** The ends that are the workload's own fault. Each counts as a failed attempt. */
const FAULTS: readonly EndCause[] = ['exited', 'failed', 'not-started']

/** A declared workload that has an owner. */
interface Placed {
  readonly workload: Declared
  readonly seen: ObservedWorkload
}

/**
 * Decides what to do so that the declared workloads run as their specs say. It reads no clock and changes nothing, so the same arguments
 * give the same plan. It never plans an action for a workload that no spec names.
 */
export function plan(specs: readonly StoredSpec[], observed: Observed, history: History, nowMs: number): Plan {
  checkArray('specs', specs)
  checkObject('observed', observed)
  checkObject('history', history)
  checkNumber('nowMs', nowMs)
  return new Planner(specs, observed, history, nowMs).run()
}

/** Plans without patience, limits on moves and refusals of nodes, to show whether a fleet has room. The fleet need not exist. */
export function rehearse(specs: readonly StoredSpec[], observed: Observed, memos: History['memos'], nowMs: number): Rehearsal {
  checkArray('specs', specs)
  checkObject('observed', observed)
  checkObject('memos', memos)
  checkNumber('nowMs', nowMs)
  return new Planner(specs, observed, { memos, busy: new Map(), since: new Map() }, nowMs).rehearse()
}

class Planner {
  readonly #observed: Observed
  readonly #history: History
  readonly #nowMs: number
  readonly #declared: ReadonlyMap<string, Declared>
  readonly #rooms: ReadonlyMap<string, Room>
  readonly #rollouts: Rollouts
  readonly #actions: Action[] = []
  readonly #reports = new Map<string, WorkloadReport>()
  readonly #since = new Map<string, number>()
  /** The workloads that run, and to which nothing is being done. */
  readonly #idle = new Map<string, Placed>()
  readonly #failed = new Map<string, Placed>()
  /** The workloads that find no room. Those that run have the reason why they should move. */
  readonly #homeless = new Map<string, string | undefined>()
  #moves = 0
  #isRehearsal = false

  constructor(specs: readonly StoredSpec[], observed: Observed, history: History, nowMs: number) {
    const nodes = new Map(specs.flatMap(({ spec }) => (spec.kind === 'node' ? [[spec.name, spec] as const] : [])))
    this.#observed = observed
    this.#history = history
    this.#nowMs = nowMs
    this.#declared = declaredBy(specs)
    this.#rooms = new Map(observed.nodes.map((node) => [node.id, new Room(node, nodes.get(node.id))]))
    this.#rollouts = new Rollouts({
      declared: this.#declared,
      history,
      nowMs,
      live: (name) => this.#live(name),
      memo: (workload) => this.#memo(workload),
      isIdle: (name) => this.#idle.has(name),
      hasFailed: (name) => this.#failed.has(name),
      order: (workload, action, why, changes) => this.#order(workload, action, why, changes),
      tell: (name, state, why) => this.#tell(name, state, why),
    })
  }

  run(): Plan {
    this.#addLoads()
    for (const workload of this.#declared.values()) this.#keepRunning(workload)
    this.#evacuate()
    // An upgrade revives too, and the new program may be the cure.
    const halted = this.#rollouts.run()
    for (const placed of this.#failed.values()) this.#revive(placed)
    for (const [name, why] of halted) this.#tell(name, 'halted', why)
    this.#relieve()
    if (!this.#isRehearsal) this.#overflow()
    this.#replaceVoter()
    return {
      actions: this.#actions,
      workloads: this.#reports,
      since: this.#since,
      nodesFor: (name) => this.#nodesFor(name),
    }
  }

  rehearse(): Rehearsal {
    this.#isRehearsal = true
    const moves = new Map(this.run().actions.flatMap(({ action, node, subject }) => (action === 'move' ? [[subject, node]] : [])))
    return { homeless: [...this.#homeless.keys()], moves, keepersFor: (name) => this.#keepersFor(name) }
  }

  /** A workload that is starting or moving counts where it will be. One that leaves the cluster counts until it has. */
  #addLoads(): void {
    const { busy } = this.#history
    for (const name of new Set([...this.#observed.workloads.keys(), ...busy.keys()])) {
      const [seen, doing, spec] = [this.#live(name), busy.get(name), this.#declared.get(name)?.spec.name]
      const target = doing?.action === 'start' || doing?.action === 'move' ? doing.node : seen?.report?.movingTo
      if (spec !== undefined && target !== undefined && doing?.action !== 'start') this.#moves++
      const room = this.#rooms.get(target ?? '') ?? this.#rooms.get(seen?.node ?? '')
      room?.add(this.#loadOf(name), spec)
    }
  }

  #keepRunning(workload: Declared): void {
    const { name } = workload
    const seen = this.#live(name)
    const handOver = this.#observed.handOvers?.get(name)
    if (handOver !== undefined) return this.#tell(name, handOver.state, handOver.why)
    const doing = this.#history.busy.get(name)
    if (doing !== undefined) return this.#tell(name, STATE_DURING[doing.action], doing.why)
    if (seen === undefined) return workload.isDeleted ? undefined : this.#start(workload)
    if (workload.isInDoubt) return this.#tell(name, 'halted', IN_DOUBT)
    const { node, report } = seen
    const state = this.#rooms.get(node)?.node.state ?? 'no member'
    const trouble = workload.isDeleted ? 'ending' : 'degraded'
    if (state !== 'alive') return this.#tell(name, trouble, `${node} is ${state}, and ${whyWait(seen, this.#rooms)}`)
    if (report?.movingTo !== undefined)
      return this.#tell(name, workload.isDeleted ? 'ending' : 'moving', `it is moving to ${report.movingTo}`)
    // Ending the first shard would end the others a second time.
    if (workload.isDeleted && name === workload.spec.name && namesOf(workload.spec).some((one) => one !== name && this.#live(one)))
      return this.#tell(name, 'ending', 'it ends after its other shards')
    if (workload.isDeleted) return void this.#order(workload, 'end', 'its spec was deleted')
    if (report === undefined) return this.#tell(name, 'starting', `${node} has not loaded it yet; if that lasts, dwcp ps there says why`)
    if (this.#rollouts.haltOnTrap(workload)) return
    if (report.condition === 'failed') return void this.#failed.set(name, { workload, seen })
    this.#idle.set(name, { workload, seen })
    if (workload.isDurable && seen.keepers === undefined)
      this.#tell(name, 'degraded', 'it was started before its spec, and is not durable: end it, and it starts anew')
    else if (report.condition === 'running') this.#tell(name, 'running', 'it runs as declared')
    else this.#tell(name, 'degraded', `it is ${report.condition}`)
  }

  #start(workload: Declared): void {
    const { name } = workload
    const memo = this.#memo(workload)
    const { ended, epoch = 0, node = '' } = this.#observed.workloads.get(name) ?? {}
    // What ended before the loop's last start says nothing about that start.
    const end = epoch > (memo.epoch ?? epoch) && ended !== undefined ? decodeEnding(ended) : undefined
    const off = workload.spec.machine === undefined ? [] : (this.#observed.off?.filter(({ id }) => id === name) ?? [])
    // The log tells of a stop before gossip does. Once the disks are deleted, a stop from before this spec no longer counts.
    if (off.some(({ isStopped }) => isStopped) || (off.length > 0 ? decodeEnding(ended ?? '') : end)?.cause === 'stopped')
      return void this.#reports.set(name, stoppedReport(name))
    if (memo.isFinished) return this.#tell(name, 'finished', 'its program has finished')
    if (memo.gaveUp !== undefined) return this.#tell(name, 'failed', memo.gaveUp)
    if (end?.cause === 'finished')
      return this.#act({ action: 'finish', subject: name, node, why: 'its program has finished', memo: { ...memo, isFinished: true } })
    const attempt = end !== undefined && FAULTS.includes(end.cause) ? this.#attempt(workload, end.reason) : {}
    if (attempt === undefined) return
    const claim = this.#claim(workload, 1)
    // If unrelated disks have its name, those of its last owner are meant.
    const home = (off.find((one) => one.node === node) ?? off[0])?.node
    const whyNot = home && (this.#rooms.has(home) ? this.#rooms.get(home)?.whyNot(claim) : 'it is no member')
    if (whyNot) return this.#tell(name, 'waiting', `its newest disks are on ${home}, which cannot run it: ${whyNot}`)
    const room = home === undefined ? bestRoom(this.#rooms.values(), claim) : this.#rooms.get(home)
    if (room === undefined) this.#homeless.set(name, undefined)
    if (room === undefined) return this.#tell(name, 'waiting', `no node can take it (${this.#refusals(claim)})`)
    room.add(claim.load, workload.spec.name)
    const load = room.describeLoad(workload, ' (now')
    const why = `${ended === undefined ? 'it is declared' : `it has ended (${ended})`}, and ${room.node.id} has ${home === undefined ? `the most room for it${load && `${load})`}` : 'its newest disks'}`
    this.#act({ action: 'start', subject: name, node: room.node.id, why, memo: { ...memo, ...attempt, epoch } })
  }

  #revive({ seen, workload }: Placed): void {
    const { gaveUp } = this.#memo(workload)
    const reason = seen.report?.trap ?? 'its node does not say why'
    if (gaveUp !== undefined) return this.#tell(workload.name, 'failed', gaveUp)
    const attempt = this.#attempt(workload, reason)
    if (attempt !== undefined) this.#order(workload, 'revive', `it has failed: ${reason}`, attempt)
  }

  /** Gives what to remember of one more attempt, or undefined if it is too early or too late for one. */
  #attempt(workload: Declared, reason: string): Partial<Memo> | undefined {
    const { attemptedMs = 0, attempts: former = 0 } = this.#memo(workload)
    const attempts = this.#nowMs - attemptedMs < REST_MS ? former : 0
    if (attempts >= ATTEMPTS_MAX) {
      const why = `it has failed again after ${ATTEMPTS_MAX} attempts: ${reason}`
      this.#order(workload, 'give up', why, { gaveUp: why })
      return undefined
    }
    if (attempts === 0 || this.#nowMs >= attemptedMs + 500 * 2 ** attempts) return { attempts: attempts + 1, attemptedMs: this.#nowMs }
    this.#tell(workload.name, 'degraded', `it has failed, and attempt ${attempts + 1} of ${ATTEMPTS_MAX} follows after a pause: ${reason}`)
    return undefined
  }

  /** Moves workloads off nodes where they may not stay. */
  #evacuate(): void {
    for (const placed of this.#idle.values()) {
      const { seen, workload } = placed
      const room = this.#rooms.get(seen.node)
      const isDrained = room?.node.isDraining && this.#lasts(`draining ${seen.node}`) >= PATIENCE_MS
      const isExposed = room?.isSpot && !this.#mayUseSpot(workload) && this.#lasts(`exposed ${workload.name}`) >= PATIENCE_MS
      const why = room?.whyForbidden(workload) ?? (isDrained ? 'it is draining' : isExposed ? ONLY_ON_SPOT : undefined)
      if (why === undefined) continue
      const leave = `it must leave ${seen.node}, since ${why}`
      const claim = this.#claim(workload, 1)
      if (!this.#mayMove()) this.#tell(workload.name, 'moving', `${leave}, and waits for its turn`)
      else if (!this.#move(placed, claim, leave))
        this.#tell(workload.name, 'degraded', `${leave}, but no node can take it (${this.#refusals(claim)})`)
    }
  }

  #relieve(): void {
    const { nodes } = this.#observed
    // Moves would add to the trouble, and the missing nodes may be back soon.
    const isShaky = 3 * nodes.filter(({ state }) => state !== 'alive').length >= nodes.length
    for (const room of this.#rooms.values()) {
      const { id, state } = room.node
      if (state !== 'alive' || room.fullRatio() <= 1 || this.#lasts(`full ${id}`) < PATIENCE_MS || isShaky) continue
      const isRested = ({ workload }: Placed): boolean => this.#nowMs - (this.#memo(workload).movedMs ?? -REST_MS) >= REST_MS
      const here = [...this.#idle.values()].filter((one) => one.seen.node === id && isRested(one))
      // The smallest workload whose move is enough comes first, and then the largest of the others.
      const distance = ({ workload }: Placed): number => {
        const left = room.fullRatio(this.#loadOf(workload.name), -1)
        return left <= TARGET_FULL_RATIO ? -left : left
      }
      for (const placed of here.sort((one, other) => distance(one) - distance(other))) {
        const claim = this.#claim(placed.workload, TARGET_FULL_RATIO)
        if (!this.#mayMove() || room.fullRatio() <= 1) break
        if (room.fullRatio(claim.load, -1) < room.fullRatio())
          this.#move(placed, claim, `${id} is too full${room.describeLoad(placed.workload, ', with')}`, { movedMs: this.#nowMs })
      }
      if (room.fullRatio() <= 1) for (const { workload } of here) this.#homeless.delete(workload.name)
    }
  }

  /** Hands one workload at a time over to a peer, when no move within the cluster helps. */
  #overflow(): void {
    const stuck = new Map([...this.#homeless].filter(([name]) => this.#lasts(`homeless ${name}`) >= PATIENCE_MS))
    const isUnsettled = [...(this.#observed.handOvers?.keys() ?? [])].some((name) => this.#live(name))
    if (stuck.size === 0 || this.#moves > 0 || isUnsettled) return
    const waiting = [...this.#declared.values()]
      .filter(({ name }) => stuck.has(name) && !this.#live(name))
      .map((one) => this.#claim(one, 1))
    for (const { seen, workload } of this.#idle.values()) {
      const [peer] = this.#peersFor(workload)
      if (!peer?.isFit) continue
      const need = stuck.get(workload.name) ?? whyMakeRoom(this.#claim(workload, 1), this.#rooms.get(seen.node), waiting)
      const why = `${need}, and no other node has room; ${peer.why}`
      if (need !== undefined) return this.#act({ action: 'move', subject: workload.name, node: peer.node, why, memo: this.#memo(workload) })
    }
  }

  #peersFor(workload: Declared): readonly PeerChoice[] {
    return workload.spec.peers ? rankPeers(this.#claim(workload, 1), this.#observed.peers ?? [], workload.rules) : []
  }

  #replaceVoter(): void {
    const rooms = [...this.#rooms.values()]
    const staying = rooms.filter(({ isRented, node, spec }) => !isRented && node.state === 'alive' && !node.isDraining && !spec?.drain)
    const learners = staying.filter(({ node }) => !node.isVoter && !node.isUntrusted)
    const learner = learners.find(({ node }) => !node.isHidden) ?? learners[0]
    const [gone] = rooms.filter(({ node: { id, isVoter, state }, spec }) => {
      return isVoter && state === 'gone' && this.#lasts(`gone ${id}`) >= millisecondsIn(spec?.replaceAfter ?? '')
    })
    if (gone === undefined || learner === undefined || !this.#observed.mayChangeVoters) return
    const why = `the voter ${gone.node.id} has been gone for ${gone.spec?.replaceAfter}`
    this.#actions.push({ action: 'replace', subject: gone.node.id, node: learner.node.id, why })
  }

  #move({ seen, workload }: Placed, claim: Claim, why: string, memo: Partial<Memo> = {}): boolean {
    const from = this.#rooms.get(seen.node)
    const others = [...this.#rooms.values()].filter((room) => room !== from)
    const to = bestRoom(others, claim, seen.keepers)
    if (to === undefined) {
      this.#homeless.set(workload.name, why)
      return false
    }
    from?.add(claim.load, workload.spec.name, -1)
    to.add(claim.load, workload.spec.name)
    this.#moves++
    this.#act({ action: 'move', subject: workload.name, node: to.node.id, why, memo: { ...this.#memo(workload), ...memo, use: seen.use } })
    return true
  }

  #mayMove(): boolean {
    return this.#isRehearsal || this.#moves < MOVES_MAX
  }

  /** Plans an action for the owner, unless an order to it has just failed. */
  #order(workload: Declared, action: Action['action'], why: string, changes: Partial<Memo> = {}): boolean {
    const node = this.#observed.workloads.get(workload.name)?.node ?? ''
    const { refused } = this.#claim(workload, 1)
    const mustWait = action !== 'halt' && action !== 'give up' && Object.hasOwn(refused, node)
    if (mustWait) this.#tell(workload.name, STATE_DURING[action], `${why}; the last order to ${node} has failed: ${refused[node]}`)
    else this.#act({ action, subject: workload.name, node, why, memo: { ...this.#memo(workload), ...changes } })
    return !mustWait
  }

  #act(action: Action): void {
    this.#actions.push(action)
    for (const untouched of [this.#idle, this.#failed]) untouched.delete(action.subject)
    this.#tell(action.subject, STATE_DURING[action.action], action.why)
  }

  #tell(name: string, state: WorkloadState, why: string): void {
    this.#reports.set(name, { state, why, node: this.#live(name)?.node })
  }

  #live(name: string): ObservedWorkload | undefined {
    const seen = this.#observed.workloads.get(name)
    return seen?.ended === undefined ? seen : undefined
  }

  #memo({ name, revision }: Declared): Memo {
    const memo = this.#history.memos.get(name)
    return memo?.revision === revision ? memo : { revision, movedMs: memo?.movedMs, use: memo?.use }
  }

  /** The greatest of what the spec asks for, what the node has reserved, and what the workload uses. */
  #loadOf(name: string): NodeResources {
    const [seen, memo] = [this.#live(name), this.#history.memos.get(name)]
    const use = seen?.use ?? (this.#nowMs - (memo?.movedMs ?? -MEASURED_MS) < MEASURED_MS ? memo?.use : undefined)
    return greater(greater(this.#declared.get(name)?.demand ?? NOTHING, seen?.report?.demand), use)
  }

  #claim(workload: Declared, fullRatio: number): Claim {
    const { errors } = this.#memo(workload)
    return {
      workload,
      load: this.#loadOf(workload.name),
      fullRatio,
      refused: errors && !this.#isRehearsal && this.#nowMs < errors.retryMs ? errors.byNode : {},
      mayUseSpot: () => this.#mayUseSpot(workload),
    }
  }

  #keepersFor(name: string): readonly string[] {
    return [...this.#rooms].flatMap(([id, room]) => (room.mayKeep(this.#declared.get(name)) ? [id] : []))
  }

  /** Spot machines keep no copies for others, so one replica is enough. */
  #mayUseSpot({ isDurable, name, spec }: Declared): boolean {
    const { keepers, report } = this.#live(name) ?? {}
    const { replicas = this.#observed.nodes.filter(({ isVoter }) => isVoter).length >= 3 ? 1 : 0 } = spec
    // It may have been started in a smaller group, where the default was none.
    const isAlone = spec.replicas === undefined && keepers?.length === 1 && report?.condition === 'running'
    return !isDurable || (replicas > 0 && !isAlone && this.#keepersFor(name).length > 0)
  }

  /** Notes that a condition holds now, and says for how long it has. */
  #lasts(condition: string): number {
    const sinceMs = Math.min(this.#history.since.get(condition) ?? this.#nowMs, this.#nowMs)
    this.#since.set(condition, sinceMs)
    return this.#isRehearsal ? Number.POSITIVE_INFINITY : this.#nowMs - sinceMs
  }

  #refusals(claim: Claim): string {
    if (this.#isRehearsal) return ''
    const shown: string[] = []
    for (const room of this.#rooms.values()) {
      if (shown.length === 5) return `${shown.join('; ')}; …`
      if (room.node.id !== this.#live(claim.workload.name)?.node) shown.push(`${room.node.id}: ${room.whyNot(claim)}`)
    }
    return shown.join('; ') || 'there is no other'
  }

  #nodesFor(name: string): Readonly<Record<string, string>> {
    const [workload, seen] = [this.#declared.get(name), this.#live(name)]
    const target = this.#actions.find(({ action, subject }) => subject === name && (action === 'start' || action === 'move'))?.node
    if (workload === undefined) return {}
    const about = (room: Room, id: string): string => {
      if (id === seen?.node)
        return `it has the workload${room.node.state === 'alive' ? room.describeLoad(workload, ', and is at') : `, and is ${room.node.state}`}`
      if (id === target) return 'it is chosen'
      const why = room.whyNot(this.#claim(workload, 1)) ?? `it could take the workload${room.describeLoad(workload, ', and is at')}`
      return seen?.keepers?.includes(id) ? `${why}; it keeps a copy` : why
    }
    const abroad = this.#peersFor(workload).map(({ node, why }) => [node, why])
    return Object.fromEntries([...[...this.#rooms].map(([id, room]) => [id, about(room, id)]), ...abroad])
  }
}
