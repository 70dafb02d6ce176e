import { sleepUntilAborted, withoutUndefined } from '@dwcp/base'
import type { ArrivalOptions } from '@dwcp/core'
import type { TransactionStep } from '@dwcp/core/consensus'
import type { Parts } from '../loop/parts.js'
import { checkTenants } from '../operations/check-tenants.js'
import { WORKLOADS_MAX } from '../specs/check-specs.js'
import { digestOf, sendParts } from '../specs/modules.js'
import { specKey } from '../store/contents.js'
import {
  type Attempt,
  after,
  type HandOverEvent,
  type HandOverRecord,
  hasAccepted,
  isNamesake,
  NO_RECORD,
  stepsFor,
} from '../store/hand-over-record.js'
import { entryFor } from '../store/revisions.js'
import { deleteLive, NEW_VERSION, putLive } from '../store/store.js'
import { putPart } from '../store/stored-programs.js'
import { checkPapers, demandOf, handOverRefusal, type Papers, papersOf, requireAbleGroup, whyNotAdmitted } from './admission.js'

/** A workload that this node has agreed to take. Dispose of it when its source is no longer heard. */
export interface Admitted extends Disposable {
  readonly workload: string
  /** How its spec has it run. */
  readonly options: Pick<ArrivalOptions, 'demand' | 'domain' | 'durable' | 'nodeLabels'>
  /** Stores the spec, and holds the workload. */
  readonly hold: () => Promise<void>
  /** Checks the quota against the memory that has come. */
  checkMemory(memoryBytes: number): void
}

const TIDY_MS = 500
const WHY: Readonly<Record<HandOverEvent, string>> = {
  offer: 'it is paused, and offered to',
  give: 'it was taken by',
  keep: 'it goes on here, since it was not taken by',
  arrive: 'it is arriving from',
  accept: 'it was taken from',
  refuse: 'it was not taken from',
  clear: 'its spare copy is deleted, after the hand-over with',
}

/** A cluster's side of hand-overs: what it admits, and its records. `@dwcp/federation` speaks with the other side. */
export class HandOvers {
  readonly #parts: Parts
  /** The attempts whose sources this node still hears. */
  readonly #receiving = new Set<string>()

  /** @internal */
  constructor(parts: Parts) {
    this.#parts = parts
  }

