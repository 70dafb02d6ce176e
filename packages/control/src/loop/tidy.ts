import { isRecord } from '@dwcp/base'
import type { Condition, TransactionStep } from '@dwcp/core/consensus'
import { decodeEnding, isDwcpError } from '@dwcp/interface/internal'
import { namesOf } from '../specs/spec.js'
import type { AuditEntry } from '../store/audit-log.js'
import { LAST_BACKUPS } from '../store/backup-outcomes.js'
import { specKey } from '../store/contents.js'
import { forgetting } from '../store/hand-over-record.js'
import { IMAGE_NOTES } from '../store/image-copies.js'
import { COPIES } from '../store/leftovers.js'
import { entryFor } from '../store/revisions.js'
import { deleteLive, LIVE, NEW_VERSION, putLive } from '../store/store.js'
import { collectProgram, unusedPrograms } from '../store/stored-programs.js'
import { FormerPrograms } from './former-programs.js'
import { lostWorkloads, noteLosses } from './lost-state.js'
import type { Parts } from './parts.js'
import { noteSettings } from './released-settings.js'
import { LEFT_NOTES, noteLeftBehind } from './spec-names.js'

/** A transaction has at most 128 steps. */
const STEPS_MAX = 100
const NO_VERSION = -1

/** Removes from the store what is left of deleted things, while this node leads the loop. Each call does one step of that. */
export class Tidier {
  readonly #parts: Parts
  readonly #leads: Condition
  readonly #signal: AbortSignal
  readonly #isBusy: (workload: string) => boolean
  readonly #formerPrograms: FormerPrograms
  /** The deletions that are known to be later than any restore. A restore ends this leader's term. */
  #trusted = new Set<string>()

  constructor(parts: Parts, leads: Condition, signal: AbortSignal, isBusy: (workload: string) => boolean) {
    this.#parts = parts
    this.#leads = leads
    this.#signal = signal
    this.#isBusy = isBusy
    this.#formerPrograms = new FormerPrograms(parts)
  }

  /**
   * Removes the deleted specs whose workloads have ended, so that they end no later namesake. It also puts in doubt a deletion that a
   * restore may have brought back. A restore drops the store's history, so a deletion is trusted if the history reaches back to it.
   *
   * @returns the version of the specs in which each deletion is either trusted or in doubt.
   */
  async settleDeletions(): Promise<number | undefined> {
    const { contents, node, store } = this.#parts
    const version = store.get('version')?.revision
    const unchanged = store.unchanged()
    const deleted = contents.specs().filter(({ isDeleted }) => isDeleted)
    const lost = deleted.length > 0 ? lostWorkloads(this.#parts) : undefined
    const over = deleted.filter(({ spec }) => namesOf(spec).every((name) => this.#isOver(name) && !lost?.has(name)))
    const forget = (name: string): readonly TransactionStep[] =>
      forgetting(name, contents.handOvers.get(name), node.handOvers.holdKey(name))
    const steps = over
      .flatMap(({ spec }) => [...namesOf(spec).map(forget), [deleteLive(specKey(spec)), deleteLive(LEFT_NOTES + spec.name)]])
      .filter(({ length }) => length > 0)
    if (steps.length > 0) return this.#commit([], steps.slice(0, STEPS_MAX / 2).flat(), unchanged).then(() => NO_VERSION)
    const trusted = new Set<string>()
    for (const { isInDoubt, revision, spec } of deleted) {
      const key = specKey(spec)
      const id = `${revision} ${spec.name}`
      if (isInDoubt) continue
      if (!this.#trusted.has(id) && !(await this.#hasHistory(key, revision))) {
        const why = 'the store was restored or compacted since the deletion, which may have been meant for an earlier workload'
        await this.#commit(
          [{ who: 'loop', what: 'halt', subject: spec.name, why }],
          [putLive(key, { ...entryFor(spec, contents.revisions(spec)), isInDoubt: true })],
          unchanged,
        )
        return NO_VERSION
      }
      trusted.add(id)
    }
    this.#trusted = trusted
    return version
  }

  /** Notes which workloads have lost their state or were left behind, and which settings the others have, also while the loop is paused. */
  async takeNotes(): Promise<void> {
    const left = noteLeftBehind(this.#parts, (name) => this.#isOver(name))
    const steps = [...noteLosses(this.#parts), ...left, ...noteSettings(this.#parts, this.#isBusy)].slice(0, STEPS_MAX)
    if (steps.length > 0) await this.#commit([], steps, this.#parts.store.unchanged())
  }

  /** Removes the notes about workloads, schedules and members that are gone, or else a program that is not used. */
  async removeLeftovers(): Promise<void> {
    const { contents, node, store } = this.#parts
    const { incoming, learners, outgoing } = node.group.status().members
    const keysUnder = (prefix: string, isLeft: (name: string, value: unknown) => boolean): readonly string[] =>
      store.under(prefix).flatMap(([name, { value }]) => (isLeft(name, value) ? [prefix + name] : []))
    const keys = [
      ...['memos/', 'checks/', 'calls/', 'settings/'].flatMap((prefix) => keysUnder(prefix, (name) => !contents.declared.has(name))),
      ...['bindings/workload/', COPIES].flatMap((prefix) =>
        keysUnder(
          prefix,
          (name, value) => this.#isOver(name) && isRecord(value) && (node.ownership.known(name)?.epoch ?? 0) > Number(value['epoch']),
        ),
      ),
      ...keysUnder(LEFT_NOTES, (name) => store.get(`specs/workload/${name}`) === undefined),
      ...keysUnder('backups/spec/', (name) => store.get(`specs/backup/${name}`) === undefined),
      ...keysUnder(LAST_BACKUPS, (name) => !contents.declared.has(name) && this.#wasGivenUp(name)),
      ...['usage/', IMAGE_NOTES].flatMap((prefix) => keysUnder(prefix, (id) => ![...incoming, ...outgoing, ...learners].includes(id))),
    ]
    if (keys.length > 0) return this.#commit([], keys.slice(0, STEPS_MAX).map(deleteLive), store.unchanged())
    const surplus = await this.#formerPrograms.surplus(this.#signal)
    const digest = unusedPrograms(store, contents.programs()).find((one) => surplus.has(one) || !contents.formerPrograms().has(one))
    if (digest !== undefined) await collectProgram(this.#parts, digest, [this.#leads])
  }

  #isOver(name: string): boolean {
    return !this.#isBusy(name) && (this.#parts.node.ownership.known(name) ?? { ended: '' }).ended !== undefined
  }

  /** Whether a workload has ended without a loss, and has left no disks. */
  #wasGivenUp(name: string): boolean {
    const { node } = this.#parts
    const { cause } = decodeEnding(node.ownership.known(name)?.ended ?? '')
    const isLost = (): boolean => cause === 'node-dead' || lostWorkloads(this.#parts, [name]).has(name)
    return this.#isOver(name) && !isLost() && node.backups.machines.describeCopies?.(name) === undefined
  }

  #hasHistory(key: string, revision: number): Promise<boolean> {
    return this.#parts.store
      .use(this.#signal, (kv, options) => kv.get(LIVE + key, { ...options, revision }))
      .then(
        () => true,
        (error: unknown) => (isDwcpError(error, 'ERR_KV_COMPACTED') ? false : Promise.reject(error)),
      )
  }

  async #commit(entries: readonly AuditEntry[], steps: readonly TransactionStep[], unchanged: Condition): Promise<void> {
    await this.#parts.audit.apply(entries, [...steps, NEW_VERSION], { conditions: [this.#leads, unchanged], signal: this.#signal })
  }
}
