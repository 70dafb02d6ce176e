import { hash } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import type { Kv } from '@dwcp/acp'
import {
  disposable,
  KeyedSerialQueue,
  LinkedAbort,
  messageOf,
  SerialQueue,
  sleepUntilAborted,
  unlessAborted,
  withoutUndefined,
} from '@dwcp/base'
import { type Clock, DwcpError, type HostedWorkload, isDwcpError, type WorkloadId } from '@dwcp/interface'
import { decodeResult, type EnvChange, type EnvSecret, type EnvState, encodeEnv } from '@dwcp/program/internal/wire'
import * as v from 'valibot'
import { Broadcast } from '../../broadcast.js'
import { asAdministrator } from '../../certificates/group-members.js'
import type { DeclaredEnv, Rulebook } from '../../rulebook.js'
import type { ReportedProblem } from '../../workloads/health-types.js'
import { type OwnedProgram, outlineOf, traitsOf } from '../../workloads/owned-programs.js'
import { programOfShard } from '../../workloads/shard-count.js'
import { notNowError, requireNotStopped } from '../../workloads/stopped.js'
import type { WorkloadTable } from '../../workloads/workload-table.js'
import { envOfModule, hasNoEnv, type Settings } from './module-settings.js'
import { SECRETS_PREFIX, storedSecrets } from './secret-shelf.js'
import type { PlainSecrets, Secrets } from './secrets.js'

interface ClassEnvParts {
  readonly secrets: Secrets
  readonly store: Promise<Kv> | undefined
  readonly table: WorkloadTable
  readonly rules: Rulebook
  /** Writes an error into the log of a workload. */
  readonly complain: (workload: WorkloadId, text: string) => void
  /** Is called when a class that runs has taken other settings of its spec. */
  readonly onDeclared: (workload: WorkloadId) => void
  readonly closing: AbortSignal
  readonly clock: Clock
}

/** A class of this node. */
interface Attended {
  readonly program: OwnedProgram
  module?: Uint8Array | undefined
  /** Ends the watch over its spec, which is made anew for each module. */
  watch?: LinkedAbort
  declared?: DeclaredEnv | undefined
  /** The settings of its spec that this module is known to have. */
  taken?: Settings | undefined
  /** The digest of what was declared and stored when it was last brought up to date. Undefined while that is not known. */
  given?: string | undefined
  /** Whether a loop is trying to bring it up to date, and whether that has to go round once more. */
  isCatchingUp?: boolean
  isBehind?: boolean
}

/** What a workload says of its env. `needsReboot` is set by the machine of an image that has taken a change. */
export type RunningEnv = EnvState & { readonly isImported: boolean; readonly needsReboot?: boolean | undefined }

const Names = v.array(v.string())
const EnvStateSchema: v.GenericSchema<EnvState> = v.object({
  isSet: v.boolean(),
  settings: Names,
  declared: Names,
  secrets: v.record(v.string(), v.object({ setMs: v.number(), isDeleted: v.boolean() })),
})

export const RunningEnvSchema: v.GenericSchema<RunningEnv> = v.intersect([
  EnvStateSchema,
  v.object({ isImported: v.boolean(), needsReboot: v.optional(v.boolean()) }),
])

const FIRST_RETRY_MS = 250
const LAST_RETRY_MS = 10_000
/** How long an order waits for the class, and an upgrade for the store. */
const TIMEOUT_MS = 8000

/**
 * Gives the classes of this node their settings and secrets. All of it arrives as a request and stays in the heap, so keepers, moves and
 * replays have the same, and a class that has it needs neither the store nor a key to go on.
 */
export class ClassEnv {
  readonly #parts: ClassEnvParts
  readonly #classes = new Map<WorkloadId, Attended>()
  readonly #turns = new KeyedSerialQueue<WorkloadId>()
  /** Each attempt that keeps failing has one. */
  readonly problems: Map<unknown, ReportedProblem> = new Map()
  /** Names a workload that may lack a stored secret, in case it is the machine of an image. */
  readonly machinesBehind: Broadcast<WorkloadId> = new Broadcast()