  /** The workloads that stay paused until another cluster says whether it has taken them. */
  offered(): ReadonlyMap<string, Attempt> {
    return new Map([...this.#parts.contents.handOvers].flatMap(([name, { open }]) => (open?.step === 'offered' ? [[name, open]] : [])))
  }

  /** What goes along with a workload of this node. @throws `ERR_CONTROL_HAND_OVER` if it cannot leave */
  async papers(workload: string, signal: AbortSignal): ReturnType<typeof papersOf> {
    await this.#parts.store.sync(signal)
    await requireAbleGroup(this.#parts, signal)
    return papersOf(this.#parts, workload, signal)
  }

  /** Agrees to take a workload, and stores its program. @throws `ERR_CONTROL_HAND_OVER`, `ERR_CONTROL_SPEC`, `ERR_CONTROL_QUOTA` */
  async admit(attempt: Attempt, given: unknown, program: Uint8Array): Promise<Admitted> {
    const { node, store } = this.#parts
    const papers = checkPapers(given)
    const { domain = 'trusted', name, nodeLabels = {}, replicas, whenFewer } = papers.spec
    if (digestOf(program) !== papers.spec.program) throw handOverRefusal('the program is not the one that its spec names')
    await store.sync(undefined)
    await requireAbleGroup(this.#parts, undefined)
    await this.tidy(name)
    await this.#specSteps(attempt, papers)
    if ((await node.ownership.current(name))?.ended === undefined && node.ownership.known(name) !== undefined)
      throw handOverRefusal(`it has a workload named ${name} already`)
    await sendParts(program, (part) => putPart(this.#parts, part, { signal: store.closing, tenant: papers.tenant }))
    this.#receiving.add(attempt.id)
    return {
      workload: name,
      options: {
        demand: demandOf(papers.spec),
        domain,
        nodeLabels,
        durable: { ...(replicas !== undefined && { replicas }), ...(whenFewer && { whenFewer }) },
      },
      hold: async () => {
        const { open } = await this.#write(name, 'arrive', { ...attempt, identity: papers.identity }, () =>
          this.#specSteps(attempt, papers),
        )
        if (open?.id !== attempt.id) throw handOverRefusal(`another hand-over of ${name} is not settled yet`)
      },
      checkMemory: (memoryBytes) => this.#requireAdmitted(attempt, papers, memoryBytes),
      [Symbol.dispose]: () => void this.#receiving.delete(attempt.id),
    }
  }

  /** Records the offer of a workload that is stopped. @returns false if another hand-over is in the way. */
  async offer(workload: string, attempt: Attempt): Promise<boolean> {
    const { open } = await this.#write(workload, 'offer', attempt)
    return open?.step === 'offered' && open.id === attempt.id
  }

  /** Decides an attempt of another cluster for good, unless it is decided. @returns whether it was accepted. */
  async decide(workload: string, attempt: Attempt, wish: 'accept' | 'refuse'): Promise<boolean> {
    return hasAccepted(await this.#write(workload, wish, attempt), attempt)
  }

  /** Records what the other cluster has decided about an offer. */
  async conclude(workload: string, attempt: Attempt, isAccepted: boolean): Promise<void> {
    await this.#write(workload, isAccepted ? 'give' : 'keep', attempt)
  }

  /** Deletes the copy of a workload that was given away, or whose source has fallen silent. Only its owner can. */
  async tidy(workload: string): Promise<void> {
    const { contents, node } = this.#parts
    let { awayAt, open } = contents.handOvers.get(workload) ?? NO_RECORD
    if (open?.step === 'arriving' && !this.#receiving.has(open.id)) {
      const { ended, owner = node.id } = (await node.ownership.current(workload)) ?? {}
      if (ended !== undefined || owner === node.id) ({ awayAt, open } = await this.#write(workload, 'refuse', open))
    }
    if (open?.step === 'spare' && (await node.handOvers.discard(workload, open.life, awayAt))) await this.#write(workload, 'clear', open)
  }

  /** Tidies until the control plane closes, also while the loop is paused. @internal */
  async run(): Promise<void> {
    const { contents, report, store } = this.#parts
    while (!store.closing.aborted) {
      await sleepUntilAborted(store.clock, TIDY_MS, store.closing)
      for (const [workload, { open }] of contents.handOvers) if (open !== undefined) await this.tidy(workload).catch(report)
    }
  }

  #requireAdmitted({ cluster }: Attempt, papers: Papers, memoryBytes?: number): void {
    const why = whyNotAdmitted(this.#parts, cluster, papers, memoryBytes)
    if (why !== undefined) throw handOverRefusal(why)
  }

  async #specSteps(attempt: Attempt, papers: Papers): Promise<readonly TransactionStep[]> {
    const { declared, handOvers } = this.#parts.contents
    const { spec } = papers
    const [former, { awayAt, open }] = [declared.get(spec.name), handOvers.get(spec.name) ?? NO_RECORD]
    this.#requireAdmitted(attempt, papers)
    if (open !== undefined) throw handOverRefusal(`another hand-over of ${spec.name} is not settled yet`)
    if (isNamesake(handOvers.get(spec.name) ?? NO_RECORD, attempt.cluster, papers.identity))
      throw handOverRefusal(
        `the name ${spec.name} belongs to another workload, which it has handed to ${awayAt}; dwcp delete there frees it`,
      )
    const isBack = awayAt !== undefined && !former?.isDeleted
    // One of several workloads of a spec comes back under that spec.
    if (isBack && former?.spec.count !== undefined) return []
    const isTaken = former === undefined ? this.#parts.contents.spec('workload', spec.name) !== undefined : !isBack
    if (isTaken) throw handOverRefusal(`it has a spec named ${spec.name} already`)
    if (former === undefined && declared.size >= WORKLOADS_MAX) throw handOverRefusal(`it has declared ${WORKLOADS_MAX} workloads already`)
    await checkTenants(this.#parts, [spec], { signal: this.#parts.store.closing })
    // Each cluster decides by itself whom it offers a workload to.
    const own = withoutUndefined({ peers: former?.spec.peers, export: former?.spec.export })
    const { peers: _peers, export: _export, ...given } = spec
    const { contents, store } = this.#parts
    const stamp = { time: new Date(store.clock.nowMs()).toISOString(), who: `cluster:${attempt.cluster}` }
    return [putLive(specKey(spec), entryFor({ ...given, ...own }, contents.revisions(spec), stamp))]
  }

  /** @returns the record afterwards. One that the event does not change is read from the majority. */
  async #write(
    workload: string,
    event: HandOverEvent,
    { cluster, id, identity, life }: Attempt,
    along?: () => Promise<readonly TransactionStep[]>,
  ): Promise<HandOverRecord> {
    const { audit, contents, node, store } = this.#parts
    // Repeats until no other change has come first. The first turn trusts the mirror, which shortens the pause.
    for (let isSynced = false; ; isSynced = true) {
      if (isSynced) await store.sync(undefined)
      const [former, conditions] = [contents.handOvers.get(workload) ?? NO_RECORD, [store.unchanged()]]
      const record = after(former, event, { cluster, id, identity, life })
      if (record === former && isSynced) return former
      if (record === former) continue
      const steps = [...stepsFor(workload, record, node.handOvers.holdKey(workload)), ...((await along?.()) ?? []), NEW_VERSION]
      if (event === 'clear' && record.awayAt === undefined) steps.push(deleteLive(specKey({ kind: 'workload', name: workload })))
      const entry = { who: `node:${node.id}`, what: `handover.${event}`, subject: workload, why: `${WHY[event]} the cluster ${cluster}` }
      if (await audit.apply([entry], steps, { conditions })) return record
    }
  }
}
