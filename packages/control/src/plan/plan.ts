import { checkArray, checkNumber, checkObject } from '@dwcp/base'
import type { OffWorkload } from '@dwcp/core'
import { decodeEnding, type EndCause } from '@dwcp/interface/internal'
import { isMachine } from '../specs/image-specs.js'
import { millisecondsIn, namesOf } from '../specs/spec.js'
import { type Declared, declaredBy } from './declared.js'
import { planImageStart } from './image-starts.js'
import { Intake, isPaced } from './intake.js'
import { Moves, type MovesRound, type Placed } from './moves.js'
import type { NodeLoad } from './node-load.js'
import { REFUSALS_KEPT } from './outcome.js'
import { Placement } from './placement.js'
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
import { carriedRelease, leadOf } from './releases.js'
import { Rollouts } from './rollouts.js'
import { Spreading } from './spreading.js'
import { AWAITS_TURN, conditionText, IN_DOUBT, STATE_DURING, whyWait } from './states.js'
import { isStopped, offReport, stopReport } from './stops.js'

const ATTEMPTS_MAX = 5
/** The failures of a workload are forgotten when it has needed no revival for this long. */
const ATTEMPTS_WINDOW_MS = 600_000
/** The ends that are the workload's own fault. Each counts as a failed attempt. */
const FAULTS: readonly EndCause[] = ['exited', 'failed', 'not-started']

/**
 * Decides what to do so that the declared workloads run as their specs say. It reads no clock and changes nothing, so the same arguments
 * give the same plan. It never plans an action for a workload that no spec names.
 */
export function plan(specs: readonly StoredSpec[], observed: Observed, history: History, nowMs: number): Plan {
  checkArray('specs', specs)
  checkObject('observed', observed)
  checkObject('history', history)
  checkNumber('nowMs', nowMs)
  return planDeclared({ specs, declared: declaredBy(specs) }, observed, history, nowMs)
}

/** The specs, and the workloads that they declare. */
interface Wanted {
  readonly specs: readonly StoredSpec[]
  readonly declared: ReadonlyMap<string, Declared>
}

/** As {@link plan}, for a caller that keeps the workloads of its specs from round to round. */
export const planDeclared = (wanted: Wanted, observed: Observed, history: History, nowMs: number): Plan =>
  new Planner(wanted, observed, history, nowMs).run()

/** Plans without patience, limits on moves and refusals of nodes, to show whether a fleet has room. The fleet need not exist. */
export function rehearse(specs: readonly StoredSpec[], observed: Observed, memos: History['memos'], nowMs: number): Rehearsal {
  checkArray('specs', specs)
  checkObject('observed', observed)
  checkObject('memos', memos)
  checkNumber('nowMs', nowMs)
  return new Planner({ specs, declared: declaredBy(specs) }, observed, { memos, busy: new Map(), since: new Map() }, nowMs, true).simulate()
}

class Planner {
  readonly #observed: Observed
  readonly #history: History
  readonly #nowMs: number
  readonly #declared: ReadonlyMap<string, Declared>
  readonly #rollouts: Rollouts
  readonly #actions: Action[] = []
  readonly #reports = new Map<string, WorkloadReport>()
  readonly #since = new Map<string, number>()
  /** The workloads that run, and to which nothing is being done. */
  readonly #idle = new Map<string, Placed>()
  readonly #failed = new Map<string, Placed>()
  /** The disks of the workloads that are off, by their names. */
  readonly #off = new Map<string, OffWorkload[]>()
  readonly #round: MovesRound
  readonly #placement: Placement
  readonly #moves: Moves
  readonly #starts: Intake
  /** Whether no node has room for another start. The workloads that are left are not even placed then. */
  #isCongested: boolean
  #hasPutOff = false
  /** The memos that were carried over from an earlier revision. */
  readonly #carried = new Map<string, Memo>()