  constructor(parts: ClassEnvParts) {
    this.#parts = parts
    if (parts.store !== undefined) void this.#followStore(parts.store)
  }

  attend(program: OwnedProgram): void {
    const attended = { program, module: undefined, given: program.sleep?.note }
    this.#classes.set(program.id, attended)
    program.signal.addEventListener('abort', () => this.#classes.get(program.id) === attended && this.#classes.delete(program.id))
    this.review(program.id)
  }

  /** Call this when a workload has changed. An upgrade or a revert may have given it a heap that lacks something. */
  review(workload: WorkloadId): void {
    const attended = this.#classes.get(workload)
    const module = outlineOf(this.#parts.table.find(workload))
    if (attended === undefined || attended.module === module) return
    if (attended.module !== undefined) attended.given = undefined
    attended.module = module
    attended.taken = undefined
    attended.watch?.abort()
    attended.watch?.[Symbol.dispose]()
    const { isImported, settings } = envOfModule(module) ?? {}
    if (isImported) void this.#followSpec(attended)
    else if (settings !== undefined) void this.#catchUp(attended)
  }

  /** What a class that falls asleep stores, so that the next process or owner need not wake it to ask for its env. */
  sleepNoteOf(workload: WorkloadId): string | undefined {
    return this.#classes.get(workload)?.given
  }

  /** Whether a class has taken these settings of its spec. Undefined if the workload does not read `env`. */
  hasDeclared(workload: WorkloadId, settings: Settings): boolean | undefined {
    if (!envOfModule(outlineOf(this.#parts.table.find(workload)))?.isImported) return undefined
    return isDeepStrictEqual(this.#classes.get(workload)?.taken, settings)
  }

  /** Carries out an order for a class of this node. @throws `ERR_WORKLOAD_MOVED` if it is not loaded here at this moment. */
  async change(workload: WorkloadId, change: EnvChange, cancel: AbortSignal): Promise<RunningEnv> {
    const { clock, table } = this.#parts
    const found = table.find(workload)
    const attended = this.#classes.get(workload)
    requireNotStopped(found)
    const order = found?.orders?.['env']
    if (order !== undefined) {
      const state = await order({ ...change }, cancel).catch((cause: unknown) => {
        if (change.secrets !== undefined) this.machinesBehind.send(workload)
        // The caller repeats an order that has met a move or another order.
        throw isDwcpError(cause) && cause.retryable ? new DwcpError('ERR_WORKLOAD_MOVED', cause.message, { retryable: true, cause }) : cause
      })
      return v.parse(RunningEnvSchema, state)
    }
    const marks = envOfModule(outlineOf(found))
    if (found !== undefined && marks === undefined) throw hasNoEnv(workload)
    if (attended === undefined || marks === undefined)
      throw notNowError('ERR_WORKLOAD_MOVED', workload, table.has(workload) ? table.status(workload).status : 'migrating')
    const late = (): DwcpError =>
      new DwcpError('ERR_CORE_NO_ANSWER', `${workload} does not answer, as when it has failed; it may still take the change later`)
    using ending = new LinkedAbort(cancel).abortAfter(clock, TIMEOUT_MS, late)
    return { ...(await unlessAborted(ending.signal, this.#update(attended, change))), isImported: marks.isImported }
  }

  /** The stored secrets that are newer than those which the machine of an image has. It does not start with a part of them. */
  async secretsFor(workload: WorkloadId, known: Readonly<Record<string, { readonly setMs: number }>>): Promise<PlainSecrets> {
    const late = (): DwcpError =>
      new DwcpError('ERR_CORE_NO_ANSWER', `the secrets of ${workload} cannot be read without a majority of the group`)
    using ending = new LinkedAbort(this.#parts.closing).abortAfter(this.#parts.clock, TIMEOUT_MS, late)
    const { secrets, failure } = await this.#newSecrets(workload, { declared: undefined, known }, ending.signal)
    if (failure !== undefined) throw failure
    return secrets
  }

  /** Whether a workload of this name would get a stored secret here. */
  async hasSecrets(workload: WorkloadId): Promise<boolean> {
    const { clock, closing, secrets } = this.#parts
    const late = (): DwcpError => new DwcpError('ERR_CORE_NO_ANSWER', `the secrets of ${workload} cannot be read without a majority`)
    using ending = new LinkedAbort(closing).abortAfter(clock, TIMEOUT_MS, late)
    const owners = ownersOf(workload, await this.#declaredNow(workload, undefined, ending.signal))
    const stored = await Promise.all(owners.map((owner) => secrets.shelf.read(owner, ending.signal)))
    return stored.flatMap((each) => Object.values(each)).some(({ sealed }) => sealed !== undefined)
  }

  /** Gives the machine of an image the stored secrets that it lacks. Its disk is read only if there are any. */
  async updateMachine({ id, orders }: HostedWorkload): Promise<void> {
    const { clock, closing, secrets: store } = this.#parts
    const late = (): DwcpError => new DwcpError('ERR_CORE_NO_ANSWER', 'they cannot be read without a majority of the group')
    using ending = new LinkedAbort(closing).abortAfter(clock, TIMEOUT_MS, late)
    if (Object.keys(await store.shelf.read(id, ending.signal)).length === 0) return
    const secrets = await this.secretsFor(id, v.parse(EnvStateSchema, await orders?.['env']?.({}, closing)).secrets)
    if (Object.keys(secrets).length > 0) await orders?.['env']?.({ secrets }, closing)
  }

  /** What the new program of an upgrade needs beyond that which the former one hands over. */
  async firstPartOf(workload: WorkloadId, module: Uint8Array): Promise<Uint8Array | undefined> {
    const { clock, closing, rules, table } = this.#parts
    const { isImported, settings } = envOfModule(module) ?? {}
    const isFirstUse = isImported && !envOfModule(outlineOf(table.find(workload)))?.isImported
    const isDeclared = isImported && rules.declaredOf(workload) !== undefined
    if (!isFirstUse && !isDeclared && settings === undefined) return undefined
    const late = (): DwcpError =>
      new DwcpError('ERR_CORE_NO_ANSWER', `the env of ${workload} cannot be read without a majority of the group`)
    using ending = new LinkedAbort(closing).abortAfter(clock, TIMEOUT_MS, late)
    const reading = isFirstUse || isDeclared ? this.#declaredNow(workload, module, ending.signal) : undefined
    // A class that has its env is upgraded without a majority too, and gets its settings later.
    const declared = await (isFirstUse ? reading : reading?.catch(() => undefined))
    const stored = isFirstUse ? await this.#newSecrets(workload, { declared, known: {} }, ending.signal) : undefined
    if (stored?.failure !== undefined) throw stored.failure
    const envChange: EnvChange = { settings, declared: declared?.settings, secrets: stored?.secrets }
    return Buffer.from(`J${JSON.stringify([{ envChange }])}`)
  }

  /** Gives a former state the present secrets, so that no call meets one that was replaced. Without the store, they follow later. */
  async firstRequestOf(workload: WorkloadId, module: Uint8Array): Promise<Uint8Array | undefined> {
    if (!envOfModule(module)?.isImported) return undefined
    const { clock, closing } = this.#parts
    using ending = new LinkedAbort(closing).abortAfter(clock, TIMEOUT_MS, () => new Error('the store does not answer'))
    try {
      const declared = await this.#declaredNow(workload, module, ending.signal)
      const { secrets } = await this.#newSecrets(workload, { declared, known: {} }, ending.signal)
      return Object.keys(secrets).length === 0 ? undefined : encodeEnv({ secrets })
    } catch {
      return undefined
    }
  }

  /** Gives a class `change`, and whatever else it lacks. */
  #update(attended: Attended, change?: EnvChange): Promise<EnvState> {
    const { program } = attended
    const { id, signal } = program
    const send = async (sent?: EnvChange): Promise<EnvState> =>
      v.parse(EnvStateSchema, decodeResult(await program.request(encodeEnv(sent))))
    return this.#turns.run(id, async () => {
      const { module } = attended
      const { isImported, settings: first } = envOfModule(module) ?? {}
      const state = await send()
      // An order for a class that has its env needs no store, and so no majority.
      const isWhole = isImported && (change === undefined || !state.isSet)
      if (isWhole) attended.declared = await this.#declaredNow(id, module, signal)
      const { declared } = attended
      const known = { ...state.secrets, ...change?.secrets }
      const { secrets, failure } = isWhole ? await this.#newSecrets(id, { declared, known }, signal) : { secrets: {}, failure: undefined }
      // A constructor must not run with a part of its secrets.
      if (failure !== undefined && !state.isSet) throw failure
      const whole = withoutUndefined({
        settings: state.isSet || change?.replace ? change?.settings : { ...first, ...change?.settings },
        replace: change?.replace,
        declared: isWhole ? declared?.settings : undefined,
      })
      const given = isImported ? { ...change?.secrets, ...secrets } : {}
      const updated = Object.keys({ ...whole, ...given }).length === 0 ? state : await send({ ...whole, secrets: given })
      if (isWhole && attended.module === module) {
        if (attended.taken !== undefined && !isDeepStrictEqual(attended.taken, declared?.settings)) this.#parts.onDeclared(id)
        attended.taken = declared?.settings
      }
      if (failure !== undefined) throw failure
      return updated
    })
  }

  /** Opens the stored secrets that are newer than those which a class has. */
  async #newSecrets(
    workload: WorkloadId,
    { declared, known }: { readonly declared: DeclaredEnv | undefined; readonly known: Readonly<Record<string, { setMs: number }>> },
    signal: AbortSignal,
  ): Promise<{ readonly secrets: PlainSecrets; readonly failure: unknown }> {
    const secrets: Record<string, EnvSecret> = {}
    let failure: unknown
    for (const owner of ownersOf(workload, declared))
      for (const [name, sealed] of Object.entries(await this.#parts.secrets.shelf.read(owner, signal))) {
        if (sealed.setMs <= ((secrets[name] ?? known[name])?.setMs ?? -1)) continue
        try {
          secrets[name] = await this.#parts.secrets.open(owner, name, sealed, signal)
        } catch (error) {
          failure ??= error
        }
      }
    return { secrets, failure }
  }

  async #declaredNow(workload: WorkloadId, module: Uint8Array | undefined, signal: AbortSignal): Promise<DeclaredEnv | undefined> {
    for await (const declared of this.#parts.rules.envOf(workload, signal, sourceOf(module))) return declared
    signal.throwIfAborted()
    return undefined
  }

  async #followSpec(attended: Attended): Promise<void> {
    const { module, program } = attended
    attended.watch = new LinkedAbort(program.signal)
    const { signal } = attended.watch
    await this.#persist(program.id, signal, async () => {
      for await (const _ of this.#parts.rules.envOf(program.id, signal, sourceOf(module))) void this.#catchUp(attended)
    })
  }

  async #catchUp(attended: Attended): Promise<void> {
    const { id, signal } = attended.program
    attended.isBehind = true
    if (attended.isCatchingUp) return
    attended.isCatchingUp = true
    while (attended.isBehind) {
      attended.isBehind = false
      await this.#persist(id, signal, () => this.#updateUnlessAsleep(attended))
    }
    attended.isCatchingUp = false
  }

  /** A sleeper is woken only if its spec or its secrets have changed. */
  async #updateUnlessAsleep(attended: Attended): Promise<void> {
    const { module, program } = attended
    const { id, signal } = program
    const digest = async (): Promise<string> => {
      if (!envOfModule(module)?.isImported) return 'first settings'
      attended.declared = await this.#declaredNow(id, module, signal)
      const stored = await Promise.all(ownersOf(id, attended.declared).map((owner) => this.#parts.secrets.shelf.read(owner, signal)))
      return hash('sha256', JSON.stringify([attended.declared, stored]), 'base64url')
    }
    // A change after this brings another round.
    const wanted = await digest()
    if (program.sleep !== undefined && attended.given === wanted) {
      attended.taken = attended.declared?.settings
      return
    }
    attended.given = undefined
    await this.#update(attended)
    if (attended.module === module) attended.given = wanted
  }

  /** Hears of secrets that were set while their class could not be reached, and keeps this member's copies of their keys. */
  async #followStore(store: Promise<Kv>): Promise<void> {
    const { closing: signal, rules, secrets } = this.#parts
    let isQueued = false
    const keyTurns = new SerialQueue()
    const reviewKeys = (): void => {
      if (isQueued) return
      isQueued = true
      const review = (): Promise<void> => {
        isQueued = false
        return this.#persist(undefined, signal, async () => isQueued || secrets.reviewKeys(signal))
      }
      void keyTurns.run(review)
    }
    void this.#persist(undefined, signal, async () => {
      let wasReserved = false
      for await (const _ of rules.changes(signal)) {
        if (wasReserved || secrets.isReserved()) reviewKeys()
        wasReserved = secrets.isReserved()
      }
    })
    const take = async (entries: readonly { readonly key: string; readonly value?: Uint8Array | undefined }[]): Promise<void> => {
      const changed = new Set(entries.map(({ key }) => key.slice(SECRETS_PREFIX.length)))
      for (const owner of changed) this.machinesBehind.send(owner)
      for (const [id, attended] of this.#classes)
        if (ownersOf(id, attended.declared).some((owner) => changed.has(owner)) && envOfModule(attended.module)?.isImported)
          void this.#catchUp(attended)
      if (entries.length > 0) reviewKeys()
    }
    await this.#persist(undefined, signal, async () => {
      const kv = await asAdministrator(store, signal)
      const { entries, revision } = await storedSecrets(kv, { signal, stale: true })
      await take(entries)
      for await (const { changes } of kv.watch({ prefix: SECRETS_PREFIX }, { from: revision + 1, signal })) await take(changes)
    })
  }

  /** Repeats `work` until it succeeds or the signal aborts. The log of `workload` gets each new reason why it has not. */
  async #persist(workload: WorkloadId | undefined, signal: AbortSignal, work: () => Promise<unknown>): Promise<void> {
    const { clock, closing, complain } = this.#parts
    using _problem = disposable(() => void this.problems.delete(work))
    let lastMessage = ''
    for (let pauseMs = FIRST_RETRY_MS; !signal.aborted && !closing.aborted; pauseMs = Math.min(2 * pauseMs, LAST_RETRY_MS)) {
      try {
        return void (await work())
      } catch (error) {
        const message = `its env is not up to date: ${messageOf(error)}`
        const isNews = workload !== undefined && message !== lastMessage && !(isDwcpError(error) && error.retryable)
        // The first failures are usual while a node finds its fleet.
        if (isNews && pauseMs > 2 * FIRST_RETRY_MS && !signal.aborted && !closing.aborted) {
          lastMessage = message
          complain(workload, message)
          this.problems.set(work, { kind: 'env', workload, message: `the env of ${workload} is not up to date: ${messageOf(error)}` })
        }
      }
      await sleepUntilAborted(clock, pauseMs, signal)
    }
  }
}

/** The names under which the secrets of a workload are stored. */
const ownersOf = (workload: WorkloadId, declared: DeclaredEnv | undefined): readonly string[] =>
  declared?.secretsOf ?? [programOfShard(workload)]

const sourceOf = (module: Uint8Array | undefined): string | undefined => module && traitsOf({ module }).source
