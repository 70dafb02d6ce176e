import type { Group } from '@dwcp/acp'
import { unlessAborted, withoutUndefined } from '@dwcp/base'
import {
  type BootOrder,
  decodeEnding,
  type HostingDriver,
  type NodeId,
  uidOfDisks,
  type WorkloadId,
  type WorkloadSpec,
} from '@dwcp/interface/internal'
import * as v from 'valibot'
import { membersOf } from '../certificates/group-members.js'
import {
  type DiskRecord,
  keyOfDisks,
  type NodeDisks,
  NodeDisksSchema,
  newestOf,
  newestOfEach,
  type OffWorkloadStatus,
  offWorkloads,
} from '../fleet/disk-records.js'
import type { FleetCalls } from '../fleet/fleet-calls.js'
import type { FleetView } from '../fleet/fleet-view.js'
import { type Launch, specOf } from '../fleet/launches.js'
import { NEWS_WAIT_MS } from '../limits.js'
import type { PeerDomains } from '../links/peer-domains.js'
import { backupInWords, type Rulebook } from '../rulebook.js'
import { requireExpected } from '../workload-uids.js'
import type { Problem } from '../workloads/health-types.js'
import { type BootFacts, chooseBoot, chooseHome, chooseNewest } from './boot-choice.js'
import { type DiskCase, disksError, errorOf, remediesOf } from './boot-refusals.js'
import type { DiskParts, LocalDisks } from './local-disks.js'
import { differenceOf, faultOf, isEqualCopy, isOfLastRun, type KnownDisks, usableOf } from './off-copies.js'
import { startNote } from './wanted-note.js'

interface FleetDiskParts extends Pick<DiskParts, 'options' | 'ownership' | 'table'> {
  readonly domains: PeerDomains
  /** Present on a member of a group. */
  readonly group: { readonly group: Group } | undefined
  readonly local: LocalDisks
  readonly rules: Pick<Rulebook, 'declaredOf' | 'hadDisks' | 'marksDisks' | 'isGivenUp' | 'lastBackupOf'>
  readonly view: FleetView
  readonly calls: FleetCalls
}

/** What the fleet knows of the disks of one name. */
export interface DiskSurvey extends KnownDisks {
  /** The nodes that have spoken for themselves, this one included. What is known of any other is what it has published last. */
  readonly answered: ReadonlySet<NodeId>
}

/** In a fleet of up to this many other nodes, all are asked. A larger one asks only those that gossip or ownership names. */
const MAX_ASKED = 16
const UseDisks = v.optional(v.picklist(['blank', 'force']))
const Answer = v.array(NodeDisksSchema)

/** Knows which node has the newest disks of a workload, and lets it start nowhere else. */
export class FleetDisks {
  readonly local: LocalDisks
  /** Without a group, waits for the hosts that may have newer disks than these, and gives the silent ones. Undefined if there is none. */
  unheardHostsOf: (record: DiskRecord) => Promise<readonly NodeId[]> | undefined = () => undefined
  readonly #parts: FleetDiskParts
  readonly #self: NodeId
  readonly #isUntrusted: (node: NodeId) => boolean

  constructor(parts: FleetDiskParts) {
    this.#parts = parts
    this.#self = parts.options.id
    this.local = parts.local
    this.#isUntrusted = (node) => parts.domains.isUntrusted(node)
    parts.local.isOvertaken = (record) => this.#isOvertaken(record)
  }