  constructor({ declared, specs }: Wanted, observed: Observed, history: History, nowMs: number, isSimulation = false) {
    this.#observed = observed
    this.#history = history
    this.#nowMs = nowMs
    this.#declared = declared
    this.#starts = new Intake(history.room)
    for (const off of observed.off ?? []) this.#off.set(off.id, [...(this.#off.get(off.id) ?? []), off])
    this.#round = {
      declared: this.#declared,
      observed,
      history,
      nowMs,
      isSimulation,
      idle: this.#idle,
      live: (name) => this.#live(name),
      memo: (workload) => this.#memo(workload),
      stateOf: (name) => this.#reports.get(name)?.state,
      act: (action) => this.#act(action),
      tell: (name, state, why) => this.#tell(name, state, why),
      lasts: (condition) => this.#lasts(condition),
    }
    this.#placement = new Placement(specs, this.#round)
    this.#moves = new Moves(this.#round, this.#placement)
    this.#isCongested = this.#findCongested()
    this.#rollouts = new Rollouts({
      declared: this.#declared,
      history,
      nowMs,
      live: (name) => this.#live(name),
      memo: (workload) => this.#memo(workload),
      isAway: (name) => observed.handOvers?.has(name) === true,
      isIdle: (name) => this.#idle.has(name),
      hasFailed: (name) => this.#failed.has(name),
      order: (...order) => this.#order(...order),
      stateOf: (name) => this.#reports.get(name)?.state,
      tell: (name, state, why) => this.#tell(name, state, why),
    })
  }

  run(): Plan {
    for (const workload of this.#declared.values()) this.#keepRunning(workload)
    this.#moves.evacuate()
    // An upgrade revives too, and the new program may be the cure.
    const halted = this.#rollouts.run()
    for (const placed of this.#failed.values()) this.#revive(placed)
    for (const [name, why] of halted) this.#tell(name, 'halted', why)
    this.#moves.relieve()
    if (!this.#round.isSimulation) {
      this.#moves.overflow()
      // A move that nothing forces must not take the room of a start.
      if (!this.#hasPutOff) new Spreading(this.#round, this.#placement, this.#moves).run()
    }
    this.#replaceVoter()
    return {
      actions: this.#actions,
      workloads: this.#reports,
      since: this.#since,
      healthOf: (name) => this.#rollouts.healthOf(name),
      programOf: (name) => this.#live(name)?.report?.program,
      nodesFor: (name) => this.#nodesFor(name),
    }
  }

  simulate(): Rehearsal {
    const moves = new Map(this.run().actions.flatMap(({ action, node, subject }) => (action === 'move' ? [[subject, node]] : [])))
    return { homeless: [...this.#moves.unschedulable.keys()], moves, keepersFor: (name) => this.#placement.keepersFor(name) }
  }

  #keepRunning(workload: Declared): void {
    const { name } = workload
    const seen = this.#live(name)
    const handOver = this.#observed.handOvers?.get(name)
    if (handOver !== undefined) return this.#tell(name, handOver.state, handOver.why)
    const doing = this.#history.busy.get(name)
    if (doing !== undefined) return this.#tell(name, STATE_DURING[doing.action], doing.why)
    const loss = this.#observed.lost?.get(name)
    if (seen === undefined && loss === undefined) return workload.isDeleted ? undefined : this.#start(workload)
    if (workload.isInDoubt) return this.#tell(name, 'halted', IN_DOUBT)
    // The end records that the state was given up, so that a later spec of this name does not wait for it.
    if (seen === undefined)
      return workload.isDeleted ? void this.#order(workload, 'end', 'its spec was deleted') : this.#tell(name, 'waiting', loss ?? '')
    const { node, report } = seen
    const state = this.#placement.nodes.get(node)?.node.state ?? 'no member'
    const trouble = workload.isDeleted ? 'ending' : 'degraded'
    if (state !== 'alive') return this.#tell(name, trouble, `${node} is ${state}, and ${whyWait(seen, this.#placement.nodes)}`)
    if (report?.movingTo !== undefined)
      return this.#tell(name, workload.isDeleted ? 'ending' : 'moving', `it is moving to ${report.movingTo}`)
    // Ending the first shard would end the others a second time.
    if (workload.isDeleted && name === workload.spec.name && namesOf(workload.spec).some((one) => one !== name && this.#live(one)))
      return this.#tell(name, 'ending', 'it ends after its other shards')
    if (workload.isDeleted) return void this.#order(workload, 'end', 'its spec was deleted')
    if (seen.whyDown !== undefined) return this.#tell(name, 'failed', seen.whyDown)
    if (seen.whySlow !== undefined) return this.#tell(name, 'degraded', seen.whySlow)
    const lack = workload.spec.image === undefined ? 'has not loaded it yet' : 'is booting it, or trying its new version'
    if (report === undefined) return this.#tell(name, 'starting', `${node} ${lack}; if that lasts, dwcp ps there says why`)
    if (isStopped(workload, seen)) {
      // It can still move, once it has stopped.
      if (report.stoppedBy !== undefined) this.#idle.set(name, { workload, seen })
      return void this.#reports.set(name, stopReport(workload, seen))
    }
    if (this.#rollouts.haltOnTrap(workload)) return
    if (report.condition === 'failed') return void this.#failed.set(name, { workload, seen })
    this.#idle.set(name, { workload, seen })
    if (workload.isDurable && seen.keepers === undefined)
      this.#tell(name, 'degraded', 'it was started before its spec, and is not durable: end it, and it starts anew')
    else if (report.condition === 'running')
      this.#tell(name, 'running', report.pending ? `it runs, and ${report.pending}` : 'it runs as declared')
    else this.#tell(name, 'degraded', `it is ${conditionText(report)}`)
  }

  #start(workload: Declared): void {
    const { name } = workload
    const memo = this.#memo(workload)
    const { ended, epoch = 0, node = '' } = this.#observed.workloads.get(name) ?? {}
    // What ended before the loop's last start says nothing about that start.
    const end = epoch > (memo.epoch ?? epoch) && ended !== undefined ? decodeEnding(ended) : undefined
    const off = workload.spec.program === undefined ? (this.#off.get(name) ?? []) : []
    // The log tells of a stop before gossip does. Once the disks are deleted, a stop from before this spec no longer counts.
    if (
      workload.spec.stopped ||
      off.some((one) => one.isStopped) ||
      (off.length > 0 ? decodeEnding(ended ?? '') : end)?.cause === 'stopped'
    )
      return void this.#reports.set(name, offReport(workload))
    if (memo.isFinished) return this.#tell(name, 'finished', 'its program has finished')
    if (memo.gaveUp !== undefined) return this.#tell(name, 'failed', memo.gaveUp)
    const refusal = memo.errors?.isUnsupported ? this.#refusalOfAll(workload) : undefined
    if (refusal !== undefined) return void this.#order(workload, 'give up', refusal, { gaveUp: refusal })
    if (end?.cause === 'finished')
      return this.#act({ action: 'finish', subject: name, node, why: 'its program has finished', memo: { ...memo, isFinished: true } })
    const attempt = end !== undefined && FAULTS.includes(end.cause) ? this.#attempt(workload, end.reason) : {}
    if (attempt === undefined) return
    if (this.#isCongested && isPaced('start', workload)) return this.#putOff(name)
    const placement = this.#placement
    const claim = placement.claim(workload)
    // If unrelated disks have its name, those of its last owner are meant.
    const disks = off.find((one) => one.node === node) ?? off[0]
    // The first is the owner's, unless only a keeper's equal copy is at hand.
    const home = disks?.copies?.keepers[0] ?? disks?.node
    const whyNot = home && (placement.nodes.has(home) ? placement.nodes.get(home)?.whyNot(claim) : 'it is no member')
    const wayOut = home && !placement.nodes.has(home) ? `; add that node again, or run dwcp start --machine ${name} --blank-disks` : ''
    if (whyNot) return this.#tell(name, 'waiting', `its newest disks are on ${home}, which cannot run it: ${whyNot}${wayOut}`)
    const to = home === undefined ? placement.choose(claim) : placement.nodes.get(home)
    if (to === undefined) this.#moves.unschedulable.set(name, undefined)
    if (to === undefined) return this.#tell(name, 'waiting', `no node can take it (${placement.refusals(claim)})`)
    placement.put(claim, to)
    if (isPaced('start', workload)) {
      // It keeps its place in this plan. If it went elsewhere, a busy node would get too few, and moves would have to make up for that.
      if (!this.#starts.take(to.id)) return this.#putOff(name)
      this.#isCongested = this.#findCongested()
    }
    const cause = ended === undefined ? 'it is declared' : `it has ended (${ended})`
    const blank =
      home === undefined && ended !== undefined && isMachine(workload.spec) ? '; it begins anew, since no node has its disks' : ''
    const why = `${cause}, and ${to.id} ${home === undefined ? placement.whyChosen(workload, to) : 'has last reported its disks'}${blank}`
    const hasSettings = workload.spec.program !== undefined && leadOf(workload) === name
    const settings = { settings: hasSettings ? workload.settings : undefined, next: undefined }
    const last = { ended, epoch }
    const { changes, ...image } = workload.spec.image === undefined ? { changes: {} } : planImageStart(workload, memo, last, this.#nowMs)
    this.#act({ action: 'start', subject: name, node: to.id, why, ...image, memo: { ...memo, ...attempt, ...settings, ...changes, epoch } })
  }

  /** Undefined while a node that may have the workload has not refused it. In a large fleet, the refusals that a memo keeps are enough. */
  #refusalOfAll(workload: Declared): string | undefined {
    const { refused } = this.#placement.claim(workload)
    const reasons = Object.values(refused)
    const isLeft = (node: NodeLoad): boolean => !Object.hasOwn(refused, node.id) && node.whyForbidden(workload) === undefined
    if (reasons.length === 0 || (reasons.length < REFUSALS_KEPT && [...this.#placement.nodes.values()].some(isLeft))) return undefined
    return `it cannot start: ${reasons.at(-1)}`
  }

  #putOff(name: string): void {
    this.#hasPutOff = true
    this.#tell(name, 'starting', AWAITS_TURN)
  }

  /** A fleet without an open node is not congested: its workloads must be told that no node can take them. */
  #findCongested(): boolean {
    let hasOpen = false
    for (const { id, isOpen } of this.#placement.nodes.values()) {
      if (isOpen && this.#starts.hasRoomOn(id)) return false
      hasOpen ||= isOpen
    }
    return hasOpen
  }

  #revive({ seen, workload }: Placed): void {
    const { gaveUp } = this.#memo(workload)
    const reason = seen.report?.trap ?? 'its node does not say why'
    if (gaveUp !== undefined) return this.#tell(workload.name, 'failed', gaveUp)
    // Its guest goes on trying by itself.
    if (workload.spec.image !== undefined && seen.report?.hasTrapped) return this.#tell(workload.name, 'failed', reason)
    const attempt = this.#attempt(workload, reason)
    if (attempt !== undefined) this.#order(workload, 'revive', `it has failed: ${reason}`, attempt)
  }

  /** Gives what to remember of one more attempt, or undefined if it is too early or too late for one. */
  #attempt(workload: Declared, reason: string): Partial<Memo> | undefined {
    const { attemptedMs = 0, attempts: former = 0 } = this.#memo(workload)
    const attempts = this.#nowMs - attemptedMs < ATTEMPTS_WINDOW_MS ? former : 0
    if (attempts >= ATTEMPTS_MAX) {
      const why = `it has failed again after ${ATTEMPTS_MAX} attempts: ${reason}`
      this.#order(workload, 'give up', why, { gaveUp: why })
      return undefined
    }
    if (attempts === 0 || this.#nowMs >= attemptedMs + 500 * 2 ** attempts) return { attempts: attempts + 1, attemptedMs: this.#nowMs }
    this.#tell(workload.name, 'degraded', `it has failed, and attempt ${attempts + 1} of ${ATTEMPTS_MAX} follows after a pause: ${reason}`)
    return undefined
  }

  #replaceVoter(): void {
    const members = [...this.#placement.nodes.values()]
    const staying = members.filter(({ isOpen, isRented }) => isOpen && !isRented)
    const learners = staying.filter(({ node }) => !node.isVoter && !node.isUntrusted)
    const learner = learners.find(({ node }) => !node.isHidden) ?? learners[0]
    const [gone] = members.filter(({ node: { id, isVoter, state }, spec }) => {
      return isVoter && state === 'gone' && this.#lasts(`gone ${id}`) >= millisecondsIn(spec?.replaceAfter ?? '')
    })
    if (gone === undefined || learner === undefined || !this.#observed.mayChangeVoters) return
    const why = `the voter ${gone.node.id} has been gone for ${gone.spec?.replaceAfter}`
    this.#actions.push({ action: 'replace', subject: gone.node.id, node: learner.node.id, why })
  }

  /** Plans an action for the owner, unless an order to it has just failed. */
  #order(workload: Declared, action: Action['action'], why: string, changes: Partial<Memo> = {}, keepsProgram = false): boolean {
    const node = this.#observed.workloads.get(workload.name)?.node ?? ''
    const { refused } = this.#placement.claim(workload)
    const mustWait = action !== 'halt' && action !== 'give up' && Object.hasOwn(refused, node)
    if (mustWait) this.#tell(workload.name, STATE_DURING[action], `${why}; the last command to ${node} has failed: ${refused[node]}`)
    else
      this.#act({
        action,
        subject: workload.name,
        node,
        why,
        memo: { ...this.#memo(workload), ...changes },
        ...(keepsProgram && { keepsProgram }),
      })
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

  #memo(workload: Declared): Memo {
    const { name, revision } = workload
    const memo = this.#history.memos.get(name)
    if (memo?.revision === revision) return memo
    const known = this.#carried.get(name)
    if (known !== undefined) return known
    const carried = { revision, movedMs: memo?.movedMs, spreadMs: memo?.spreadMs, use: memo?.use, ...carriedRelease(memo, workload) }
    this.#carried.set(name, carried)
    return carried
  }

  /** Notes that a condition holds now, and says for how long it has. */
  #lasts(condition: string): number {
    const sinceMs = Math.min(this.#history.since.get(condition) ?? this.#nowMs, this.#nowMs)
    this.#since.set(condition, sinceMs)
    return this.#round.isSimulation ? Number.POSITIVE_INFINITY : this.#nowMs - sinceMs
  }

  #nodesFor(name: string): Readonly<Record<string, string>> {
    const workload = this.#declared.get(name)
    const target = this.#actions.find(({ action, subject }) => subject === name && (action === 'start' || action === 'move'))?.node
    return workload === undefined ? {} : this.#placement.explain(workload, target)
  }
}
