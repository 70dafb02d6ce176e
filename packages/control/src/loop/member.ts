import { LinkedAbort, sleepUntilAborted, withoutUndefined } from '@dwcp/base'
import { type NodeResources, type NodeRules, programOfShard } from '@dwcp/core/internal'
import { DEFAULT_DEMAND, type Declared } from '../plan/declared.js'
import { leadOf } from '../plan/releases.js'
import { inlineOptionsOf, isMachine } from '../specs/image-specs.js'
import { namesOf } from '../specs/spec.js'
import { lastBackupOf } from '../store/backup-outcomes.js'
import { tendImages } from '../store/image-copies.js'
import { deleteLive, NEW_VERSION, putLive } from '../store/store.js'
import { sourceOf, storedAs } from '../store/stored-programs.js'
import { isBeforeMigrations, programsSince } from './going-back.js'
import { followInlineSpecs } from './inline-orders.js'
import { forgetDisks, givenUpDisks, giveUpDisks, hadDisks, markOwnDisks, tendMarks } from './known-disks.js'
import { allLost, causeOfLoss, keepLoss, lostOf, lostWorkloads, waysOut } from './lost-state.js'
import { observe } from './observe.js'
import { programOf } from './observer.js'
import { isUntrustedMember, type Parts } from './parts.js'
import { releasedTo, settingsNamed } from './released-settings.js'
import { specThatLeft, workloadsOf } from './spec-names.js'

/** Up to so many workloads, each can keep its thread for a while after its start, which spares its first call the waking. */
const FEW_WORKLOADS = 32

const TICK_MS = 2000
/** A use is written again when it differs by this factor, so that a steady load writes nothing. */
const CHANGE_RATIO = 1.15
/** Less CPU time than this is the noise of an idle program. */
const IDLE_CPU_MILLI = 20
const DRAIN_MS = 60_000
/** A move of a machine that is off starts a QEMU on both nodes, so one that has failed is not repeated at each tick. */
const RETRY_MS = 30_000
const RESOURCES = ['cpuMilli', 'memoryBytes'] as const

/** Does for the loop what only this node can: it reports what its workloads use, obeys its own spec, and changes the voters if it leads the group. */
export class Member {
  readonly #parts: Parts
  #isDrained = false
  /** When the machines whose move has failed are tried again. */
  readonly #retryMs = new Map<string, number>()

  constructor(parts: Parts) {
    this.#parts = parts
  }

