import { sleepUntilAborted } from '@dwcp/base'
import type { TransactionStep } from '@dwcp/core/consensus'
import { type ArrivalOptions, programOfShard } from '@dwcp/core/internal'
import { causeOfLoss, waysOut } from '../loop/lost-state.js'
import type { Parts } from '../loop/parts.js'
import { checkTenants } from '../operations/check-tenants.js'
import { digestOf, sendParts } from '../specs/modules.js'
import { namesOf } from '../specs/spec.js'
import { specKey } from '../store/contents.js'
import {
  type Attempt,
  after,
  type HandOverEvent,
  type HandOverRecord,
  hasAccepted,
  NO_RECORD,
  stepsFor,
} from '../store/hand-over-record.js'
import { deleteLive, NEW_VERSION } from '../store/store.js'
import { putPart } from '../store/stored-programs.js'
import { checkManifest, demandOf, handOverRefusal, type Incoming, manifestOf, requireOwnStore, whyNotAdmitted } from './admission.js'
import { arrivalSteps } from './arrival-steps.js'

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
const SPARE = { looks: 20, lookMs: 100 }
const WHY: Readonly<Record<HandOverEvent, string>> = {
  offer: 'it is paused, and offered to',
  give: 'it was taken by',
  keep: 'it resumes here, since it was not taken by',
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

  /** The manifest of a workload of this node: what goes along with it. @throws `ERR_CONTROL_HAND_OVER` if it cannot leave */
  async papers(workload: string, signal: AbortSignal): ReturnType<typeof manifestOf> {
    await this.#parts.store.sync(signal)
    const loss = causeOfLoss(this.#parts, workload)
    if (loss !== undefined) throw handOverRefusal(`${workload} is lost: ${loss}, and ${waysOut(this.#parts, workload)}`)
    await requireOwnStore(this.#parts, signal)
    return manifestOf(this.#parts, workload, signal)
  }

  /** The cluster that has a workload which this one has handed over, or a shard which it still waits for. */
  clusterOf(workload: string): string | undefined {
    return this.#parts.contents.handOvers.get(workload)?.awayAt
  }

  /** Agrees to take a workload, and stores its program. @throws `ERR_CONTROL_HAND_OVER`, `ERR_CONTROL_SPEC`, `ERR_CONTROL_QUOTA` */
  async admit(attempt: Attempt, given: unknown, program: Uint8Array): Promise<Admitted> {
    const { node, store } = this.#parts
    const manifest = checkManifest(given)
    const { workload: name } = manifest
    const { domain = 'trusted', nodeLabels = {}, replicas, whenFewer } = manifest.spec
    if (digestOf(program) !== manifest.spec.program) throw handOverRefusal('the program is not the one that its spec names')
    await store.sync(undefined)
    await requireOwnStore(this.#parts, undefined)
    for (const shard of namesOf(manifest.spec)) await this.tidy(shard)
    // The copy of an attempt that has just failed may still be loading or ending, and can be deleted only afterwards.
    for (let look = 0; look < SPARE.looks && this.#parts.contents.handOvers.get(name)?.open?.step === 'spare'; look++) {
      await sleepUntilAborted(store.clock, SPARE.lookMs, store.closing)
      await this.tidy(name)
    }
    await this.#specSteps(attempt, manifest)
    if ((await node.ownership.current(name))?.ended === undefined && node.ownership.known(name) !== undefined)
      throw handOverRefusal(`it has a workload named ${name} already`)
    await sendParts(program, (part) => putPart(this.#parts, part, { signal: store.closing, tenant: manifest.tenant }))
    this.#receiving.add(attempt.id)
    return {
      workload: name,
      options: {
        demand: demandOf(manifest.spec),
        domain,
        nodeLabels,
        durable: { ...(replicas !== undefined && { replicas }), ...(whenFewer && { whenFewer }) },
      },
      hold: async () => {
        const { open } = await this.#write(name, 'arrive', { ...attempt, identity: manifest.identity }, () =>
          this.#specSteps(attempt, manifest),
        )
        if (open?.id !== attempt.id) throw handOverRefusal(`another hand-over of ${name} is not settled yet`)
      },
      checkMemory: (memoryBytes) => this.#requireAdmitted(attempt, manifest, memoryBytes),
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
    const { contents, report, rounds } = this.#parts
    await rounds.repeat(TIDY_MS, async () => {
      const unsettled = [...contents.handOvers].filter(([, { open }]) => open !== undefined)
      for (const [workload] of unsettled) await this.tidy(workload).catch(report)
      return unsettled.length > 0
    })
  }

  #requireAdmitted({ cluster }: Attempt, manifest: Incoming, memoryBytes?: number): void {
    const why = whyNotAdmitted(this.#parts, cluster, manifest, memoryBytes)
    if (why !== undefined) throw handOverRefusal(why)
  }

  async #specSteps(attempt: Attempt, manifest: Incoming): Promise<readonly TransactionStep[]> {
    this.#requireAdmitted(attempt, manifest)
    const { spec, steps } = arrivalSteps(this.#parts, attempt.cluster, manifest)
    if (spec !== undefined) await checkTenants(this.#parts, [spec], { signal: this.#parts.store.closing })
    return steps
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
      const former = contents.handOvers.get(workload) ?? NO_RECORD
      const conditions = [store.unchanged()]
      const record = after(former, event, { cluster, id, identity, life })
      if (record === former && isSynced) return former
      if (record === former) continue
      const steps = [...stepsFor(workload, record, node.handOvers.holdKey(workload)), ...((await along?.()) ?? []), NEW_VERSION]
      if (event === 'clear' && record.awayAt === undefined)
        steps.push(deleteLive(specKey({ kind: 'workload', name: programOfShard(workload) })))
      const entry = { who: `node:${node.id}`, what: `handover.${event}`, subject: workload, why: `${WHY[event]} the cluster ${cluster}` }
      if (await audit.apply([entry], steps, { conditions })) return record
    }
  }
}