  /** What this node has, and what the others have published, whether they are gone or not. */
  known(): readonly NodeDisks[] {
    const { view } = this.#parts
    const all = [...this.local.records().map((record) => ({ ...record, node: this.#self })), ...view.disks()]
    return this.#withoutGivenUp(all, (node) => node === this.#self || view.isAlive(node))
  }

  /** The newest disks of each name, whether their workload is on or off. */
  newest(): readonly NodeDisks[] {
    return newestOfEach(this.known(), this.#isUntrusted)
  }

  off(): readonly OffWorkloadStatus[] {
    const { group, ownership } = this.#parts
    // A group knows of an end before gossip does, and also of one on a node that was declared dead.
    const hasEnded = (workload: WorkloadId): boolean => group !== undefined && ownership.known(workload)?.ended !== undefined
    const all = this.known().map((one) => ({ ...one, isOff: one.isOff || hasEnded(one.id) }))
    const durable = this.#durableOff()
    // Without the owner's disks, an equal copy stands for them.
    const heirs = [...durable.values()].flatMap((known) => {
      const isStopped = decodeEnding(known.grant?.ended ?? '').cause === 'stopped'
      const heir = known.newest.length === 0 ? known.all.find((one) => isEqualCopy(one, known)) : undefined
      return heir === undefined ? [] : [{ ...heir, standing: 'own', isStopped } as const]
    })
    return offWorkloads([...all, ...heirs], this.#isUntrusted).map((one) => {
      const known = durable.get(one.id)
      return { ...one, ...withoutUndefined({ copies: known && this.#countCopies(one.id, known) }) }
    })
  }

  /** What is wrong with the disks of the fleet. A durable machine that is off has no owner who could say that it lacks copies. */
  problems(): readonly (Problem & { readonly node: NodeId })[] {
    const { group, view } = this.#parts
    const members = group === undefined ? [] : membersOf(group.group)
    const isRemoved = ({ node }: NodeDisks): boolean => node !== this.#self && !members.includes(node) && !view.isAlive(node)
    const told = this.newest().flatMap(({ id, node, problem }) =>
      problem === undefined ? [] : [{ kind: 'workload', node, workload: id, message: `${id} on ${node} ${problem}` }],
    )
    // What only removed members had was given up with them.
    const durable = [...this.#durableOff()].filter(([, { all }]) => !all.every(isRemoved))
    const bad = durable.flatMap(([workload, known]) =>
      known.all.flatMap((one) => {
        // The owner has told of its own damage.
        const isJudged = known.newest.includes(one) ? one.damage === undefined : isOfLastRun(one, known)
        const fault = isJudged ? faultOf(one, known) : undefined
        const difference = one === usableOf(known)[0] ? differenceOf(known) : undefined
        const what = fault === undefined ? difference : `its copy on ${one.node} is bad: ${fault}`
        return what === undefined ? [] : [{ kind: 'copy', node: one.node, workload, message: `${workload} is off, and ${what}` }]
      }),
    )
    const short = durable.flatMap(([workload, known]) => {
      const { keepers = [], wanted = 0 } = this.#countCopies(workload, known) ?? {}
      if (keepers.length >= wanted || told.some((one) => one.workload === workload)) return []
      const message =
        keepers.length > 0
          ? `${workload} is off, and short of copies: it has ${keepers.length} of ${wanted}, on ${keepers.join(', ')}. Start the node that had another, or start the machine, which makes new ones`
          : `${workload} is off, and no node that answers has its newest disks. ${remediesOf(this.#caseOf(workload, known))}`
      return [{ kind: 'workload', node: keepers[0] ?? known.all[0]?.node ?? this.#self, workload, message }]
    })
    return [...told, ...bad, ...short]
  }

  /** What this node has heard of the disks of one name. */
  heardOf(workload: WorkloadId, all: readonly NodeDisks[] = this.known().filter(({ id }) => id === workload)): KnownDisks {
    const { ownership, view } = this.#parts
    const answers = (node: NodeId): boolean => node === this.#self || view.isAlive(node)
    return { all, newest: newestOf(all, this.#isUntrusted), grant: ownership.known(workload), answers }
  }

  /** Reads this node's disks of a name, and adds what it has heard of the others. */
  async reportDisks(workload: WorkloadId): Promise<readonly NodeDisks[]> {
    await this.local.read(workload)
    return this.known().filter(({ id }) => id === workload)
  }

  /** Asks the nodes themselves, since gossip may be a moment old. They also pass on what they have heard of those that are silent. */
  async survey(workload: WorkloadId): Promise<DiskSurvey> {
    const { calls, ownership, view } = this.#parts
    const heard = await this.reportDisks(workload)
    const alive = view.alive()
    const named = [...heard.map(({ node }) => node), ...[ownership.known(workload)?.owner ?? []].flat()]
    const asked = [...new Set([...named, ...(alive.length <= MAX_ASKED ? alive : [])])].filter(
      (node) => node !== this.#self && view.isMember(node),
    )
    const answers = new Map([[this.#self, heard]])
    const ask = async (node: NodeId): Promise<void> => {
      const answer = await calls.call(node, { kind: 'disks', workload }).catch(() => undefined)
      const parsed = v.safeParse(Answer, answer)
      if (parsed.success) answers.set(node, parsed.output)
    }
    await Promise.all(asked.map(ask))
    const byNode = new Map<NodeId, NodeDisks>()
    for (const [from, records] of answers)
      for (const one of records) {
        const isHearsay = !answers.has(one.node) && !this.#isUntrusted(from) && !byNode.has(one.node)
        if (one.id === workload && (one.node === from || isHearsay)) byNode.set(one.node, one)
      }
    const sorted = [...byNode.values()].sort((one, other) => one.node.localeCompare(other.node))
    const all = this.#withoutGivenUp(sorted, (node) => answers.has(node))
    return { ...this.heardOf(workload, all), answers: (node) => answers.has(node), answered: new Set(answers.keys()) }
  }

  /** Finds the newest disks of a workload that is off. @throws `ERR_CORE_DISKS` if their node is silent */
  async findOff(workload: WorkloadId): Promise<NodeDisks | undefined> {
    const survey = await this.survey(workload)
    const home = chooseNewest(this.#factsOf({ workload }, survey), this.#self)
    // Without a whole copy, the advice for a start would be to give up data.
    if (home !== undefined && 'why' in home && home.why === 'silent' && usableOf(survey).length === 0)
      throw disksError(
        workload,
        `the newest disks of ${workload} are on ${home.node}, which does not answer: start that node first`,
        home.node,
      )
    if (home !== undefined && 'why' in home) throw errorOf(home, this.#caseOf(workload, survey))
    return home?.isOff ? home : undefined
  }

  /**
   * Says where a start has to go. Undefined if it is free to go where it was sent.
   * @throws `ERR_CORE_DISKS`
   */
  async homeOf(launch: Launch, named: NodeId | undefined): Promise<NodeId | undefined> {
    if (launch.hasDisks === undefined) return undefined
    const use = useDisksOf(launch)
    if (use === 'force' || (use === 'blank' && named !== undefined)) return undefined
    const { workload } = launch
    const survey = await this.survey(workload)
    // A blank disk for one that is missing belongs beside the others.
    if (use === 'blank') return survey.newest.find(({ isIncomplete, node }) => isIncomplete && survey.answered.has(node))?.node
    // The name of a workload that is on is refused by the node that gets the start.
    if (survey.newest.some(({ isOff, node }) => !isOff && survey.answered.has(node))) return undefined
    const home = chooseHome(this.#factsOf(launch, survey), named ?? this.#self)
    if ('why' in home) throw errorOf(home, this.#caseOf(workload, survey))
    const { node } = home
    if (node !== undefined && named !== undefined && named !== node)
      throw errorOf({ why: 'elsewhere', node, named }, this.#caseOf(workload, survey))
    return node
  }

  /**
   * Frees a name that only its disks hold. Without a group, a name stays in use until the node that it was given to says that the workload has ended. That node may have said so
   * already, before it was lost. Its word is taken only when an operator gives its disks up.
   */
  async freeName(launch: Launch): Promise<void> {
    const { group, ownership, view } = this.#parts
    await this.local.releaseIfOff(launch.workload)
    const given = ownership.known(launch.workload)
    if (
      group !== undefined ||
      launch.hasDisks === undefined ||
      useDisksOf(launch) === undefined ||
      given === undefined ||
      given.ended !== undefined
    )
      return
    const wasOff = view
      .disks()
      .some(({ id, isOff, node, standing }) => id === given.workload && node === given.owner && isOff && standing === 'own')
    if (wasOff && !view.isAlive(given.owner)) await ownership.end(given, `it was off on ${given.owner}, whose disks were given up`)
  }

  /**
   * Checks that a workload may boot on this node, whatever its sender has checked. Call this while its name is claimed.
   * @returns the spec for its driver
   * @throws `ERR_CORE_DISKS`
   */
  async prepareBoot(launch: Launch, { disks }: HostingDriver): Promise<WorkloadSpec> {
    return { ...specOf(launch), ...(disks && !launch.isOff && { boot: await this.#bootOrder(launch) }) }
  }

  async #bootOrder(launch: Launch): Promise<BootOrder> {
    const { needs, workload } = launch
    const { group, ownership } = this.#parts
    const use = useDisksOf(launch)
    if (use === undefined) await this.local.verifyTouched(workload)
    // Only the group knows for sure that the machine has not run since this copy was left.
    if (group !== undefined && (await this.local.read(workload))?.finalEpoch !== undefined) await ownership.current(workload)
    const survey = await this.survey(workload)
    const choice = chooseBoot(this.#factsOf(launch, survey), this.#self, use)
    if ('why' in choice) throw errorOf(choice, this.#caseOf(workload, survey))
    const uid = await this.#uidToKeep(workload, survey, use)
    requireExpected({ workload, uid: v.parse(v.optional(v.string()), launch.fields['expectedUid']) }, { node: this.#self, uid })
    const own = use === undefined ? survey.newest.find(({ node, sizeBytes }) => node === this.#self && sizeBytes > 0) : undefined
    const silent = await (own && this.unheardHostsOf(own))
    if (silent === undefined) return { ...choice, ...withoutUndefined({ uid }), note: startNote(needs) }
    // All have answered meanwhile, and what they have told may change the choice.
    if (silent.length === 0) return this.#bootOrder(launch)
    const advice = `start that node, or boot the disks on ${this.#self} with --force-disks`
    throw disksError(workload, `${workload} may have got newer disks on ${silent.join(', ')}, from which no answer has come: ${advice}`)
  }

  /** The uid of the machine that a boot continues. One without disks ends when it goes off, unless it was stopped or cut off. */
  async #uidToKeep(workload: WorkloadId, { all, newest }: DiskSurvey, use: ReturnType<typeof useDisksOf>): Promise<string | undefined> {
    const here = all.find(({ node }) => node === this.#self)
    const disks = use === 'blank' ? (newest.find((one) => one === here) ?? newest[0]) : (here ?? newest[0])
    if (disks !== undefined) return uidOfDisks(disks)
    const stored = use === undefined ? await this.local.stored(workload) : undefined
    return stored?.disks.standing === 'own' && (stored.disks.wasCutOff || stored.note.isToStart) ? uidOfDisks(stored.disks) : undefined
  }

  /**
   * Calls `move` for a workload of this node. If that is off, `open` first gives it an owner, and it has none again afterwards.
   * @throws `ERR_CORE_DISKS` if the disks here are not its newest
   */
  async whileOpen<Report extends { readonly to: NodeId }>(
    workload: WorkloadId,
    { open, signal }: { readonly open: (launch: Launch) => Promise<unknown>; readonly signal: AbortSignal | undefined },
    move: (isOff: boolean) => Promise<Report>,
  ): Promise<Report & { readonly isOff?: boolean }> {
    const { calls, table, view } = this.#parts
    const stopping = this.local.stopping.get(workload)
    if (stopping !== undefined) await unlessAborted(signal, Promise.allSettled([stopping]))
    await this.local.releaseIfOff(workload)
    if (table.has(workload) || this.local.moving.has(workload) || (await this.local.read(workload)) === undefined) return move(false)
    const home = await this.findOff(workload)
    const needs = this.local.needsOf(workload)
    if (home === undefined || needs === undefined || this.local.moving.has(workload)) return move(false)
    if (home.node !== this.#self) throw disksError(workload, `${workload} is off, and its newest disks are on ${home.node}`, home.node)
    // After a move the other copies are old, so these disks would pass for the right ones.
    const known = this.heardOf(workload)
    if (differenceOf(known) !== undefined) throw errorOf({ why: 'differing' }, this.#caseOf(workload, known))
    this.local.moving.add(workload)
    try {
      await open({ workload, needs, fields: {}, isOff: true })
      const report = await move(true)
      // Best effort: the target gives the ownership up by itself a moment later.
      await calls.call(report.to, { kind: 'rest', workload }).catch(() => undefined)
      await view.until(() => this.off().some(({ id, node }) => id === workload && node === report.to), NEWS_WAIT_MS)
      return { ...report, isOff: true }
    } finally {
      this.local.moving.delete(workload)
      await this.local.releaseIfOff(workload)
    }
  }

  /**
   * Disks that were to be deleted while their node was silent no longer count, or they would look like the newest once the others are
   * gone. If their node comes back, they are an old copy.
   */
  #withoutGivenUp(all: readonly NodeDisks[], answers: (node: NodeId) => boolean): readonly NodeDisks[] {
    return all.flatMap((one): readonly NodeDisks[] => {
      if (!this.#parts.rules.isGivenUp(one.id, keyOfDisks(one))) return [one]
      return answers(one.node) ? [{ ...one, standing: 'copy' }] : []
    })
  }

  #factsOf({ hasDisks = false, workload }: Pick<Launch, 'hasDisks' | 'workload'>, known: KnownDisks): BootFacts {
    const { group, rules } = this.#parts
    const hadDisks = rules.marksDisks ? rules.hadDisks(workload) : this.local.marks.has(workload)
    return { ...known, isInGroup: group !== undefined, hasDisks, hadDisks }
  }

  #caseOf(workload: WorkloadId, known: KnownDisks): DiskCase {
    const { group, rules, view } = this.#parts
    const isDeadMember = (node: NodeId): boolean => group !== undefined && !known.answers(node) && !view.isAlive(node)
    return { workload, known, backup: backupInWords(workload, rules.lastBackupOf(workload)), isDeadMember }
  }

  /** The machines that have disks, were durable in their last run, and are off. */
  #durableOff(): ReadonlyMap<WorkloadId, KnownDisks> {
    const byName = new Map<WorkloadId, NodeDisks[]>()
    for (const one of this.known()) {
      const { ended, keepers } = this.#parts.ownership.known(one.id) ?? {}
      if (ended !== undefined && keepers !== undefined) byName.set(one.id, [...(byName.get(one.id) ?? []), one])
    }
    return new Map([...byName].map(([workload, all]) => [workload, this.heardOf(workload, all)]))
  }

  /** Undefined if a keeper runs an older version, which does not say whether its copy is equal. */
  #countCopies(workload: WorkloadId, known: KnownDisks): OffWorkloadStatus['copies'] {
    const { all, grant } = known
    const ofKeepers = all.filter(({ node }) => grant?.keepers?.includes(node))
    if (ofKeepers.some(({ replicas }) => replicas === undefined)) return undefined
    const replicas = this.#parts.rules.declaredOf(workload)?.replicas ?? ofKeepers[0]?.replicas ?? 0
    return { keepers: usableOf(known).map(({ node }) => node), wanted: Math.max(1 + replicas, grant?.keepers?.length ?? 0) }
  }

  #isOvertaken({ generation, id, identity, isOff, replicas, standing }: DiskRecord): boolean {
    if (standing !== 'own' || !isOff || replicas === undefined) return false
    const { grant, newest } = this.heardOf(id)
    if (grant?.owner === this.#self) return false
    return newest.some((one) => one.node === grant?.owner && one.identity === identity && one.generation > generation)
  }
}

/** @throws RangeError */
function useDisksOf({ fields }: Launch): v.InferOutput<typeof UseDisks> {
  const { useDisks } = fields
  if (v.is(UseDisks, useDisks)) return useDisks
  throw new RangeError('useDisks must be "blank" or "force"')
}