  async run(): Promise<void> {
    const { contents, node, rounds, store } = this.#parts
    const repeat = (work: () => Promise<unknown>): Promise<void> => rounds.repeat(TICK_MS, async () => !contents.isPaused && work())
    const obey = async (): Promise<void> => {
      for await (const _ of store.changes(store.closing)) {
        const isDrained = isDrainedBySpec(this.#parts)
        if (contents.isPaused || isDrained === this.#isDrained) continue
        this.#isDrained = isDrained
        node.fleet.setDraining(isDrained)
      }
    }
    await Promise.all([
      obey(),
      repeat(() => this.#reportUsage().then(() => rounds.hasActiveWorkload)),
      repeat(() => this.#drainCopies().then(() => this.#isDrained)),
      repeat(() => this.#drainDisks().then(() => this.#isDrained)),
      repeat(() => this.#replaceVoter()),
      repeat(() => this.#tendImages()),
      repeat(() => this.#noteLosses()),
      // A pause of the loop stops no start by hand.
      rounds.repeat(TICK_MS, () => markOwnDisks(this.#parts)),
      repeat(followInlineSpecs(this.#parts)),
    ])
  }

  /** Tells the loop of the workloads that use more than they demand. */
  async #reportUsage(): Promise<void> {
    const { contents, node, store } = this.#parts
    if (isUntrustedMember(this.#parts, node.id)) return
    const usage = new Map<string, NodeResources>()
    for (const { workload: name } of node.ownership.allKnown(node.id)) {
      const { demand } = contents.declared.get(name) ?? {}
      if (demand === undefined) continue
      const { cpuMilli = 0, memoryBytes = 0 } = node.usageOf(name) ?? {}
      const use = {
        cpuMilli: cpuMilli > Math.max(demand.cpuMilli, IDLE_CPU_MILLI) ? cpuMilli : 0,
        memoryBytes: memoryBytes > demand.memoryBytes ? memoryBytes : 0,
      }
      if (use.cpuMilli + use.memoryBytes > 0) usage.set(name, use)
    }
    const written = contents.usage(node.id)
    if (written.size === usage.size && [...usage].every(([name, use]) => isNear(use, written.get(name)))) return
    const step = usage.size === 0 ? deleteLive(`usage/${node.id}`) : putLive(`usage/${node.id}`, Object.fromEntries(usage))
    await store.use(undefined, (kv, options) => kv.txn([step], options))
  }

  /** The leader of the group notes the losses that no spec is about, since a group without specs runs no loop. */
  async #noteLosses(): Promise<void> {
    const { contents, node, store } = this.#parts
    const { leader, role } = node.group.status()
    const isNoter = isUntrustedMember(this.#parts, leader) ? !isUntrustedMember(this.#parts, node.id) : role === 'leader'
    if (!isNoter || store.revision < 0) return
    await tendMarks(this.#parts)
    for (const name of allLost(this.#parts).keys()) if (!contents.declared.has(name)) await keepLoss(this.#parts, name, store.closing)
  }

  /** A transfer that has failed is not repeated at each tick. */
  #tendImages(): Promise<boolean> {
    const { report, store } = this.#parts
    return tendImages(this.#parts).catch(async (error: unknown) => {
      report(error)
      await sleepUntilAborted(store.clock, RETRY_MS, store.closing)
      return true
    })
  }

  async #drainCopies(): Promise<void> {
    const { node, store } = this.#parts
    if (this.#isDrained) await node.drain({ only: 'copies', timeoutMs: DRAIN_MS, signal: store.closing })
  }

  /** Moves the declared machines that are off. They have no owner, so the plan does not move them. */
  async #drainDisks(): Promise<void> {
    const { audit, contents, node, store } = this.#parts
    for (const [name, atMs] of this.#retryMs) if (atMs <= store.clock.monotonicMs()) this.#retryMs.delete(name)
    for (const { id, node: there } of this.#isDrained ? node.fleet.off() : []) {
      if (!this.#isDrained || there !== node.id || !contents.declared.has(id) || this.#retryMs.has(id)) continue
      const entry = {
        who: 'loop',
        what: 'move',
        subject: id,
        why: `it is off, and its disks must leave ${node.id}, since its spec drains it`,
      }
      await audit.commit([entry], [])
      await node.migrate(id, 'auto', { signal: store.closing }).catch((error: unknown) => {
        this.#retryMs.set(id, store.clock.monotonicMs() + RETRY_MS)
        throw error
      })
    }
  }

  /** The voter becomes a learner. It keeps its workloads and copies, which it may come back with. */
  async #replaceVoter(): Promise<void> {
    const { audit, contents, node, store } = this.#parts
    const { replacement } = contents
    if (replacement === undefined || node.group.status().role !== 'leader') return
    const { learner, voter } = replacement
    const { incoming, learners } = node.group.status().members
    const isUp = (id: string): boolean => node.links(id)[0]?.up === true
    const error = isUp(voter) ? `${voter} is back` : isUp(learner) ? undefined : `${learner} does not answer`
    const isDue = incoming.includes(voter) && learners.includes(learner)
    if (isDue && error === undefined)
      await store.use(undefined, (_kv, options) => node.group.reconfigure({ add: [learner], addLearners: [voter] }, options))
    const failure = isDue && error !== undefined ? [{ who: 'loop', what: 'replace', subject: voter, error }] : []
    await audit.commit(failure, [deleteLive('replacement')])
  }
}

function isDrainedBySpec({ contents, node }: Parts): boolean {
  const { spec } = contents.spec('node', node.id) ?? {}
  return spec?.kind === 'node' && spec.drain === true
}

const isNear = (one: NodeResources, other: NodeResources | undefined): boolean =>
  other !== undefined && RESOURCES.every((name) => Math.max(one[name], other[name]) <= CHANGE_RATIO * Math.min(one[name], other[name]))

/** The rules that the node obeys, whoever gives it an order. Once the control plane is closed, they stay as they were. */
export function nodeRules(parts: Parts): NodeRules {
  const { audit, contents, quota, store } = parts
  return {
    async refresh(name, signal) {
      for await (const _ of store.changes(signal ? AbortSignal.any([signal, store.closing]) : store.closing)) if (store.revision >= 0) break
      signal?.throwIfAborted()
      // A fleet that declares no rules asks its group no more than it did. A name with a slash may belong to a tenant that is just new.
      if (!store.closing.aborted && (name.includes('/') || (name !== '' && contents.rules.isBinding))) await store.sync(signal)
    },
    tenant: (name) => contents.rules.tenant(name),
    whyNotOn: (workload, node) => contents.rules.whyNotOn(workload, node),
    specOf: (workload) => contents.declared.get(workload)?.spec.name,
    limitsOf: (workload) => (contents.rules.tenantOf(workload) ? (contents.declared.get(workload)?.demand ?? DEFAULT_DEMAND) : undefined),
    async haltUpgrades(workload, why) {
      await store.sync(undefined)
      const declared = contents.declared.get(workload)
      // If the spec names the former program again, nothing would upgrade the workload.
      if (declared === undefined || declared.spec.program !== observe(parts).workloads.get(workload)?.report?.program) return
      const { next, settings } = contents.memo(workload) ?? {}
      const halt = putLive(`memos/${workload}`, { revision: declared.revision, halt: why, settings, next })
      await audit.apply([{ who: 'loop', what: 'halt', subject: workload, why }], [halt])
    },
    async beforeManualUpgrade(workload, program) {
      const conflict = (): Declared | undefined => {
        const found = contents.declared.get(workload)
        return found?.spec.program === undefined || found.spec.program === programOf(parts, workload, program) ? undefined : found
      }
      // An upgrade that the loop would not undo needs no majority of the group.
      if (store.closing.aborted || conflict() === undefined) return undefined
      await store.sync(undefined)
      const { revision } = conflict() ?? {}
      if (revision === undefined) return undefined
      const why = `${workload} was upgraded by hand to a program that its spec does not name`
      const former = contents.memos().get(workload)
      const { next, settings } = former ?? {}
      const memo = { revision, halt: why, settings, next, ...(former?.revision === revision && former), manualHalt: why }
      await audit.apply([{ who: 'loop', what: 'halt', subject: workload, why }], [putLive(`memos/${workload}`, memo), NEW_VERSION])
      return `its spec names another program, so the loop has halted: put this one into the spec, since any other change of the spec, or dwcp apply --retry, brings that one back`
    },
    async isBeforeMigrations(workload, program) {
      const { spec } = contents.declared.get(workload) ?? {}
      if (spec === undefined || store.closing.aborted) return false
      const programs = programsSince(contents.revisions(spec))
      return isBeforeMigrations(store, { name: spec.name, programs, program: programOf(parts, workload, program) })
    },
    declaredOf(workload) {
      const { spec } = contents.declared.get(workload) ?? {}
      if (spec === undefined) return undefined
      const { health, image, nodeLabels, replicas, stopped } = spec
      const optional = withoutUndefined({ inline: inlineOptionsOf(spec), isOneOfMany: contents.declared.size > FEW_WORKLOADS || undefined })
      return { stopped, replicas, nodeLabels, healthMethod: health?.method, ...optional, ...(image !== undefined && { isImage: true }) }
    },
    isDrained: () => isDrainedBySpec(parts),
    isSplit: (program) =>
      [...contents.handOvers].some(([name, { awayAt, open }]) => programOfShard(name) === program && (awayAt ?? open) !== undefined),
    countedBy(name) {
      const { spec } = contents.spec('workload', name) ?? {}
      return spec?.kind === 'workload' && spec.count !== undefined ? namesOf(spec) : undefined
    },
    workloadsOf: (name) => workloadsOf(parts, name),
    sync: async (signal) => (store.closing.aborted ? undefined : store.sync(signal)),
    async *changes(signal) {
      using ending = new LinkedAbort(signal, store.closing)
      let last: number | undefined
      for await (const _ of store.changes(ending.signal)) {
        const former = last
        const now = store.get('version')?.revision
        last = now
        if (now !== former) yield
      }
    },
    lastBackupOf: (workload) => lastBackupOf(store, workload),
    hadDisks: (workload) => hadDisks(store, workload),
    forgetDisks: (workload) => store.sync(undefined).then(() => forgetDisks(store, [workload])),
    giveUpDisks: (workload, disks) => giveUpDisks(store, workload, disks).then(() => true),
    isGivenUp: (workload, disks) => givenUpDisks(store, workload).includes(disks),
    lostOf: (workload) => lostOf(parts, workload),
    lost: (only) => [...(only === undefined ? allLost(parts) : lostWorkloads(parts, [only])).keys()],
    describeLoss(workload) {
      const cause = causeOfLoss(parts, workload)
      return cause && `${cause}, and ${waysOut(parts, workload)}`
    },
    machineOf(workload) {
      const declared = contents.declared.get(workload)
      if (declared === undefined || !isMachine(declared.spec) || declared.isDeleted) return undefined
      const { machine = workload, nodeLabels = {}, domain = 'trusted', durable, replicas, whenFewer } = declared.spec
      const kept = withoutUndefined({ durable: durable && withoutUndefined({ replicas, whenFewer }) })
      return { machine, nodeLabels, domain, demand: declared.demand, ...kept }
    },
    async *envOf(workload, signal, source) {
      const runs = (program: string): boolean => sourceOf(store, storedAs(store, { name: workload, program })) === source
      // The loop may have started the workload for a spec that this member has not heard of yet.
      await store.sync(signal)
      using ending = new LinkedAbort(signal, store.closing)
      let last: string | undefined
      const memoKey = (): string => {
        const found = contents.declared.get(workload)
        return `memos/${found === undefined ? workload : leadOf(found)}`
      }
      for await (const _ of store.changesWith(memoKey, ending.signal)) {
        const found = contents.declared.get(workload)
        const { spec } = found ?? {}
        const settings = found && settingsNamed(parts, found, releasedTo(parts, found, runs))
        const { awayAt, guestOf, open } = contents.handOvers.get(workload) ?? {}
        // Another cluster has chosen this name, and must not get the secrets that were stored under it.
        const isGuest = guestOf !== undefined || (open?.step === 'arriving' && awayAt === undefined)
        const own = spec && spec.count === undefined ? [] : [workload]
        const name = spec?.name ?? specThatLeft(parts, workload)
        const declared = isGuest || name ? { secretsOf: isGuest || !name ? [] : [name, ...own], settings } : undefined
        const former = last
        const now = JSON.stringify(declared ?? null)
        last = now
        if (now !== former) yield declared
      }
    },
    withinQuota: quota.within,
  }
}
